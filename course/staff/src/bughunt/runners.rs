//! Configures bughunt's test runners, and decides which failures count as catching a bug.

use std::time::Duration;

use anyhow::{Context, Result};
use record::FailureKind;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::{Clock, Runner};

use super::options::Options;

/// Runs simulations with and without the state views that invariant checks read.
#[derive(Debug)]
pub(super) struct Runners {
    pub(super) with_views: Runner,
    pub(super) without_views: Runner,
}

impl Runners {
    /// `timeout` applies unless the user has set one. `virtual_limit` is in seconds.
    pub(super) fn new(
        options: &Options,
        timeout: Duration,
        virtual_limit: Option<u64>,
        stop: &StopFlag,
    ) -> Result<Self> {
        let runner = |has_views| {
            let runner = Runner::new(Clock::Virtual, Some(options.timeout(timeout)), stop.clone());
            let mut runner = runner.context("cannot create a temporary folder")?;
            runner.virtual_limit_secs = virtual_limit;
            runner.summarizes_traces = false;
            runner.checks_state = has_views;
            anyhow::Ok(runner)
        };
        Ok(Runners { with_views: runner(true)?, without_views: runner(false)? })
    }
}

/// Says that only views catch a bug, although its patch does not declare that.
pub(super) fn report_undeclared_views(bug: &str) {
    printing::error_line!(
        "{bug}: the tests catch it only with views, which grades do not use; \
         add a test that catches it, or the line `Needs views:` to its patch"
    );
}

/// Returns whether a failure is a verdict on the code. If our timeout or the machine has ended
/// the run, the test has noticed nothing.
pub(super) fn counts_as_caught(kind: FailureKind) -> bool {
    !matches!(kind, FailureKind::TimedOut | FailureKind::Shortage | FailureKind::NotRun)
}

/// Returns the line that sums up `--without-views`.
pub(super) fn summary(caught: usize, only_with_views: &[&str]) -> String {
    let rest = caught - only_with_views.len();
    let mut line = format!("{caught} caught, {rest} of them also without views");
    if !only_with_views.is_empty() {
        line += &format!("; only with views: {}", only_with_views.join(" "));
    }
    line + "\n"
}
