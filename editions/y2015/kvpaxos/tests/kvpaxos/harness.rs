//! The servers and clerks of this lab, in the form that the tester's harness
//! needs.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! KvPaxos::make(ends: Vec<ClientEnd>, me: usize) -> Arc<KvPaxos>
//! server.services() -> Vec<Service>     the services that clerks and servers call
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(ends: Vec<ClientEnd>) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str)
//! clerk.put_hash(key: &str, value: &str) -> String     only in the edition of 2014
//! ```
//!
//! The server's methods take `&self` or `self: &Arc<Self>`.

use kvpaxos::{Clerk, KvPaxos};
use labrpc::ClientEnd;
use tester::kv::{Client, PutHash};
use tester::{Cluster, Columns, Context, Factory, Net, Node, Setup};

/// Makes the servers of a test.
pub(crate) type MakeServer = Factory<Box<dyn Node>>;

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|Setup { ends, me, .. }: Setup, ()| -> Box<dyn Node> {
        Box::new(KvNode(KvPaxos::make(ends, me)))
    })
}

tester::node! {
    /// A server of the cluster.
    struct KvNode(KvPaxos) without is_leader;
    replicas "kvpaxos:12";
}

tester::kv_clerk! {
    /// A clerk of this crate, with the tester's trait.
    pub(crate) struct KvClerk(Clerk);
}

impl KvClerk {
    /// Creates a clerk for the servers at these ends.
    pub(crate) fn new(ends: Vec<ClientEnd>) -> Self {
        KvClerk(Clerk::new(ends))
    }

    /// Returns `put_hash`, which exists only in the edition of 2014.
    #[allow(dead_code, reason = "the memory test does not use it")]
    pub(crate) fn hashes(client: &Client<KvClerk>) -> PutHash<KvClerk> {
        PutHash::detect(client, |clerk, key, text| clerk.0.put_hash(key, text))
    }
}

/// The servers and clerks of this lab.
pub(crate) type Harness = tester::kv::Harness<Box<dyn Node>, KvClerk>;

/// Starts `n` servers on a reliable network.
pub(crate) fn harness(ctx: &Context, make: MakeServer, n: usize) -> Harness {
    ctx.set_columns(Columns::Operations);
    let cluster = Cluster::new(ctx, n, Net::Sockets, move |setup| make.make(setup, ()));
    tester::kv::Harness::new(cluster, KvClerk::new)
}
