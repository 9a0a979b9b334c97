//! Detects busy waiting: threads that poll in a loop without blocking.

use super::report::most_frequent;
use super::{OPERATION_NANOS, Scheduler};
use crate::file_and_line;
use crate::sim::operation::ThreadOperation;

/// The shortest run for which a warning makes sense, in virtual nanoseconds.
const MIN_RUN_NANOS: u64 = 1_000_000_000;

/// A thread that repeats these operations is not polling; it just has a lot of work.
const BLOCKING_OPERATIONS: [ThreadOperation; 11] = [
    ThreadOperation::Start,
    ThreadOperation::Sleep,
    ThreadOperation::Join,
    ThreadOperation::Scope,
    ThreadOperation::Park,
    ThreadOperation::Wait,
    ThreadOperation::Barrier,
    ThreadOperation::Send,
    ThreadOperation::Receive,
    ThreadOperation::Select,
    ThreadOperation::SelectFromList,
];

/// Returns a warning if the threads were busy for more than half of the virtual
/// time, and a third of the latest events are at the same line. An operation takes a
/// microsecond, so a server that waits for events is busy for a few thousandths of the
/// time. A loop without a pause is always busy.
pub(super) fn busy_wait_warning(scheduler: &Scheduler) -> Option<String> {
    let time = scheduler.now();
    let busy = (scheduler.operations + scheduler.decisions) * OPERATION_NANOS;
    if time < MIN_RUN_NANOS || busy <= time / 2 {
        return None;
    }
    let latest = scheduler.trace.recent_events();
    let sites = latest.iter().map(|(kind, site)| (*site, kind.name()));
    let ((site, operation), count) = *most_frequent(sites).first()?;
    let waits = BLOCKING_OPERATIONS.iter().any(|waits| waits.name() == operation);
    if waits || count * 3 < latest.len() as u64 {
        return None;
    }
    Some(format!(
        "busy waiting: {operation} at {} runs again and again without a pause; wait with a \
         sleep, a condition variable or a channel",
        file_and_line(site)
    ))
}
