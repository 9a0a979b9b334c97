//! Servers with a seeded bug, to check that the tests catch it.

use std::sync::Arc;

use labrpc::Service;
use labrt::thread;
use tester::{Factory, Node, Watch};

use crate::counter::{Counter, Op};
use crate::harness::{MakeServer, RsmServer, Server, ms};

/// The mistake in a broken server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    /// A leader replies before the operation is committed.
    RepliesEarly,
    /// The callers of a former leader wait forever.
    BlocksCallers,
    /// A server never takes a snapshot.
    NeverSnapshots,
    /// A leader rejects about every tenth `Dec` at once.
    RejectsSome,
}

/// The server of this crate with a mistake.
struct Broken {
    mistake: Mistake,
    server: Arc<RsmServer>,
}

/// Makes servers with a mistake.
pub(crate) fn broken(mistake: Mistake) -> MakeServer {
    Factory::new(move |setup, max_raft_state: Option<usize>| -> Box<dyn Server> {
        let max_raft_state = max_raft_state.filter(|_| mistake != Mistake::NeverSnapshots);
        let server = RsmServer::make(setup, max_raft_state, Counter::default());
        Box::new(Broken { mistake, server: Arc::new(server) })
    })
}

impl Server for Broken {
    fn submit(&self, op: Op) -> Option<u64> {
        let is_picky = self.mistake == Mistake::RejectsSome && op == Op::Dec;
        if !self.is_leader() || (is_picky && labrt::rng().chance(1, 10)) {
            return None;
        }
        if self.mistake == Mistake::RepliesEarly {
            let server = Arc::clone(&self.server);
            thread::go("late", move || _ = server.submit(op));
            return Some(self.count() + 1);
        }
        let reply = self.server.submit(op);
        while self.mistake == Mistake::BlocksCallers && reply.is_none() {
            thread::sleep(ms(100));
        }
        reply
    }

    fn count(&self) -> u64 {
        self.server.count()
    }
}

impl Node for Broken {
    fn services(&self) -> Vec<Service> {
        self.server.services()
    }

    fn kill(&self) {
        self.server.kill();
    }

    fn is_leader(&self) -> bool {
        self.server.is_leader()
    }

    fn describe(&self) -> Option<String> {
        self.server.describe()
    }

    fn watch(&self) -> Vec<Watch> {
        self.server.watch()
    }
}
