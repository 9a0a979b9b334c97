//! Formats the report of a hung real-time run: where its threads wait, and who holds their locks.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::is_framework;
use crate::real::activity::{Activity, LockWait};

/// How long a thread waits for a lock before the report mentions the lock.
const MIN_REPORTED_WAIT: Duration = Duration::from_secs(1);

const MAX_NAMES_PER_LINE: usize = 5;

/// A thread that waits in the program's code.
pub(super) struct WaitingThread {
    pub(super) activity: Activity,
    /// The source line, with its text.
    pub(super) line: String,
}

impl WaitingThread {
    /// Returns the part of the description that follows "waits".
    fn wait_site(&self) -> String {
        match &self.activity.method {
            Some(method) => format!("for the reply to {method} at {}", self.line),
            None => format!("at {}", self.line),
        }
    }
}

/// Returns a line for each lock with long waits, then one for each call site where threads wait.
pub(super) fn describe(threads: &[WaitingThread]) -> Vec<String> {
    let mut waits = Vec::from_iter(threads.iter().filter_map(|thread| thread.activity.lock));
    // On a busy machine, threads wait long for the network's own lock. That is nobody's bug.
    waits.retain(|wait| wait.waited >= MIN_REPORTED_WAIT && !is_framework(wait.taken_at.file()));
    let locks = group_by(waits, |wait| {
        let holder = holder_of(wait, threads);
        (wait.taken_at, holder.map(|holder| (&holder.activity.label, holder.wait_site())))
    });
    let sites = group_by(threads, |thread| thread.wait_site());
    let locks = locks.iter().map(|waits| describe_lock(waits, threads));
    locks.chain(sites.iter().map(|threads| describe_site(threads))).collect()
}

/// Returns the groups of items with equal keys, the largest group first.
fn group_by<T, K: Ord>(items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> Vec<Vec<T>> {
    let mut groups: BTreeMap<K, Vec<T>> = BTreeMap::new();
    items.into_iter().for_each(|item| groups.entry(key(&item)).or_default().push(item));
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|group| Reverse(group.len()));
    groups
}

fn holder_of<'a>(wait: &LockWait, threads: &'a [WaitingThread]) -> Option<&'a WaitingThread> {
    threads.iter().find(|thread| thread.activity.serial == wait.holder)
}

fn describe_lock(waits: &[LockWait], threads: &[WaitingThread]) -> String {
    let longest = waits.iter().max_by_key(|wait| wait.waited).expect("no group is empty");
    let (file, line) = (longest.taken_at.file(), longest.taken_at.line());
    let lock = format!(
        "a lock (taken at {file}:{line}) that another thread has needed for {} s",
        longest.waited.as_secs()
    );
    match holder_of(longest, threads) {
        Some(holder) => {
            format!("{} holds {lock}, while it waits {}", holder.activity.label, holder.wait_site())
        }
        None => format!("a thread that computes or has ended holds {lock}"),
    }
}

fn describe_site(threads: &[&WaitingThread]) -> String {
    let mut labels = BTreeSet::new();
    labels.extend(threads.iter().map(|thread| &*thread.activity.label));
    let more = (labels.len() > MAX_NAMES_PER_LINE).then_some("...");
    let names = Vec::from_iter(labels.into_iter().take(MAX_NAMES_PER_LINE).chain(more)).join(", ");
    match threads.len() {
        1 => format!("{names} waits {}", threads[0].wait_site()),
        count => format!("{count} threads ({names}) wait {}", threads[0].wait_site()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_of_the_framework_is_not_reported() {
        let taken_at = std::panic::Location::caller();
        let lock = Some(LockWait { holder: 0, taken_at, waited: 5 * MIN_REPORTED_WAIT });
        let activity = Activity { serial: 1, label: "'ticker'".into(), method: None, lock };
        let waiter = WaitingThread { activity, line: "raft.rs:7".into() };
        assert_eq!(describe(&[waiter]), ["'ticker' waits at raft.rs:7"]);
    }
}
