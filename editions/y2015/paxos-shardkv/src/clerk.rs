//! The key/value client, which routes each request to the group that owns the key's shard.

use std::fmt;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::ClientEnd;
use parking_lot::Mutex;
use paxos_shardmaster::Config;

use crate::messages::{Change, GetArgs, KvError, MakeEnd, PutAppendArgs, ShardKvClient, Value};
use crate::shard::key2shard;

/// How long a clerk waits if no group serves the key and there is no newer configuration.
/// The shard may be on its way, or the group may be down.
const ROUND_PAUSE: Duration = Duration::from_millis(100);

/// Makes calls on behalf of one client, one call at a time. A call returns when a group
/// has executed it, however long that takes.
pub struct Clerk {
    masters: paxos_shardmaster::Clerk,
    make_end: MakeEnd,
    /// Identifies this clerk in its requests.
    id: u64,
    /// A thread holds this lock during its call, so that there is one call at a time.
    turn: Mutex<Turn>,
}

/// What a clerk remembers from call to call.
#[derive(Default)]
struct Turn {
    /// The newest configuration that the clerk knows.
    config: Config,
    /// The number of the clerk's last change.
    number: u64,
}

impl Clerk {
    /// Creates a clerk. `masters` are ends to the servers of the shard master, in any
    /// order. The clerk reaches the groups through ends that `make_end` creates.
    pub fn new(masters: Vec<ClientEnd>, make_end: MakeEnd) -> Self {
        Clerk {
            masters: paxos_shardmaster::Clerk::new(masters),
            make_end,
            id: rand::random(),
            turn: Mutex::default(),
        }
    }

    /// Returns the value of a key, or an empty string if the key has none.
    pub fn get(&self, key: &str) -> String {
        let args = GetArgs { key: key.to_owned() };
        let config = &mut self.turn.lock().config;
        Arc::unwrap_or_clone(self.ask(config, key, |server| match server.get(&args)? {
            Err(KvError::NoKey) => Some(Ok(Value::default())),
            reply => Some(reply),
        }))
    }

    /// Sets the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        self.change(key, Change::Put(Value::new(value.to_owned())));
    }

    /// Appends to the value of a key.
    pub fn append(&self, key: &str, value: &str) {
        self.change(key, Change::Append(value.to_owned()));
    }

    /// Sets the value of a key to the 32-bit FNV-1a hash of its old value followed by `value`,
    /// as a decimal number, and returns the old value. Only the lab of 2014 has this call.
    /// Servers started by [`ShardKv::on`](crate::ShardKv::on) use a different hash.
    pub fn put_hash(&self, key: &str, value: &str) -> String {
        Arc::unwrap_or_clone(self.change(key, Change::PutHash(value.to_owned())))
    }

    fn change(&self, key: &str, change: Change) -> Value {
        let Turn { config, number } = &mut *self.turn.lock();
        *number += 1;
        let args = PutAppendArgs { key: key.to_owned(), change, clerk: self.id, number: *number };
        self.ask(config, key, |server| server.put_append(&args))
    }

    /// Asks the servers of the group that owns the key, until one of them has executed the
    /// request. Between two rounds, asks the shard master for the newest configuration.
    fn ask<T>(
        &self,
        config: &mut Config,
        key: &str,
        call: impl Fn(&ShardKvClient) -> Option<Result<T, KvError>>,
    ) -> T {
        let shard = key2shard(key);
        loop {
            for name in config.groups.get(&config.shards[shard]).into_iter().flatten() {
                match call(&ShardKvClient::new((self.make_end)(name))) {
                    Some(Ok(reply)) => return reply,
                    // The other servers of the group would return the same.
                    Some(Err(KvError::WrongGroup)) => break,
                    Some(Err(_)) | None => {}
                }
            }
            let newest = self.masters.query(None);
            if newest.num == config.num {
                thread::sleep(ROUND_PAUSE);
            }
            *config = newest;
        }
    }
}

impl fmt::Debug for Clerk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clerk { .. }")
    }
}
