//! A server of a group, which submits every call to the replicated state machine.

use std::fmt;
use std::sync::Arc;

use kvsrv1::rpc::{GetArgs, KvService, PutArgs, kv_service};
use kvsrv1::{KvError, Store, Version};
use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use rsm::Rsm;

use super::group::{Group, Op, Reply};
use super::shardrpc::{InstallArgs, ShardMove, ShardMoverService, shard_mover_service};
use crate::shardcfg::Gid;

/// A server of a group.
#[derive(Debug)]
pub struct KvServer(Rsm<Group>);

impl KvServer {
    /// Starts a server of group `gid` from the state that `persister` holds (the course's
    /// `StartServerShardGrp`). `servers[me]` is this server. The server takes snapshots
    /// when Raft's saved state is larger than `max_raft_state` bytes. With `None` (the
    /// course's -1) it takes none. Returns immediately.
    pub fn make(
        servers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        max_raft_state: Option<usize>,
        gid: Gid,
    ) -> Arc<Self> {
        Arc::new(KvServer(Rsm::make(servers, me, persister, max_raft_state, Group::new(gid))))
    }

    /// Returns the services to add to the network: one for clerks, one for controllers, and
    /// one for the Rafts of the group.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        let (kv, mover) = (Arc::clone(self), Arc::clone(self));
        vec![kv_service(kv), shard_mover_service(mover), self.0.raft_service()]
    }

    /// Returns whether this server believes that it is the leader.
    pub fn is_leader(&self) -> bool {
        self.0.is_leader()
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.0.kill();
    }

    /// Describes the group and its Raft in one line, for failure reports. Never waits.
    pub fn describe(&self) -> String {
        let group = self.0.peek(Group::to_string);
        let group = group.as_deref().unwrap_or("(the group's lock is held)");
        format!("{group} {}", self.0.raft().describe())
    }

    /// Lets a test compare the replicas, see [`Rsm::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.0.show_replica(|index, group| show(index, group));
    }

    /// Replicates an operation, and returns its result.
    fn submit(&self, op: &Op) -> Result<Reply, KvError> {
        self.0.submit(op).unwrap_or(Err(KvError::WrongLeader))
    }
}

/// The calls of clerks.
impl KvService for KvServer {
    fn get(&self, args: GetArgs) -> Result<(String, Version), KvError> {
        match self.submit(&Op::Get(args))? {
            Reply::Value(value, version) => Ok((value, version)),
            other => panic!("a get returns {other:?}"),
        }
    }

    fn put(&self, args: PutArgs) -> Result<(), KvError> {
        self.submit(&Op::Put(args)).map(drop)
    }
}

/// The calls of controllers.
impl ShardMoverService for KvServer {
    fn freeze(&self, args: ShardMove) -> Result<Arc<Store>, KvError> {
        match self.submit(&Op::Freeze(args))? {
            Reply::Contents(contents) => Ok(contents),
            other => panic!("a freeze returns {other:?}"),
        }
    }

    fn install(&self, args: InstallArgs) -> Result<(), KvError> {
        self.submit(&Op::Install(args)).map(drop)
    }

    fn delete(&self, args: ShardMove) -> Result<(), KvError> {
        self.submit(&Op::Delete(args)).map(drop)
    }
}
