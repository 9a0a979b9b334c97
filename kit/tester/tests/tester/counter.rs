//! A minimal server for cluster tests, which counts its calls on stable storage.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use tester::{Node, Setup};

pub(crate) struct Counter {
    peers: Vec<ClientEnd>,
    persister: Arc<Persister>,
    killed: AtomicBool,
}

impl Counter {
    /// Creates a counter that continues from the count on its storage.
    pub(crate) fn make(setup: Setup) -> Self {
        Counter { peers: setup.ends, persister: setup.persister, killed: AtomicBool::new(false) }
    }

    /// Returns whether a call to server `other`, which may be this one, gets a reply.
    pub(crate) fn reaches(&self, other: usize) -> bool {
        get(&self.peers[other]).is_some()
    }

    pub(crate) fn persister(&self) -> &Persister {
        &self.persister
    }

    pub(crate) fn is_killed(&self) -> bool {
        self.killed.load(Ordering::Relaxed)
    }
}

/// Calls the server at the other end, and returns its new count.
pub(crate) fn get(end: &ClientEnd) -> Option<u64> {
    end.call("Counter.Get", &())
}

fn increment_count(persister: &Persister) -> u64 {
    let stored = persister.raft_state();
    let count = stored.first().copied().unwrap_or(0).wrapping_add(1);
    persister.save(vec![count], Vec::new());
    u64::from(count)
}

impl Node for Counter {
    fn services(&self) -> Vec<Service> {
        let persister = Arc::clone(&self.persister);
        vec![Service::new("Counter").method("Get", move |(): ()| increment_count(&persister))]
    }

    fn kill(&self) {
        self.killed.store(true, Ordering::Relaxed);
    }

    fn is_leader(&self) -> bool {
        false
    }
}
