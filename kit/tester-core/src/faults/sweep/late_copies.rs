//! Redelivers earlier requests: those of one RPC method at a later step of a workload, or those
//! that a test has [kept](Faults::keep_requests).
//!
//! A copy of a random request seldom matters: it may be a heartbeat, or go to a follower, and one
//! method may carry all phases of a protocol. So one run repeats every distinct request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labrt::time::{self, Duration};

use super::MAX_DURATION;
use crate::faults::{Faults, Parties};
use crate::run::locks::Shared;

/// The time between two copies, unless they would take longer than [`MAX_BURST_TIME`] together.
const COPY_INTERVAL: Duration = Duration::from_millis(1);

const MAX_BURST_TIME: Duration = Duration::from_millis(100);

/// The number of requests that [`KeptRequests::repeat_sample`] takes for each receiver and method.
const SAMPLE_SIZE: usize = 8;

#[derive(Clone)]
pub(in crate::faults) struct AnsweredRequest {
    pub(in crate::faults) time: Duration,
    pub(in crate::faults) to: Option<usize>,
    pub(in crate::faults) method: String,
    pub(in crate::faults) bytes: Vec<u8>,
    /// Sends a copy, and does not wait for the reply.
    pub(in crate::faults) resend: Arc<dyn Fn() + Send + Sync>,
}

/// The answered requests between two sets of servers. Dropping it ends the recording.
pub struct KeptRequests(Arc<RequestLog>);

pub(in crate::faults) struct RequestLog {
    sides: [Parties; 2],
    requests: Shared<Vec<AnsweredRequest>>,
}

impl KeptRequests {
    /// Delivers each request of the last five seconds again. This takes at most 100 ms.
    /// Returns `false` if it has left out an older request.
    pub fn repeat(self) -> bool {
        let requests = self.0.requests.with(std::mem::take);
        let are_recent = requests.iter().all(|request| is_recent(request.time));
        deliver(requests);
        are_recent
    }

    /// Delivers requests of any age again, and keeps them for the next call. For each receiver and
    /// method, it takes the oldest, the newest, and some between them. This takes at most 100 ms.
    pub fn repeat_sample(&self) {
        let sample = self.0.requests.with(|requests| {
            let mut streams = BTreeMap::<_, Vec<usize>>::new();
            for (index, request) in requests.iter().enumerate() {
                streams.entry((request.to, &request.method)).or_default().push(index);
            }
            let mut chosen = BTreeSet::new();
            for indices in streams.values() {
                let last = indices.len() - 1;
                chosen.extend((0..SAMPLE_SIZE).map(|i| indices[i * last / (SAMPLE_SIZE - 1)]));
            }
            Vec::from_iter(chosen.into_iter().map(|index| requests[index].clone()))
        });
        send_copies(sample);
    }
}

impl Faults {
    /// From now on, keeps the answered requests between these servers, in both directions.
    pub fn keep_requests(&self, one: Parties, other: Parties) -> KeptRequests {
        let log = Arc::new(RequestLog { sides: [one, other], requests: Shared::default() });
        self.0.kept_requests.with(|kept| *kept = Arc::downgrade(&log));
        KeptRequests(log)
    }

    pub(in crate::faults) fn keep_request(
        &self,
        from: Option<usize>,
        to: Option<usize>,
        request: impl FnOnce() -> AnsweredRequest,
    ) {
        let Some(log) = self.0.kept_requests.with(|kept| kept.upgrade()) else { return };
        let [one, other] = log.sides;
        if one.has(from) && other.has(to) || other.has(from) && one.has(to) {
            log.requests.with(|requests| requests.push(request()));
        }
    }
}

/// Returns whether a copy would be younger than [`MAX_DURATION`] on arrival. Most chapters only say
/// that a copy can arrive "seconds later", so a correct server may forget an old request.
fn is_recent(answered_at: Duration) -> bool {
    time::peek() + MAX_BURST_TIME < answered_at + MAX_DURATION
}

/// Sends copies of the recent requests.
pub(super) fn deliver(mut requests: Vec<AnsweredRequest>) {
    requests.retain(|request| is_recent(request.time));
    send_copies(requests);
}

/// Sends the copies, newest first, so that no newer request repairs the damage of an older one.
fn send_copies(requests: Vec<AnsweredRequest>) {
    let mut seen = BTreeSet::new();
    let mut copies = Vec::new();
    for AnsweredRequest { to, bytes, resend, .. } in requests.into_iter().rev() {
        if seen.insert((to, bytes)) {
            copies.push(resend);
        }
    }
    let count = copies.len() as u32;
    for resend in copies {
        resend();
        labrt::thread::sleep(COPY_INTERVAL.min(MAX_BURST_TIME / count));
    }
}
