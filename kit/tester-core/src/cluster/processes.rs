//! Runs servers as OS processes (`LAB_SERVERS=processes`); see `docs/processes.md`.
//!
//! A harness wraps its server constructor in [`portable!`](crate::portable!). With threads, this is
//! an ordinary function. With processes, it spawns the test binary again, runs its body there, and
//! returns a proxy:
//!
//! ```text
//!  the test's process                                   a server's process
//!  network ──> proxy ───────────── requests ──────────> services
//!  network <── ends <───────────── calls <───────────── ends
//!              persister <──────── saves <───────────── persister
//! ```
//!
//! The network, the storage and all faults stay in the test's process, so the test sees no
//! difference. All messages of a child share one socket, and the test handles them in order. No
//! request or reply can therefore overtake a save, although saves are asynchronous.

mod arguments;
mod child_main;
mod memory;
mod proxies;
mod socket;
mod supervisor;

use std::sync::Arc;

pub use ctor::declarative::ctor;
use labrt::{Cause, Clock, Failure, Run};

pub use self::arguments::{Argument, Incoming, Outgoing};
#[doc(hidden)]
pub use self::child_main::register;
pub use self::child_main::serve_if_child;
pub use self::proxies::is_early_clerk;
pub use self::proxies::{Portable, serve_node};
use self::supervisor::Child;
pub use self::supervisor::Process;
use crate::run::context::Context;
use crate::run::findings;
use crate::run::locks::Shared;
use crate::run::options::RunOptions;

/// The processes of the current run. Tests in real time run one at a time.
static PROCESSES: Shared<ProcessTable> = Shared::new(ProcessTable::new(String::new()));

struct ProcessTable {
    /// The path of the test, which serves as each child's entry point.
    test_path: String,
    /// The children that may still run.
    children: Vec<Arc<Child>>,
    has_spawned_child: bool,
    clerk_count: usize,
}

impl ProcessTable {
    const fn new(test_path: String) -> Self {
        ProcessTable { test_path, children: Vec::new(), has_spawned_child: false, clerk_count: 0 }
    }
}

/// The failure cause for a child that exited without being killed.
struct ChildDeath(Failure);

/// Returns whether servers run as processes. False inside such a process, and in a simulation, such
/// as a scenario.
pub fn are_on() -> bool {
    RunOptions::has_processes() && labrt::clock() == Clock::Real
}

/// Declares that the test works only with threads, and why.
///
/// # Panics
///
/// If servers run as processes. The test then fails with one line.
#[track_caller]
pub fn needs_threads(reason: &str) {
    crate::ensure!(
        !RunOptions::has_processes(),
        NotRun,
        "this test cannot run with LAB_SERVERS=processes: {reason}"
    );
}

/// Runs a test body with servers as processes. Rejects a test that starts no server process, unless
/// it `has_own` processes: it would not test what the user asked for.
pub fn run(test: &str, has_own: bool, context: &Context, body: &dyn Fn(&Context)) {
    if cfg!(windows) && !has_own {
        needs_threads(&printing::needs_unix("it"));
    }
    if labrt::clock() == Clock::Virtual {
        needs_threads("it needs virtual time");
    }
    // A thread of a failed run may have started a child after the end of that run.
    kill_all();
    PROCESSES.with(|table| *table = ProcessTable::new(test.to_owned()));
    body(context);
    if !has_own && !PROCESSES.with(|table| table.has_spawned_child) {
        needs_threads("it starts no server that can be a process");
    }
}

/// Rejects the test if the server that its factory just constructed is not a process.
pub(crate) fn require_process(id: usize) {
    if are_on() && !children().iter().any(|child| child.server == Some(id)) {
        needs_threads("its servers exist only as threads");
    }
}

/// If a child process caused the failure, attributes it to the child's thread and source line.
pub fn attribute_failure(run: &mut Run<()>, cause: &Cause) {
    if let Some(ChildDeath(death)) = findings::downcast(cause)
        && let Err(failure) = &mut run.result
    {
        *failure = Failure { time: failure.time, ..death.clone() };
        (run.callers, run.backtraces) = (Vec::new(), Vec::new());
    }
}

/// Kills the processes of all servers.
pub fn kill_all() {
    children().iter().for_each(|child| child.kill());
}

/// Pauses the chosen servers and resumes all others. Returns whether any is paused.
pub(crate) fn pause_only(is_chosen: &dyn Fn(usize) -> bool) -> bool {
    // Decide under the lock, so that an older decision cannot replace a newer one.
    PROCESSES.with(|table| {
        let pause = |child: &&Arc<Child>| child.set_paused(child.server.is_some_and(is_chosen));
        table.children.iter().filter(pause).count() > 0
    })
}

/// Returns the number of bytes on the heaps of all children.
pub(crate) fn live_bytes() -> usize {
    children()
        .iter()
        .filter_map(|child| child.client_end().call::<_, usize>(child_main::MEMORY_METHOD, &()))
        .sum()
}

fn children() -> Vec<Arc<Child>> {
    PROCESSES.with(|table| {
        table.children.retain(|child| !child.is_killed());
        table.children.clone()
    })
}
