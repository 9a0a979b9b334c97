//! Finds the threads that poll: their timers fire again and again at one source line.

use std::collections::BTreeSet;

use record::step::Step;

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
    is_in_operation: bool,
    /// The servers on which the timeouts were.
    pub(super) servers: BTreeSet<u64>,
}

impl Poll {
    pub(super) fn site(&self) -> String {
        format!("{}:{}", self.file, self.line)
    }

    fn has_ended(&self, now: u64) -> bool {
        let pause = now.saturating_sub(self.last);
        let length = self.last - self.since;
        pause > LONG_WAIT_NANOS
            && self.count > 1
            && pause > MAX_PAUSE_FACTOR * length / (self.count - 1)
            // A slow call is only one pass of a clerk's loop.
            && (!self.is_in_operation || pause > length)
    }
}

/// The timeouts of each thread, or of the handlers of each server or operation.
#[derive(Debug, Default)]
pub(super) struct Polls(IdMap<Vec<Poll>>);

impl Polls {
    /// Counts a timeout for `owner`, whose operation `began` at this time, if it has one.
    pub(super) fn record(&mut self, owner: u64, step: &Step<'_>, began: Option<u64>) {
        let Some(site) = step.site else { return };
        let is_in_operation = began.is_some();
        let polls = self.0.slot(owner).get_or_insert_default();
        for poll in &mut *polls {
            if poll.line == site.line && poll.file == site.file {
                if Some(poll.since) < began || poll.has_ended(step.t) {
                    poll.count = 0;
                    poll.since = step.t;
                    poll.servers.clear();
                }
                poll.servers.extend(step.server);
                poll.count += 1;
                poll.last = step.t;
                poll.is_in_operation = is_in_operation;
                return;
            }
        }
        polls.push(Poll {
            file: site.file.to_owned(),
            line: site.line,
            count: 1,
            since: step.t,
            last: step.t,
            is_in_operation,
            servers: step.server.into_iter().collect(),
        });
    }

    /// Returns the series that have had a timeout since `earliest`, and go on until the `end`.
    pub(super) fn ongoing(&self, owner: u64, earliest: u64, end: u64) -> Vec<&Poll> {
        let all = self.0.get(&owner).into_iter().flatten();
        all.filter(|it| it.count >= MIN_TIMEOUTS && it.last >= earliest && !it.has_ended(end))
            .collect()
    }
}
