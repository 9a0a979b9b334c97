//! The controller, which changes the configuration and moves shards between groups.

use std::fmt;
use std::thread;
use std::time::Duration;

use kvsrv1::KvError;
use labrpc::ClientEnd;

use crate::config_store::{ConfigStore, Stored};
use crate::groups::{Groups, MakeEnd};
use crate::shardcfg::{GID_1, Gid, N_SHARDS, NO_GROUP, Num, ShardConfig};
use crate::shardgrp::{self, ShardMove};

/// How long a controller waits before it asks a group again that is down or elects a leader.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A controller. Several controllers may work at the same time, and each may stop at any
/// moment. Make only one call at a time on a controller.
pub struct ShardCtrler {
    store: ConfigStore,
    groups: Groups,
}

/// Why a controller rejected a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigError {
    /// A shard belongs to this group, but the configuration has no servers for the group. So
    /// a configuration without groups is rejected: its shards would have no owner.
    UnknownGroup(Gid),
    /// The next configuration has this number. If the rejected configuration has the same number,
    /// another controller was faster.
    ///
    /// If the network loses messages and the configuration changes several times during the call,
    /// the controller cannot know whether the rejected configuration was one of them.
    NotNext(Num),
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigError::UnknownGroup(NO_GROUP) => {
                f.write_str("a shard belongs to no group: a configuration needs a group")
            }
            ConfigError::UnknownGroup(gid) => {
                write!(f, "a shard belongs to group {gid}, which has no servers: add the group")
            }
            ConfigError::NotNext(num) => write!(
                f,
                "the next configuration has number {num}, and another controller may be making \
                 it: query the current configuration, and derive the next one from it"
            ),
        }
    }
}

impl std::error::Error for ConfigError {}

/// The change was completed by another controller, so this controller has nothing to do.
struct Superseded;

/// Returns a group that has a shard, but no servers.
fn unknown_group(config: &ShardConfig) -> Option<Gid> {
    let is_unknown = |gid: &Gid| config.groups.get(gid).is_none_or(Vec::is_empty);
    config.shards.into_iter().find(is_unknown)
}

impl ShardCtrler {
    /// Creates a controller. `store` leads to the [`kvsrv1::KvServer`] that stores the
    /// configurations.
    pub fn new(store: ClientEnd, make_end: MakeEnd) -> Self {
        ShardCtrler { store: ConfigStore::new(store), groups: Groups::new(make_end) }
    }

    /// Stores the first configuration, in which [`GID_1`] has all shards. Does nothing if
    /// there is a configuration already.
    ///
    /// # Panics
    ///
    /// If another group has a shard: it would not know that it has to serve the shard.
    pub fn init_config(&self, first: &ShardConfig) {
        let is_valid = first.shards == [GID_1; N_SHARDS] && unknown_group(first).is_none();
        assert!(is_valid, "group {GID_1} must have all shards and some servers: {first}");
        // An error means that the key exists: another controller has created it, or an earlier
        // copy of this request.
        let _ = self.store.write(first, None, 0);
    }

    /// Returns the current configuration.
    pub fn query(&self) -> ShardConfig {
        self.store.read().current
    }

    /// Completes a change that another controller has begun, if there is one. Call this
    /// before the first [`change_config_to`](Self::change_config_to). Waits as that method
    /// does.
    pub fn init_controller(&self) {
        self.complete(&self.store.read());
    }

    /// Moves the shards as the new configuration says, and makes this configuration the
    /// current one. `new` must have the number after that of the current configuration.
    ///
    /// Waits while a group that gives or gets a shard is down. If the group never starts, the
    /// call never returns, and no controller can change the configuration again. But clients
    /// notice nothing, because no shard moves before all these groups are up.
    ///
    /// # Errors
    ///
    /// If the configuration is invalid, or if another controller was faster. See
    /// [`ConfigError`].
    ///
    /// # Panics
    ///
    /// If there is no first configuration.
    pub fn change_config_to(&self, new: &ShardConfig) -> Result<(), ConfigError> {
        if let Some(gid) = unknown_group(new) {
            return Err(ConfigError::UnknownGroup(gid));
        }
        let before = self.store.read();
        let (num, version) = (before.current.num + 1, before.version);
        assert!(version > 0, "there is no first configuration: call init_config");
        if before.next.is_some() || new.num != num {
            return Err(ConfigError::NotNext(num));
        }
        let change = Stored { next: Some(new.clone()), version: version + 1, ..before };
        if self.store.write(&change.current, Some(new), version).is_err() {
            // The put may have succeeded (`KvError::Maybe`), so look whose change is there.
            match self.store.read() {
                now if now == change => {}
                now if now.current == *new => return Ok(()),
                _ => return Err(ConfigError::NotNext(num)),
            }
        }
        self.complete(&change);
        Ok(())
    }

    /// Completes a change, unless another controller does so first.
    fn complete(&self, change: &Stored) {
        if let Some(next) = &change.next
            && self.move_shards(change, next).is_ok()
        {
            // An error means that another controller has completed the same change.
            let _ = self.store.write(next, None, change.version);
        }
    }

    /// Moves all shards whose owner changes in the next configuration.
    fn move_shards(&self, change: &Stored, next: &ShardConfig) -> Result<(), Superseded> {
        let current = &change.current;
        assert_eq!(next.num, current.num + 1, "a configuration is missing");
        let clerk = |config: &ShardConfig, shard: usize| {
            let group = self.groups.clerk(config, config.shards[shard]);
            group.expect("a stored configuration has the groups of all shards")
        };
        let moving = (0..N_SHARDS).filter(|&shard| current.shards[shard] != next.shards[shard]);
        let moves = moving.map(|shard| (shard, clerk(current, shard), clerk(next, shard)));
        let moves = Vec::from_iter(moves);
        // Nobody serves a shard while it moves. So wait for all groups before the first move.
        for (_, giver, receiver) in &moves {
            self.ask(change, || giver.find_leader())?;
            self.ask(change, || receiver.find_leader())?;
        }
        for (shard, giver, receiver) in moves {
            self.move_shard(change, ShardMove { shard, num: next.num }, &giver, &receiver)?;
        }
        Ok(())
    }

    /// Moves one shard. Each step may have been done before, by this or another controller.
    fn move_shard(
        &self,
        change: &Stored,
        shard: ShardMove,
        giver: &shardgrp::Clerk,
        receiver: &shardgrp::Clerk,
    ) -> Result<(), Superseded> {
        // If the giver has deleted the shard, the receiver has it.
        if let Some(contents) = self.ask(change, || giver.freeze_shard(shard))? {
            self.ask(change, || receiver.install_shard(shard, contents.clone()))?;
            self.ask(change, || giver.delete_shard(shard))?;
        }
        Ok(())
    }

    /// Repeats a request until the group has executed it. Returns `None` if the step was
    /// completed earlier. Gives up when another controller has completed the change: the
    /// group may have left then, and never answer again.
    fn ask<T>(
        &self,
        change: &Stored,
        request: impl Fn() -> Result<T, KvError>,
    ) -> Result<Option<T>, Superseded> {
        loop {
            match request() {
                Ok(answer) => return Ok(Some(answer)),
                Err(KvError::WrongGroup) => return Ok(None),
                Err(_) if self.store.read().version != change.version => return Err(Superseded),
                Err(_) => thread::sleep(RETRY_PAUSE),
            }
        }
    }
}
