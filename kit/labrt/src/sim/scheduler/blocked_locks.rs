//! Finds contended locks whose holder is blocked on something else, which may explain a hung run.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Scheduler;
use super::activity::{describe_activity, file_and_line};
use crate::is_framework;
use crate::sim::operation::{CallSite, ThreadOperation};
use crate::sim::thread_table::{Thread, ThreadTable, by_serial, cycle_from};

/// The maximum number of locks that a report follows from holder to holder. Only reader-writer
/// locks can form a cycle here, because the simulator reports mutex cycles immediately.
const MAX_CHAIN_LENGTH: usize = 100;

/// A lock whose holder does not itself wait for a lock.
struct BlockedLock<'a> {
    holder: u32,
    taken_at: CallSite,
    /// The threads that wait for the lock, directly or through other locks.
    waiters: Vec<&'a Thread>,
}

/// Describes the lock with the most waiting threads, among those for which a thread has waited at
/// least `min_wait` nanoseconds.
pub(super) fn describe(scheduler: &Scheduler, min_wait: u64) -> Option<String> {
    let threads = by_serial(scheduler.threads.iter());
    let mut locks: BTreeMap<u32, BlockedLock<'_>> = BTreeMap::new();
    for &thread in threads.values() {
        if let Some((holder, taken_at)) = root_holder(thread, &threads) {
            let new = || BlockedLock { holder, taken_at, waiters: Vec::new() };
            locks.entry(holder).or_insert_with(new).waiters.push(thread);
        }
    }
    locks.retain(|holder, lock| {
        let Some(holder) = threads.get(holder) else { return true };
        !lock.waiters.iter().all(|waiter| are_idle_workers(waiter, holder, lock.taken_at))
    });
    // In a full deadlock, even a lock of a clerk or of the framework is relevant.
    if min_wait > 0 {
        let is_clerk = |holder: &&Thread| is_client_thread(holder, &scheduler.threads);
        locks.retain(|holder, _| !threads.get(holder).is_some_and(is_clerk));
        locks.retain(|_, lock| !is_framework(lock.taken_at.file()));
    }
    let mut locks: Vec<(BlockedLock<'_>, u64)> =
        locks.into_values().map(|lock| with_longest_wait(scheduler, lock)).collect();
    locks.retain(|&(_, longest)| longest >= min_wait);
    let (lock, longest) =
        locks.iter().min_by_key(|(lock, _)| std::cmp::Reverse(lock.waiters.len()))?;
    Some(lock.describe(&threads, *longest))
}

/// Whether two threads are idle workers of a pool that shares a receiver under a mutex. The lock's
/// call site alone does not show this, because all threads may lock through one helper.
pub(super) fn are_idle_workers(waiter: &Thread, holder: &Thread, taken_at: CallSite) -> bool {
    use ThreadOperation::{Receive, ReceiveTick, Select, SelectFromList};
    matches!(holder.operation, Receive | ReceiveTick | Select | SelectFromList)
        && holder.call.is_none()
        && waiter.site == taken_at
        && waiter.spawned_at == holder.spawned_at
}

/// Whether this is a non-server thread in a run that has servers. A clerk may legitimately hold its
/// lock while it retries; the real problem is then that the servers make no progress.
pub(super) fn is_client_thread(thread: &Thread, all: &ThreadTable) -> bool {
    thread.server.is_none() && all.iter().any(|other| other.server.is_some())
}

/// Pairs a lock with the longest time that a thread has waited for it.
fn with_longest_wait<'a>(scheduler: &Scheduler, lock: BlockedLock<'a>) -> (BlockedLock<'a>, u64) {
    let first = lock.waiters.iter().map(|thread| thread.blocked_since).min();
    (lock, scheduler.now().saturating_sub(first.unwrap_or(u64::MAX)))
}

/// Follows a chain of lock waits to its final holder. Also returns where that took its lock.
fn root_holder(thread: &Thread, threads: &BTreeMap<u32, &Thread>) -> Option<(u32, CallSite)> {
    let mut last = thread.waits_for?.holder()?;
    for _ in 0..MAX_CHAIN_LENGTH {
        let next = threads.get(&last.0).and_then(|holder| holder.waits_for?.holder());
        let Some(next) = next else { return Some(last) };
        last = next;
    }
    None
}

impl BlockedLock<'_> {
    fn describe(&self, threads: &BTreeMap<u32, &Thread>, longest: u64) -> String {
        let (taken_at, count) = (file_and_line(self.taken_at), self.waiters.len());
        let (holder, advice) = match threads.get(&self.holder) {
            Some(holder) => (
                format!(
                    "{} holds a lock (taken at {taken_at}) while it {}",
                    holder.label(),
                    describe_holder(holder)
                ),
                suggest_fix(holder, &|serial| threads.get(&serial).copied()),
            ),
            None => (
                format!(
                    "thread #{} ended without releasing its lock (taken at {taken_at})",
                    self.holder
                ),
                None,
            ),
        };
        let seconds = Duration::from_nanos(longest).as_secs_f64();
        let threads = match count {
            1 => format!("a thread has waited for this lock for {seconds:.1} s"),
            _ => format!("{count} threads wait for this lock, the first for {seconds:.1} s"),
        };
        let advice = advice.map(|advice| format!(": {advice}")).unwrap_or_default();
        format!("{holder}\n{threads}{advice}")
    }
}

/// Describes what the holder of a lock is doing.
pub(super) fn describe_holder(holder: &Thread) -> String {
    if is_delayed_by_test(holder) {
        return "is delayed by the test".to_owned();
    }
    describe_activity(holder)
}

/// Whether the framework has put the thread to sleep, for example in a save on a slow disk.
fn is_delayed_by_test(thread: &Thread) -> bool {
    thread.operation == ThreadOperation::Sleep
        && thread.call.is_none()
        && is_framework(thread.site.file())
}

/// Suggests a fix if a lock's holder sleeps, or waits for a thread that needs the lock. `find`
/// looks up a thread by its number.
pub(super) fn suggest_fix<'a>(
    holder: &'a Thread,
    find: &dyn Fn(u32) -> Option<&'a Thread>,
) -> Option<&'static str> {
    let cycle = cycle_from(holder, find).unwrap_or_default();
    let is_wanted = cycle.last().and_then(|last| last.waits_for?.holder()).is_some();
    Some(match holder.operation {
        _ if is_delayed_by_test(holder) => return None,
        ThreadOperation::Sleep if holder.call.is_none() => "release the lock before the sleep",
        _ if !is_wanted => return None,
        _ if holder.call.is_some() => "release the lock before a call, because a handler needs it",
        ThreadOperation::Send => "release the lock before the send, because the receiver needs it",
        ThreadOperation::Join => {
            "release the lock before the join, because the other thread needs it"
        }
        _ => return None,
    })
}
