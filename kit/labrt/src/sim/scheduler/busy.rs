//! Busy waiting: threads that check something again and again, without a pause.

use super::activity::line_of;
use super::report::busiest;
use super::{OPERATION_COST, Scheduler};
use crate::sim::operation::ThreadOperation;

/// The shortest run for which a warning makes sense, in virtual nanoseconds.
const SHORTEST_RUN: u64 = 1_000_000_000;

/// The operations that wait until something happens. A thread that performs them again
/// and again is not waiting in a loop, but has much to do.
const WAITS: [ThreadOperation; 11] = [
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
pub(super) fn warning(scheduler: &Scheduler) -> Option<String> {
    let time = scheduler.now();
    let busy = (scheduler.operations + scheduler.decisions) * OPERATION_COST;
    if time < SHORTEST_RUN || busy <= time / 2 {
        return None;
    }
    let latest = scheduler.trace.latest();
    let places = latest.iter().map(|(kind, site)| (*site, kind.name()));
    let ((site, operation), count) = *busiest(places).first()?;
    let waits = WAITS.iter().any(|waits| waits.name() == operation);
    if waits || count * 3 < latest.len() as u64 {
        return None;
    }
    Some(format!(
        "busy waiting: {operation} at {} runs again and again without a pause; wait with a \
         sleep, a condition variable or a channel",
        line_of(site)
    ))
}
