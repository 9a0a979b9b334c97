//! The check that killed servers end their threads and are freed.

use labrt::thread;
use labrt::time::{Duration, Instant};
use record::Finding;

use crate::cluster::node::Watch;
use crate::run::context::{Context, OnLeak};
use crate::run::shared::Shared;

/// How long the tester waits at the end of a test until all killed servers are
/// freed, on the run's clock. A thread of a killed server may still wait for a
/// call to a dead server. Such a call can take 7 seconds, so this time must be
/// longer.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// The interval at which the tester checks whether killed servers are freed.
const SHUTDOWN_POLL: Duration = Duration::from_millis(5);

/// What the check asks for, beyond the course.
const RULE: &str = "ten seconds after `kill`, no thread holds the server";

/// What the report says if it cannot name a thread.
const NO_THREAD: &str = "a caller that has not returned or a cycle of `Arc`s may hold it";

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
    let begin = Instant::now();
    while context.on_leak().get() != OnLeak::Ignore {
        let left = watched.with(|watched| {
            watched.retain(|object| object.watch.strong_count() > 0);
            watched.first().map(|first| (first.server, first.incarnation, watched.len()))
        });
        let Some((server, incarnation, count)) = left else { return };
        if begin.elapsed() <= SHUTDOWN_TIMEOUT {
            thread::sleep(SHUTDOWN_POLL);
            continue;
        }
        let threads = thread::threads_of(first_id + server);
        let mut holders = Vec::from_iter(threads.iter().map(|thread| thread.text.clone()));
        if holders.is_empty() {
            holders.push(NO_THREAD.to_owned());
        }
        let message = format!(
            "server {server} (incarnation {incarnation}) is still there {SHUTDOWN_TIMEOUT:?} \
             after its kill: {}\n{count} leaked objects in total",
            holders.join("\n")
        );
        if context.on_leak().get() == OnLeak::Fail {
            context.asks_more(RULE);
            let mut finding = crate::finding!(OutlivesKill { servers: [first_id + server] });
            finding.threads = threads.iter().map(|thread| thread.thread.into()).collect();
            crate::raise(holders.iter().fold(finding, Finding::waiting), message);
        }
        let warning = format!("{message}\nthe course allows this, but the _X tests fail");
        context.warn(&warning.replace('\n', "\n    "));
        context.on_leak().with(|on_leak| *on_leak = OnLeak::Ignore);
    }
}
