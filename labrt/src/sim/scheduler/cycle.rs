//! Threads that wait for each other's locks, and at least one of them for a receiver.
//! The usual mistake: a thread holds a lock while it sends, and the receiver waits for
//! this lock.
//!
//! The simulator reports a cycle without a channel as soon as it closes. A channel knows
//! only the thread that received last. In rare cases another thread will receive
//! next, so a cycle through a channel counts only after a while.

use std::collections::BTreeMap;

use super::Scheduler;
use crate::sim::thread_table::{Thread, cycle_from};

/// Finds such threads if they have waited for at least `shortest` nanoseconds. The
/// first of them sends.
pub(super) fn find(scheduler: &Scheduler, shortest: u64) -> Option<Vec<&Thread>> {
    let threads = &scheduler.threads;
    let is_stuck = |thread: &&Thread| {
        thread.blocked_since + shortest <= scheduler.now()
            && thread.waits_for.is_some_and(|awaited| awaited.is_certain() || awaited.is_receiver())
    };
    let mut waiters = threads.certain_waiters().filter(is_stuck).peekable();
    waiters.peek()?;
    // A map, because thousands of threads may wait for a lock.
    let stuck: BTreeMap<u32, &Thread> =
        threads.iter().filter(is_stuck).map(|thread| (thread.serial, thread)).collect();
    let find = |serial| stuck.get(&serial).copied();
    let mut cycle = waiters.find_map(|first| cycle_from(first, find))?;
    let sends = |thread: &&Thread| thread.waits_for.is_some_and(|awaited| awaited.is_receiver());
    let sender = cycle.iter().position(sends)?;
    cycle.rotate_left(sender);
    Some(cycle)
}
