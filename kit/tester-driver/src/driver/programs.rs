//! Runs tests whose simulated processes use real files, as MapReduce's do.
//!
//! Each run needs its own working and temporary directories, but a process has only one of each. So
//! if libtest runs several tests, each run gets a child process.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use labrt::time::Duration;
use labrt::{Clock, Config};
use record::FailureKind;

pub use super::leftovers::{spawn, temp_folder};
use super::single_run::{Test, TestKind};
use super::{
    child_run, early_stop, full_report, must_run_serially, print_failure, run_test, suite,
};
use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
pub use crate::report::json_lines::is_graded;
use crate::report::outcome::FailedRun;
use crate::report::{json_lines, past_runs};
pub use tester_core::cluster::description::shorten;
use tester_core::run::console;
use tester_core::run::context::Context;
pub use tester_core::run::handbook::{broken, broken_sentence, suspected_sentence};
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;

/// The time limit of a whole run. The test sets tighter limits for its phases.
const TIME_LIMIT: Duration = Duration::from_secs(36_000);

/// The number of seeds for the simulated version that runs before a real-process test.
const SIMULATED_SEEDS: u64 = 5;

/// The real time allowed for each of those runs.
const RUN_TIMEOUT: Duration = Duration::from_secs(20);

const TEMP_DIR_ENV_VAR: &str = if cfg!(windows) { "TMP" } else { "TMPDIR" };

static ORIGINAL_DIR: Shared<Option<PathBuf>> = Shared::new(None);

/// The temporary folders of the system and of the run.
static TEMP_DIRS: Shared<Option<(PathBuf, PathBuf)>> = Shared::new(None);

thread_local! {
    /// The failure that [`warn_of_twin`] has found, for the next test of this thread.
    pub(super) static FAILED_TWIN: Cell<Option<Arc<FailedRun>>> = const { Cell::new(None) };
}

/// Runs a test as [`test_in_virtual_time`](crate::test_in_virtual_time) does. Its body may call
/// [`enter`].
#[track_caller]
pub fn test<F: Fn(&Context) + Send + Sync + 'static>(title: &str, body: F) {
    let environment = RunOptions::from_env();
    let mut options = environment.clone();
    options.config.clock = Clock::Virtual;
    let name = TestName::current(std::any::type_name::<F>(), title);
    let test = Test::new(name, TestKind::RealFiles, Arc::new(body));
    run_test(&test, &options, must_run_serially(environment));
}

/// Returns whether the user has asked to see what the processes of a test print.
pub fn wants_output() -> bool {
    invocation().is_uncaptured || invocation().shows_output()
}

/// Changes the working directory until the run ends.
///
/// # Panics
///
/// If the folder does not exist.
pub fn enter(folder: &Path) {
    ORIGINAL_DIR.with(|dir| _ = dir.get_or_insert_with(|| env::current_dir().unwrap_or_default()));
    env::set_current_dir(folder).expect("the folder exists");
}

/// Gives the next run a temporary folder of its own. Parallel runs have the same simulated process
/// ids and random numbers, and so they choose the same file names.
pub(super) fn isolate_temp_dir() {
    let own = child_run::create_temp_dir().unwrap_or_else(|error| {
        printing::error_line!("error: cannot create a temporary folder: {error}");
        early_exit::end_process(2)
    });
    TEMP_DIRS.with(|dirs| *dirs = Some((env::temp_dir(), own.clone())));
    set_temp_dir(&own);
}

fn set_temp_dir(folder: &Path) {
    // SAFETY: no other test runs in this process, and the tester's threads read the environment
    // only through std, which locks it.
    unsafe { env::set_var(TEMP_DIR_ENV_VAR, folder) };
}

/// Undoes [`enter`] and [`isolate_temp_dir`]. Reports find the handbook and the sources relative to
/// the working directory.
pub(super) fn restore_dirs() {
    if let Some(dir) = ORIGINAL_DIR.with(Option::take) {
        let _ = env::set_current_dir(dir);
    }
    if let Some((system, own)) = TEMP_DIRS.with(Option::take) {
        set_temp_dir(&system);
        let _ = fs::remove_dir_all(own);
    }
}

/// Returns the run's time limit: `LAB_LIMIT` if it differs from the default.
pub(super) fn time_limit(chosen: Duration) -> Duration {
    if chosen == Config::default().limit { TIME_LIMIT } else { chosen }
}

/// Runs the simulated version of a test with a few seeds, and prints its first failure as a
/// warning. A real-process test calls this first, because simulation finds and explains a bug
/// sooner. The failure is stored for `lab next`. In a suite that may stop early and has that
/// version too, the failure counts at once.
pub fn warn_of_twin(path: &str) {
    let mut options = RunOptions::default();
    let environment = RunOptions::from_env();
    json_lines::open(environment);
    if is_graded() {
        return;
    }
    let caller = TestName::current("", "");
    suite::with(|suite| suite.mark_started(&caller));
    let name = TestName { path: path.to_owned(), ..caller };
    past_runs::hash_sources();
    let mut outcomes = Vec::new();
    for run in 0..SIMULATED_SEEDS {
        options.config.seed = environment.config.seed.wrapping_add(run);
        outcomes.push(child_run::run_simulated(&name, &options, RUN_TIMEOUT));
        let outcome = outcomes.last().expect("it was just added");
        let _reporting = early_stop::delay_stop();
        let Some(failed) = outcome.failed() else { continue };
        let has_no_result =
            failed.finding.kind == FailureKind::Crashed && failed.explanation.summary.is_none();
        if has_no_result {
            console::print_wrapped(format!(
                "note: the simulated test {path} is skipped: {}\n",
                failed.failure.message
            ));
        } else if failed.finding.kind != FailureKind::Todo {
            past_runs::add_batch(&outcomes);
            FAILED_TWIN.set(Some(Arc::new(failed.clone())));
            // With the suite's own seed, the twin will fail again when its turn comes.
            let is_selected =
                || suite::with(|it| it.selected().iter().any(|test| test.path == path));
            if run == 0 && early_stop::is_enabled() && is_selected() {
                print_failure("", failed, &suite::with(|suite| suite.failures.add(failed, true)));
                return early_stop::add_result(outcome);
            }
            if !suite::with(|suite| suite.failures.is_new_warning(failed)) {
                return;
            }
            let warning = "a simulated version fails. Real processes still run, and they decide";
            let report = full_report(failed);
            console::print(format!("warning: {warning}\n{report}\n"));
        }
        return;
    }
}
