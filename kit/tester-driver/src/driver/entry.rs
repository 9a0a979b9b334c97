//! The functions that a lab's `#[test]` calls. They choose the clock, and whether it runs alone.

use std::sync::Arc;

use labrt::Clock;

use crate::driver::single_run::{Test, TestKind};
use crate::driver::{must_run_serially, run_test};
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use tester_core::run::context::Context;
use tester_core::run::options::RunOptions;

/// Runs a test. Every `#[test]` of a lab calls this.
///
/// `title` is the course's title, for example `Test (2A): initial election`. The
/// body must be a closure made in the test function, because the type of the
/// closure contains the test's name. The environment chooses the clock, the seed
/// and the number of runs, see [`RunOptions`].
///
/// # Panics
///
/// If the test failed. Before the panic, this function writes the failure
/// report.
#[track_caller]
pub fn test(title: &str, body: impl Fn(&Context) + Send + Sync + 'static) {
    let options = RunOptions::from_env();
    run(title, body, options, must_run_serially(options), TestKind::Plain);
}

/// Runs a test as [`test()`] does, but not in parallel with other tests that
/// must run alone: tests that use `test_alone`, and tests in real time. Use
/// this for tests that measure the process.
///
/// # Panics
///
/// As for [`test()`].
#[track_caller]
pub fn test_alone(title: &str, body: impl Fn(&Context) + Send + Sync + 'static) {
    run(title, body, RunOptions::from_env(), true, TestKind::Plain);
}

/// Runs a test as [`test()`] does, but always under the real clock, whatever the
/// value of `LAB_CLOCK`. Use this for tests that start processes or open
/// sockets. These tests run one at a time.
///
/// # Panics
///
/// As for [`test()`].
#[track_caller]
pub fn test_in_real_time(title: &str, body: impl Fn(&Context) + Send + Sync + 'static) {
    run(title, body, &real_time_options(), true, TestKind::OwnProcesses);
}

/// Runs a test as [`test_in_real_time`] does, but in parallel with the other tests that use this
/// function. Use this for tests that compute little, and whose deadlines have seconds to spare.
///
/// # Panics
///
/// As for [`test()`].
#[track_caller]
pub fn test_mostly_waiting(title: &str, body: impl Fn(&Context) + Send + Sync + 'static) {
    let environment = RunOptions::from_env();
    // The output of two tests must not interleave, in a bundle or on the screen.
    let shows_lines = environment.bundle.is_some() || invocation().is_uncaptured;
    run(
        title,
        body,
        &real_time_options(),
        shows_lines || must_run_serially(environment),
        TestKind::OwnProcesses,
    );
}

fn real_time_options() -> RunOptions {
    // A real-time run cannot be repeated, so there is nothing to compare.
    let mut options = RunOptions { check: false, ..RunOptions::from_env().clone() };
    options.config.clock = Clock::Real;
    options
}

/// Runs a test as [`test()`] does, but always in virtual time, whatever the
/// value of `LAB_CLOCK`. Use this for tests that measure virtual time, and for
/// tests whose every step must depend only on the seed.
///
/// # Panics
///
/// As for [`test()`].
#[track_caller]
pub fn test_in_virtual_time(title: &str, body: impl Fn(&Context) + Send + Sync + 'static) {
    let environment = RunOptions::from_env();
    let mut options = environment.clone();
    options.config.clock = Clock::Virtual;
    // With LAB_CLOCK=real this test runs alone too, so that it takes no CPU time from the
    // real-time tests.
    run(title, body, &options, must_run_serially(environment), TestKind::Plain);
}

#[track_caller]
fn run<F: Fn(&Context) + Send + Sync + 'static>(
    title: &str,
    body: F,
    options: &RunOptions,
    alone: bool,
    kind: TestKind,
) {
    // This function is monomorphized for each test, so keep it thin.
    let name = TestName::current(std::any::type_name::<F>(), title);
    run_test(&Test::new(name, kind, Arc::new(body)), options, alone);
}
