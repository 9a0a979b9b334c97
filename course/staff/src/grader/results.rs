//! Defines the results of `lab grade` and their JSON format, and resumes and merges result files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, fs};

use anyhow::{Context, Error, Result, bail};
use handout::git;
use scripts::lab::Exit;
use serde::{Deserialize, Serialize};
use toolbox::backup::Writer;
use toolbox::files::error_context;
use toolbox::runner::results::Tally;
use toolbox::shared_options::parse_shard;
use toolbox::stdout;

use super::audit::{self, Inventory};
use super::data_loss::{self, Scope};
use super::doubts::{self, Doubt};
use super::downloads::{Export, Student};
use super::gradebook::Gradebook;
use super::uploads::{self, Upload};
use super::{owners, report};
use crate::grader::options::Outputs;

pub(super) const FORMAT_VERSION: u32 = 1;

/// The file that records the commit of a kit that is not a Git repository.
pub(super) const COMMIT_FILE: &str = "course/commit";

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
    /// The file of `--roster`.
    #[serde(skip)]
    pub(super) gradebook: Option<Gradebook>,
    /// The submissions that other shards grade. A new student moves some from shard to shard.
    #[serde(skip)]
    pub(super) in_other_shards: BTreeSet<String>,
    /// The submissions whose latest grade has a temporary doubt, and waits for a new one.
    #[serde(skip)]
    pub(super) regrades: BTreeSet<String>,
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

    /// Prints the warnings about owners and doubts, and writes the gradebook. Returns whether
    /// everybody is accounted for, and no grade is in doubt.
    pub(super) fn reconcile(
        &mut self,
        to: &mut Writer,
        inventory: &Inventory,
        is_class: bool,
        is_current: impl Fn(&str) -> bool,
    ) -> Result<bool> {
        let has_roster = self.gradebook.is_some();
        let counting = self.submissions.iter().filter(|it| has_roster || is_current(&it.name));
        let doubts = doubts::warnings(counting, is_class || has_roster);
        for line in &doubts {
            printing::error_line!("{}", printing::escaped(line));
        }
        let missing = audit::find_missing(inventory, self);
        let uploads = self.take_uploads();
        for warning in self.warnings(&uploads, is_current) {
            printing::error_line!("warning: {warning}");
        }
        for name in &missing {
            printing::error_line!(
                "warning: the download lists {name}, but the results have no such row"
            );
        }
        let mut is_complete = missing.is_empty() && doubts.is_empty();
        if let Some(gradebook) = &self.gradebook {
            let filled = gradebook.fill(&uploads, self);
            gradebook.write(to, &filled)?;
            for message in filled.messages {
                printing::error_line!("{message}");
            }
            is_complete &= filled.is_complete;
        }
        self.store_uploads(uploads);
        Ok(is_complete)
    }

    /// Returns the exit status, and warns if some submissions have no grade.
    pub(super) fn exit_status(&self, is_reconciled: bool) -> Exit {
        if self.not_graded.is_empty() {
            return if is_reconciled { Exit::Done } else { Exit::Incomplete };
        }
        printing::error_line!(
            "warning: {} of {} not graded",
            self.not_graded.len(),
            self.rows().len()
        );
        Exit::Incomplete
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

    /// Adopts the results of an earlier invocation.
    pub(super) fn resume(&mut self, mut saved: Self) -> Result<()> {
        if (&saved.setup, &saved.shard) != (&self.setup, &self.shard) {
            bail!(
                "the saved results are from other tests or options: repeat their options with the \
                 kit {}, or name a different file",
                saved.kit
            );
        }
        let uploads = saved.take_uploads();
        self.isolated &= saved.isolated || uploads.is_empty();
        self.same = saved.same;
        self.exports = saved.exports;
        self.store_uploads(uploads);
        Ok(())
    }

    /// Remembers which uploads the instructor has given to one student.
    pub(super) fn add_manual_pairs(&mut self, manual_pairs: Vec<[String; 2]>) {
        for pair in manual_pairs {
            if !self.same.contains(&pair) {
                self.same.push(pair);
            }
        }
    }

    /// Joins the results of all shards of a class.
    fn merge_shards(
        files: Vec<(&PathBuf, Self)>,
        same: &[String],
        gradebook: Option<Gradebook>,
    ) -> Result<Self> {
        let shards = files.iter().filter_map(|(_, part)| parse_shard(part.shard.as_ref()?).ok());
        let shards: BTreeSet<_> = shards.map(|shard| (shard.index, shard.count)).collect();
        let mut expected =
            shards.iter().flat_map(|&(_, of)| (1..=of).map(move |index| (index, of)));
        if let Some((index, of)) = expected.find(|shard| !shards.contains(shard)) {
            bail!("the results of --shard {index}/{of} are missing");
        }
        let exports = owners::join_exports(files.iter().map(|(_, it)| &*it.exports).collect())?;
        let mut files = files.into_iter();
        let (first, mut all) = files.next().expect("the command line has a file");
        let mut known = BTreeSet::from_iter(all.rows().into_keys().map(str::to_owned));
        let mut uploads = std::mem::take(&mut all.superseded);
        let mut counting = all.take_uploads();
        for (path, mut part) in files {
            let [first, path] = [first, path].map(printing::escaped_name);
            if (&part.setup, part.year, part.seeds, part.real)
                != (&all.setup, all.year, all.seeds, all.real)
            {
                bail!("{first} and {path} are from different tests or options");
            }
            for name in part.rows().into_keys() {
                if !known.insert(name.to_owned()) {
                    bail!("{name} is in {path} and in an earlier file");
                }
            }
            all.isolated &= part.isolated;
            uploads.append(&mut part.superseded);
            counting.extend(part.take_uploads());
            all.add_manual_pairs(part.same);
        }
        all.exports = exports;
        all.gradebook = gradebook;
        // An upload without a grade may be the latest one, so it keeps its row.
        counting.sort_by_key(|upload| upload.result.is_err());
        let superseded = uploads.len();
        uploads.append(&mut counting);
        all.add_manual_pairs(uploads::manual_pairs(
            same,
            &uploads.iter().map(|upload| &*upload.name).collect(),
        )?);
        if let Some([one, other]) = owners::find_unordered_uploads(&uploads, superseded, &all) {
            bail!(
                "{one} and {other} belong to one student, and nothing says which is later: add \
                 --same EARLIER LATER"
            );
        }
        all.store_uploads(uploads);
        all.reject_paired_teams()?;
        Ok(Results { shard: None, ..all })
    }
}

/// Runs `lab merge`.
pub(super) fn merge(paths: &[PathBuf], files: &Outputs) -> Result<Exit> {
    let mut parts = Vec::new();
    for path in paths {
        let empty =
            || format!("{} is empty: its grader has stopped early", printing::escaped_name(path));
        parts.push((path, Results::load(path)?.with_context(empty)?));
    }
    let mut results = Results::merge_shards(parts, &files.same, Gradebook::open(files)?)?;
    data_loss::check_overwrite(files, &results.upload_names(), Scope::Class)?;
    let mut writer = report::writer(files);
    report::finish(&mut writer, files, &results)?;
    let inventory = results.exports.last().map(|it| it.submissions.clone()).unwrap_or_default();
    let is_reconciled = results.reconcile(&mut writer, &inventory, true, |_| true)?;
    let lines = results.rows().into_iter().map(|(name, row)| report::to_text(name, row, true));
    stdout::print(lines.collect::<String>())?;
    Ok(results.exit_status(is_reconciled))
}

pub(super) fn kit_commit(kit: &Path) -> String {
    let from_git = git::run(kit, ["rev-parse", "--short=12", "HEAD"], "").ok();
    let text = from_git
        .or_else(|| fs::read(kit.join(COMMIT_FILE)).ok())
        .unwrap_or_else(|| "unknown".into());
    let changes = if git::changes(kit).is_ok_and(|count| count > 0) { " with changes" } else { "" };
    format!("{}{changes}", String::from_utf8_lossy(&text).trim())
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

#[cfg(test)]
mod tests {
    use super::*;

    fn shard_results(shard: &str, names: &[&str]) -> Results {
        let grade = |name: &&str| Grade {
            name: (*name).to_owned(),
            digest: "1".into(),
            ..Grade::default()
        };
        Results {
            shard: Some(shard.into()),
            submissions: names.iter().map(grade).collect(),
            ..Results::default()
        }
    }

    #[test]
    fn a_merge_needs_each_shard_once_with_the_same_options() {
        let path = PathBuf::from("a.json");
        let merge_shards = |parts: Vec<Results>| {
            Results::merge_shards(parts.into_iter().map(|part| (&path, part)).collect(), &[], None)
        };
        let first = || shard_results("1/2", &["a", "c"]);
        let all = merge_shards(vec![shard_results("2/2", &["b"]), first()]).unwrap();
        assert_eq!(
            Vec::from_iter(all.submissions.iter().map(|grade| &grade.name)),
            ["a", "b", "c"]
        );
        for (second, error) in [
            (first(), "the results of --shard 2/2 are missing"),
            (shard_results("2/2", &["c"]), "c is in a.json and in an earlier file"),
            (
                Results { setup: "other".into(), ..shard_results("2/2", &[]) },
                "different tests or options",
            ),
        ] {
            assert!(
                merge_shards(vec![first(), second]).unwrap_err().to_string().contains(error),
                "{error}"
            );
        }
    }

    #[test]
    fn a_student_who_has_moved_to_another_shard_has_one_row_and_both_grades() {
        let mut first = shard_results("1/2", &[]);
        first.in_other_shards.insert("moved".into());
        first.resume(shard_results("1/2", &["a", "moved"])).unwrap();
        let mut second = shard_results("2/2", &["moved"]);
        second.submissions[0].points = 5.0;
        let path = PathBuf::from("a.json");
        let first = Results { in_other_shards: BTreeSet::new(), ..first };
        let all = Results::merge_shards(vec![(&path, second), (&path, first)], &[], None).unwrap();
        assert_eq!((all.grade("moved").unwrap().points, all.superseded.len()), (5.0, 1));
    }

    fn merge_files(files: [Results; 2], same: &[&str]) -> Result<Results> {
        let path = PathBuf::from("a.json");
        let same = Vec::from_iter(same.iter().map(|name| (*name).to_owned()));
        Results::merge_shards(files.map(|part| (&path, part)).into(), &same, None)
    }

    #[test]
    fn merging_ignores_file_order() {
        let [a, b] = ["Doe_7_assignsubmission_file_a", "Doe_7_assignsubmission_file_b"];
        for names in [[a, b], [b, a]] {
            let files = || names.map(|name| shard_results("1/1", &[name]));
            let error = merge_files(files(), &[]).unwrap_err().to_string();
            assert!(error.contains(a) && error.contains(b) && error.contains("--same"), "{error}");
            let all = merge_files(files(), &[b, a]).unwrap();
            assert_eq!(Vec::from_iter(all.rows().into_keys()), [a]);

            let mut files = files();
            let damaged = files.iter_mut().find(|part| part.grade(b).is_some()).unwrap();
            damaged.submissions.clear();
            damaged.set_result(b, Err(Fault::Packing("it is damaged".into())));
            assert_eq!(Vec::from_iter(merge_files(files, &[]).unwrap().rows().into_keys()), [a, b]);
        }
    }

    #[test]
    fn the_same_flag_rejects_team_uploads() {
        let [team, mail] = ["A, B (submission_9)", "b-by-mail"];
        for same in [[team, mail], [mail, team]] {
            let mut files = [team, mail].map(|name| shard_results("1/1", &[name]));
            let student = |name: &str| Student { name: Some(name.into()), ..Student::default() };
            files[0].students.insert(team.into(), vec![student("A"), student("B")]);
            let error = merge_files(files, &same).unwrap_err().to_string();
            assert!(error.starts_with(&format!("--same names {team}, which")), "{error}");
        }
    }

    #[test]
    fn results_of_other_tests_are_not_resumed() {
        let other = Results { setup: "other".into(), ..shard_results("1/1", &[]) };
        assert!(shard_results("1/1", &[]).resume(other).is_err());
    }
}
