//! The check that killed servers end their threads and are freed.

use labrt::time::{Duration, Instant};
use labrt::{Waiter, thread};
use record::FailureKind;

use crate::cluster::node::Watch;
use crate::faults::is_late_request;
use crate::run::context::{Context, OnLeak};
use crate::run::findings::with_waiters;
use crate::run::locks::Shared;
use crate::run::output::Warning;

/// How long killed servers have to be freed after a test, on the run's clock. This must exceed the
/// 7 seconds that a pending call to a dead server can take.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Most threads of a killed server have ended after this time. Only calls take longer.
const INITIAL_WAIT: Duration = Duration::from_secs(1);

/// The shortest interval at which the tester checks whether killed servers are freed.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The requirement that this check adds to the course's.
const LEAK_RULE: &str =
    "MIT's tests allow this, but here all threads of a server must end after `kill`";

const NO_THREAD_HINT: &str =
    "a caller that has not returned or a cycle of `Arc`s may hold the server";

/// An object of a server that must be freed after the server is killed.
pub(super) struct WatchedObject {
    pub(super) server: usize,
    pub(super) incarnation: u64,
    pub(super) weak_ref: Watch,
}

/// Waits until a cluster's killed servers are freed. On a timeout, reports the leaked server and
/// its threads as a failure or a warning. `first_id` is the id of server 0.
pub(super) fn wait_until_freed(
    context: &Context,
    first_id: usize,
    watched: &Shared<Vec<WatchedObject>>,
) {
    let on_leak = context.state().on_leak();
    if on_leak == OnLeak::Ignore {
        return;
    }
    let mut servers = watched.with(|all| Vec::from_iter(all.iter().map(|it| first_id + it.server)));
    servers.sort_unstable();
    servers.dedup();
    let leak = || {
        let held = watched.with(|watched| {
            watched.retain(|object| object.weak_ref.strong_count() > 0);
            watched.first().map(|first| (first_id + first.server, Some(first.incarnation)))
        });
        if held.is_some() || on_leak != OnLeak::Forbid {
            return held;
        }
        // A lower layer's threads may leak without holding any watched object.
        let server = servers.iter().find(|&&server| !threads_of(server).is_empty())?;
        Some((*server, None))
    };
    if remaining_leak(INITIAL_WAIT, leak).is_none() {
        return;
    }
    // An earlier fault injection trial has already warned, and waiting again would be slow.
    if context.cases().trial.with(|trial| trial.has_leaked) {
        return;
    }
    let earlier = Vec::from_iter(servers.iter().copied().flat_map(threads_of));
    let Some((server, incarnation)) = remaining_leak(SHUTDOWN_TIMEOUT - INITIAL_WAIT, leak) else {
        return;
    };
    let threads = leaking_threads(threads_of(server), &earlier);
    let mut finding = with_waiters(FailureKind::OutlivesKill, &threads).check(file!(), line!());
    if threads.is_empty() {
        finding = finding.servers([server]).waiting("the server to be freed").hint(NO_THREAD_HINT);
    }
    let what = match incarnation {
        Some(incarnation) => format!("server {server} (incarnation {incarnation})"),
        None => format!("a thread of server {server}"),
    };
    let holders = match threads.is_empty() {
        true => "the test finds no thread of this server".to_owned(),
        false => finding.waiting.join("\n  "),
    };
    let mut message = format!(
        "{what} is still there {SHUTDOWN_TIMEOUT:?} after its kill:\n  {holders}\n{LEAK_RULE}"
    );
    if on_leak != OnLeak::Warn {
        crate::raise(finding, message);
    }
    message.extend(finding.hints.iter().map(|hint| format!("\nhint: {hint}")));
    context.state().warn_about(Warning::LEAK_SUBJECT.to_owned(), &message);
    context.state().set_on_leak(OnLeak::Ignore);
}

/// Returns the threads that a server spawned, in any incarnation.
fn threads_of(server: usize) -> Vec<Waiter> {
    let mut threads = thread::threads_of(server);
    threads.retain(|thread| !is_late_request(thread));
    threads
}

/// Polls until there is no leak. Returns the leak that remains after `limit`, if any.
fn remaining_leak<T>(limit: Duration, leak: impl Fn() -> Option<T>) -> Option<T> {
    let begin = Instant::now();
    loop {
        let leak = leak()?;
        let waited = begin.elapsed();
        if waited > limit {
            return Some(leak);
        }
        thread::sleep((waited / 8).min(limit - waited).max(MIN_POLL_INTERVAL));
    }
}

/// Selects the threads that keep a server alive: those that already existed `earlier`, not the
/// short-lived ones that they spawn. Keeps only the oldest thread for each call site.
fn leaking_threads(threads: Vec<Waiter>, earlier: &[Waiter]) -> Vec<Waiter> {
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
