//! Formats the tables of `lab status` and `lab points`.

use std::collections::BTreeMap;
use std::fmt::Write;

use record::batch::Batch;
use record::name;
use toolbox::go_times;
use toolbox::past_runs::TestHistory;
use toolbox::runner::names::is_required_torture;
use toolbox::runner::workspace::Test;

use super::{Part, Progress};

pub(super) fn status_table(progress: &Progress) -> String {
    let mut text =
        format!("{:<24} {:<13} {:<16} {:<6} RPCs\n", "part", "passed tests", "passed runs", "time");
    for (at, part) in progress.parts.iter().enumerate() {
        let ends_lab = progress.parts[at + 1..].iter().all(|later| later.lab != part.lab);
        let mut extra = Vec::new();
        if ends_lab && !part.is_solved {
            let is_twin = |test: &Test| test.name_suffix() == name::TWIN;
            extra.push(part.extra_row(name::TWIN, is_twin, progress));
            extra.retain(|twins| !twins.tests.is_empty());
            let tag = format!("_{}", name::TORTURE);
            extra.push(part.extra_row(&tag, is_required_torture, progress));
        }
        for part in [part].into_iter().chain(&extra) {
            let _ = writeln!(text, "{:<24} {}", part.name(), part.format_status());
        }
    }
    text.push_str("\ntime and RPCs: x 2.0 is twice as much as a solution in Go needs\n");
    text.push_str("_X: the torture tests, as far as you have run them\n");
    // The advice has the broken rules. Other warnings would only distract from the next step there.
    text += &progress.warning_notes(|warned| !warned.is_broken_rule);
    text + &progress.advice()
}

/// Returns a table in Markdown, which is also for the summary of a workflow on GitHub. A test
/// counts if it has passed all its runs with the present code.
pub(super) fn points_table(parts: &[Part]) -> String {
    let row =
        |name: &str, points: &str, max: &str| format!("| {name:<24} | {points:>6} | {max:>4} |\n");
    let mut text = row("part", "points", "of") + &row("---", "---:", "---:");
    let (mut sum, mut max_sum) = (0.0, 0.0);
    let mut notes = String::new();
    for part in parts.iter().filter(|part| !part.is_solved) {
        let (mut points, mut max) = (0.0, 0.0);
        for (test, worth) in part.tests.iter().zip(&part.points) {
            points += if test.has_passed() && !test.is_outdated { *worth } else { 0.0 };
            max += worth;
        }
        text += &row(&part.name(), &points.to_string(), &max.to_string());
        (sum, max_sum) = (sum + points, max_sum + max);
        let outdated = part.tests_run().filter(|test| test.is_outdated).count();
        if outdated > 0 {
            let Part { package, tag, .. } = part;
            let _ = writeln!(
                notes,
                "\n{package} {tag}: {outdated} of its tests ran before your last change, which \
                 gives no points; run `cargo test -p {package} {tag}`"
            );
        }
    }
    text + &row("all", &sum.to_string(), &max_sum.to_string()) + &notes
}

impl Part {
    /// Returns the selected tests of this lab that the student has run.
    pub(super) fn tests_with_runs(
        &self,
        is_selected: fn(&Test) -> bool,
        progress: &Progress,
    ) -> Vec<TestHistory> {
        let Progress { batches, sources, .. } = progress;
        let in_lab = batches.iter().filter(|batch| batch.package == self.package);
        let mut by_test: BTreeMap<&str, Vec<&Batch>> = BTreeMap::new();
        for batch in in_lab.filter(|it| is_selected(&Test::new(&it.package, &it.test))) {
            by_test.entry(name::leaf(&batch.test)).or_default().push(batch);
        }
        // A replaced test cannot run again, so its failure would stay forever.
        by_test.retain(|test, _| record::replaced::successor(&self.package, test).is_none());
        let total = |(test, own): (&str, _)| {
            TestHistory::new(test.to_owned(), own, |it| sources.has(it, &self.folders))
        };
        by_test.into_iter().map(total).collect()
    }

    /// Returns those tests as another part.
    fn extra_row(&self, tag: &str, is_selected: fn(&Test) -> bool, progress: &Progress) -> Part {
        Part {
            package: self.package.clone(),
            tag: tag.to_owned(),
            chapter: self.chapter.clone(),
            tests: self.tests_with_runs(is_selected, progress),
            points: Vec::new(),
            twins: Vec::new(),
            failing_torture: Vec::new(),
            folders: Vec::new(),
            ..*self
        }
    }

    fn format_status(&self) -> String {
        if self.is_solved {
            return "solution included".to_owned();
        }
        if self.tests_run().next().is_none() {
            return "not run yet".to_owned();
        }
        let passed = self.tests_run().filter(|test| test.failed == 0).count();
        let runs = self.tests_run().map(|test| test.runs).fold(0, u64::saturating_add);
        let failed = self.tests_run().map(|test| test.failed).fold(0, u64::saturating_add);
        let time = self.cost_relative_to_golang(|test| test.virtual_s, go_times::go_seconds);
        let rpcs = self.cost_relative_to_golang(|test| test.rpcs, go_times::go_rpcs);
        let outdated = if self.is_outdated() { "  (before your last change)" } else { "" };
        let tests = format!("{passed} of {}", self.tests.len());
        let runs = format!("{} of {runs}", runs - failed);
        format!("{tests:<13} {runs:<16} {time:<6} {rpcs}{outdated}")
    }

    /// Returns the cost of the tests relative to the Go solution.
    fn cost_relative_to_golang(
        &self,
        ours: fn(&TestHistory) -> f64,
        go: fn(&str, &str) -> Option<f64>,
    ) -> String {
        // A run that fails ends early, so its figures would look too good.
        let passed = self.tests_run().filter(|test| test.failed == 0);
        let measured = passed.filter_map(|test| Some((ours(test), go(&self.package, &test.name)?)));
        let (ours, go) = measured.fold((0.0, 0.0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
        if go > 0.0 { format!("x {:.1}", ours / go) } else { "-".to_owned() }
    }
}
