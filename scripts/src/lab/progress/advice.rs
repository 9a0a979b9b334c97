//! Formats the advice of `lab next`: what a student should read, write and run next.

use std::fmt::Write;

use catalog::course::Lab;
use printing::escaped;
use record::batch::{Failure, MANY_SEEDS};
use record::warning::WarnedRuns;
use record::{FailureKind, name};
use toolbox::past_runs::{REAL_TIME_RUNS_FOR_FIX, TestHistory};
use toolbox::plural::pluralize;

use super::next_step::failures;
use super::{Part, Progress, Step, Suite, SuiteKind, UnprovenFix, first_parts};

/// PowerShell cannot run the launcher scripts, so Windows uses the Cargo aliases.
const DSTEST_CMD: &str = if cfg!(windows) { "cargo dstest" } else { "scripts/dstest" };

const LAB_CMD: &str = if cfg!(windows) { "cargo lab" } else { "scripts/lab" };

/// The number of failed tests of a suite that `lab next` describes.
const MAX_SHOWN_FAILURES: usize = 5;

impl Progress {
    /// Returns the text for the next step, after some notes.
    pub(in crate::lab) fn advice(&self) -> String {
        let mut notes: String = self.parts.iter().filter_map(Part::undecided_note).collect();
        notes += &self.warning_notes(|warned| warned.is_broken_rule);
        let step = self.next_step();
        let (lab, text) = match &step {
            Step::Part(part) => (Some(part.lab), part_advice(part, &step.failures())),
            Step::Suite(suite) => (Some(suite.lab), suite_advice(suite, &step.failures())),
            Step::CheckFixes(fixes) => return notes + &fix_advice(fixes),
            Step::AllDone => (None, self.all_done_message()),
        };
        notes + &self.earlier_failure_notes(lab) + &text
    }

    /// Returns a note for each lab whose runs have passed with a warning of the selected kind. All
    /// tests count, including those without points.
    pub(super) fn warning_notes(&self, is_selected: fn(&WarnedRuns) -> bool) -> String {
        let mut text = String::new();
        for part in first_parts(&self.parts) {
            let (mut present, mut outdated) = (Vec::new(), Vec::new());
            for test in part.tests_with_runs(|_| true, self) {
                for warned in test.warnings.iter().filter(|it| is_selected(it)) {
                    warned.add_to(if test.is_outdated { &mut outdated } else { &mut present });
                }
            }
            let when = if present.is_empty() { " before your last change" } else { "" };
            if let Some(warned) = present.first().or(outdated.first()) {
                text += &warned.format(&format!(" in {}{when}", part.package), printing::columns());
            }
        }
        text
    }

    fn all_done_message(&self) -> String {
        let mut text = "all parts are done".to_owned();
        for Suite { package, skipped, .. } in &self.suites {
            for test in skipped {
                let _ = write!(text, ", but you have skipped {} of {package}", test.name);
            }
        }
        format!("{text}; look for rare bugs: {DSTEST_CMD} X\n")
    }

    /// Returns a note for each lab before this one that fails a test, and for each lab that fails
    /// a skipped test.
    fn earlier_failure_notes(&self, current: Option<&Lab>) -> String {
        let mut text = String::new();
        let earlier = self.parts.iter().take_while(|part| current != Some(part.lab));
        for Part { lab, package, .. } in first_parts(&self.parts) {
            let is_below = current.is_some_and(|it| it.builds_on.contains(&lab.package));
            let own = earlier.clone().filter(|part| part.lab == *lab).flat_map(|part| &part.tests);
            let suites = self.suites.iter().filter(|suite| suite.lab == *lab);
            // A student may leave out a lab that the current one does not need.
            let own = own.filter(|test| is_below || !test.fails_with(FailureKind::Todo));
            let failed = failures(own.chain(suites.flat_map(|suite| &suite.skipped)));
            let Some((test, failure)) = failed.first() else { continue };
            let _ = write!(text, "note: {package} has failed {}", test.name);
            if failed.len() > 1 {
                let _ = write!(text, " and {}", pluralize(failed.len() as u64 - 1, "other test"));
            }
            if test.is_outdated {
                text.push_str(" before your last change");
            } else if is_below {
                text.push_str(", and your next lab runs on it");
            }
            let _ = writeln!(text, "\n  repeat it:  {}", failure.replay);
        }
        text
    }
}

impl Part {
    /// Returns a line if runs count as passed only because their checks gave up.
    fn undecided_note(&self) -> Option<String> {
        let checks =
            match self.tests_run().map(|test| test.undecided_checks).fold(0, u64::saturating_add) {
                0 => return None,
                1 => "1 check".to_owned(),
                unknown => format!("{unknown} checks"),
            };
        let note = "could not be decided; such a run counts as passed, but may be wrong";
        Some(format!("{}: {checks} {note}\n", self.name()))
    }
}

fn fix_advice(fixes: &[UnprovenFix<'_>]) -> String {
    let UnprovenFix { package, test, open_failure, .. } = &fixes[0];
    let mut tests = format!("{} in {package}", test.name);
    if fixes.len() > 1 {
        let _ = write!(tests, ", and of {}", pluralize(fixes.len() as u64 - 1, "other test"));
    }
    let seeds: u64 = fixes.iter().map(|it| it.seeds).sum();
    format!(
        "next: check your fix of {tests}\n{}  \
         an edit can hide a bug, so {seeds} seeds must pass\n  \
         test:       {LAB_CMD} next\n",
        wrapped(&format!("it failed:  {}", open_failure.failure.headline()))
    )
}

/// Returns an indented line that may be too long for the terminal.
fn wrapped(line: &str) -> String {
    printing::wrap(&format!("  {}", escaped(line)), printing::columns())
}

/// Returns two lines if a static may be the cause of a failure.
fn shared_static_note(failure: &Failure, alternative: &str) -> String {
    let Some(name) = &failure.finding().shared_static else { return String::new() };
    format!(
        "  note:       the simulated processes share the static {}\n\
         {:14}remove it, or {alternative}\n",
        escaped(name),
        ""
    )
}

/// Returns the lines that say how to repeat and debug a failure.
fn debugging_advice(package: &str, failure: &Failure) -> String {
    let mut text =
        format!("  repeat it:  {}\n  debug it:   book/src/debugging.md\n", failure.replay);
    if failure.finding().diagnosis.as_ref().is_some_and(|it| it.suggests_search) {
        let _ = writeln!(text, "  see it:     {LAB_CMD} search {package} --web");
        let _ =
            writeln!(text, "{:14}looks for a small failing run, which may show another bug", "");
    }
    text
}

/// Returns the step for the tests of a suite that have failed, or have not run yet.
fn suite_advice(suite: &Suite, failed: &[(&TestHistory, &Failure)]) -> String {
    let tests = match suite.kind {
        SuiteKind::Twins => "the simulated versions of the course's tests",
        SuiteKind::Torture => "the torture tests of your finished parts",
    };
    let mut text = format!("next: {}, {tests}\n", suite.lab.title);
    if failed.iter().any(|(test, _)| test.is_outdated) {
        text.push_str("  before your last change:\n");
    }
    for (test, failure) in failed.iter().take(MAX_SHOWN_FAILURES) {
        text += &wrapped(&format!("{} fails: {}", test.name, failure.headline()));
    }
    if failed.len() > MAX_SHOWN_FAILURES {
        let _ = writeln!(text, "  and {} more", failed.len() - MAX_SHOWN_FAILURES);
    }
    if let Some((_, failure)) = failed.first() {
        text += &shared_static_note(failure, "leave out these tests with --skip");
        text += &debugging_advice(&suite.package, failure);
    }
    let label = if suite.pending().any(TestHistory::needs_rerun) { "test:" } else { "test a fix:" };
    let _ = writeln!(text, "  {label:<11} {LAB_CMD} next");
    if !failed.is_empty() {
        let _ = writeln!(text, "  or go on:   {LAB_CMD} next --skip");
    }
    text
}

/// Returns the step for a part that is not done, or has changed since.
fn part_advice(part: &Part, failed: &[(&TestHistory, &Failure)]) -> String {
    let Part { package, tag, lab, chapter, .. } = part;
    let mut text = format!("next: {}, part {tag}\n", lab.title);
    let mut lacks_view = false;
    if let Some((test, first)) = failed.first() {
        let headline = first.headline();
        let finding = first.finding();
        lacks_view = finding.lacks_view && !test.is_outdated;
        if let (FailureKind::Todo, Some(task)) = (finding.kind, finding.waiting.first()) {
            let place = finding.diagnosis.as_ref().and_then(|it| it.places.first());
            let place = place.or(finding.check.as_ref()).or(first.place.as_ref());
            let place = place.map_or_default(|place| format!(" (at {place})"));
            text += &wrapped(&format!("write:      {task}{place}"));
        } else {
            let TestHistory { name, failed, runs, .. } = test;
            text += &wrapped(&format!("{name} fails in {failed} of {runs} runs: {headline}"));
            text += &shared_static_note(
                first,
                &format!("pass the tests {tag}, and then use `lab next --skip`"),
            );
            text += &debugging_advice(package, first);
        }
        if test.is_outdated {
            text.push_str("  this was before your last change; run the tests again\n");
        }
    } else if part.is_done() {
        text.push_str("  its tests passed before your last change; run them again\n");
    }
    let _ = writeln!(text, "  read:       {}", chapter.display());
    if let Some(view) = part.state_view_hint.filter(|_| lacks_view) {
        let _ = writeln!(text, "  view:       add {view} to `view`, so that reports name the rule");
    }
    if part.has_pending_twins() {
        let _ = writeln!(text, "  test:       cargo test -p {package} {}", name::TWIN);
        return text + &format!("  then:       cargo test -p {package} {tag}\n");
    }
    let _ = writeln!(text, "  test:       cargo test -p {package} {tag}");
    let runs =
        if lab.real_time.contains(&tag.as_str()) { REAL_TIME_RUNS_FOR_FIX } else { MANY_SEEDS };
    let _ = writeln!(text, "  then:       {DSTEST_CMD} -n {runs} {package}:{tag}");
    text
}
