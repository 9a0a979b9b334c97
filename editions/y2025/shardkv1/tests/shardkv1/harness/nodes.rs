//! Servers and clerks in the form that the tester needs.

use std::sync::Arc;

use kvsrv1::KvClerk as _;
use labrpc::ClientEnd;
use shardkv1::shardgrp::KvServer;
use shardkv1::{Clerk, ShardCtrler};
use tester::{Factory, Node, Setup};

use super::Gid;

/// Returns the end to the server with this name.
pub(super) type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// What a server of a group needs in addition to its [`Setup`].
pub(crate) struct Member {
    /// The id of the server's group.
    pub(crate) gid: Gid,
    /// The size in bytes above which the server trims its log.
    pub(crate) max_raft_state: Option<usize>,
}

/// Makes the servers of the groups.
pub(crate) type MakeServer = Factory<Box<dyn Node>, Member>;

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
    pub(super) fn store() -> Box<dyn Node> {
        Box::new(StoreNode(kvsrv1::KvServer::make()))
    }
}

tester::versioned_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(Clerk) with kvsrv1::KvError;
}

/// A clerk, perhaps in another process.
pub(crate) type KvClerk = Box<dyn tester::versioned::Clerk>;

tester::portable! {
    /// Makes a clerk. `store` leads to the server with the configurations.
    pub(super) fn clerk(store: ClientEnd, make_end: MakeEnd) -> KvClerk {
        Box::new(OwnClerk(Clerk::new(ShardCtrler::new(store, Arc::clone(&make_end)), make_end)))
    }
}
