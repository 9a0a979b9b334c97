//! The timer rules (Figure 2, rules for followers, candidates and leaders).

use std::time::Instant;

use crate::state::{Role, State};
use crate::timing;

impl State {
    /// Returns the next time at which [`tick`](Self::tick) has something to do.
    pub(crate) fn deadline(&self) -> Instant {
        let Role::Leader { peers } = &self.role else { return self.election_deadline };
        // A leader without peers never has anything to send, so any deadline is right.
        let next_message = self.others().map(|peer| peers[peer].due).min();
        next_message.unwrap_or(self.now + timing::HEARTBEAT_INTERVAL)
    }

    /// Starts an election if no leader has sent anything until the deadline. On
    /// a leader this does nothing, because every step ends with
    /// [`send_due`](Self::send_due), which sends the messages that are due.
    pub(crate) fn tick(&mut self) {
        // The deadline may have moved while the ticker slept.
        if !self.is_leader() && self.now >= self.election_deadline {
            self.start_election();
        }
    }
}
