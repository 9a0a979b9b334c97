//! One server of the controller.

use std::fmt;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use rsm::{RequestId, Rsm};

use crate::config::Config;
use crate::controller::{Change, Controller, Op, Reply};
use crate::messages::{
    self, JoinArgs, KvError, LeaveArgs, MoveArgs, PeekArgs, QueryArgs, ShardCtrlerService,
};

/// A server of the shard controller. See the [crate documentation](crate).
#[derive(Debug)]
pub struct ShardCtrler {
    pub(crate) rsm: Rsm<Controller>,
}

impl ShardCtrler {
    /// Starts a server from the state in `persister` (the course's
    /// `StartServer`). `servers[me]` is this server. As in the course, the
    /// server takes no snapshots. They would save no space, because the list of
    /// configurations is as long as the log. Returns immediately.
    pub fn make(servers: Vec<ClientEnd>, me: usize, persister: Arc<Persister>) -> Arc<ShardCtrler> {
        Arc::new(ShardCtrler { rsm: Rsm::make(servers, me, persister, None, Controller::new()) })
    }

    /// Returns the services to add to the network: the controller and its Raft.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![messages::shard_ctrler_service(Arc::clone(self)), self.rsm.raft_service()]
    }

    /// Returns whether this server believes that it is the leader.
    pub fn is_leader(&self) -> bool {
        self.rsm.is_leader()
    }

    /// Returns the newest configuration and the state of Raft as a line of
    /// `key=value` pairs, for reports. Never waits, see [`Rsm::peek`].
    pub fn describe(&self) -> String {
        let newest = self.rsm.peek(|controller| controller.newest().to_string());
        let newest = newest.as_deref().unwrap_or("(the controller's lock is held)");
        format!("{newest} {}", self.rsm.raft().describe())
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.rsm.kill();
    }

    /// Lets a test compare the replicas, see [`Rsm::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.rsm.show_replica(|index, controller| show(index, controller));
    }

    fn change(&self, change: Change, request: RequestId) -> Result<(), KvError> {
        match self.rsm.submit(&Op::Change(change, request))? {
            Reply::Changed(outcome) => Ok(outcome?),
            Reply::Config(_) => panic!("a change returned the reply of a query"),
        }
    }
}

impl ShardCtrlerService for ShardCtrler {
    fn join(&self, args: JoinArgs) -> Result<(), KvError> {
        self.change(Change::Join(args.groups), args.request)
    }

    fn leave(&self, args: LeaveArgs) -> Result<(), KvError> {
        self.change(Change::Leave(args.gids), args.request)
    }

    fn move_shard(&self, args: MoveArgs) -> Result<(), KvError> {
        self.change(Change::Move { shard: args.shard, gid: args.gid }, args.request)
    }

    fn query(&self, args: QueryArgs) -> Result<Config, KvError> {
        match self.rsm.submit(&Op::Query(args.num))? {
            Reply::Config(config) => Ok(config),
            Reply::Changed(_) => panic!("a query returned the reply of a change"),
        }
    }

    fn peek(&self, args: PeekArgs) -> Option<Config> {
        self.rsm.query(|controller| controller.config(args.num).cloned())
    }
}
