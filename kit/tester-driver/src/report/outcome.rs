//! The result of a test run. All reports and result files are built from it.
//!
//! `driver/collect.rs` builds an [`Outcome`] when a run ends. `driver/replay.rs` turns it into one
//! that has an [`Explanation`]. The modules of this folder only read it.

mod serde_remote;

use std::sync::Arc;
use std::time::Duration;

use labrt::{Backtrace, Clock, Failure};
use record::replay::Replay;
use record::warning::WarnedRuns;
use record::{Finding, InvariantViolation};
use serde::{Deserialize, Serialize};

use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use tester_core::cluster::description::shorten;
use tester_core::rules::comparison::{Compared, Difference};
use tester_core::run::context::report_input::TestTraits;
use tester_core::run::options::RunOptions;
use tester_core::run::output::{Totals, Warning};
use tester_core::run::printed::Printed;
use tester_core::{CoverageMap, Trial, Verdict};

pub(super) const STALE_VIEW_ADVICE: &str = "publish the view before you reply, send, save or \
                                            apply: see book/src/views.md#views-in-an-event-loop";

/// How a run has ended. A child process sends this to its parent, without the skipped fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "a run has only one outcome")]
pub(crate) enum Outcome {
    Passed(PassedRun),
    Failed(FailedRun),
}

/// What every run has, whether it passes or fails.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) test: TestName,
    pub(crate) traits: TestTraits,
    /// The options, with the seed of this run.
    #[serde(skip)]
    pub(crate) options: RunOptions,
    #[serde(skip)]
    pub(crate) trial: Trial,
    #[serde(with = "serde_remote::Stats")]
    pub(crate) stats: labrt::Stats,
    /// Kept only for `LAB_CHECK`.
    #[serde(skip)]
    pub(crate) events: Vec<labrt::trace::Event>,
    pub(crate) counts: Counts,
    /// The first invariant violation. A course test can pass despite it.
    pub(crate) violation: Option<Verdict>,
    /// The chapter that explains the state view, if the servers have none.
    pub(crate) missing_view: Option<String>,
    pub(crate) compared: Compared,
    /// The sizes of the saved states with which servers have restarted.
    pub(crate) restart_sizes: Vec<usize>,
    pub(crate) warnings: Vec<Warning>,
    /// Debug lines that are not written yet.
    pub(crate) log: String,
    pub(crate) printed: Printed,
    /// The warning about the first log statement that changed the run.
    pub(crate) log_side_effect: Option<String>,
    /// Files for the bundle: names and contents.
    pub(crate) attachments: Vec<(String, Vec<u8>)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    /// The summed statistics of the clusters, or `None` if there were no clusters.
    pub(crate) totals: Option<Totals>,
    /// The number of operations or agreements.
    pub(crate) ops: u64,
    pub(crate) unseen_work: Duration,
    /// The number of crashes, cuts and other faults of servers.
    pub(crate) faults: u64,
    pub(crate) inconclusive_checks: u64,
    pub(crate) coverage: CoverageMap,
    /// How long the test took, without the wait for killed servers.
    pub(crate) time: Duration,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PassedRun {
    pub(crate) run: Run,
    /// The `Passed` line.
    pub(crate) line: String,
    /// The simulator's warnings.
    pub(crate) notes: Vec<String>,
    /// The test's hints. A replay skips the post-run checks, so a passing one can explain a failure.
    pub(crate) hints: Vec<String>,
    /// The lines that answer `LAB_GREP`.
    pub(crate) matches: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FailedRun {
    pub(crate) run: Run,
    #[serde(with = "serde_remote::Failure")]
    pub(crate) failure: Failure,
    pub(crate) finding: Finding,
    pub(crate) details: Details,
    pub(crate) explanation: Explanation,
}

/// What the simulator and the test add to the report of a failure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Details {
    /// The lines of the code under test that have called the function that panicked.
    pub(crate) callers: Vec<String>,
    #[serde(with = "serde_remote::backtraces")]
    pub(crate) backtraces: Vec<Backtrace>,
    /// The lines with which a custom report begins.
    pub(crate) facts: Vec<String>,
    /// The text of [`explain_broken_rule`](tester_core::run::context::report_input::Report::explain_broken_rule).
    pub(crate) broken_rule: Option<String>,
    /// The lines directly below the failure's message.
    pub(crate) notes: Vec<String>,
    /// Descriptions of the systematically injected faults.
    pub(crate) injected_faults: Vec<String>,
    /// The last states of the servers, and the latest faults.
    pub(crate) states: Vec<String>,
    pub(crate) descriptions: Vec<String>,
    pub(crate) suggested_search: Option<String>,
    /// Whether the test knows more in a replay.
    pub(crate) wants_replay: bool,
    /// Whether that replay needs the backtraces of all threads.
    pub(crate) wants_backtraces: bool,
    /// The scenario that the run has played or written.
    #[serde(skip)]
    pub(crate) scenario: Option<ScenarioFile>,
    /// For a real-time test: the failed run of its simulated version.
    #[serde(skip)]
    pub(crate) twin: Option<Arc<FailedRun>>,
}

/// What a replay adds to a failure. Without one, there is at most the test's custom report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Explanation {
    /// The trace summary: selected steps that led to the failure.
    #[serde(with = "serde_remote::summary")]
    pub(crate) summary: Option<Arc<story::TraceSummary>>,
    /// The source files that the summary may name without their folders.
    pub(crate) source_files: Vec<String>,
    /// The lines that answer `LAB_GREP`.
    pub(crate) matches: Vec<String>,
    /// Whether a replay can read the states of the servers without changing the run.
    pub(crate) has_states: bool,
    /// Why the steps or the states are missing.
    pub(crate) note: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct ScenarioFile {
    pub(crate) path: String,
    /// The seed in the file, which replaces the test's.
    pub(crate) seed: Option<u64>,
}

impl Outcome {
    pub(crate) fn run(&self) -> &Run {
        let (Self::Passed(PassedRun { run, .. }) | Self::Failed(FailedRun { run, .. })) = self;
        run
    }

    pub(crate) fn run_mut(&mut self) -> &mut Run {
        let (Self::Passed(PassedRun { run, .. }) | Self::Failed(FailedRun { run, .. })) = self;
        run
    }

    pub(crate) fn failed(&self) -> Option<&FailedRun> {
        match self {
            Outcome::Passed(_) => None,
            Outcome::Failed(failed) => Some(failed),
        }
    }

    pub(crate) fn failure(&self) -> Option<&Failure> {
        Some(&self.failed()?.failure)
    }

    /// Returns the rule that the run has broken, according to the invariants or a custom report.
    pub(crate) fn breach(&self) -> Option<&InvariantViolation> {
        match self {
            Outcome::Passed(passed) => Some(&passed.run.violation.as_ref()?.breach),
            Outcome::Failed(failed) => failed.finding.breach.as_ref(),
        }
    }

    /// Returns what the tools show of a passed run's warnings: a broken rule, or else the first.
    pub(crate) fn warning(&self) -> Option<WarnedRuns> {
        let Outcome::Passed(PassedRun { run, .. }) = self else { return None };
        let warning = run.warnings.iter().find(|it| it.is_broken_rule).or(run.warnings.first())?;
        let first_line = warning.text.lines().next().unwrap_or_default();
        Some(WarnedRuns {
            is_broken_rule: warning.is_broken_rule,
            runs: 1,
            seed: format!("{:#x}", run.seed()),
            text: first_line.trim_end_matches(':').to_owned(),
            replay: self.replay_command(),
        })
    }

    pub(crate) fn replay_command(&self) -> String {
        self.failed().map_or_else(|| self.run().replay().line(), FailedRun::replay_command)
    }
}

impl Run {
    pub(crate) fn seed(&self) -> u64 {
        self.options.config.seed
    }

    pub(crate) fn is_virtual(&self) -> bool {
        self.options.config.clock == Clock::Virtual
    }

    fn replay(&self) -> Replay {
        let mut replay = self.test.replay(&self.options);
        replay.swept = self.trial.to_lab_edits();
        replay
    }

    /// Creates a run of the test `election::x_2A` with seed 0x2a.
    #[cfg(test)]
    pub(crate) fn example() -> Self {
        let mut run = Run::default();
        run.options.config.seed = 0x2a;
        run.test.package = "raft".to_owned();
        run.test.path = "election::x_2A".to_owned();
        run
    }
}

impl FailedRun {
    /// Creates a failed run without details.
    pub(crate) fn new(run: Run, failure: Failure, finding: Finding) -> Self {
        let (details, explanation) = Default::default();
        FailedRun { run, failure, finding, details, explanation }
    }

    /// Returns the lines that begin the report: the first thing that went wrong.
    pub(crate) fn violation_lines(&self) -> Vec<String> {
        let mut lines = self.run.violation.iter().flat_map(|verdict| &verdict.lines);
        let Some(stale_view) = self.stale_view() else {
            return lines.chain(&self.details.facts).cloned().collect();
        };
        let cause = format!("your view lags: {}", stale_view.lines().join("; "));
        let effect = lines.next().map(|line| format!("so this may not have happened: {line}"));
        let lines = [cause, STALE_VIEW_ADVICE.to_owned()].into_iter().chain(effect);
        lines.chain(self.details.facts.iter().cloned()).collect()
    }

    /// Returns the step that shows that a view lags, if the verdict relies on the views.
    pub(super) fn stale_view(&self) -> Option<&Difference> {
        self.run.compared.first.as_ref().filter(|it| it.is_view_stale && self.relies_on_view())
    }

    /// Returns whether nothing but a view that lags has failed the test.
    pub(super) fn is_due_to_stale_view(&self) -> bool {
        self.stale_view().is_some() && self.finding.kind == record::FailureKind::BrokenRule
    }

    /// Returns the states with shortened lists. They are kept whole for comparisons.
    pub(crate) fn state_lines(&self) -> String {
        let lines = self.details.states.iter().flat_map(|text| text.lines());
        lines.map(|line| shorten(line) + "\n").collect()
    }

    /// Returns the test's descriptions, and then the note about the replay.
    pub(crate) fn description_lines(&self) -> String {
        let texts = self.details.descriptions.iter().chain(&self.explanation.note);
        texts.map(|text| format!("{text}\n")).collect()
    }

    pub(super) fn relies_on_view(&self) -> bool {
        self.finding.breach.as_ref().is_some_and(|breach| breach.from_view)
    }

    pub(crate) fn replay_command(&self) -> String {
        self.replay().line()
    }

    /// Returns the command for the screen. It is not for files, because a new test may match it too.
    pub(crate) fn short_command(&self) -> String {
        let mut replay = self.replay();
        replay.is_short = self.run.test.is_unique_in(invocation().all_tests());
        replay.line()
    }

    /// Returns the command that opens the run in the browser, if it has played a lab's scenario.
    pub(super) fn web_command(&self) -> Option<String> {
        let file = self.details.scenario.as_ref()?;
        let mut replay = self.replay();
        replay.seed = file.seed.unwrap_or(replay.seed);
        self.run.test.is_lab_test().then(|| replay.web_line(file.path.as_bytes()))
    }

    fn replay(&self) -> Replay {
        let mut replay = self.run.replay();
        replay.ends_process = self.finding.kind.ends_process();
        replay
    }

    /// Lets [`Run::example`] fail in its main thread.
    #[cfg(test)]
    pub(crate) fn example(message: &str, location: Option<&str>) -> Self {
        let failure = Failure {
            message: message.to_owned(),
            location: location.map(str::to_owned),
            thread: "main".to_owned(),
            time: Duration::from_secs(5),
        };
        FailedRun::new(Run::example(), failure, Finding::default())
    }
}
