//! The shard master's server, which orders requests through Paxos.

use std::fmt;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use paxos::{Paxos, Replica};

use crate::config::Config;
use crate::history::{History, Op};
use crate::messages::{
    JoinArgs, LeaveArgs, MoveArgs, QueryArgs, ShardMasterService, shard_master_service,
};

/// A server of the shard master. See the [crate documentation](crate).
pub struct ShardMaster {
    replica: Arc<Replica<History>>,
}

impl ShardMaster {
    /// Starts a server (the course's `StartServer`). `servers[me]` is this
    /// server; the order of the servers must be the same everywhere.
    pub fn make(servers: Vec<ClientEnd>, me: usize) -> Arc<Self> {
        Arc::new(ShardMaster { replica: Replica::make(servers, me, History::default()) })
    }

    /// Returns the services to add to the network: the shard master and its Paxos.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![shard_master_service(Arc::clone(self)), self.replica.paxos_service()]
    }

    /// Returns this server's Paxos.
    pub fn paxos(&self) -> &Arc<Paxos> {
        self.replica.paxos()
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.replica.kill();
    }

    /// Lets a test compare the replicas, see [`Replica::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.replica.show_replica(|next, history| show(next, history));
    }
}

impl ShardMasterService for ShardMaster {
    fn join(&self, args: JoinArgs) -> Option<()> {
        self.replica.submit(Op::Join(args)).map(drop)
    }

    fn leave(&self, args: LeaveArgs) -> Option<()> {
        self.replica.submit(Op::Leave(args)).map(drop)
    }

    fn move_shard(&self, args: MoveArgs) -> Option<()> {
        self.replica.submit(Op::Move(args)).map(drop)
    }

    fn query(&self, args: QueryArgs) -> Option<Config> {
        // A configuration never changes, so no agreement is needed to return an old one.
        let known = args.num.and_then(|num| self.replica.read(|all| all.get(num).cloned()));
        known.or_else(|| self.replica.submit(Op::Query(args)))
    }
}
