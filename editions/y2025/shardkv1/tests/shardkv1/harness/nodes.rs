//! Servers, clerks and controllers in the form that the harness needs.

use std::sync::Arc;

use kvsrv1::{KvClerk as _, KvError};
use labrpc::ClientEnd;
use labrpc::codec::decode;
use shardkv1::shardgrp::KvServer;
use shardkv1::{Clerk, ShardCtrler};
use shardkv1_harness::shardcfg::ShardConfig;
use shardkv1_harness::{Ctrler, Gid, KvClerk, MakeEnd, MakeServer, Member, Solution};
use tester::{Factory, Node, Setup};

use super::{from_lab, to_lab};

/// Makes the servers, clerks and controllers of this crate.
pub(crate) fn solution() -> Solution {
    let is_wrong_version =
        |reply: &[u8]| matches!(decode(reply), Ok(Err::<(), _>(KvError::WrongVersion)));
    Solution { servers: reference(), store, clerk, controller, is_wrong_version }
}

/// Makes the servers of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|setup, member: Member| server(setup, member.max_raft_state, member.gid))
}

tester::portable! {
    fn server(setup: Setup, max_raft_state: Option<usize>, gid: Gid) -> Box<dyn Node> {
        let Setup { ends, me, persister, .. } = setup;
        Box::new(KvNode(KvServer::make(ends, me, persister, max_raft_state, gid)))
    }
}

tester::node! {
    /// A server of a group.
    struct KvNode(KvServer);
    replicas "shardkv1:15";
}

tester::node! {
    /// The server that stores the configurations. It never crashes.
    struct StoreNode(kvsrv1::KvServer) without kill, is_leader;
}

tester::portable! {
    /// Makes the server that stores the configurations.
    fn store() -> Box<dyn Node> {
        Box::new(StoreNode(kvsrv1::KvServer::make()))
    }
}

tester::versioned_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(Clerk) with KvError;
}

tester::portable! {
    /// Makes a clerk. `store` leads to the server with the configurations.
    fn clerk(store: ClientEnd, make_end: MakeEnd) -> KvClerk {
        Box::new(OwnClerk(Clerk::new(ShardCtrler::new(store, Arc::clone(&make_end)), make_end)))
    }
}

/// A controller of this crate, with the harness's trait.
pub(super) struct OwnCtrler(pub(super) ShardCtrler);

#[allow(clippy::let_unit_value, reason = "a student's methods may return nothing")]
impl Ctrler for OwnCtrler {
    fn init_config(&self, first: &ShardConfig) {
        _ = self.0.init_config(&to_lab(first));
    }

    fn init_controller(&self) {
        _ = self.0.init_controller();
    }

    fn query(&self) -> ShardConfig {
        from_lab(&self.0.query())
    }

    fn change_config_to(&self, new: &ShardConfig) {
        _ = self.0.change_config_to(&to_lab(new));
    }
}

tester::portable! {
    /// Makes a controller. `store` leads to the server with the configurations.
    fn controller(store: ClientEnd, make_end: MakeEnd) -> Box<dyn Ctrler> {
        Box::new(OwnCtrler(ShardCtrler::new(store, make_end)))
    }
}
