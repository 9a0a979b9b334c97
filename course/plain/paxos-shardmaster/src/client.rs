//! The clerk: the side of the shard master that runs in a client. It is complete.

use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;

use crate::common::{Config, JoinArgs, Killed, LeaveArgs, MasterClient, MoveArgs, QueryArgs};

/// A client's access to the shard master.
pub struct Clerk {
    servers: Vec<MasterClient>,
}

impl Clerk {
    /// Creates a clerk. `servers` has the connections to all servers, in any order.
    /// In Go: `MakeClerk`.
    pub fn new(servers: Vec<ClientEnd>) -> Clerk {
        Clerk { servers: servers.into_iter().map(MasterClient::new).collect() }
    }

    /// Adds a group: its gid, and the names of its servers.
    pub fn join(&self, gid: u64, servers: &[String]) {
        let args = JoinArgs { gid, servers: servers.to_vec() };
        self.ask_all(|server| server.join(&args));
    }

    /// Removes a group.
    pub fn leave(&self, gid: u64) {
        self.ask_all(|server| server.leave(&LeaveArgs { gid }));
    }

    /// Gives one shard to a group. In Go: `Move`.
    pub fn move_shard(&self, shard: usize, gid: u64) {
        self.ask_all(|server| server.move_shard(&MoveArgs { shard, gid }));
    }

    /// Returns the configuration with this number, or the newest configuration if `num` is
    /// `None`. In Go: `Query`, with -1 for `None`.
    pub fn query(&self, num: Option<u64>) -> Config {
        self.ask_all(|server| server.query(&QueryArgs { num }))
    }

    /// Sends a request to one server after the other, until a server has executed it.
    fn ask_all<R>(&self, send: impl Fn(&MasterClient) -> Option<Result<R, Killed>>) -> R {
        loop {
            for server in &self.servers {
                if let Some(Ok(reply)) = send(server) {
                    return reply;
                }
            }
            thread::sleep(Duration::from_millis(100));
        }
    }
}
