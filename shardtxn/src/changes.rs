//! Tracks a group's recently changed keys, to validate reads that take no locks.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use serde::{Deserialize, Serialize};

/// How many changes a group remembers. A read without locks asks for the changes
/// of the last few milliseconds.
const REMEMBERED: usize = 256;

/// Counts the changes of a group's keys, and remembers which keys were changed
/// last. So a reader can find out whether a key has changed since an earlier
/// read. The values alone do not show this: a key can get its old value back.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Changes {
    /// The number of changes so far.
    count: u64,
    /// The keys of the latest changes, the newest first. This memory is not a part
    /// of the state: a server that restores a snapshot forgets it.
    #[serde(skip)]
    latest: VecDeque<String>,
}

impl Changes {
    /// Returns the number of changes so far.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Records the change of a key.
    pub(crate) fn add(&mut self, key: &str) {
        self.count += 1;
        self.latest.truncate(REMEMBERED - 1);
        self.latest.push_front(key.to_owned());
    }

    /// Records that any key may have changed.
    pub(crate) fn add_all(&mut self) {
        self.count += 1;
        self.latest.clear();
    }

    /// Returns whether one of these keys may have changed since there were
    /// `earlier` changes.
    pub(crate) fn touch(&self, keys: &BTreeSet<String>, earlier: u64) -> bool {
        let new = (self.count - earlier) as usize;
        new > self.latest.len() || self.latest.iter().take(new).any(|key| keys.contains(key))
    }
}

/// Leaves out the latest keys, in which correct replicas may differ.
impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Changes").field("count", &self.count).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_of_the_same_keys_since_the_read_count() {
        let (mut changes, keys) = (Changes::default(), BTreeSet::from(["a".to_owned()]));
        changes.add("a");
        let read = changes.count();
        changes.add("b");
        assert!(!changes.touch(&keys, read) && changes.touch(&keys, read - 1));
        changes.add("a");
        assert!(changes.touch(&keys, read));
        let read = changes.count();
        (0..REMEMBERED).for_each(|_| changes.add("b"));
        assert!(!changes.touch(&keys, read));
        changes.add("b");
        assert!(changes.touch(&keys, read), "too many changes to remember");
        changes.add_all();
        assert!(
            changes.touch(&keys, changes.count() - 1) && !changes.touch(&keys, changes.count())
        );
    }
}
