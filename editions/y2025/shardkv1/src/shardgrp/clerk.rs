//! The client of one replica group, which sends requests to the group's leader.

use std::cell::Cell;
use std::sync::Arc;

use kvsrv1::rpc::{GetArgs, KvClient, PutArgs};
use kvsrv1::{KvError, Store, Version};
use labrpc::ClientEnd;
use rsm::{NotLeader, Servers};

use super::shardrpc::{InstallArgs, ShardMove, ShardMoverClient};

/// A client of one group, for clerks and controllers.
///
/// Each call asks the servers in turn, beginning with the last known leader. If no server
/// answers as the leader, the call returns [`KvError::WrongLeader`]: the group is down, or
/// elects a leader. The group may execute the request later.
pub(crate) struct Clerk(Servers<Server>);

/// The two services of one server.
struct Server {
    kv: KvClient,
    mover: ShardMoverClient,
}

impl Clerk {
    /// Creates a clerk for the servers at these ends, in any order.
    ///
    /// # Panics
    ///
    /// If `servers` is empty.
    pub(crate) fn new(servers: Vec<ClientEnd>) -> Self {
        let server = |end: ClientEnd| Server {
            kv: KvClient::new(end.clone()),
            mover: ShardMoverClient::new(end),
        };
        Clerk(Servers::new(servers.into_iter().map(server).collect()))
    }

    /// Returns the value and the version of a key.
    ///
    /// # Errors
    ///
    /// [`KvError::WrongGroup`] if the group does not serve the key's shard;
    /// [`KvError::NoKey`] if the key does not exist.
    pub(crate) fn get(&self, key: &str) -> Result<(String, Version), KvError> {
        let args = GetArgs { key: key.to_owned() };
        self.ask(|server| server.kv.get(&args))
    }

    /// Replaces the value of a key, if the key has the expected version.
    ///
    /// `is_repeated` says whether an earlier copy of this put may have been executed, here
    /// or by another group. The method sets it if that may be so now.
    pub(crate) fn put(&self, args: &PutArgs, is_repeated: &Cell<bool>) -> Result<(), KvError> {
        self.ask(|server| {
            let reply = server.kv.put(args);
            match reply {
                Some(Err(KvError::WrongVersion)) if is_repeated.get() => Some(Err(KvError::Maybe)),
                // The put may be executed later. A server that replies `WrongLeader` may have
                // led when the put arrived, and then the put is in its log. After `WrongGroup`,
                // a copy of the put can arrive when the group has the shard again.
                None | Some(Err(KvError::WrongLeader | KvError::WrongGroup)) => {
                    is_repeated.set(true);
                    reply
                }
                _ => reply,
            }
        })
    }

    /// Returns [`KvError::WrongLeader`] if no server answers as the leader.
    pub(crate) fn find_leader(&self) -> Result<(), KvError> {
        match self.get("") {
            Err(KvError::WrongLeader) => Err(KvError::WrongLeader),
            _ => Ok(()),
        }
    }

    /// Stops the group from serving a shard, and returns the contents.
    ///
    /// # Errors
    ///
    /// [`KvError::WrongGroup`] if the group has deleted the shard already.
    pub(crate) fn freeze_shard(&self, shard: ShardMove) -> Result<Arc<Store>, KvError> {
        self.ask(|server| server.mover.freeze(&shard))
    }

    /// Lets the group serve a shard with these contents. Does nothing if it has received
    /// the shard in this configuration already.
    ///
    /// # Errors
    ///
    /// [`KvError::WrongGroup`] if a later configuration has moved the shard.
    pub(crate) fn install_shard(
        &self,
        shard: ShardMove,
        contents: Arc<Store>,
    ) -> Result<(), KvError> {
        let args = InstallArgs { shard, contents };
        self.ask(|server| server.mover.install(&args))
    }

    /// Deletes the contents of a frozen shard.
    ///
    /// # Errors
    ///
    /// [`KvError::WrongGroup`] if a later configuration has moved the shard.
    pub(crate) fn delete_shard(&self, shard: ShardMove) -> Result<(), KvError> {
        self.ask(|server| server.mover.delete(&shard))
    }

    /// Asks the servers in turn, until one answers as the leader.
    fn ask<T>(&self, call: impl Fn(&Server) -> Option<Result<T, KvError>>) -> Result<T, KvError> {
        let answer = self.0.ask_once(|server| match call(server)? {
            Err(KvError::WrongLeader) => Some(Err(NotLeader)),
            answer => Some(Ok(answer)),
        });
        answer.unwrap_or(Err(KvError::WrongLeader))
    }
}
