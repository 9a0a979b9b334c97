//! Counts the calls that servers send. The harness knows the name of each call, but
//! not its content.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::sync::Mutex;
use labrt::time::Instant;
use tester::Setup;

/// How often each server has called each method.
#[derive(Clone, Debug, Default)]
pub(super) struct CallCounts(pub(super) BTreeMap<String, BTreeMap<usize, u64>>);

impl CallCounts {
    /// Returns whether a server has sent a call.
    pub(super) fn has(&self, server: usize) -> bool {
        self.0.values().any(|senders| senders.contains_key(&server))
    }
}

/// Writes `Raft.RequestVote: 6 from S0, 7 from S1`, for each method.
impl fmt::Display for CallCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let senders = |senders: &BTreeMap<usize, u64>| {
            senders.iter().map(|(i, n)| format!("{n} from S{i}")).collect::<Vec<_>>().join(", ")
        };
        let methods =
            self.0.iter().map(|(method, counts)| format!("{method}: {}", senders(counts)));
        f.write_str(&methods.collect::<Vec<_>>().join("; "))
    }
}

/// Counts the calls between the servers of a test, while the test wants to know
/// them. Otherwise a call costs nothing extra.
#[derive(Default)]
pub(super) struct CallCounter {
    counts_now: AtomicBool,
    counts: Mutex<CallCounts>,
}

impl CallCounter {
    /// Returns the setup of a server whose calls to the others are counted.
    pub(super) fn around(self: &Arc<Self>, mut setup: Setup) -> Setup {
        for (to, end) in setup.ends.iter_mut().enumerate() {
            if to != setup.me {
                let (server, counter) = (setup.me, Arc::clone(self));
                *end = ClientEnd::new(CountingEnd { server, end: end.transport(), counter });
            }
        }
        setup
    }

    /// Begins to count.
    pub(super) fn begin(&self) {
        *self.counts.lock() = CallCounts::default();
        self.counts_now.store(true, Ordering::Relaxed);
    }

    /// Stops counting, and returns the calls of these servers since
    /// [`begin`](Self::begin).
    pub(super) fn end(&self, servers: &BTreeSet<usize>) -> CallCounts {
        self.counts_now.store(false, Ordering::Relaxed);
        let mut counts = self.counts.lock().clone();
        counts.0.values_mut().for_each(|senders| senders.retain(|i, _| servers.contains(i)));
        counts.0.retain(|_, senders| !senders.is_empty());
        counts
    }

    fn count(&self, server: usize, method: MethodName<'_>) {
        if self.counts_now.load(Ordering::Relaxed) {
            let mut counts = self.counts.lock();
            let senders = counts.0.entry(method.to_string()).or_default();
            *senders.entry(server).or_default() += 1;
        }
    }
}

/// A client end that counts its calls.
struct CountingEnd {
    server: usize,
    end: Arc<dyn Transport>,
    counter: Arc<CallCounter>,
}

impl Transport for CountingEnd {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        self.counter.count(self.server, method);
        self.end.call(method, argument, deadline)
    }
}
