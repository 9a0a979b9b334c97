//! The lock table, with each clerk's last request for duplicate detection.

use std::collections::{BTreeMap, BTreeSet};

use crate::messages::{Action, Request};

/// The state that primary and backup share.
#[derive(Debug, Default)]
pub(crate) struct Table {
    /// The locks that are held.
    held: BTreeSet<String>,
    /// The last request of each clerk. A clerk makes one call at a time, so it never
    /// repeats an earlier request.
    last_requests: BTreeMap<u64, LastRequest>,
    /// The number of requests that this server has executed, repeated ones included.
    version: u64,
}

#[derive(Debug, Default)]
struct LastRequest {
    sequence: u64,
    result: bool,
}

impl Table {
    /// The number of requests that this server has executed, repeated ones included.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Executes a request, and returns whether it had an effect. A repeated request
    /// changes nothing, and has the result of the first execution.
    pub(crate) fn execute(&mut self, request: Request) -> bool {
        self.version += 1;
        let last = self.last_requests.entry(request.clerk).or_default();
        if request.sequence > last.sequence {
            let result = match request.action {
                Action::Lock => self.held.insert(request.lock),
                Action::Unlock => self.held.remove(&request.lock),
            };
            *last = LastRequest { sequence: request.sequence, result };
        }
        last.result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_unlock_does_not_free_the_lock_again() {
        let mut table = Table::default();
        let mut execute = |clerk, sequence, action| {
            table.execute(Request { action, lock: "a".to_owned(), clerk, sequence })
        };
        assert!(execute(1, 1, Action::Lock));
        assert!(execute(2, 1, Action::Unlock));
        assert!(execute(1, 2, Action::Lock));
        assert!(execute(2, 1, Action::Unlock), "the first execution had an effect");
        assert!(!execute(3, 1, Action::Lock), "clerk 1 holds the lock");
    }
}
