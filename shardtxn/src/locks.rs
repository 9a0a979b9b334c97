//! The locks on the keys of a group.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use shardctrler::Gid;

use crate::events;
use crate::keys::Keys;

/// Identifies an attempt to execute a transaction. Each retry has a different id, so a late message
/// cannot affect a later attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AttemptId {
    /// The group that coordinates the attempt.
    pub coordinator: Gid,
    /// The number of the attempt among those of this group, from 1.
    pub number: u64,
}

/// Such as `G100#7`.
impl fmt::Display for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "G{}#{}", self.coordinator, self.number)
    }
}

/// The keys that each attempt has locked. Several attempts may read the same
/// key. An attempt that writes a key excludes all others from this key.
///
/// The state machine never waits for a lock: it rejects an operation that needs a locked key. So
/// there can be no deadlock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Locks(BTreeMap<AttemptId, Keys>);

impl Locks {
    /// Returns whether the key can be read now.
    pub(crate) fn allow_read(&self, key: &str) -> bool {
        self.0.values().all(|keys| !keys.writes.contains(key))
    }

    /// Returns whether the key can be written now.
    pub(crate) fn allow_write(&self, key: &str) -> bool {
        self.0.values().all(|keys| !keys.reads.contains(key) && !keys.writes.contains(key))
    }

    /// Returns whether a transaction can use these keys now.
    pub(crate) fn allow(&self, keys: &Keys) -> bool {
        keys.reads.iter().all(|key| self.allow_read(key))
            && keys.writes.iter().all(|key| self.allow_write(key))
    }

    /// Locks keys for an attempt.
    pub(crate) fn lock(&mut self, attempt: AttemptId, keys: Keys) {
        assert!(self.allow(&keys), "{attempt} cannot lock {keys:?}, because of {self:?}");
        events::show_lock(attempt, &keys);
        let earlier = self.0.insert(attempt, keys);
        assert_eq!(earlier, None, "{attempt} locks keys twice");
    }

    /// Returns the keys that an attempt has locked.
    pub(crate) fn of(&self, attempt: AttemptId) -> Option<&Keys> {
        self.0.get(&attempt)
    }

    /// Releases the locks of an attempt, and returns the keys.
    pub(crate) fn release(&mut self, attempt: AttemptId) -> Option<Keys> {
        let keys = self.0.remove(&attempt)?;
        events::show_unlock(attempt);
        Some(keys)
    }

    /// Returns all locked keys. A key that several attempts read is there
    /// several times.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &String> {
        self.0.values().flat_map(Keys::iter)
    }
}

/// The attempts and the numbers of their keys, such as `G100#7(2),G101#3(1)`, or
/// `none`.
impl fmt::Display for Locks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let attempt = |(id, keys): (&AttemptId, &Keys)| format!("{id}({})", keys.iter().count());
        match self.0.is_empty() {
            true => f.write_str("none"),
            false => f.write_str(&self.0.iter().map(attempt).collect::<Vec<_>>().join(",")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(reads: &[&str], writes: &[&str]) -> Keys {
        let set = |keys: &[&str]| keys.iter().map(|&key| key.to_owned()).collect();
        Keys { reads: set(reads), writes: set(writes) }
    }

    #[test]
    fn readers_share_a_key_and_a_writer_excludes_all() {
        let [first, second] = [1, 2].map(|number| AttemptId { coordinator: 100, number });
        let mut locks = Locks::default();
        locks.lock(first, keys(&["read"], &["written"]));
        assert!(locks.allow(&keys(&["read"], &["free"])));
        for refused in [keys(&["written"], &[]), keys(&[], &["written"]), keys(&[], &["read"])] {
            assert!(!locks.allow(&refused), "{refused:?}");
        }
        locks.lock(second, keys(&["read"], &[]));
        locks.release(first);
        assert!(locks.allow_write("written") && !locks.allow_write("read"));
        assert_eq!(locks.to_string(), "G100#2(1)");
        locks.release(second);
        assert_eq!(locks, Locks::default());
    }
}
