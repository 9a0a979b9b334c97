//! The check that killed servers end their threads and are freed.

use labrt::time::{Duration, Instant};
use labrt::{Waiter, thread};
use record::FailureKind;

use crate::cluster::node::Watch;
use crate::faults::is_late_request;
use crate::run::context::{Context, OnLeak};
use crate::run::findings::with_waiters;
use crate::run::output::Warning;
use crate::run::shared::Shared;

/// How long the tester waits at the end of a test until all killed servers are
/// freed, on the run's clock. A thread of a killed server may still wait for a
/// call to a dead server. Such a call can take 7 seconds, so this time must be
/// longer.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Most threads of a killed server have ended after this time. Only calls take longer.
const USUAL_TIME: Duration = Duration::from_secs(1);

/// The shortest interval at which the tester checks whether killed servers are freed.
const SHUTDOWN_POLL: Duration = Duration::from_millis(5);

/// What the check asks for, beyond the course.
const RULE: &str =
    "the course allows this, but our rule is that no thread outlives a killed server";

/// The hint of a report that cannot name a thread.
const NO_THREAD: &str = "a caller that has not returned or a cycle of `Arc`s may hold the server";

/// An object of a server that must be freed after the server is killed.
pub(super) struct WatchedObject {
    pub(super) server: usize,
    pub(super) incarnation: u64,
    pub(super) watch: Watch,
}

/// Waits until all killed servers of a cluster are freed. If a server is not freed
/// in time, names the server and its threads, in a failure or in a warning. `first_id` is
/// the id of server 0.
pub(super) fn wait_until_freed(
    context: &Context,
    first_id: usize,
    watched: &Shared<Vec<WatchedObject>>,
) {
    let on_leak = context.on_leak().get();
    if on_leak == OnLeak::Ignore {
        return;
    }
    let mut servers = watched.with(|all| Vec::from_iter(all.iter().map(|it| first_id + it.server)));
    servers.sort_unstable();
    servers.dedup();
    let left = || {
        let held = watched.with(|watched| {
            watched.retain(|object| object.watch.strong_count() > 0);
            watched.first().map(|first| (first_id + first.server, Some(first.incarnation)))
        });
        if held.is_some() || on_leak != OnLeak::Forbid {
            return held;
        }
        // The threads of a layer below the server may hold nothing that the test can see.
        let server = servers.iter().find(|&&server| !threads_of(server).is_empty())?;
        Some((*server, None))
    };
    if left_after(USUAL_TIME, left).is_none() {
        return;
    }
    // One run of a sweep gives the warning. Leaked threads would slow down all the others.
    if context.trial().with(|trial| trial.has_leaked) {
        return;
    }
    let earlier = Vec::from_iter(servers.iter().copied().flat_map(threads_of));
    let Some((server, incarnation)) = left_after(SHUTDOWN_TIMEOUT - USUAL_TIME, left) else {
        return;
    };
    let threads = holders(threads_of(server), &earlier);
    let mut finding = with_waiters(FailureKind::OutlivesKill, &threads).check(file!(), line!());
    if threads.is_empty() {
        finding = finding.servers([server]).waiting("the server to be freed").hint(NO_THREAD);
    }
    let what = match incarnation {
        Some(incarnation) => format!("server {server} (incarnation {incarnation})"),
        None => format!("a thread of server {server}"),
    };
    let holders = match threads.is_empty() {
        true => "the test finds no thread of this server".to_owned(),
        false => finding.waiting.join("\n  "),
    };
    let mut message =
        format!("{what} is still there {SHUTDOWN_TIMEOUT:?} after its kill:\n  {holders}\n{RULE}");
    if on_leak != OnLeak::Warn {
        crate::raise(finding, message);
    }
    message.extend(finding.hints.iter().map(|hint| format!("\nhint: {hint}")));
    context.warn_about(Warning::OF_LEAK.to_owned(), &message);
    context.ignore_leaks();
}

/// Returns the threads that the code of a server has started, in any incarnation.
fn threads_of(server: usize) -> Vec<Waiter> {
    let mut threads = thread::threads_of(server);
    threads.retain(|thread| !is_late_request(thread));
    threads
}

/// Waits until nothing is left. After `limit`, returns what is left.
fn left_after<T>(limit: Duration, left: impl Fn() -> Option<T>) -> Option<T> {
    let begin = Instant::now();
    loop {
        let left = left()?;
        let waited = begin.elapsed();
        if waited > limit {
            return Some(left);
        }
        thread::sleep((waited / 8).min(limit - waited).max(SHUTDOWN_POLL));
    }
}

/// Chooses the threads that keep a server alive: those that were there `earlier` too, and not the
/// short-lived ones that they start. The oldest thread at a line stands for all that wait there.
fn holders(threads: Vec<Waiter>, earlier: &[Waiter]) -> Vec<Waiter> {
    let (old, new): (Vec<_>, Vec<_>) =
        threads.into_iter().partition(|now| earlier.iter().any(|then| then.thread == now.thread));
    let lasting = if old.is_empty() { new } else { old };
    let mut holders: Vec<Waiter> = Vec::new();
    for thread in lasting {
        if holders.iter().all(|holder| holder.place != thread.place) {
            holders.push(thread);
        }
    }
    holders
}
