//! A server that keeps its state on a disk.

use std::fmt;
use std::sync::Arc;
use std::thread;

use labrpc::{ClientEnd, Service};
use paxos::{Paxos, Replica};
use paxos_shardkv::{Group, MakeEnd, ShardKv};
use paxos_shardmaster::Gid;

use crate::disk::Disk;
use crate::error::DiskError;
use crate::journal::Journal;
use crate::keeper::Keeper;
use crate::record::{Checkpoint, ServerId};

labrpc::service! {
    /// The calls between the servers of a group, in addition to those of Paxos.
    pub service DiskKv = "DisKV" {
        /// Returns a copy of the server's state, if the server has executed this instance.
        fn copy(u64) -> Option<Checkpoint>;
    }
}

/// A server of a group. See the [crate documentation](crate).
pub struct DiskKv {
    server: Arc<ShardKv>,
    replica: Arc<Replica<Group>>,
}

impl DiskKv {
    /// Starts a server of group `gid` from its disk (the course's `StartServer`).
    /// `is_restart` is false only if the server starts for the first time. For the other
    /// arguments, see [`ShardKv::make`].
    ///
    /// If the server has run before and its disk is empty, it copies the state from the other
    /// servers.
    ///
    /// # Errors
    ///
    /// If the disk fails, is damaged, or does not belong to this server. If the disk fails
    /// later, the server stops as after [`kill`](Self::kill), and one of its threads panics to
    /// report the error.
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
        disk: Arc<dyn Disk>,
        is_restart: bool,
    ) -> Result<Arc<Self>, DiskError> {
        let owner = ServerId { gid, index: me as u64 };
        let (journal, Checkpoint { next, group }, saved) = Journal::open(disk, owner, is_restart)?;
        let paxos = Paxos::restore(servers.clone(), me, saved, Arc::clone(&journal));
        let replica = Replica::resume(paxos, next, group);
        let keeper = Keeper::new(Arc::clone(&replica), journal, &servers, me);
        thread::spawn(move || keeper.run());
        let server = ShardKv::on(Arc::clone(&replica), masters, make_end);
        Ok(Arc::new(DiskKv { server, replica }))
    }

    /// Returns the services to add to the network: those of [`ShardKv`], and the one that
    /// copies the state.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        let mut services = self.server.services();
        services.push(disk_kv_service(Arc::clone(self)));
        services
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.server.kill();
    }

    /// Lets a test compare the replicas, see [`Replica::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.server.show_replica(show);
    }
}

impl DiskKvService for DiskKv {
    fn copy(&self, instance: u64) -> Option<Checkpoint> {
        let (next, group) = self.replica.copy();
        (next > instance).then_some(Checkpoint { next, group })
    }
}
