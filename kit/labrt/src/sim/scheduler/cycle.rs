//! Threads that wait for each other's locks, and at least one of them for a receiver or
//! for the handler of a call. The usual mistake: a thread holds a lock while it sends or
//! calls, and the other side waits for this lock.
//!
//! The simulator reports a cycle of locks alone as soon as it closes. But another thread
//! may still take over a receiver, and a call may time out. So these cycles count only
//! after a while.

use super::Scheduler;
use crate::sim::thread_table::{Thread, by_serial, cycle_from};

/// Finds such threads if they have waited for at least `shortest` nanoseconds. The
/// first of them sends or calls.
pub(super) fn find(scheduler: &Scheduler, shortest: u64) -> Option<Vec<&Thread>> {
    let threads = &scheduler.threads;
    let is_stuck = |thread: &&Thread| match thread.waits_for {
        Some(awaited) => {
            thread.blocked_since + shortest <= scheduler.now()
                && (awaited.is_certain() || awaited.is_receiver())
        }
        // A caller wakes up now and then, but it has waited as long as its handler.
        None => thread.call.is_some(),
    };
    let mut waiters = threads.certain_waiters().filter(is_stuck).peekable();
    waiters.peek()?;
    // A map, because thousands of threads may wait for a lock.
    let stuck = by_serial(threads.iter().filter(is_stuck));
    let find = |serial| stuck.get(&serial).copied();
    let mut cycle = waiters.find_map(|first| cycle_from(first, find))?;
    let sends = |thread: &&Thread| thread.waits_for.is_none_or(|awaited| awaited.is_receiver());
    let sender = cycle.iter().position(sends)?;
    cycle.rotate_left(sender);
    Some(cycle)
}
