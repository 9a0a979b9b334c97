//! The key/value client, which routes each request to the group that owns the key's shard.

use std::cell::Cell;
use std::thread;
use std::time::Duration;

use kvsrv1::rpc::PutArgs;
use kvsrv1::{KvClerk, KvError, Version};
use parking_lot::Mutex;

use crate::groups::{Groups, MakeEnd};
use crate::shardcfg::{ShardConfig, key2shard};
use crate::shardctrler::ShardCtrler;
use crate::shardgrp;

/// How long a clerk waits before it retries a call, if there is no newer configuration. The
/// shard may be moving, or the group may be down.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A client of the service. Make only one call at a time on a clerk. A call returns only
/// when a group has executed it, however long that takes.
pub struct Clerk {
    ctrler: ShardCtrler,
    groups: Groups,
    /// The newest configuration that this clerk knows.
    config: Mutex<ShardConfig>,
}

impl Clerk {
    /// Creates a clerk, which gets the configurations from `ctrler`.
    pub fn new(ctrler: ShardCtrler, make_end: MakeEnd) -> Self {
        Clerk { ctrler, groups: Groups::new(make_end), config: Mutex::default() }
    }

    /// Repeats a call to the group that has the key's shard, until a group has executed it.
    fn ask<T>(
        &self,
        key: &str,
        call: impl Fn(&shardgrp::Clerk) -> Result<T, KvError>,
    ) -> Result<T, KvError> {
        let shard = key2shard(key);
        loop {
            let group = {
                let config = self.config.lock();
                self.groups.clerk(&config, config.shards[shard])
            };
            match group.map(|group| call(&group)) {
                None | Some(Err(KvError::WrongGroup | KvError::WrongLeader)) => {}
                Some(answer) => return answer,
            }
            if !self.learn(self.ctrler.query()) {
                thread::sleep(RETRY_PAUSE);
            }
        }
    }

    /// Remembers a configuration if it is new. Returns whether it is.
    fn learn(&self, config: ShardConfig) -> bool {
        let mut known = self.config.lock();
        let is_new = config.num > known.num;
        if is_new {
            *known = config;
        }
        is_new
    }
}

impl KvClerk for Clerk {
    fn get(&self, key: &str) -> Result<(String, Version), KvError> {
        self.ask(key, |group| group.get(key))
    }

    /// Versions move with their shards, so the new owner rejects a duplicate put as the old one
    /// would.
    fn put(&self, key: &str, value: &str, version: Version) -> Result<(), KvError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        let is_repeated = Cell::new(false);
        self.ask(key, |group| group.put(&args, &is_repeated))
    }
}
