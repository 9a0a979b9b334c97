//! Adapts the servers under test to the tester's traits.

use std::sync::Arc;

use shardctrler::ShardCtrler;
use shardtxn::ShardTxn;
use tester::sharded::{MakeServer, Member, ShardNode};
use tester::{Factory, Setup};

use super::functions;

tester::node! {
    /// A server of a controller.
    pub(crate) struct CtrlerNode(ShardCtrler);
}

impl CtrlerNode {
    /// Makes a server.
    pub(super) fn make(setup: Setup) -> Self {
        CtrlerNode(ShardCtrler::make(setup.ends, setup.me, setup.persister))
    }
}

tester::node! {
    /// A server of this crate.
    struct GroupNode(ShardTxn);
    replicas "shardtxn:14";
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup: Setup, member: Member| {
        let Setup { ends, me, persister, .. } = setup;
        let Member { gid, max_raft_state, ctrlers, links } = member;
        let make_end = links.make_end();
        let server = ShardTxn::make(
            ends,
            me,
            persister,
            max_raft_state,
            gid,
            ctrlers,
            make_end,
            functions(),
        );
        ShardNode {
            extra: Box::new(Arc::clone(&server)),
            server: Box::new(GroupNode(server)),
            links,
        }
    })
}
