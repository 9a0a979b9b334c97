//! Checks a history on all cores.

use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use crate::check::{Checker, Limits};
use crate::report::{Report, Verdict};
use crate::{Model, Operation};

/// Checks a history as [`check_operations`](crate::check_operations) does, or, if
/// `verbose` is true, as
/// [`check_operations_verbose`](crate::check_operations_verbose) does. Searches as
/// many partitions at the same time as the machine has cores.
///
/// The verdict is the same, unless a limit ends the check. But if the check ends
/// early, at a limit or at a refutation, the counts differ from run to run. A test
/// that replays its failures should therefore use one thread.
///
/// # Panics
///
/// If an operation returns before its call.
pub fn check_operations_on_all_cores<M>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    limits: Limits,
    verbose: bool,
) -> Report
where
    M: Model + Sync,
    M::Input: Sync,
    M::Output: Sync,
    M::State: Send,
{
    let mut check = Checker::new(model, history, limits, verbose);
    let searches = VecDeque::from(std::mem::take(&mut check.undecided));
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let threads = cores.min(searches.len());
    let (waiting, ended) = (Mutex::new(searches), Mutex::new(Vec::new()));
    let is_refuted = AtomicBool::new(false);
    let search_in_turn = || {
        while !check.budget.is_exhausted() && (verbose || !is_refuted.load(Relaxed)) {
            // If the queue is empty, other threads are running all remaining searches.
            let Some((at, mut search)) = lock(&waiting).pop_front() else { return };
            match check.budget.run_slice(&mut search) {
                Verdict::Unknown => lock(&waiting).push_back((at, search)),
                verdict => {
                    is_refuted.fetch_or(verdict == Verdict::Illegal, Relaxed);
                    lock(&ended).push((at, search, verdict));
                }
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(search_in_turn);
        }
    });
    check.undecided = lock(&waiting).drain(..).collect();
    for (at, search, verdict) in lock(&ended).drain(..) {
        check.record_verdict(at, search, verdict);
    }
    check.into_report()
}

/// Ignores poisoning: a thread's panic propagates through the scope, so no result is used.
fn lock<T>(list: &Mutex<T>) -> MutexGuard<'_, T> {
    list.lock().unwrap_or_else(PoisonError::into_inner)
}
