//! The servers and clerks of this lab.
//!
//! These tests need two crates of a student. From the crate `paxos_shardmaster`, they need
//! the same items as the tests of that crate. From the crate `paxos_shardkv`, they need:
//!
//! ```text
//! ShardKv::make(gid: u64, masters: Vec<ClientEnd>, servers: Vec<ClientEnd>, me: usize,
//!               make_end: MakeEnd) -> Arc<ShardKv>
//! server.services() -> Vec<Service>     the services that clerks, peers and other
//!                                       groups call
//! server.kill()
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(masters: Vec<ClientEnd>, make_end: MakeEnd) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str)
//! clerk.put_hash(key: &str, value: &str) -> String     only in the edition of 2014
//! ```
//!
//! `MakeEnd` is `Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>`. The server's methods take
//! `&self` or `self: &Arc<Self>`. The first byte of a key, modulo `N_SHARDS`, is its shard.

use paxos_shardkv::{Clerk, ShardKv};
use tester::kv::{Client, PutHash};
use tester::sharded::y2015::{Member, Service};
use tester::{Cluster, Context, Factory, Node, Setup};

/// Makes the servers of the groups.
pub(crate) type MakeServer = Factory<Box<dyn Node>, Member>;

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|Setup { ends, me, .. }: Setup, member: Member| -> Box<dyn Node> {
        let Member { gid, masters, make_end, .. } = member;
        Box::new(KvNode(ShardKv::make(gid, masters, ends, me, make_end)))
    })
}

tester::node! {
    /// A server of a group.
    struct KvNode(ShardKv) without is_leader;
    replicas "paxos-shardkv:11";
}

tester::kv_clerk! {
    /// A clerk of this crate, with the tester's trait.
    pub(crate) struct KvClerk(Clerk);
}

impl KvClerk {
    /// Returns `put_hash`, which exists only in the edition of 2014.
    pub(crate) fn hashes(client: &Client<KvClerk>) -> PutHash<KvClerk> {
        PutHash::detect(client, |clerk, key, text| clerk.0.put_hash(key, text))
    }
}

/// Starts a shard master and groups: their number, and the number of servers of each.
pub(crate) fn service(
    ctx: &Context,
    make: MakeServer,
    size: [usize; 2],
) -> Service<Box<dyn Node>, KvClerk> {
    let make_server = move |setup, member| make.make(setup, member);
    let make_clerk = |masters, make_end| KvClerk(Clerk::new(masters, make_end));
    let master = tester::shard_master!(paxos_shardmaster::ShardMaster, paxos_shardmaster::Clerk);
    Service::new(ctx, master, size, make_server, make_clerk, Cluster::kill)
}
