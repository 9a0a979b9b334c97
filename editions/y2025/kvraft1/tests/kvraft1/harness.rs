//! The harness library in `tests/kvraft1-harness`, with the servers and clerks of this package.
//!
//! This file names everything that the tests need of a student's crates. The clerk has
//! the trait and the errors of the student's crate `kvsrv1`:
//!
//! ```text
//! kvraft1::KvServer::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!                         max_raft_state: Option<usize>) -> Arc<KvServer>
//! server.services() -> Vec<Service>     the services that clerks and peers call
//! server.is_leader() -> bool
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//! server.shown_raft() -> &Arc<Raft>     optional, for the picture of `lab play --web`
//!
//! kvraft1::Clerk::new(ends: Vec<ClientEnd>) -> Clerk, which implements kvsrv1::KvClerk
//! kvsrv1::KvError::{NoKey, WrongVersion, Maybe}
//! ```

use kvraft1::KvServer;
use kvraft1_harness::Solution;
pub(crate) use kvraft1_harness::{Clerk, Harness, MakeServer};
use kvsrv1::KvClerk;
use labrpc::ClientEnd;
use tester::{Context, Factory, Net, Node, Setup};

/// Makes the servers and clerks of this crate.
pub(crate) fn solution() -> Solution {
    Solution { servers: reference(), clerk }
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(server)
}

tester::portable! {
    fn server(setup: Setup, max_raft_state: Option<usize>) -> Box<dyn Node> {
        let Setup { ends, me, persister, .. } = setup;
        Box::new(KvNode(KvServer::make(ends, me, persister, max_raft_state)))
    }
}

tester::node! {
    /// A server of the cluster.
    struct KvNode(KvServer);
    replicas "kvraft1:12";
}

tester::versioned_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(kvraft1::Clerk) with kvsrv1::KvError;
}

tester::portable! {
    /// Creates a clerk for the servers at these ends.
    pub(crate) fn clerk(ends: Vec<ClientEnd>) -> Clerk {
        Box::new(OwnClerk(kvraft1::Clerk::new(ends)))
    }
}

/// Starts `n` servers.
pub(crate) fn harness(
    ctx: &Context,
    make: MakeServer,
    n: usize,
    net: Net,
    max_raft_state: Option<usize>,
) -> Harness {
    kvraft1_harness::harness(ctx, Solution { servers: make, clerk }, n, net, max_raft_state)
}
