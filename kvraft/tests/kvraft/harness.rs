//! The servers and clerks of this lab, in the form that the tester's harness
//! needs.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! KvServer::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!                max_raft_state: Option<usize>) -> Arc<KvServer>
//! server.services() -> Vec<Service>     the services that clerks and peers call
//! server.is_leader() -> bool
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//! server.shown_raft() -> &Arc<Raft>     optional, for the picture of `lab play --web`
//! KvServer::LOG_GROWTH: usize           optional, see `until_2018`
//!
//! Clerk::new(ends: Vec<ClientEnd>) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str)
//! ```
//!
//! The server's methods take `&self` or `self: &Arc<Self>`.

use kvraft::{Clerk, KvServer};
use labrpc::ClientEnd;
use tester::kv::Generic;
use tester::{Amount, Cluster, Columns, Context, Factory, Net, Node, Setup};

/// Makes the servers of a test. The `Option<usize>` is a size in bytes: if
/// Raft's log is larger, the servers must trim it. With `None` there is no
/// limit.
pub(crate) type MakeServer = Factory<Box<dyn Node>, Option<usize>>;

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

/// Gives `KvServer` a constant `LOG_GROWTH` if it has none.
#[allow(dead_code, reason = "unused if KvServer has the constant")]
trait LogGrowth {
    const LOG_GROWTH: usize = 1;
}

impl LogGrowth for KvServer {}

/// Starts `n` servers whose logs may be only twice as long as the limit, as the course
/// required until 2018. Since 2020 it allows eight times the limit. A server that uses this
/// room on purpose says so with `LOG_GROWTH`, and gets a smaller limit for the same check.
#[allow(dead_code, reason = "the test of memory does not use it")]
pub(crate) fn until_2018(
    ctx: &Context,
    make: MakeServer,
    n: usize,
    net: Net,
    max_raft_state: usize,
) -> Harness {
    harness(ctx, make, n, net, Some(max_raft_state / KvServer::LOG_GROWTH)).with_log_factor(2)
}

tester::node! {
    /// A server of the cluster.
    struct KvNode(KvServer);
    replicas "kvraft:2";
}

tester::kv_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(Clerk);
}

/// A clerk, perhaps in another process.
pub(crate) type KvClerk = Box<dyn tester::kv::Clerk>;

tester::portable! {
    /// Creates a clerk for the servers at these ends.
    pub(crate) fn clerk(ends: Vec<ClientEnd>) -> KvClerk {
        Box::new(OwnClerk(Clerk::new(ends)))
    }
}

/// The servers and clerks of this lab.
pub(crate) type Harness = tester::kv::Harness<Box<dyn Node>, KvClerk>;

/// Starts `n` servers.
pub(crate) fn harness(
    ctx: &Context,
    make: MakeServer,
    n: usize,
    net: Net,
    max_raft_state: Option<usize>,
) -> Harness {
    ctx.set_columns(Columns::Operations);
    let cluster = Cluster::new(ctx, n, net, move |setup| make.make(setup, max_raft_state));
    tester::kv::Harness::new(cluster, clerk)
}

/// Runs the generic test on servers of this kind.
pub(crate) fn generic(ctx: &Context, make: MakeServer, generic: &Generic) {
    let servers = Amount::Servers.up_to(generic.servers);
    generic.run(&harness(ctx, make, servers, generic.net, generic.max_raft_state));
}
