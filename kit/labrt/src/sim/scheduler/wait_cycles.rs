//! Detects deadlock cycles that involve locks and at least one channel send or RPC. Typically, a
//! thread holds a lock while it sends or calls, and the other side waits for this lock.
//!
//! The simulator reports a cycle of locks alone as soon as it closes. But another thread
//! may still take over a receiver, and a call may time out. So these cycles count only
//! after a while.

use super::Scheduler;
use crate::sim::thread_table::{Thread, by_serial, cycle_from};

/// Finds a cycle of threads that have waited for at least `min_wait` nanoseconds. The first thread
/// in the result is blocked in a send or an RPC.
pub(super) fn find(scheduler: &Scheduler, min_wait: u64) -> Option<Vec<&Thread>> {
    let threads = &scheduler.threads;
    let is_stuck = |thread: &&Thread| match thread.waits_for {
        Some(awaited) => {
            thread.blocked_since + min_wait <= scheduler.now()
                && (awaited.is_mutex_or_join() || awaited.is_send())
        }
        // A caller wakes up now and then, but it has waited as long as its handler.
        None => thread.call.is_some(),
    };
    let mut waiters = threads.mutex_or_join_waiters().filter(is_stuck).peekable();
    waiters.peek()?;
    // A map, because thousands of threads may wait for a lock.
    let stuck = by_serial(threads.iter().filter(is_stuck));
    let find = |serial| stuck.get(&serial).copied();
    let mut cycle = waiters.find_map(|first| cycle_from(first, find))?;
    let sends = |thread: &&Thread| thread.waits_for.is_none_or(|awaited| awaited.is_send());
    let sender = cycle.iter().position(sends)?;
    cycle.rotate_left(sender);
    Some(cycle)
}
