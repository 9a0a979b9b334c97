//! The shard master's client, which tries the servers in turn until one executes its request.

use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;

use crate::config::{Config, Gid};
use crate::messages::{JoinArgs, LeaveArgs, MoveArgs, QueryArgs, ShardMasterClient};

/// How long a clerk waits after a call to each server has failed.
const ROUND_PAUSE: Duration = Duration::from_millis(100);

/// An administrator, or a client that looks for the owner of a shard. A call
/// returns when the servers have executed it, however long that takes.
#[derive(Debug)]
pub struct Clerk {
    servers: Vec<ShardMasterClient>,
}

impl Clerk {
    /// Creates a clerk for the servers at these ends, in any order.
    pub fn new(servers: Vec<ClientEnd>) -> Self {
        Clerk { servers: servers.into_iter().map(ShardMasterClient::new).collect() }
    }

    /// Adds a group with these servers. Has no effect if a group with this gid is
    /// present, or if the gid is [`NO_GROUP`](crate::NO_GROUP).
    pub fn join(&self, gid: Gid, servers: &[String]) {
        let args = JoinArgs { gid, servers: servers.to_vec() };
        self.ask(|server| server.join(&args));
    }

    /// Removes a group. Has no effect if the group is not present.
    pub fn leave(&self, gid: Gid) {
        self.ask(|server| server.leave(&LeaveArgs { gid }));
    }

    /// Gives a shard to a group. Has no effect if there is no such shard or
    /// group. The next join or leave may move the shard again.
    pub fn move_shard(&self, shard: usize, gid: Gid) {
        let args = MoveArgs { shard: shard as u64, gid };
        self.ask(|server| server.move_shard(&args));
    }

    /// Returns the configuration with this number. Returns the newest
    /// configuration if `num` is `None` or does not exist yet.
    pub fn query(&self, num: Option<u64>) -> Config {
        self.ask(|server| server.query(&QueryArgs { num }))
    }

    /// Asks the servers in turn until one has executed the request.
    fn ask<T>(&self, call: impl Fn(&ShardMasterClient) -> Option<Option<T>>) -> T {
        loop {
            if let Some(reply) = self.servers.iter().find_map(|server| call(server).flatten()) {
                return reply;
            }
            thread::sleep(ROUND_PAUSE);
        }
    }
}
