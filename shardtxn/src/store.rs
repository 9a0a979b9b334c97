//! The shards of a group, with locks on their keys.
//!
//! This is shardkv's state machine with two additional rules:
//!
//! * An operation on a locked key is rejected with `ErrNotReady`.
//! * A shard does not leave the group while one of its keys is locked.

use std::sync::Arc;

use labrpc::codec::{decode, encode};
use rsm::{RequestId, StateMachine};
use serde::{Deserialize, Serialize};
use shardctrler::{Config, Gid};
use shardkv::{Group, KvError, Op, Value, key2shard};

use crate::changes::Changes;
use crate::keys::Keys;
use crate::locks::{AttemptId, Locks};
use crate::service::Reading;
use crate::transaction::{Outcome, Values, Writes};

/// The shards of a group, and the locks on their keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Store {
    group: Group,
    locks: Locks,
    /// The next configuration, if the group cannot enter it yet because of a
    /// lock. Until then, no key of a shard that leaves can be locked. So the
    /// group enters the configuration soon after the present locks are released,
    /// even if there are always new transactions.
    next: Option<Config>,
    /// The latest changes of the keys, for reads without locks.
    changes: Changes,
}

impl Store {
    /// Creates a group without shards and locks.
    pub(crate) fn new(gid: Gid) -> Self {
        Store {
            group: Group::new(gid),
            locks: Locks::default(),
            next: None,
            changes: Changes::default(),
        }
    }

    /// Returns the state of the shards.
    pub(crate) fn group(&self) -> &Group {
        &self.group
    }

    /// Returns the locks.
    pub(crate) fn locks(&self) -> &Locks {
        &self.locks
    }

    /// Executes an operation of shardkv, unless a lock prevents it.
    pub(crate) fn apply(&mut self, op: Op) -> Result<Value, KvError> {
        let is_free = match &op {
            Op::Get { key } => self.locks.allow_read(key),
            Op::Write(args) => self.locks.allow_write(&args.key),
            Op::Reconfigure(next) => self.can_enter(next),
            Op::Install(_) | Op::Forget { .. } => true,
        };
        if !is_free {
            return Err(KvError::NotReady);
        }
        match &op {
            Op::Get { .. } => {}
            Op::Write(args) => self.changes.add(&args.key),
            Op::Reconfigure(_) | Op::Install(_) | Op::Forget { .. } => self.changes.add_all(),
        }
        self.group.apply(op)
    }

    /// Returns whether the group can enter a configuration: whether no shard with a
    /// locked key leaves. If one does, the leaving shards accept no new locks from now on.
    fn can_enter(&mut self, next: &Config) -> bool {
        let is_new = next.num > self.group.config().num;
        let is_blocked = is_new && self.locks.keys().any(|key| self.leaves(key, next));
        self.next = is_blocked.then(|| next.clone());
        !is_blocked
    }

    /// Returns whether the shard of a key leaves the group in the next configuration.
    fn leaves(&self, key: &str, next: &Config) -> bool {
        next.shards[key2shard(key)] != self.group.gid()
    }

    /// Checks that the group can execute a transaction on these keys now.
    pub(crate) fn check(&mut self, keys: &Keys) -> Result<(), KvError> {
        for key in keys.iter() {
            self.group.contents_mut(key2shard(key))?;
        }
        self.locks.allow(keys).then_some(()).ok_or(KvError::NotReady)
    }

    /// Tries to lock keys for an attempt.
    pub(crate) fn lock(&mut self, attempt: AttemptId, keys: Keys) -> Result<(), KvError> {
        self.check(&keys)?;
        if let Some(next) = &self.next
            && keys.iter().any(|key| self.leaves(key, next))
        {
            return Err(KvError::NotReady);
        }
        self.locks.lock(attempt, keys);
        Ok(())
    }

    /// Returns the values that an attempt reads under its locks, or `None` if the
    /// attempt has no locks here.
    pub(crate) fn locked_values(&mut self, attempt: AttemptId) -> Option<Values> {
        let keys = self.locks.of(attempt)?.clone();
        Some(self.read(&keys))
    }

    /// Writes the values of an attempt, and releases its locks. If the attempt is
    /// aborted, there is nothing to write.
    pub(crate) fn release(&mut self, attempt: AttemptId, writes: Writes) {
        let keys = self.locks.release(attempt);
        let is_locked = |key| keys.as_ref().is_some_and(|keys| keys.writes.contains(key));
        assert!(
            writes.keys().all(is_locked),
            "{attempt} writes {writes:?}, but has locked {keys:?}"
        );
        self.write(writes);
    }

    /// Reads keys without a lock. Returns `None` if this is impossible now, or if a
    /// key may have changed since the earlier read with the number `since`.
    pub(crate) fn read_unlocked(&mut self, keys: Keys, since: Option<u64>) -> Option<Reading> {
        self.check(&keys).ok()?;
        let has_changed = |since| self.changes.touch(&keys.reads, since);
        if since.is_some_and(has_changed) {
            return None;
        }
        Some(Reading { values: self.read(&keys), number: self.changes.count() })
    }

    /// Reads the keys that a transaction reads. The group must serve their
    /// shards.
    pub(crate) fn read(&mut self, keys: &Keys) -> Values {
        let value = |key: &String| {
            let contents = self.group.contents_mut(key2shard(key));
            let value = contents.expect("the group serves the shard").values.get(key)?;
            Some((key.clone(), String::clone(value)))
        };
        keys.reads.iter().filter_map(value).collect()
    }

    /// Writes values. The group must serve their shards.
    pub(crate) fn write(&mut self, writes: Writes) {
        for (key, value) in writes {
            self.changes.add(&key);
            let contents = self.group.contents_mut(key2shard(&key));
            let values = &mut contents.expect("the group serves the shard").values;
            match value {
                Some(value) => values.insert(key, Arc::new(value)),
                None => values.remove(&key),
            };
        }
    }

    /// Returns the outcome of a transaction, if its home shard has it already.
    pub(crate) fn outcome(
        &mut self,
        home: usize,
        request: RequestId,
    ) -> Result<Option<Outcome>, KvError> {
        match self.group.contents_mut(home)?.sessions.latest(request.client) {
            Some((sequence, outcome)) if *sequence == request.sequence => {
                Ok(Some(decode(outcome).expect("the session of a transaction has its outcome")))
            }
            // The client has made a later request, so it no longer waits for this one.
            Some((sequence, _)) if *sequence > request.sequence => Err(KvError::NotReady),
            _ => Ok(None),
        }
    }

    /// Records the outcome of a transaction in its home shard. The outcome moves
    /// with the shard, so the next owner knows it too.
    pub(crate) fn record(&mut self, home: usize, request: RequestId, outcome: &Outcome) {
        let contents = self.group.contents_mut(home).expect("the group serves the home shard");
        contents.sessions.once(request, || encode(outcome).into());
    }
}
