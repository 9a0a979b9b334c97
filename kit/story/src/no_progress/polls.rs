//! Finds the threads that poll: their timers fire again and again at one source line.

use record::step::{Step, What};

use super::LONG_WAIT_NANOS;
use crate::collections::IdMap;

/// So many timeouts at one line count as polling.
const MIN_TIMEOUTS: u64 = 3;

/// Polling has ended if a pause is this many times as long as the usual one.
const MAX_PAUSE_FACTOR: u64 = 4;

/// The latest series of timeouts at one source line.
#[derive(Debug)]
pub(super) struct Poll {
    file: String,
    line: u32,
    count: u64,
    pub(super) since: u64,
    last: u64,
}

impl Poll {
    pub(super) fn site(&self) -> String {
        format!("{}:{}", self.file, self.line)
    }

    fn has_ended(&self, now: u64) -> bool {
        let pause = now.saturating_sub(self.last);
        pause > LONG_WAIT_NANOS
            && self.count > 1
            && pause > MAX_PAUSE_FACTOR * (self.last - self.since) / (self.count - 1)
    }
}

/// The timeouts of each thread, or of each server's handlers.
#[derive(Debug, Default)]
pub(super) struct Polls(IdMap<Vec<Poll>>);

impl Polls {
    /// Counts a [`What::Timer`] for `owner`. A series that began before `earliest` starts anew.
    pub(super) fn record(&mut self, owner: u64, step: &Step<'_>, earliest: u64) {
        let (What::Timer, Some(site)) = (step.what, step.site) else { return };
        let polls = self.0.slot(owner).get_or_insert_default();
        for poll in &mut *polls {
            if poll.line == site.line && poll.file == site.file {
                if poll.since < earliest || poll.has_ended(step.t) {
                    poll.count = 0;
                    poll.since = step.t;
                }
                poll.count += 1;
                poll.last = step.t;
                return;
            }
        }
        let file = site.file.to_owned();
        polls.push(Poll { file, line: site.line, count: 1, since: step.t, last: step.t });
    }

    /// Returns the series that have begun since `earliest`, and go on until the `end`.
    pub(super) fn ongoing(&self, owner: u64, earliest: u64, end: u64) -> Vec<&Poll> {
        let all = self.0.get(&owner).into_iter().flatten();
        all.filter(|it| it.count >= MIN_TIMEOUTS && it.since >= earliest && !it.has_ended(end))
            .collect()
    }
}
