//! Computes a student's progress from past test runs, for `lab status` and `lab next`.

mod next_step;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use anyhow::{Error, Result};
use record::batch::Batch;
use record::code::Present;
use record::name;

use super::torture::{SkipList, TortureSuite};
use crate::cargo::{self, BuildDirs};
use crate::past_runs::{self, OpenFailure, TestHistory};
use crate::runner::names::{is_required_torture, needs_real_clock};
use crate::runner::workspace::Test;
use crate::{go_times, root, stdout};
use handout::contents::Handout;
use handout::course::{Entry, Lab, USUAL_YEAR};
use handout::edition::Edition;
use handout::record::Record;

/// The state of a workspace.
pub(super) struct Progress {
    /// In the order of the course.
    parts: Vec<Part>,
    torture_suites: Vec<TortureSuite>,
    batches: Vec<Batch>,
    sources: Present,
    skipped: SkipList,
}

/// A test that failed before and passes now, but whose bug may only be hidden.
pub(super) struct UnprovenFix<'a> {
    pub(super) package: &'a str,
    pub(super) test: &'a TestHistory,
    pub(super) open_failure: &'a OpenFailure,
    /// The number of seeds that it must pass, including the one that failed.
    pub(super) seeds: u64,
}

struct Part {
    lab: &'static Lab,
    /// The package in this workspace.
    package: String,
    /// The last word in the names of its tests.
    tag: String,
    /// The chapter of the handbook.
    chapter: PathBuf,
    /// What the part adds to the state view.
    state_view_hint: Option<&'static str>,
    /// Whether the workspace came with a solution of the lab.
    is_solved: bool,
    /// The folders of its lab and of that lab's dependencies.
    folders: Vec<PathBuf>,
    /// The results of its tests.
    tests: Vec<TestHistory>,
    /// The course's points for each of these tests.
    points: Vec<f64>,
    /// The results of their simulated versions, which do not decide whether the part is done.
    sim_tests: Vec<TestHistory>,
}

pub(super) fn print_status() -> Result<()> {
    stdout::print(status_table(&Progress::read_current()?))
}

fn status_table(progress: &Progress) -> String {
    let Progress { parts, batches, sources, .. } = progress;
    let mut text =
        format!("{:<24} {:<13} {:<16} {:<6} RPCs\n", "part", "passed tests", "passed runs", "time");
    for in_lab in parts.chunk_by(|one, next| one.lab == next.lab) {
        let torture = (!in_lab[0].is_solved).then(|| in_lab[0].torture_part(batches, sources));
        for part in in_lab.iter().chain(&torture) {
            let _ = writeln!(text, "{:<24} {}", part.name(), part.format_status());
        }
    }
    text.push_str("\ntime and RPCs: x 2.0 is twice as much as a solution in Go needs\n");
    text.push_str("_X: the torture tests, as far as you have run them\n");
    text + &progress.next_step()
}

pub(super) fn print_points() -> Result<()> {
    stdout::print(points_table(&Progress::read_current()?.parts))
}

/// Returns a table in Markdown, which is also for the summary of a workflow on GitHub. A test
/// counts if it has passed all its runs with the present code.
fn points_table(parts: &[Part]) -> String {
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

impl Progress {
    fn read_current() -> Result<Self> {
        let root = root::find()?.folder;
        Self::read(&root, &cargo::build_dirs(&root)?)
    }

    pub(super) fn read(root: &Path, folders: &BuildDirs) -> Result<Self> {
        let handout = if root::is_repo_root(root) {
            let edition = Edition::of(USUAL_YEAR).map_err(Error::msg)?;
            Handout { edition, labs: edition.choose(&[]).map_err(Error::msg)?, solved: Vec::new() }
        } else {
            Record::read(root).map_err(Error::msg)?.handout().map_err(Error::msg)?
        };
        let skipped = SkipList::read(root, &folders.target_directory);
        Ok(Self::new(&handout, root, past_runs::read(root, folders), skipped))
    }

    fn new(handout: &Handout, root: &Path, batches: Vec<Batch>, skipped: SkipList) -> Self {
        let sources = Present::at(root);
        let parts = parts_of(handout, root, &sources, &batches);
        let mut progress =
            Progress { parts, torture_suites: Vec::new(), batches, sources, skipped };
        for in_lab in progress.parts.chunk_by(|one, next| one.lab == next.lab) {
            if in_lab[0].is_done() && !in_lab[0].is_solved {
                progress.torture_suites.push(progress.torture_suite(
                    handout.edition,
                    root,
                    &in_lab[0],
                ));
            }
        }
        progress
    }

    /// Returns the torture tests of the lab that begins with this part.
    fn torture_suite(&self, edition: &Edition, root: &Path, first: &Part) -> TortureSuite {
        let Part { lab, package, folders, .. } = first;
        // A helper part is finished once the part with the same tag in a dependent lab is.
        let is_finished = |tag| {
            let uses_lab =
                |part: &&Part| part.lab == *lab || part.lab.builds_on.contains(&lab.package);
            self.parts
                .iter()
                .filter(uses_lab)
                .find(|part| part.tag == tag)
                .is_some_and(|part| part.is_done() && !part.is_solved)
        };
        let mut parts = edition.parts_and_helpers(lab);
        let unfinished = parts.find(|part| part.has_credit() && !is_finished(part.filter()));
        let mut torture =
            TortureSuite { lab, package: package.clone(), tests: Vec::new(), skipped: Vec::new() };
        for path in handout::sources::tests_in(&root.join(package).join("tests")) {
            let test = name::leaf(&path);
            let is_required =
                is_required_torture(&Test::new(package, &path)) && !path.starts_with("mine::");
            if !is_required || unfinished.is_some_and(|part| part.is_needed_by(test)) {
                continue;
            }
            let is_own = |it: &&Batch| it.package == *package && name::leaf(&it.test) == test;
            let own = self.batches.iter().filter(is_own);
            let total = TestHistory::new(test.to_owned(), own, |it| self.sources.has(it, folders));
            if total.failed > 0 && self.skipped.contains(package, test, self.finished_part_count())
            {
                torture.skipped.push(total);
            } else {
                torture.tests.push(total);
            }
        }
        // A simulated test is quicker, and explains its failure.
        torture.tests.sort_by_key(|test| needs_real_clock(&Test::new(package, &test.name)));
        torture
    }

    /// Returns the first lab whose torture tests come before the next part.
    pub(super) fn pending_torture(&self) -> Option<&TortureSuite> {
        self.torture_suites.iter().find(|torture| torture.pending().next().is_some())
    }

    /// Returns the unproven fixes among the tests of the finished parts and their torture tests.
    pub(super) fn unproven_fixes(&self) -> Vec<UnprovenFix<'_>> {
        let done = self.parts.iter().filter(|part| part.is_done() && !part.is_solved);
        let torture_suites =
            self.torture_suites.iter().map(|torture| (&torture.package, &torture.tests));
        let mut fixes = Vec::new();
        for (package, tests) in done.map(|part| (&part.package, &part.tests)).chain(torture_suites)
        {
            for test in tests.iter().filter(|test| test.has_passed()) {
                if let Some(open_failure) = &test.open_failure {
                    fixes.push(UnprovenFix {
                        package,
                        test,
                        open_failure,
                        seeds: open_failure.seeds,
                    });
                }
            }
        }
        let all = Vec::from_iter(fixes.iter().map(|it| it.open_failure));
        for fix in &mut fixes {
            fix.seeds = fix.open_failure.required_seeds(&all);
        }
        fixes
    }

    /// Skips the tests of the open lab that fail with the present code.
    pub(super) fn skip_failures(&self) -> Result<()> {
        let Some(torture) = self.pending_torture() else { return Ok(()) };
        for test in torture.failing() {
            self.skipped.add(&torture.package, &test.name, self.finished_part_count())?;
        }
        Ok(())
    }

    fn finished_part_count(&self) -> usize {
        self.parts.iter().filter(|part| part.is_done()).count()
    }

    /// Returns the package that the student is working on after saving a file in `saved`. Editing a
    /// finished lab or a dependency does not switch away from `before`.
    pub(super) fn active_package(
        &self,
        before: Option<&str>,
        saved: Option<&str>,
    ) -> Option<String> {
        let open =
            |package| self.parts.iter().find(|it| Some(&*it.package) == package && !it.is_done());
        let part = match (open(before), open(saved)) {
            (Some(before), Some(saved)) if before.lab.builds_on.contains(&saved.lab.package) => {
                before
            }
            (before, saved) => saved.or(before).or(next_part(&self.parts))?,
        };
        Some(part.package.clone())
    }

    pub(super) fn packages(&self) -> Vec<String> {
        let mut packages = Vec::from_iter(self.parts.iter().map(|part| part.package.clone()));
        packages.dedup();
        packages
    }

    pub(super) fn next_package(&self) -> Option<&str> {
        next_part(&self.parts).map(|part| part.package.as_str())
    }

    /// Returns the tests of a lab's finished parts, and those of the part after them.
    pub(super) fn unlocked_tests(&self, package: &str) -> Vec<&TestHistory> {
        let mut tests = Vec::new();
        for part in self.parts.iter().filter(|part| part.package == package) {
            tests.extend(if part.has_pending_sim_tests() { &part.sim_tests } else { &part.tests });
            if !part.is_done() {
                break;
            }
        }
        tests
    }
}

fn parts_of(handout: &Handout, root: &Path, sources: &Present, batches: &[Batch]) -> Vec<Part> {
    let edition = handout.edition;
    let mut parts = Vec::new();
    // A student need not pass the tests without credit.
    for part in handout.parts().filter(|part| part.has_credit()) {
        let lab = part.lab;
        let labs = lab.builds_on.iter().filter_map(|package| Lab::of(package)).chain([lab]);
        let folders = Vec::from_iter(labs.map(|lab| PathBuf::from(edition.package(lab))));
        let package = edition.package(lab);
        let total = |test: &Entry| {
            let in_lab = batches.iter().filter(|batch| batch.package == package);
            let own = in_lab.filter(|batch| edition.is_called(lab, test, &batch.test));
            TestHistory::new(edition.test_name(lab, test.name), own, |it| sources.has(it, &folders))
        };
        let with_credit = || part.tests.iter().filter(|test| test.has_credit);
        let mut sim_tests = Vec::new();
        if lab.real_time.contains(&part.filter()) {
            let written = handout::sources::tests_in(&root.join(&package).join("tests"));
            for simulated in with_credit().map(|test| name::twin_of(test.name)) {
                if written.iter().any(|path| name::leaf(path) == simulated) {
                    let own = batches
                        .iter()
                        .filter(|it| it.package == package && name::leaf(&it.test) == simulated);
                    sim_tests.push(TestHistory::new(simulated.clone(), own, |it| {
                        sources.has(it, &folders)
                    }));
                }
            }
        }
        parts.push(Part {
            sim_tests,
            lab,
            chapter: format!("book/src/labs/{}.md", edition.with_words(lab, part.chapter())).into(),
            state_view_hint: part.view(),
            is_solved: handout.solved.contains(&lab.package),
            tests: with_credit().map(total).collect(),
            points: with_credit().map(|test| part.points(test)).collect(),
            package,
            folders,
            tag: part.filter().to_owned(),
        });
    }
    parts
}

impl Part {
    fn name(&self) -> String {
        format!("{} {}", self.package, self.tag)
    }

    /// Returns the required torture tests of this lab that the student has run, as another part.
    fn torture_part(&self, batches: &[Batch], sources: &Present) -> Part {
        let in_lab = batches.iter().filter(|batch| batch.package == self.package);
        let mut by_test: BTreeMap<&str, Vec<&Batch>> = BTreeMap::new();
        for batch in in_lab.filter(|it| is_required_torture(&Test::new(&it.package, &it.test))) {
            by_test.entry(name::leaf(&batch.test)).or_default().push(batch);
        }
        // A replaced test cannot run again, so its failure would stay forever.
        by_test.retain(|test, _| record::replaced::successor(&self.package, test).is_none());
        let total = |(test, own): (&str, _)| {
            TestHistory::new(test.to_owned(), own, |it| sources.has(it, &self.folders))
        };
        Part {
            package: self.package.clone(),
            tag: format!("_{}", name::TORTURE),
            chapter: self.chapter.clone(),
            tests: by_test.into_iter().map(total).collect(),
            points: Vec::new(),
            sim_tests: Vec::new(),
            folders: Vec::new(),
            ..*self
        }
    }

    fn tests_run(&self) -> impl Iterator<Item = &TestHistory> {
        self.tests.iter().filter(|test| test.runs > 0)
    }

    /// Returns whether all tests have passed in all runs.
    fn is_done(&self) -> bool {
        self.is_solved || self.tests.iter().all(TestHistory::has_passed)
    }

    /// Returns whether simulated tests must pass before the slow tests are worth a run.
    fn has_pending_sim_tests(&self) -> bool {
        !self.is_done() && self.sim_tests.iter().any(|test| !test.has_passed() || test.is_outdated)
    }

    /// Returns whether the student has changed the code since the last run of a test.
    fn is_outdated(&self) -> bool {
        self.tests_run().any(|test| test.is_outdated)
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

/// Returns the part with which the student continues: the first one that is not done, in the
/// lab of the latest batch or after it. So a student can skip a lab. If all parts are done,
/// returns the first one that the student has changed since.
fn next_part(parts: &[Part]) -> Option<&Part> {
    let last_run = |part: &Part| part.tests_run().map(|test| test.last_run).max();
    let latest = parts.iter().min_by_key(|part| Reverse(last_run(part)))?;
    let (before, after) = parts.split_at(parts.iter().position(|part| part.lab == latest.lab)?);
    let undone = after.iter().chain(before).find(|part| !part.is_done());
    undone.or_else(|| parts.iter().find(|part| part.is_outdated()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use record::batch::Failure;
    use std::fs;
    use std::time::{Duration, SystemTime};

    fn one_run(package: &str, name: &str, failure: Option<&str>) -> Batch {
        let failure = failure.map(|message| {
            Failure::new(0, message, None, String::new(), record::earlier::finding(message))
        });
        let began = SystemTime::now() + Duration::from_secs(60);
        past_runs::example_batch(package, name, began, 1, failure)
    }

    fn passing_batches(handout: &Handout, tag: &str) -> Vec<Batch> {
        let mut batches = Vec::new();
        for part in handout.parts().filter(|part| part.filter() == tag) {
            let names = part.tests.iter().map(|it| handout.edition.test_name(part.lab, it.name));
            batches.extend(names.map(|name| one_run(part.lab.package, &name, None)));
        }
        batches
    }

    fn progress(handout: &Handout, root: &Path, batches: &[Batch]) -> Progress {
        Progress::new(handout, root, batches.to_vec(), SkipList::read(root, root))
    }

    #[test]
    fn the_failure_of_a_replaced_test_leaves_the_status() {
        let batches = [
            one_run("raft", "late_append_refusal_X", Some("two leaders")),
            one_run("raft", "append_terms_X", None),
        ];
        let progress = progress(&Handout::of_all_labs(), &handout::kit().unwrap(), &batches);
        let table = status_table(&progress);
        let row = table.lines().find(|row| row.starts_with("raft _X")).unwrap();
        assert!(row.contains("1 of 1") && !row.contains("of 2"), "{row}");
    }

    #[test]
    fn the_status_ignores_the_failure_of_a_challenge() {
        let mut challenge = one_run("shardkv", "", Some("too large"));
        challenge.test = "challenges::deletion_with_crashes_X".to_owned();
        let batches = [challenge, one_run("shardkv", "random_walk_X", None)];
        let progress = progress(&Handout::of_all_labs(), &handout::kit().unwrap(), &batches);
        let table = status_table(&progress);
        let row = table.lines().find(|row| row.starts_with("shardkv _X")).unwrap();
        assert!(row.contains("1 of 1") && !row.contains("of 2"), "{row}");
    }

    #[test]
    fn a_torture_test_waits_for_the_parts_that_it_needs() {
        for (year, lab, finished, allowed, waiting) in [
            (2026, "raft", "3A", "late_vote_X", "late_append_X"),
            (2026, "raft", "3A", "one_server_elects_X", "one_server_commits_X"),
            (2026, "raft", "3A 3B", "one_server_commits_X", "one_server_X"),
            (2023, "raft", "2A 2C 2D", "late_vote_X", "late_append_X"),
            (2020, "raft", "2A 2B 2C 3A", "figure_8_X", "late_snapshot_X"),
            (2020, "raft", "2A 2B 2C 3A 3B", "late_snapshot_X", ""),
            (2024, "kvraft", "4A", "walk_X", "short_logs_X"),
            (2024, "shardkv", "5A", "", "random_walk_X"),
            (2024, "shardkv", "5A 5B", "random_walk_X", "deletion_with_crashes_X"),
        ] {
            let edition = Edition::of(year).unwrap();
            let handout = Handout { edition, labs: edition.labs().collect(), solved: Vec::new() };
            let batches =
                Vec::from_iter(finished.split(' ').flat_map(|it| passing_batches(&handout, it)));
            let progress = progress(&handout, &handout::kit().unwrap(), &batches);
            let torture = progress.torture_suites.iter().find(|it| it.package == lab).unwrap();
            let has = |name| torture.tests.iter().any(|test| test.name == name);
            assert!((allowed.is_empty() || has(allowed)) && !has(waiting), "{year} {finished}");
        }
    }

    #[test]
    fn the_next_step_names_the_first_test_that_fails() {
        for (year, lab, tag, first) in [
            (2020, "raft", "2B", "basic_agree_2B"),
            (2018, "raft", "2B", "basic_agree_2B"),
            (2026, "raft", "3C", "persist_1_3C"),
            (2014, "pbservice", "2B", "basic_fail_2B"),
            (2013, "kvpaxos", "3B", "basic_3B"),
            (2013, "paxos-shardmaster", "4A", "basic_4A"),
            (2015, "paxos-shardkv", "4B", "basic_4B"),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let edition = Edition::of(year).unwrap();
            let labs = edition.choose(&[lab.to_owned()]).unwrap();
            let handout = Handout { edition, labs, solved: Vec::new() };
            let mut batches = Vec::new();
            for part in handout.parts() {
                let failure = (part.filter() == tag).then_some("wrong");
                for test in &part.tests {
                    let name = edition.test_name(part.lab, test.name);
                    batches.push(one_run(part.lab.package, &name, failure));
                }
            }
            let text = progress(&handout, folder.path(), &batches).next_step();
            assert!(text.contains(&format!("\n  {first} fails")), "{year}: {text}");
        }
    }

    #[test]
    fn a_skip_holds_for_one_part_and_fresh_failures_come_first() {
        let folder = tempfile::tempdir().unwrap();
        let edition = Edition::of(2023).unwrap();
        let labs = edition.choose(&["raft".to_owned()]).unwrap();
        let handout = Handout { edition, labs, solved: Vec::new() };
        fs::create_dir_all(folder.path().join("raft/tests")).unwrap();
        fs::write(folder.path().join("raft/tests/a.rs"), "#[test]\nfn late_vote_X() {}").unwrap();
        let state = |batches: &[Batch]| progress(&handout, folder.path(), batches);
        let mut batches = passing_batches(&handout, "2A");
        state(&batches).skip_failures().unwrap();
        batches.push(one_run("raft", "late_vote_X", Some("not yet implemented: 2A: vote")));
        assert!(state(&batches).pending_torture().is_some(), "it had not run");
        for tag in ["2B", "2C", "2D"] {
            state(&batches).skip_failures().unwrap();
            assert!(state(&batches).next_step().starts_with("note: raft has failed late_vote_X\n"));
            batches.extend(passing_batches(&handout, tag));
            assert!(state(&batches).pending_torture().is_some(), "{tag}");
        }
        state(&batches).skip_failures().unwrap();
        assert!(state(&batches).next_step().contains("done, but you have skipped late_vote_X"));

        let mut stale = one_run("raft", "initial_election_2A", Some("old"));
        stale.began = SystemTime::UNIX_EPOCH;
        let text = state(&[stale, one_run("raft", "re_election_2A", Some("new"))]).next_step();
        assert!(text.contains("\n  re_election_2A fails") && !text.contains("old"), "{text}");
    }

    #[test]
    fn the_next_step_follows_the_student() {
        // A workspace of 2024, in which Raft has the parts 3A to 3D.
        let folder = tempfile::tempdir().unwrap();
        let edition = Edition::of(2024).unwrap();
        let labs = edition.choose(&["kvsrv", "raft"].map(str::to_owned)).unwrap();
        let handout = Handout { edition, labs, solved: Vec::new() };
        fs::create_dir_all(folder.path().join("raft/src")).unwrap();
        let state = |batches: &[Batch]| progress(&handout, folder.path(), batches);
        let next = |batches: &[Batch]| state(batches).next_step();

        let text = next(&[]);
        assert!(text.starts_with("next: A key/value server, part 2\n  read:"), "{text}");
        assert!(text.contains("cargo test -p kvsrv 2\n"), "{text}");

        // The student has skipped the first lab, and has run one of the three tests of 3A.
        let mut batches = vec![one_run("raft", "re_election_3A", None)];
        assert!(next(&batches).starts_with("next: Raft, part 3A\n  read:"));
        batches.extend(passing_batches(&handout, "3A"));
        let text = next(&batches);
        assert!(text.starts_with("next: Raft, part 3B\n  read:       book/src/labs/raft-2b.md\n"));
        let table = points_table(&state(&batches).parts).replace(' ', "");
        assert!(
            table.contains("|raft3A|12|12|\n|raft3B|0|20|\n") && table.ends_with("|all|12|200|\n")
        );
        let mut harder = batches.clone();
        harder.extend([one_run("raft", "walk_X", Some("lost")), one_run("raft", "stalls_X", None)]);
        let table = status_table(&state(&harder));
        let table = table.replace(' ', "");
        assert!(table.contains("\nkvsrv_Xnotrunyet\nraft3A3of3"), "{table}");
        assert!(table.contains("\nraft3Dnotrunyet\nraft_X1of21of2--\n"), "{table}");
        let after = |failure| {
            next(&[&batches[..], &[one_run("raft", "backup_3B", Some(failure))]].concat())
        };
        let text = after("not yet implemented: 3B: append; read a");
        assert!(text.contains("part 3B\n  write:      3B: append\n"));
        let text = after("no leader");
        assert!(text.contains("  backup_3B fails in 1 of 1 runs: no leader\n  repeat it:"));

        assert!(!text.contains("view:"), "{text}");
        let mut finding = record::Finding::default();
        finding.lacks_view = true;
        finding.shared_static = Some("IDS (a.rs:1)".to_owned());
        let mut blind = one_run("raft", "backup_3B", Some(""));
        blind.failures[0] = Failure::new(0, "", None, String::new(), finding);
        let text = next(&[&batches[..], &[blind]].concat());
        assert!(text.contains("\n  view:       add the log's terms"), "{text}");
        assert!(text.contains("share the static IDS (a.rs:1)"), "{text}");
        let earlier = |failure| {
            next(
                &[
                    &batches[..],
                    &[
                        one_run("kvsrv", "basic_2", failure),
                        one_run("raft", "re_election_3A", None),
                    ],
                ]
                .concat(),
            )
        };
        assert!(earlier(Some("lost")).starts_with("note: kvsrv has failed basic_2\n  repeat it:"));
        assert!(earlier(Some("not yet implemented: 2: get")).starts_with("next: Raft"));

        batches.extend(["3B", "3C", "3D"].iter().flat_map(|tag| passing_batches(&handout, tag)));
        assert!(next(&batches).starts_with("next: A key/value server, part 2\n"));
        batches.extend(passing_batches(&handout, "2"));
        assert!(next(&batches).starts_with("all parts are done"));

        batches[0].unknown = 1;
        let text = next(&batches);
        assert!(text.starts_with("raft 3A: 1 check could not be decided; such a run"), "{text}");
        assert!(text.contains("\nall parts are done"), "{text}");

        let change = |name: &str| {
            let file = fs::File::create(folder.path().join(name)).unwrap();
            file.set_modified(SystemTime::now() + Duration::from_secs(600)).unwrap();
        };
        change("raft/src/.raft.rs.swp");
        change("raft/src/.#raft.rs");
        assert!(next(&batches).contains("all parts are done"));
        change("raft/src/raft.rs");
        assert!(next(&batches).contains("Raft, part 3A\n  its tests passed before"));
        let table = points_table(&state(&batches).parts);
        let note = "|\n\nraft 3A: 3 of its tests ran before your last change, which gives no \
                    points; run `cargo test -p raft 3A`\n";
        assert!(table.contains(note) && !table.contains("kvsrv 2:"), "{table}");
    }
}
