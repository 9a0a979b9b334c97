//! The participant role in two-phase commit: locks keys, votes, and executes the decision.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use shardctrler::Gid;

use crate::service::{Decision, FinishArgs, PrepareArgs, Vote};
use crate::store::Store;
use crate::transaction::Writes;

/// What a group remembers as a participant, in addition to its locks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Participant {
    /// The attempts that are over for this group, by coordinator.
    finished: BTreeMap<Gid, Finished>,
}

/// The numbers of the attempts that are over. A message of such an attempt is
/// late, and must change nothing: a late Prepare would lock keys that nobody
/// releases.
///
/// The memory is small: with each Prepare, the coordinator sends the number of
/// its oldest open attempt. All attempts before this one are over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Finished {
    /// All attempts with a lower number are over.
    oldest: u64,
    /// The other attempts that are over.
    later: BTreeSet<u64>,
}

impl Finished {
    fn contains(&self, number: u64) -> bool {
        number < self.oldest || self.later.contains(&number)
    }

    /// Adds an attempt. Returns whether it is new.
    fn insert(&mut self, number: u64) -> bool {
        !self.contains(number) && self.later.insert(number)
    }

    /// Learns that all attempts before `oldest` are over.
    fn learn(&mut self, oldest: u64) {
        if oldest > self.oldest {
            self.later = self.later.split_off(&oldest);
            self.oldest = oldest;
        }
    }
}

impl Participant {
    /// Locks the keys of an attempt and votes yes, or votes no. After a no, the
    /// attempt is over for this group.
    pub(crate) fn prepare(&mut self, store: &mut Store, args: PrepareArgs) -> Vote {
        let PrepareArgs { attempt, oldest, keys } = args;
        let finished = self.finished.entry(attempt.coordinator).or_default();
        finished.learn(oldest);
        if finished.contains(attempt.number) {
            return Vote::No;
        }
        // The request can arrive again. The first copy has locked the keys.
        if store.locks().of(attempt).is_none() && store.lock(attempt, keys).is_err() {
            finished.insert(attempt.number);
            return Vote::No;
        }
        Vote::Yes(store.locked_values(attempt).expect("the keys are locked"))
    }

    /// Executes the coordinator's decision, once.
    pub(crate) fn finish(&mut self, store: &mut Store, args: FinishArgs) {
        let FinishArgs { attempt, decision } = args;
        let finished = self.finished.entry(attempt.coordinator).or_default();
        if !finished.insert(attempt.number) {
            return;
        }
        match decision {
            Decision::Commit(writes) => {
                assert!(store.locks().of(attempt).is_some(), "{attempt} was not prepared here");
                store.release(attempt, writes);
            }
            // If the Prepare is still on its way, there is no lock yet.
            Decision::Abort => store.release(attempt, Writes::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_attempts_are_remembered_in_little_memory() {
        let mut finished = Finished::default();
        assert!(finished.insert(3) && finished.insert(5) && !finished.insert(3));
        finished.learn(5);
        finished.learn(2);
        assert_eq!([1, 4, 5, 6].map(|number| finished.contains(number)), [true, true, true, false]);
        assert_eq!(finished, Finished { oldest: 5, later: [5].into() });
    }
}
