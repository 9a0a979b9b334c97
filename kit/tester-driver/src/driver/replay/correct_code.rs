//! Replays runs that have passed, so that `.ci/differences` can check that the
//! [comparison](tester_core::rules::comparison) finds no difference in correct code.

use std::fs::OpenOptions;
use std::io::Write;

use crate::driver::recording::RECORDING_LOCK;
use crate::driver::single_run::Test;
use crate::driver::step_consumers::StepConsumers;
use crate::report::logging;
use crate::report::outcome::Outcome;
use tester_core::run::options::RunOptions;

/// Names the file that gets a line for each replay. Tabs separate its fields: the test with its
/// seed, the number of observations, and the first difference or violation, which may be empty.
const FILE_VAR: &str = "TESTER_DIFFERENCES";

/// The replays of longer runs would take most of the time.
const MAX_RPCS: u64 = 10_000;

/// Replays a short run that has passed, if the variable is set. Of many seeds, takes only the first.
pub(super) fn compare_if_asked(test: &Test, first: &Outcome) {
    let run = first.run();
    if run.compared.reference.is_none() || first.failed().is_some() {
        return;
    }
    let Some(path) = std::env::var_os(FILE_VAR) else { return };
    let is_short = run.counts.totals.is_some_and(|totals| totals.rpcs <= MAX_RPCS);
    if !is_short || run.seed() != RunOptions::from_env().config.seed {
        return;
    }
    let _level = logging::LEVEL_LOCK.lock_shared_fair();
    let _guard = RECORDING_LOCK.lock();
    let test = test.with_trial(run.trial.for_replay());
    let (again, _) = super::replay_once(&test, first, None, StepConsumers::default())
        .expect("the comparison does not change the run");
    let compared = &again.run().compared;
    let mut lines = Vec::from_iter(compared.first.iter().flat_map(|it| it.lines()));
    // The rules know more in a replay, so they may accuse what the first run has passed.
    lines.extend(again.run().violation.iter().flat_map(|it| it.lines.clone()));
    let difference = lines.join("; ");
    let name = format!("{}, seed {}", run.test.path, run.seed());
    let line = format!("{name}\t{}\t{difference}\n", compared.observations);
    let file = OpenOptions::new().create(true).append(true).open(path);
    if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
        panic!("cannot write to the file in {FILE_VAR}: {error}");
    }
}
