//! What a student has done so far, for `lab status` and `lab next`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Error, Result};
use printing::escaped;
use record::batch::{Batch, Failure};
use record::{FailureKind, name};

use super::torture::{Skipped, Torture};
use crate::cargo::{self, Folders};
use crate::past_runs::{self, Total};
use crate::wording::counted;
use crate::{go_times, root, stdout};
use handout::contents::Handout;
use handout::course::{Entry, Lab, USUAL_YEAR};
use handout::edition::Edition;
use handout::record::Record;

/// The command for batches. PowerShell cannot start a launcher.
const DSTEST: &str = if cfg!(windows) { "cargo dstest" } else { "scripts/dstest" };

/// This program, in the same form.
const LAB: &str = if cfg!(windows) { "cargo lab" } else { "scripts/lab" };

/// The number of failed torture tests that `lab next` describes.
const SHOWN_FAILURES: usize = 5;

/// The number of runs that `lab next` suggests for a part.
const ENOUGH_RUNS: u64 = 100;

/// The state of a workspace.
pub(super) struct Progress {
    /// In the order of the course.
    parts: Vec<Part>,
    tortures: Vec<Torture>,
    batches: Vec<Batch>,
    pub(super) skipped: Skipped,
}

/// A part of a lab.
struct Part {
    lab: &'static Lab,
    /// The package in this workspace.
    package: String,
    /// The last word in the names of its tests.
    word: String,
    /// The chapter of the handbook.
    chapter: PathBuf,
    /// What the part adds to the state view.
    view: Option<&'static str>,
    /// Whether the workspace came with a solution of the lab.
    is_solved: bool,
    /// When the student last changed its code.
    changed: Option<SystemTime>,
    /// The results of its tests.
    tests: Vec<Total>,
    /// The course's points for each of these tests.
    points: Vec<f64>,
}

/// Prints the state of each part.
pub(super) fn status() -> Result<()> {
    stdout::print(table_of_states(&Progress::here()?))
}

fn table_of_states(progress: &Progress) -> String {
    let Progress { parts, batches, .. } = progress;
    let mut text =
        format!("{:<24} {:<13} {:<16} {:<6} RPCs\n", "part", "passed tests", "passed runs", "time");
    for of_lab in parts.chunk_by(|one, next| one.lab == next.lab) {
        let torture = (!of_lab[0].is_solved).then(|| of_lab[0].torture(batches));
        for part in of_lab.iter().chain(&torture) {
            let _ = writeln!(text, "{:<24} {}", part.name(), part.state());
        }
    }
    text.push_str("\ntime and RPCs: x 2.0 is twice as much as a solution in Go needs\n");
    text.push_str("_X: the torture tests, as far as you have run them\n");
    text + &progress.next_step()
}

/// Prints the points of each part.
pub(super) fn points() -> Result<()> {
    stdout::print(table_of_points(&Progress::here()?.parts))
}

/// Returns a table in Markdown, which is also for the summary of a workflow on GitHub. A test
/// counts if it has passed all its runs with the present code.
fn table_of_points(parts: &[Part]) -> String {
    let row =
        |name: &str, points: &str, of: &str| format!("| {name:<24} | {points:>6} | {of:>4} |\n");
    let mut text = row("part", "points", "of") + &row("---", "---:", "---:");
    let (mut sum, mut sum_of) = (0.0, 0.0);
    let mut notes = String::new();
    for part in parts.iter().filter(|part| !part.is_solved) {
        let (mut points, mut of) = (0.0, 0.0);
        for (test, worth) in part.tests.iter().zip(&part.points) {
            points += if test.has_passed() && !test.is_outdated { *worth } else { 0.0 };
            of += worth;
        }
        text += &row(&part.name(), &points.to_string(), &of.to_string());
        (sum, sum_of) = (sum + points, sum_of + of);
        let outdated = part.ran().filter(|test| test.is_outdated).count();
        if outdated > 0 {
            let Part { package, word, .. } = part;
            let _ = writeln!(
                notes,
                "\n{package} {word}: {outdated} of its tests ran before your last change, which \
                 gives no points; run `cargo test -p {package} {word}`"
            );
        }
    }
    text + &row("all", &sum.to_string(), &sum_of.to_string()) + &notes
}

impl Progress {
    fn here() -> Result<Self> {
        let root = root::find()?.folder;
        Self::read(&root, &cargo::folders(&root)?)
    }

    pub(super) fn read(root: &Path, folders: &Folders) -> Result<Self> {
        let handout = if root::is_kit(root) {
            let edition = Edition::of(USUAL_YEAR).map_err(Error::msg)?;
            Handout { edition, labs: edition.choose(&[]).map_err(Error::msg)?, solved: Vec::new() }
        } else {
            Record::read(root).map_err(Error::msg)?.handout().map_err(Error::msg)?
        };
        let skipped = Skipped::read(root, &folders.target_directory);
        Ok(Self::of(&handout, root, past_runs::read(root, folders), skipped))
    }

    fn of(handout: &Handout, root: &Path, batches: Vec<Batch>, skipped: Skipped) -> Self {
        let parts = parts_of(handout, root, &batches);
        let mut progress = Progress { parts, tortures: Vec::new(), batches, skipped };
        for of_lab in progress.parts.chunk_by(|one, next| one.lab == next.lab) {
            if of_lab[0].is_done() && !of_lab[0].is_solved {
                progress.tortures.push(progress.torture(handout.edition, root, &of_lab[0]));
            }
        }
        progress
    }

    /// Returns the torture tests of the lab that begins with this part.
    fn torture(&self, edition: &Edition, root: &Path, first: &Part) -> Torture {
        let Part { lab, package, changed, .. } = first;
        // A part that only helps is finished with the part of the lab above that has its tag.
        let is_finished = |word| {
            let uses_lab =
                |part: &&Part| part.lab == *lab || part.lab.builds_on.contains(&lab.package);
            self.parts
                .iter()
                .filter(uses_lab)
                .find(|part| part.word == word)
                .is_some_and(|part| part.is_done() && !part.is_solved)
        };
        let mut parts = edition.parts_and_helpers(lab);
        let unfinished = parts.find(|part| part.has_credit() && !is_finished(part.filter()));
        let mut torture =
            Torture { lab, package: package.clone(), tests: Vec::new(), skipped: Vec::new() };
        for path in handout::sources::tests_in(&root.join(package).join("tests")) {
            let test = name::leaf(&path);
            let is_torture = name::tag(test) == Some(name::TORTURE) && !path.starts_with("mine::");
            if !is_torture || unfinished.is_some_and(|part| part.is_needed_by(test)) {
                continue;
            }
            let is_own = |it: &&Batch| it.package == *package && name::leaf(&it.test) == test;
            let total = Total::of(test.to_owned(), self.batches.iter().filter(is_own), *changed);
            if self.skipped.has(package, test) {
                torture.skipped.push(total);
            } else {
                torture.tests.push(total);
            }
        }
        torture
    }

    /// Returns the first lab whose torture tests come before the next part.
    pub(super) fn open_torture(&self) -> Option<&Torture> {
        self.tortures.iter().find(|torture| torture.open().next().is_some())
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
    pub(super) fn tests_so_far(&self, package: &str) -> Vec<&Total> {
        let mut tests = Vec::new();
        for part in self.parts.iter().filter(|part| part.package == package) {
            tests.extend(&part.tests);
            if !part.is_done() {
                break;
            }
        }
        tests
    }

    /// Returns what the student should do next.
    pub(super) fn next_step(&self) -> String {
        let doubts: String = self.parts.iter().filter_map(Part::doubt).collect();
        let (lab, step) = match (self.open_torture(), next_part(&self.parts)) {
            (Some(torture), _) => (Some(torture.lab), torture_step(torture)),
            (None, Some(part)) => (Some(part.lab), part_step(part)),
            (None, None) => (None, format!("all parts are done; look for rare bugs: {DSTEST} X\n")),
        };
        doubts + &self.failures_before(lab) + &step
    }

    /// Returns a note for each lab before this one that fails a test, and for each lab that fails
    /// a skipped test.
    fn failures_before(&self, current: Option<&Lab>) -> String {
        let mut text = String::new();
        let mut is_earlier = true;
        for of_lab in self.parts.chunk_by(|one, next| one.lab == next.lab) {
            let Part { lab, package, .. } = &of_lab[0];
            is_earlier &= current != Some(lab);
            let is_below = current.is_some_and(|it| it.builds_on.contains(&lab.package));
            let own = of_lab.iter().filter(|_| is_earlier).flat_map(|part| &part.tests);
            let torture = self.tortures.iter().filter(|torture| torture.lab == *lab);
            let mut failed = failures(own.chain(torture.flat_map(|torture| &torture.skipped)));
            // A student may leave out a lab that the current one does not need.
            failed.retain(|(_, failure)| is_below || failure.finding().kind != FailureKind::Todo);
            let Some((test, failure)) = failed.first() else { continue };
            let _ = write!(text, "note: {package} has failed {}", test.name);
            if failed.len() > 1 {
                let _ = write!(text, " and {}", counted(failed.len() as u64 - 1, "other test"));
            }
            let effect = if is_below { ", and your next lab runs on it" } else { "" };
            let _ = writeln!(text, "{effect}\n  repeat it:  {}", failure.replay);
        }
        text
    }
}

/// Returns the tests that have failed, each with its failure.
fn failures<'a>(tests: impl Iterator<Item = &'a Total>) -> Vec<(&'a Total, &'a Failure)> {
    tests.filter_map(|test| Some((test, test.failure.as_ref()?))).collect()
}

fn parts_of(handout: &Handout, root: &Path, batches: &[Batch]) -> Vec<Part> {
    let edition = handout.edition;
    let mut parts = Vec::new();
    // A student need not pass the tests without credit.
    for part in handout.parts().filter(|part| part.has_credit()) {
        let lab = part.lab;
        let labs = lab.builds_on.iter().filter_map(|package| Lab::of(package)).chain([lab]);
        let changed = labs.filter_map(|lab| last_change(&root.join(edition.package(lab)))).max();
        let package = edition.package(lab);
        let total = |test: &Entry| {
            let of_lab = batches.iter().filter(|batch| batch.package == package);
            let own = of_lab.filter(|batch| edition.is_called(lab, test, &batch.test));
            Total::of(edition.test_name(lab, test.name), own, changed)
        };
        let with_credit = || part.tests.iter().filter(|test| test.has_credit);
        parts.push(Part {
            lab,
            chapter: format!("book/src/labs/{}.md", edition.with_words(lab, part.chapter())).into(),
            view: part.view(),
            is_solved: handout.solved.contains(&lab.package),
            tests: with_credit().map(total).collect(),
            points: with_credit().map(|test| part.points(test)).collect(),
            package,
            changed,
            word: part.filter().to_owned(),
        });
    }
    parts
}

/// Returns the source files and manifests in a folder, each with the time of its last change.
pub(super) fn sources(folder: &Path) -> Vec<(PathBuf, SystemTime)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        // Editors keep files such as `.#raft.rs`.
        if entry.file_name().as_encoded_bytes().starts_with(b".") {
            continue;
        }
        if path.extension() == Some("rs".as_ref()) || path.ends_with("Cargo.toml") {
            let changed = path.metadata().and_then(|data| data.modified());
            files.extend(changed.map(|time| (path, time)));
        } else if path.is_dir() && (!path.is_symlink() || path.ends_with("src")) {
            files.extend(sources(&path));
        }
    }
    files
}

/// Returns when the code of a lab was last changed. The student's own tests are no part of it.
fn last_change(lab: &Path) -> Option<SystemTime> {
    let is_own_test =
        |path: &Path| path.ends_with("mine.rs") && path.starts_with(lab.join("tests"));
    sources(lab).into_iter().filter(|(path, _)| !is_own_test(path)).map(|(_, time)| time).max()
}

impl Part {
    fn name(&self) -> String {
        format!("{} {}", self.package, self.word)
    }

    /// Returns the torture tests of this part's lab that the student has run, as another part.
    fn torture(&self, batches: &[Batch]) -> Part {
        let of_lab = batches.iter().filter(|batch| batch.package == self.package);
        let mut by_test: BTreeMap<&str, Vec<&Batch>> = BTreeMap::new();
        for batch in of_lab.filter(|batch| name::tag(&batch.test) == Some(name::TORTURE)) {
            by_test.entry(name::leaf(&batch.test)).or_default().push(batch);
        }
        let total = |(test, own): (&str, _)| Total::of(test.to_owned(), own, self.changed);
        Part {
            package: self.package.clone(),
            word: format!("_{}", name::TORTURE),
            chapter: self.chapter.clone(),
            tests: by_test.into_iter().map(total).collect(),
            points: Vec::new(),
            ..*self
        }
    }

    fn ran(&self) -> impl Iterator<Item = &Total> {
        self.tests.iter().filter(|test| test.runs > 0)
    }

    /// Returns whether all tests have passed in all runs.
    fn is_done(&self) -> bool {
        self.is_solved || self.tests.iter().all(Total::has_passed)
    }

    /// Returns a line if runs count as passed only because their checks gave up.
    fn doubt(&self) -> Option<String> {
        let checks = match self.ran().map(|test| test.unknown).fold(0, u64::saturating_add) {
            0 => return None,
            1 => "1 check".to_owned(),
            unknown => format!("{unknown} checks"),
        };
        let note = "could not be decided; such a run counts as passed, but may be wrong";
        Some(format!("{}: {checks} {note}\n", self.name()))
    }

    /// Returns whether the student has changed the code since the last run of a test.
    fn is_outdated(&self) -> bool {
        self.ran().any(|test| test.is_outdated)
    }

    /// Returns the figures of the runs.
    fn state(&self) -> String {
        if self.is_solved {
            return "solution included".to_owned();
        }
        if self.ran().next().is_none() {
            return "not run yet".to_owned();
        }
        let passed = self.ran().filter(|test| test.failed == 0).count();
        let runs = self.ran().map(|test| test.runs).fold(0, u64::saturating_add);
        let failed = self.ran().map(|test| test.failed).fold(0, u64::saturating_add);
        let time = self.compared(|test| test.virtual_s, go_times::go_seconds);
        let rpcs = self.compared(|test| test.rpcs, go_times::go_rpcs);
        let outdated = if self.is_outdated() { "  (before your last change)" } else { "" };
        let tests = format!("{passed} of {}", self.tests.len());
        let runs = format!("{} of {runs}", runs - failed);
        format!("{tests:<13} {runs:<16} {time:<6} {rpcs}{outdated}")
    }

    /// Returns how many times as much as in Go the tests need.
    fn compared(&self, ours: fn(&Total) -> f64, go: fn(&str, &str) -> Option<f64>) -> String {
        // A run that fails ends early, so its figures would look too good.
        let passed = self.ran().filter(|test| test.failed == 0);
        let measured = passed.filter_map(|test| Some((ours(test), go(&self.package, &test.name)?)));
        let (ours, go) = measured.fold((0.0, 0.0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
        if go > 0.0 { format!("x {:.1}", ours / go) } else { "-".to_owned() }
    }
}

/// Returns the part with which the student continues: the first one that is not done, in the
/// lab of the latest batch or after it. So a student can skip a lab. If all parts are done,
/// returns the first one that the student has changed since.
fn next_part(parts: &[Part]) -> Option<&Part> {
    let last_run = |part: &Part| part.ran().map(|test| test.last_run).max();
    let latest = parts.iter().min_by_key(|part| Reverse(last_run(part)))?;
    let (before, after) = parts.split_at(parts.iter().position(|part| part.lab == latest.lab)?);
    let undone = after.iter().chain(before).find(|part| !part.is_done());
    undone.or_else(|| parts.iter().find(|part| part.is_outdated()))
}

/// Returns the step for torture tests that have failed, or have not run yet.
fn torture_step(torture: &Torture) -> String {
    let mut text =
        format!("next: {}, the torture tests of your finished parts\n", torture.lab.title);
    let mut failed = failures(torture.open());
    if failed.iter().any(|(test, _)| !test.is_outdated) {
        failed.retain(|(test, _)| !test.is_outdated);
    } else if !failed.is_empty() {
        text.push_str("  before your last change:\n");
    }
    for (test, failure) in failed.iter().take(SHOWN_FAILURES) {
        let _ = writeln!(text, "  {} fails: {}", test.name, escaped(&failure.headline()));
    }
    if failed.len() > SHOWN_FAILURES {
        let _ = writeln!(text, "  and {} more", failed.len() - SHOWN_FAILURES);
    }
    if let Some((_, failure)) = failed.first() {
        let _ = writeln!(text, "  repeat it:  {}", failure.replay);
        text.push_str("  debug it:   book/src/debugging.md\n");
    }
    let _ = writeln!(text, "  test:       {LAB} next");
    let _ = writeln!(text, "  or go on:   {LAB} next --skip");
    text
}

/// Returns the step for a part that is not done, or has changed since.
fn part_step(part: &Part) -> String {
    let Part { package, word, lab, chapter, .. } = part;
    let mut text = format!("next: {}, part {word}\n", lab.title);
    if let Some((test, first)) = failures(part.ran()).first() {
        let headline = escaped(&first.headline()).into_owned();
        let finding = first.finding();
        if let (FailureKind::Todo, Some(task)) = (finding.kind, finding.waiting.first()) {
            let place = finding.check.as_ref().or(first.place.as_ref());
            let place = place.map(|place| format!(" (at {place})")).unwrap_or_default();
            let missing = escaped(&format!("{task}{place}")).into_owned();
            let _ = writeln!(text, "  write:      {missing}");
        } else {
            let Total { name, failed, runs, .. } = test;
            let _ = writeln!(text, "  {name} fails in {failed} of {runs} runs: {headline}");
            let _ = writeln!(text, "  repeat it:  {}", first.replay);
            text.push_str("  debug it:   book/src/debugging.md\n");
        }
        if test.is_outdated {
            text.push_str("  this was before your last change; run the tests again\n");
        }
    } else if part.is_done() {
        text.push_str("  its tests passed before your last change; run them again\n");
    }
    let _ = writeln!(text, "  read:       {}", chapter.display());
    if let Some(view) = part.view.filter(|_| !part.is_done()) {
        let _ = writeln!(text, "  view:       add {view} to `view`, so that reports name the rule");
    }
    let _ = writeln!(text, "  test:       cargo test -p {package} {word}");
    // Tests in real time take seconds, so a few runs must do.
    let runs = if lab.real_time.contains(&word.as_str()) { 3 } else { ENOUGH_RUNS };
    let _ = writeln!(text, "  then:       {DSTEST} -n {runs} {package}:{word}");
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use record::batch::Failure;
    use std::time::Duration;

    /// The result of a batch with one run of a test.
    fn latest(package: &str, name: &str, failure: Option<&str>) -> Batch {
        let failure = failure.map(|message| {
            Failure::new(0, message, None, String::new(), record::earlier::finding(message))
        });
        let began = SystemTime::now() + Duration::from_secs(60);
        past_runs::example(package, name, began, 1, failure)
    }

    /// A run of each test of a part, which has passed.
    fn passed(handout: &Handout, word: &str) -> Vec<Batch> {
        let mut batches = Vec::new();
        for part in handout.parts().filter(|part| part.filter() == word) {
            let names = part.tests.iter().map(|it| handout.edition.test_name(part.lab, it.name));
            batches.extend(names.map(|name| latest(part.lab.package, &name, None)));
        }
        batches
    }

    fn progress(handout: &Handout, root: &Path, batches: &[Batch]) -> Progress {
        Progress::of(handout, root, batches.to_vec(), Skipped::read(root, root))
    }

    #[test]
    fn a_torture_test_waits_for_the_parts_that_it_needs() {
        for (year, lab, finished, allowed, waiting) in [
            (2026, "raft", "3A", "late_vote_X", "late_append_X"),
            (2023, "raft", "2A 2C 2D", "late_vote_X", "late_append_X"),
            (2020, "raft", "2A 2B 2C 3A", "figure_8_X", "late_snapshot_X"),
            (2020, "raft", "2A 2B 2C 3A 3B", "late_snapshot_X", ""),
            (2024, "kvraft", "4A", "walk_X", "short_logs_X"),
            (2024, "shardkv", "5A", "", "random_walk_X"),
            (2024, "shardkv", "5A 5B", "random_walk_X", ""),
        ] {
            let edition = Edition::of(year).unwrap();
            let handout = Handout { edition, labs: edition.labs().collect(), solved: Vec::new() };
            let batches = Vec::from_iter(finished.split(' ').flat_map(|it| passed(&handout, it)));
            let progress = progress(&handout, &handout::kit().unwrap(), &batches);
            let torture = progress.tortures.iter().find(|it| it.package == lab).unwrap();
            let has = |name| torture.tests.iter().any(|test| test.name == name);
            assert!((allowed.is_empty() || has(allowed)) && !has(waiting), "{year} {finished}");
        }
    }

    #[test]
    fn the_next_step_names_the_first_test_that_fails() {
        for (year, lab, word, first) in [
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
                let failure = (part.filter() == word).then_some("wrong");
                for test in &part.tests {
                    let name = edition.test_name(part.lab, test.name);
                    batches.push(latest(part.lab.package, &name, failure));
                }
            }
            let text = progress(&handout, folder.path(), &batches).next_step();
            assert!(text.contains(&format!("\n  {first} fails")), "{year}: {text}");
        }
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
        let mut batches = vec![latest("raft", "re_election_3A", None)];
        assert!(next(&batches).starts_with("next: Raft, part 3A\n  read:"));
        batches.extend(passed(&handout, "3A"));
        let text = next(&batches);
        assert!(text.starts_with("next: Raft, part 3B\n  read:       book/src/labs/raft-2b.md\n"));
        let table = table_of_points(&state(&batches).parts).replace(' ', "");
        assert!(
            table.contains("|raft3A|12|12|\n|raft3B|0|20|\n") && table.ends_with("|all|12|200|\n")
        );
        let mut harder = batches.clone();
        harder.extend([latest("raft", "walk_X", Some("lost")), latest("raft", "stalls_X", None)]);
        let table = table_of_states(&state(&harder));
        let table = table.replace(' ', "");
        assert!(table.contains("\nkvsrv_Xnotrunyet\nraft3A3of3"), "{table}");
        assert!(table.contains("\nraft3Dnotrunyet\nraft_X1of21of2--\n"), "{table}");
        let after =
            |failure| next(&[&batches[..], &[latest("raft", "backup_3B", Some(failure))]].concat());
        let text = after("not yet implemented: 3B: append; read a");
        assert!(text.contains("part 3B\n  write:      3B: append\n"));
        let text = after("no leader");
        assert!(text.contains("  backup_3B fails in 1 of 1 runs: no leader\n  repeat it:"));

        assert!(text.contains("\n  view:       add the log's terms"), "{text}");
        let earlier = |failure| {
            next(
                &[
                    &batches[..],
                    &[latest("kvsrv", "basic_2", failure), latest("raft", "re_election_3A", None)],
                ]
                .concat(),
            )
        };
        assert!(earlier(Some("lost")).starts_with("note: kvsrv has failed basic_2\n  repeat it:"));
        assert!(earlier(Some("not yet implemented: 2: get")).starts_with("next: Raft"));

        batches.extend(["3B", "3C", "3D"].iter().flat_map(|word| passed(&handout, word)));
        assert!(next(&batches).starts_with("next: A key/value server, part 2\n"));
        batches.extend(passed(&handout, "2"));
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
        let table = table_of_points(&state(&batches).parts);
        let note = "|\n\nraft 3A: 3 of its tests ran before your last change, which gives no \
                    points; run `cargo test -p raft 3A`\n";
        assert!(table.contains(note) && !table.contains("kvsrv 2:"), "{table}");
    }
}
