//! Replays a failed run to get its debug log and bundle, and formats the user's replay command.

use std::path::{Path, PathBuf};

use record::replay::{Replay, VARIABLES};

use super::results::FailureRecord;
use super::workspace::{Harness, Test, Workspace};
use super::{Clock, Outcome, Run, RunMode, Runner, Seeds};

/// Builds the commands with which the user can replay runs.
#[derive(Debug)]
pub struct CommandBuilder {
    /// The settings that all runs share.
    template: Replay,
}

impl CommandBuilder {
    /// Creates a builder for the tests of a workspace.
    ///
    /// If the user's current folder is outside the workspace, pass its `Cargo.toml` as `named`: the
    /// commands then have `--manifest-path`. `environment` looks up the variables that a replay
    /// must repeat, such as `LAB_PREEMPT`.
    pub fn new(
        clock: Clock,
        workspace: &Workspace,
        named: Option<&PathBuf>,
        environment: impl Fn(&str) -> Option<String>,
    ) -> Self {
        let mut template = Replay::default();
        template.is_release = workspace.release;
        template.features.clone_from(&workspace.features);
        template.manifest = named.cloned();
        for name in VARIABLES {
            let value = match name {
                "LAB_CLOCK" => (clock == Clock::Real).then(|| clock.name().to_owned()),
                _ => environment(name),
            };
            if let Some(value) = value.filter(|value| !value.is_empty()) {
                template.set(name, &value);
            }
        }
        CommandBuilder { template }
    }

    /// Makes the command run each server as a process, if `has_processes` is true.
    pub fn with_processes(mut self, has_processes: bool) -> Self {
        if has_processes {
            self.template.set("LAB_SERVERS", "processes");
        }
        self
    }

    /// Returns the replay command of one run.
    pub fn for_run(&self, test: &Test, seed: u64) -> Replay {
        let mut replay = self.template.clone();
        replay.package.clone_from(&test.package);
        replay.seed = seed;
        replay.ignored = test.is_ignored.then_some("--ignored");
        match test.harness {
            Harness::Libtest => replay.test = Some(test.path.clone()),
            Harness::Custom("lib") => replay.target = Some("--lib".to_owned()),
            Harness::Custom(table) => replay.target = Some(format!("--{table} {}", test.path)),
        }
        replay
    }

    /// Returns the details of a failed run, with its commands.
    pub fn failure_record(&self, test: &Test, run: Run) -> FailureRecord {
        let mut replay = self.for_run(test, run.seed);
        replay.ends_process = run.failure.as_ref().is_some_and(|it| it.finding.kind.ends_process());
        let mut explain = None;
        if let Some(metrics) = &run.metrics
            && metrics.is_simulation()
        {
            replay.swept.clone_from(&metrics.injected_faults);
            explain =
                replay.explain_line_of(if is_cargo_installed() { "lab" } else { "cargo lab" });
        }
        FailureRecord { explain, ..FailureRecord::new(run, replay.line()) }
    }
}

/// Returns whether this binary came from `cargo install`, whose users lack our Cargo aliases.
fn is_cargo_installed() -> bool {
    let program = std::env::current_exe().unwrap_or_default();
    program.ancestors().nth(2).is_some_and(|root| root.join(".crates.toml").exists())
}

/// Repeats a failed run in virtual time. The second run writes a log with debug lines,
/// and a bundle in the folder `bundles`. If the two runs differ, log and bundle may not
/// explain the failure. In this case, the second returned value is a warning.
pub fn rerun(
    runner: &Runner,
    test: &Test,
    run: &Run,
    verbose: u8,
    bundles: &Path,
) -> std::io::Result<(Outcome, Option<String>)> {
    let seeds = Seeds { start: run.seed, count: 1 };
    let outcome = runner.run(test, seeds, RunMode::Replay(verbose.clamp(1, 2), bundles))?;
    let warning = outcome.runs.first().and_then(|again| mismatch_warning(run, again));
    Ok((outcome, warning))
}

/// Repeats a run of [`RunMode::Count`], so that the tester can find the cause of its failure.
/// Returns the first run if the second one does not fail at the same place.
pub fn diagnose(runner: &Runner, test: &Test, first: Run) -> Run {
    let place = |run: &Run| run.failure.as_ref().map(|it| it.place.clone());
    if first.metrics.is_some()
        && let Ok(again) = runner.run(test, Seeds { start: first.seed, count: 1 }, RunMode::Batch)
    {
        again.remove_output();
        return again.runs.into_iter().find(|it| place(it) == place(&first)).unwrap_or(first);
    }
    first
}

/// Returns whether only the first run reached its report. Logging can make the replay time out.
pub fn lacks_report(first: &Run, again: &Run) -> bool {
    first.metrics.is_some() && again.metrics.is_none() && again.failure.is_some()
}

/// Returns a warning that says how two runs of one seed differ.
fn mismatch_warning(first: &Run, again: &Run) -> Option<String> {
    if lacks_report(first, again) {
        return Some(
            "the run with debug lines has not finished: this is the first run's log".into(),
        );
    }
    let hash = |run: &Run| run.metrics.as_ref().map(|metrics| metrics.hash.clone());
    let text = if again.failure.is_none() {
        "the same seed passes when it is run again: the run depends on more than its seed"
    } else if again.failure != first.failure {
        "the same seed fails in another way when it is run again"
    } else if hash(again) != hash(first) {
        "the same seed gives a different trace when it is run again"
    } else {
        return None;
    };
    // Suggest `LAB_CHECK` only if the test uses the tester. A plain `#[test]` function reports no
    // metrics, and ignores this variable.
    let advice = first.metrics.as_ref().map(|_| " (LAB_CHECK=1 finds the first difference)");
    Some(format!("{text}{}", advice.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runner::{Failure, Metrics};

    #[test]
    fn the_command_repeats_clock_profile_and_workspace() {
        let mut workspace = Workspace { release: true, ..Workspace::at(Path::new("")) };
        let test = Test::new("raft", "persistence::figure_8_2C");
        let line = |command: CommandBuilder| command.for_run(&test, 42).line();
        let nothing = |_: &str| None;
        let preempt = |name: &str| (name == "LAB_PREEMPT").then(|| "1".to_owned());
        assert_eq!(
            line(CommandBuilder::new(Clock::Virtual, &workspace, None, nothing)),
            "LAB_SEED=0x2a cargo test --release -p raft persistence::figure_8_2C -- \
             --exact"
        );
        let manifest = PathBuf::from("/my labs/Cargo.toml");
        assert!(
            line(CommandBuilder::new(Clock::Virtual, &workspace, Some(&manifest), nothing))
                .contains(" --manifest-path '/my labs/Cargo.toml' -p raft ")
        );
        workspace.release = false;
        let manifest = PathBuf::from("/w/Cargo.toml");
        assert_eq!(
            line(CommandBuilder::new(Clock::Real, &workspace, Some(&manifest), preempt)),
            "LAB_SEED=0x2a LAB_CLOCK=real LAB_PREEMPT=1 cargo test --manifest-path /w/Cargo.toml -p raft \
             persistence::figure_8_2C -- --exact"
        );
    }

    #[test]
    fn runs_with_equal_failure_and_hash_are_the_same() {
        let run = |message: Option<&str>, hash: &str| Run {
            seed: 1,
            seconds: None,
            metrics: Some(Metrics { hash: hash.to_owned(), ..Metrics::default() }),
            failure: message.map(|message| Failure {
                finding: Default::default(),
                message: message.to_owned(),
                place: None,
            }),
        };
        let first = run(Some("a"), "1");
        assert_eq!(mismatch_warning(&first, &first), None);
        let differs = |again| mismatch_warning(&first, &again).unwrap();
        assert!(differs(run(None, "1")).contains("passes"));
        assert!(differs(run(Some("b"), "1")).contains("another way"));
        assert!(differs(run(Some("a"), "2")).contains("a different trace"));
    }
}
