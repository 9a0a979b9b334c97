//! Late copies: the earlier requests of one RPC method arrive again at a later step of a sweep.
//!
//! A copy of a random request seldom matters: it may be a heartbeat, or go to a follower, and one
//! method may carry all phases of a protocol. So one run repeats every distinct request.

use std::collections::BTreeSet;

use labrt::time::{self, Duration};

use super::LONGEST;

/// The time between two copies, unless they would take longer than [`BURST`] together.
const INTERVAL: Duration = Duration::from_millis(1);

const BURST: Duration = Duration::from_millis(100);

/// A request that has got its reply.
pub(in crate::faults) struct Answered {
    pub(in crate::faults) at: Duration,
    pub(in crate::faults) to: Option<usize>,
    pub(in crate::faults) bytes: Vec<u8>,
    /// Sends a copy, and does not wait for the reply.
    pub(in crate::faults) resend: Box<dyn FnOnce() + Send>,
}

/// Sends the copies, newest first, so that no newer request repairs the damage of an older one.
pub(super) fn deliver(requests: Vec<Answered>) {
    let mut seen = BTreeSet::new();
    let mut copies = Vec::new();
    for Answered { at, to, bytes, resend } in requests.into_iter().rev() {
        // The rules say "seconds later", so a server need not recognise a request forever.
        if time::peek() + BURST < at + LONGEST && seen.insert((to, bytes)) {
            copies.push(resend);
        }
    }
    let count = copies.len() as u32;
    for resend in copies {
        resend();
        labrt::thread::sleep(INTERVAL.min(BURST / count));
    }
}
