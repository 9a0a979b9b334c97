//! Adapts the servers and clerks under test to the tester's traits.

use std::sync::Arc;

use labrpc::ClientEnd;
use shardctrler::ShardCtrler;
use shardkv::{Clerk, ShardKv};
use tester::sharded::{MakeServer, Member, ShardNode};
use tester::{Factory, Node, Setup};

type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// A server of a controller, perhaps in another process.
pub(crate) type CtrlerNode = Box<dyn Node>;

tester::node! {
    /// A server of the crate `shardctrler`.
    struct OwnCtrler(ShardCtrler);
}

tester::portable! {
    /// Makes a server of a controller.
    pub(super) fn ctrler_server(setup: Setup) -> CtrlerNode {
        Box::new(OwnCtrler(ShardCtrler::make(setup.ends, setup.me, setup.persister)))
    }
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup: Setup, member: Member| {
        let Member { gid, max_raft_state, ctrlers, links } = member;
        let server = server(setup, max_raft_state, gid, ctrlers, links.make_end());
        ShardNode { server, links, extra: Box::new(()) }
    })
}

tester::node! {
    /// A server of this crate.
    struct KvNode(ShardKv);
    replicas "shardkv:20";
}

tester::portable! {
    fn server(
        setup: Setup,
        max_raft_state: Option<usize>,
        gid: u64,
        ctrlers: Vec<ClientEnd>,
        make_end: MakeEnd
    ) -> Box<dyn Node> {
        let Setup { ends, me, persister, .. } = setup;
        Box::new(KvNode(ShardKv::make(ends, me, persister, max_raft_state, gid, ctrlers, make_end)))
    }
}

/// A clerk, perhaps in another process.
pub(crate) type KvClerk = Box<dyn tester::kv::Clerk>;

tester::kv_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(Clerk);
}

tester::portable! {
    /// Makes a clerk.
    pub(super) fn clerk(ctrlers: Vec<ClientEnd>, make_end: MakeEnd) -> KvClerk {
        Box::new(OwnClerk(Clerk::new(ctrlers, make_end)))
    }
}
