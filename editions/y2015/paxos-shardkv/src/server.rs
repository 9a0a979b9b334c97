//! A server of a replica group, with the RPC handlers for clerks and other groups.

use std::fmt;
use std::sync::Arc;
use std::thread;

use labrpc::{ClientEnd, Service};
use paxos::Replica;
use paxos_shardmaster::Gid;

use crate::group::{Group, Op};
use crate::messages::{
    GetArgs, Handover, KvError, MakeEnd, PutAppendArgs, ShardKvService, Value, shard_kv_service,
};
use crate::mover::Mover;

/// A server of a group. See the [crate documentation](crate).
pub struct ShardKv {
    replica: Arc<Replica<Group>>,
}

impl ShardKv {
    /// Starts a server of group `gid` (the course's `StartServer`). `masters` are ends to
    /// the shard master. `servers[me]` is this server; the order of the servers must be
    /// the same on all servers of the group.
    ///
    /// # Panics
    ///
    /// If `gid` is [`NO_GROUP`](paxos_shardmaster::NO_GROUP).
    pub fn make(
        gid: Gid,
        masters: Vec<ClientEnd>,
        servers: Vec<ClientEnd>,
        me: usize,
        make_end: MakeEnd,
    ) -> Arc<Self> {
        Self::on(Replica::make(servers, me, Group::in_memory(gid)), masters, make_end)
    }

    /// Starts a server on a given copy of the group's state.
    pub fn on(
        replica: Arc<Replica<Group>>,
        masters: Vec<ClientEnd>,
        make_end: MakeEnd,
    ) -> Arc<Self> {
        let mover = Mover::new(Arc::clone(&replica), masters, make_end);
        thread::spawn(move || mover.run());
        Arc::new(ShardKv { replica })
    }

    /// Returns the services to add to the network: the key/value service and its Paxos.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![shard_kv_service(Arc::clone(self)), self.replica.paxos_service()]
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.replica.kill();
    }

    /// Lets a test compare the replicas, see [`Replica::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.replica.show_replica(|next, group| show(next, group));
    }
}

impl ShardKvService for ShardKv {
    fn get(&self, args: GetArgs) -> Result<Value, KvError> {
        self.replica.submit(Op::Get(args)).ok_or(KvError::Killed)?
    }

    fn put_append(&self, args: PutAppendArgs) -> Result<Value, KvError> {
        self.replica.submit(Op::PutAppend(args)).ok_or(KvError::Killed)?
    }

    fn take_over(&self, handover: Handover) -> bool {
        // Usually several servers of the other group send the same shards.
        if self.replica.read(|group| group.awaits(&handover)) {
            let op = Op::TakeOver(handover.clone());
            if self.replica.submit(op).is_none() {
                return false;
            }
        }
        self.replica.read(|group| group.has(&handover))
    }
}
