//! Defines the results of `lab grade`, and reads their JSON format.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::mem::take;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Error, Result, bail};
use serde::{Deserialize, Serialize};
use toolbox::files::error_context;
use toolbox::runner::results::Tally;

use super::doubts::{self, Doubt};
use super::downloads::{Export, Student};

pub(super) const FORMAT_VERSION: u32 = 1;

/// The results of a class.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Results {
    pub(super) format: u32,
    pub(super) year: u16,
    pub(super) seeds: u64,
    pub(super) real: Option<u64>,
    /// Whether bubblewrap isolated the submissions.
    pub(super) isolated: bool,
    /// The commit of the kit.
    #[serde(default)]
    pub(super) kit: String,
    /// A hash of the tests, seeds and points. Results are comparable only if it is equal.
    #[serde(default)]
    pub(super) setup: String,
    /// The value of `--shard`.
    pub(super) shard: Option<String>,
    /// The grades that count, sorted by name.
    pub(super) submissions: Vec<Grade>,
    /// The submissions without a grade. Earlier code with the same name may have one.
    #[serde(default)]
    pub(super) not_graded: BTreeMap<String, Fault>,
    /// Who has handed in each submission, if a platform says so.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) students: BTreeMap<String, Vec<Student>>,
    /// The uploads that do not count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) superseded: Vec<Upload>,
    /// The pairs of `--same`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) same: Vec<[String; 2]>,
    /// The Gradescope exports, in the order in which they were first graded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) exports: Vec<Export>,
}

/// A submission with its result.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Upload {
    pub(super) name: String,
    pub(super) students: Vec<Student>,
    /// The name of the upload that supersedes it.
    pub(super) replaced_by: Option<String>,
    #[serde(flatten, with = "OutcomeDef")]
    pub(super) result: Outcome,
}

pub(super) type Outcome = Result<Grade, Fault>;

#[derive(Serialize, Deserialize)]
#[serde(remote = "Outcome")]
enum OutcomeDef {
    #[serde(rename = "grade")]
    Ok(Grade),
    #[serde(rename = "not_graded")]
    Err(Fault),
}

/// Why a submission has no grade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fault", content = "reason", rename_all = "lowercase")]
pub(super) enum Fault {
    /// The grader has not reached it yet.
    Pending,
    Packing(String),
    Machine(String),
}

/// The result of a submission.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Grade {
    pub(super) name: String,
    pub(super) points: f64,
    /// The maximum points of all tests together.
    pub(super) of: f64,
    /// The checks of all tests that gave up without a result. They cost no points.
    #[serde(default)]
    pub(super) unknown: u64,
    /// The time that it took to grade the submission.
    pub(super) wall_s: f64,
    /// A hash of its code.
    #[serde(default)]
    pub(super) digest: String,
    /// What an instructor should know, such as the files that were left out.
    #[serde(default)]
    pub(super) notes: Vec<String>,
    /// Why the points may be wrong. The notes have the reasons too. Earlier versions have `None`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) doubts: Option<Vec<Doubt>>,
    /// Why the tests of a lab could not run, such as the messages of the compiler.
    pub(super) problems: BTreeMap<String, String>,
    /// Why only the hidden tests of a lab could not run. Earlier versions have `None`, and may
    /// quote the hidden tests in `problems`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) hidden_problems: Option<BTreeMap<String, String>>,
    pub(super) tests: Vec<TestGrade>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct TestGrade {
    pub(super) points: f64,
    /// The points if all runs pass.
    pub(super) of: f64,
    /// The lab and its part, such as `raft 2A`.
    #[serde(default)]
    pub(super) part: String,
    /// Whether students do not have the test.
    #[serde(default)]
    pub(super) hidden: bool,
    /// Whether the student's code has written to the report of a run.
    #[serde(default, rename = "forged")]
    pub(super) is_forged: bool,
    /// Whether the time limit has left out some runs.
    #[serde(skip)]
    pub(super) is_cut_short: bool,
    /// Whether the first failure may be due to other programs on the machine.
    #[serde(skip)]
    pub(super) failed_under_load: bool,
    /// How many runs with a process for each server have passed, and how many have failed.
    #[serde(skip)]
    pub(super) process_runs: (u64, u64),
    /// The static that could hide a crash from threads, if the test has failed with processes.
    #[serde(skip)]
    pub(super) suspect_static: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) notes: Vec<String>,
    /// The end of what the first failed run has printed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) diagnosis: Option<String>,
    #[serde(flatten)]
    pub(super) tally: Tally,
}

/// A grade, or why there is none.
pub(super) type Row<'a> = Result<&'a Grade, &'a Fault>;

impl Results {
    /// Returns the submissions that count, sorted by name.
    pub(super) fn rows(&self) -> BTreeMap<&str, Row<'_>> {
        let faults = self.not_graded.iter().map(|(name, fault)| (&**name, Err(fault)));
        faults.chain(self.submissions.iter().map(|grade| (&*grade.name, Ok(grade)))).collect()
    }

    pub(super) fn grade(&self, name: &str) -> Option<&Grade> {
        self.submissions.iter().find(|grade| grade.name == name)
    }

    /// Includes the superseded uploads.
    pub(super) fn upload_names(&self) -> BTreeSet<&str> {
        let superseded = self.superseded.iter().map(|upload| &*upload.name);
        superseded.chain(self.rows().into_keys()).collect()
    }

    /// Records a Gradescope export as the latest one. A known export keeps its position, so grading
    /// last week's export again does not make it newer than today's.
    pub(super) fn add_export(&mut self, export: Option<Export>) {
        self.exports.extend(export.filter(|export| !self.exports.contains(export)));
    }

    /// Returns the index of the last export that has an upload.
    pub(super) fn last_export_with(&self, name: &str) -> Option<usize> {
        self.exports.iter().rposition(|export| export.submissions.contains_key(name))
    }

    /// Removes and returns all uploads. Each student's latest upload comes last.
    pub(super) fn take_uploads(&mut self) -> Vec<Upload> {
        let mut uploads = take(&mut self.superseded);
        let students = take(&mut self.students);
        let grades = take(&mut self.submissions).into_iter().map(|it| (it.name.clone(), Ok(it)));
        let faults = take(&mut self.not_graded).into_iter().map(|(name, it)| (name, Err(it)));
        for (name, result) in grades.chain(faults) {
            // Prefer the export's list, which has the whole team. If Bob has handed in again alone,
            // `students` no longer lists him for the upload that he shared with Ann.
            let teams =
                self.last_export_with(&name).map_or(&students, |at| &self.exports[at].submissions);
            let students = teams.get(&name).cloned().unwrap_or_default();
            uploads.push(Upload { name, students, replaced_by: None, result });
        }
        uploads
    }

    /// Reads a JSON file. A grader that has stopped before its first result leaves an empty one.
    pub(super) fn load(path: &Path) -> Result<Option<Self>> {
        let text = cli::read(path).with_context(|| error_context("read", path))?;
        if text.is_empty() {
            return Ok(None);
        }
        let wrong = || format!("{} has no results of lab grade", printing::escaped_name(path));
        let mut results: Self = serde_json::from_slice(&text).with_context(wrong)?;
        if results.format != FORMAT_VERSION {
            bail!("{}: it has the format {}, not {FORMAT_VERSION}", wrong(), results.format);
        }
        let superseded = results.superseded.iter_mut().flat_map(|upload| &mut upload.result);
        for grade in superseded.chain(&mut results.submissions) {
            let times =
                grade.tests.iter().map(|test| test.tally.processes.real_s).chain([grade.wall_s]);
            if times.into_iter().any(|time| !(0.0..1e9).contains(&time))
                || grade.tests.iter().any(|test| test.tally.failed > test.tally.runs)
            {
                bail!("{}: {} has an impossible figure", wrong(), grade.name);
            }
            grade.migrate_doubts();
            for TestGrade { part, tally, .. } in
                grade.tests.iter_mut().filter(|test| test.part.is_empty())
            {
                *part = format!("{} {}", tally.package, catalog::course::split(&tally.test).1);
            }
        }
        Ok(Some(results))
    }

    /// Remembers which uploads the instructor has given to one student.
    pub(super) fn add_manual_pairs(&mut self, manual_pairs: Vec<[String; 2]>) {
        for pair in manual_pairs {
            if !self.same.contains(&pair) {
                self.same.push(pair);
            }
        }
    }
}

/// Sums points, avoiding floating-point noise and negative zero.
pub(super) fn sum_points(points: impl Iterator<Item = f64>) -> f64 {
    (points.fold(0.0, |sum, one| sum + one) * 1e6).round() / 1e6
}

impl Grade {
    /// Adds up the points of the tests.
    pub(super) fn new(
        name: &str,
        wall: Duration,
        problems: BTreeMap<String, String>,
        tests: Vec<TestGrade>,
    ) -> Self {
        Grade {
            name: name.to_owned(),
            points: sum_points(tests.iter().map(|test| test.points)),
            of: sum_points(tests.iter().map(|test| test.of)),
            unknown: tests.iter().map(|test| test.tally.unknown).fold(0, u64::saturating_add),
            wall_s: wall.as_secs_f64(),
            problems,
            tests,
            ..Grade::default()
        }
    }

    pub(super) fn doubts(&self) -> &[Doubt] {
        self.doubts.as_deref().unwrap_or_default()
    }

    /// Finds the doubts of a result that an earlier release has stored.
    fn migrate_doubts(&mut self) {
        if self.doubts.is_some() {
            return;
        }
        let notes = self.notes.iter().chain(self.tests.iter().flat_map(|test| &test.notes));
        let mut found = Vec::from_iter(notes.filter_map(|note| doubts::of_earlier_note(note)));
        let labs = self.hidden_problems.iter().flat_map(BTreeMap::keys);
        found.extend(labs.map(|lab| doubts::of_hidden_tests(lab)));
        found.dedup();
        self.doubts = Some(found);
    }

    /// Returns why a test could not run.
    pub(super) fn build_problem(&self, test: &TestGrade) -> Option<&String> {
        let hidden = self.hidden_problems.as_ref().filter(|_| test.hidden);
        self.problems.get(&test.tally.package).or_else(|| hidden?.get(&test.tally.package))
    }

    /// Returns the problems and the notes.
    pub(super) fn remarks(&self) -> impl Iterator<Item = &String> {
        let hidden = self.hidden_problems.iter().flat_map(BTreeMap::values);
        self.problems.values().chain(hidden).chain(&self.notes)
    }
}

impl Upload {
    pub(super) fn new(name: &str, result: Outcome) -> Self {
        Upload { name: name.to_owned(), students: Vec::new(), replaced_by: None, result }
    }

    /// Returns the name and the points, for messages.
    pub(super) fn label(&self) -> String {
        match &self.result {
            Ok(grade) => format!("{} with {} points", self.name, grade.points),
            Err(_) => format!("{} without a grade", self.name),
        }
    }

    /// Returns the name of a member, if the upload is that of a team.
    pub(super) fn member_name(&self, index: usize) -> Option<&str> {
        (self.students.len() > 1).then(|| self.students[index].label())
    }

    /// Returns whether it has a grade for the code with this hash.
    pub(super) fn has_digest(&self, digest: &Option<String>) -> bool {
        self.result.as_ref().is_ok_and(|grade| Some(&grade.digest) == digest.as_ref())
    }
}

impl TestGrade {
    pub(super) fn is_torture(&self) -> bool {
        self.tally.test.ends_with("_X")
    }
}

/// Any other grader error counts as a host failure.
impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        Fault::Machine(format!("{error:#}"))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Pending => to.write_str("the grader has not got to it"),
            Fault::Packing(reason) | Fault::Machine(reason) => to.write_str(reason),
        }
    }
}
