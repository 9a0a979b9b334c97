//! Postpones the replays of long runs until the end of the suite.
//!
//! A replay takes up to ten times as long as its run. It would hold back the verdict and the other
//! tests, and would be wasted if a simpler test then failed for the same cause. So the lab's last
//! test does the replays before it returns to libtest, or an [early stop](early_stop) does them.

use labrt::time::Duration;

use crate::driver::single_run::Test;
use crate::driver::suite::Suite;
use crate::driver::{early_stop, progress, replay, suite};
use crate::program::early_exit;
use crate::report::failure_groups::Delivery;
use crate::report::outcome::{FailedRun, Outcome};
use crate::report::past_runs;
use tester_core::run::console;

/// A run that needs less CPU time is replayed at once, which can make its verdict more precise.
const MAX_QUICK_RUN: Duration = Duration::from_millis(100);

const NO_STEPS_NOTE: &str = "no steps to show: this run is long, so only its command replays it";

pub(super) fn should_postpone(test: &Test, outcome: &Outcome) -> bool {
    let run = outcome.run();
    // A serial test must not run beside others, and a batch is stored as a whole.
    run.stats.cpu > MAX_QUICK_RUN
        && !test.is_serial
        && run.options.runs == 1
        && replay::is_useful(test, outcome)
}

/// Keeps a run for later, and adds the note that its report has until then.
pub(super) fn postpone(test: &Test, outcome: &mut Outcome) {
    if let Outcome::Failed(failed) = outcome {
        suite::with(|suite| suite.postponed.push((test.clone(), failed.clone())));
        failed.explanation.note = Some(NO_STEPS_NOTE.to_owned());
    }
}

/// Does the postponed replays if all provided tests have finished. Only these are sure to call the
/// tester, so no other test could be relied on to do it later.
pub(super) fn run_if_last() {
    let is_last = |suite: &Suite| !suite.unfinished().iter().any(suite::is_provided);
    if suite::with(|suite| !suite.postponed.is_empty() && is_last(suite)) {
        let _replaying = early_stop::delay_stop();
        run();
    }
}

/// Replays the postponed runs that still have the report of a cause. A student who waits at a
/// terminal gets only the first cause's, because they fix that cause and then test again.
pub(super) fn run() {
    let (postponed, mut reported) = suite::with(|suite| {
        let reported = suite.failures.reported().into_iter().map(|it| it.run.test.clone());
        (std::mem::take(&mut suite.postponed), Vec::from_iter(reported))
    });
    if early_stop::is_enabled() {
        reported.truncate(1);
    }
    for (test, first) in postponed {
        if reported.contains(&test.name) {
            explain(&test, &first);
        }
    }
}

fn explain(test: &Test, first: &FailedRun) {
    let options = &first.run.options;
    if early_stop::is_enabled() {
        console::print_wrapped(format!("replaying {} for its report\n", test.name.short_name()));
    }
    let interval = progress::interval(options.config.clock);
    let _showing =
        test.progress.start_printing(test.name.replay(options), interval, console::print_wrapped);
    let outcome = replay::explain(test, Outcome::Failed(first.clone()));
    if let Some(failed) = outcome.failed() {
        suite::with(|suite| {
            console::print(suite.warnings.format_new(&outcome));
            early_exit::set_reports(suite.failures.update(failed, &Delivery::AtExit));
        });
        past_runs::replace(first, &outcome);
    }
}
