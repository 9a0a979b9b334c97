//! Formats the results of `lab grade` as text, JUnit XML, HTML and a report for each student.

use std::fmt::Write;
use std::fs;
use std::path::Path;

use anyhow::{Context, Error, Result};

use super::data_loss::{self, lost_grades, parse_csv, parse_html, parse_json, parse_junit};
use super::results::{Fault, Grade, Results, Row, TestGrade};
use super::uploads::Upload;
use super::{csv_report, downloads, student_view};
use crate::backup::Writer;
use crate::files::{error_context, is_regular_file};
use crate::lab::options::Outputs;
use crate::plural::pluralize;
use crate::runner::junit;
use crate::runner::results::{Tally, describe_undecided};
use handout::checkout;

const HTML_HEADER: &str = include_str!("page.html");

/// Leaves room for extensions within the usual limit of 255 bytes.
const MAX_FILE_NAME_BYTES: usize = 239;

fn score(Grade { name, points, of, wall_s, .. }: &Grade) -> String {
    format!("{}: {points} of {of} points in {wall_s:.0} s", printing::escaped(name))
}

fn summary(grade: &Grade) -> String {
    let note = undecided_note(grade.tests.iter().map(|test| &test.tally));
    let forged = forgery_note(grade).map(|line| format!("; {line}")).unwrap_or_default();
    format!("{}{forged}{note}", score(grade))
}

/// Returns a submission's only line in the output for a class. It has the notes, and it names the
/// first failure if no build problem explains a zero.
fn summary_with_reasons(grade: &Grade) -> String {
    let mut reasons = vec![one_line_remarks(grade)];
    if grade.points == 0.0
        && grade.problems.is_empty()
        && let Some(test) = grade.tests.iter().find(|test| test.tally.failed > 0)
    {
        reasons.push(format!("{}: {}", test.tally.name(), score_reason(grade, test)));
    }
    let mut line = score(grade);
    for reason in reasons.iter().filter(|reason| !reason.is_empty()) {
        let _ = write!(line, "; {}", printing::escaped(reason));
    }
    line
}

/// Flags code that tampered with the tester's report, so that its zero stands out.
fn forgery_note(grade: &Grade) -> Option<String> {
    let tests = grade.tests.iter().filter(|test| test.is_forged).count();
    (tests > 0).then(|| format!("FORGED results in {}", pluralize(tests as u64, "test")))
}

/// Returns a note if a static may have cost points.
pub(super) fn shared_static_note(tests: &[TestGrade]) -> Option<String> {
    let mut failures = tests.iter().flat_map(|test| &test.tally.failures);
    let name = failures.find_map(|failure| failure.finding.as_ref()?.shared_static.as_ref())?;
    Some(format!(
        "simulated tests fail, perhaps only because their processes share the static {name}"
    ))
}

/// Returns why a test gives its points, or why not.
pub(super) fn score_reason(grade: &Grade, test: &TestGrade) -> String {
    let Tally { runs, failed, failures, .. } = &test.tally;
    if let Some(problem) = grade.build_problem(test) {
        return first_line(problem).to_owned();
    }
    let reason = match failures.first() {
        Some(first) if *failed > 1 || test.points > 0.0 => {
            format!("{failed} of {runs} runs failed; seed {:#x}: {}", first.seed, first.headline())
        }
        Some(first) => format!("seed {:#x}: {}", first.seed, first.headline()),
        None => {
            format!("{} of {runs} runs passed{}", runs - failed, undecided_note([&test.tally]))
        }
    };
    test.notes.iter().fold(reason, |reason, note| format!("{reason}; {note}"))
}

/// Returns what a student needs to find the cause of a test's failure.
pub(super) fn failure_details(test: &TestGrade) -> String {
    let Some(first) = test.tally.failures.first() else { return String::new() };
    let diagnosis = test.diagnosis.as_deref().unwrap_or(&first.message).trim();
    let needs_linux = first.finding.as_ref().is_some_and(|finding| finding.needs_linux);
    let platform = if needs_linux { " (this test replays only on Linux)" } else { "" };
    let text = format!(
        "To repeat the run{platform}:\n    {}\n\nThe end of its output:\n{diagnosis}\n",
        first.replay
    );
    printing::escaped_lines(&text).into_owned()
}

/// Returns the notes of a grade and the messages of the compiler.
pub(super) fn remarks(grade: &Grade) -> String {
    grade.remarks().map(|text| format!("{}\n", printing::escaped_lines(text.trim_end()))).collect()
}

pub(super) fn one_line_remarks(grade: &Grade) -> String {
    let undecided = describe_undecided(grade.tests.iter().map(|test| &test.tally));
    let forged = forgery_note(grade);
    let remarks = forged.iter().chain(grade.remarks()).chain(&undecided);
    remarks.map(|text| first_line(text)).collect::<Vec<_>>().join("; ")
}

pub(super) fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default().trim_end_matches(':')
}

/// Returns a suffix that mentions the undecided checks, if any.
fn undecided_note<'a>(tests: impl IntoIterator<Item = &'a Tally>) -> String {
    describe_undecided(tests).map(|note| format!("; {note}")).unwrap_or_default()
}

/// Returns the result for the terminal. If it is `short`, it has one line for a submission.
pub(super) fn to_text(name: &str, row: Row<'_>, short: bool) -> String {
    let grade = match row {
        Ok(grade) if short => return summary_with_reasons(grade) + "\n",
        Ok(grade) => grade,
        Err(fault) => {
            return printing::escaped(&format!("{name}: not graded: {fault}")).into_owned() + "\n";
        }
    };
    let mut text = String::new();
    let longest = |field: fn(&Tally) -> &str| {
        grade.tests.iter().map(|test| field(&test.tally).len()).max().unwrap_or_default()
    };
    let (packages, names) = (longest(|tally| &tally.package), longest(Tally::name));
    for test in &grade.tests {
        let (points, of) = (format!("{}/{}", test.points, test.of), &test.tally);
        let _ = write!(text, "{points:>7}  {:<packages$}  {:<names$}", of.package, of.name());
        let _ = writeln!(text, "  {}", printing::escaped(&score_reason(grade, test)));
    }
    let remarks = remarks(grade);
    format!("{text}{}{remarks}{}\n", if remarks.is_empty() { "" } else { "\n" }, summary(grade))
}

fn student_report(name: &str, row: Row<'_>, results: &Results) -> String {
    let view = student_view::redact(row);
    let row = view.as_ref();
    let mut report = to_text(name, row, false);
    let _ = writeln!(report, "The labs of {}, graded with the kit {}.", results.year, results.kit);
    let tests = row.iter().flat_map(|grade| &grade.tests);
    for test in tests.filter(|test| !test.tally.failures.is_empty()) {
        let _ = write!(report, "\n== {}\n{}", test.tally.name(), failure_details(test));
    }
    report
}

pub(super) fn check_writable(files: &Outputs) -> Result<()> {
    for path in files.paths() {
        let made = match Some(path) == files.reports.as_ref() {
            true => fs::create_dir_all(path),
            false => fs::OpenOptions::new().create(true).append(true).open(path).map(drop),
        };
        made.with_context(|| error_context("write", path))?;
    }
    Ok(())
}

/// Returns the writer of the output files, which keeps backups unless `--overwrite` is set.
pub(super) fn writer(files: &Outputs) -> Writer {
    Writer::new(write_file, !files.overwrite)
}

/// Writes the files after the result of one more submission. A pipe or a terminal gets only the
/// last version.
pub(super) fn save(out: &mut Writer, files: &Outputs, results: &Results, name: &str) -> Result<()> {
    let mut files = files.clone();
    for path in [&mut files.json, &mut files.junit, &mut files.page, &mut files.csv] {
        path.take_if(|path| !is_regular_file(path));
    }
    write(out, &files, results, |other| other == name)
}

/// Writes all files for the last time, and puts aside the reports that no longer count.
pub(super) fn finish(out: &mut Writer, files: &Outputs, results: &Results) -> Result<()> {
    write(out, files, results, |_| true)?;
    let Some(folder) = &files.reports else { return Ok(()) };
    let rows = results.rows();
    for Upload { name, replaced_by, .. } in &results.superseded {
        if replaced_by.is_some() && !rows.contains_key(&**name) {
            out.remove(&folder.join(report_file_name(name)))?;
            out.remove(&folder.join(moodle_report_file_name(name)))?;
        }
    }
    Ok(())
}

/// Writes the files that the instructor wants, and the reports of some students.
fn write(
    out: &mut Writer,
    files: &Outputs,
    results: &Results,
    is_new: impl Fn(&str) -> bool,
) -> Result<()> {
    if let Some(path) = &files.json {
        let json = serde_json::to_string_pretty(results).expect("text and numbers become JSON");
        out.write(path, (json + "\n").into(), |old, new| lost_grades(parse_json, old, new))?;
    }
    if let Some(path) = &files.junit {
        out.write(path, to_junit(results).into(), |old, new| lost_grades(parse_junit, old, new))?;
    }
    if let Some(path) = &files.page {
        out.write(path, to_html(results).into(), |old, new| lost_grades(parse_html, old, new))?;
    }
    if let Some(path) = &files.csv {
        out.write(path, csv_report::csv(results), |old, new| lost_grades(parse_csv, old, new))?;
    }
    let Some(folder) = &files.reports else { return Ok(()) };
    fs::create_dir_all(folder).with_context(|| error_context("write", folder))?;
    for (name, row) in results.rows() {
        if is_new(name) && !matches!(row, Err(Fault::Pending)) {
            let report = student_report(name, row, results);
            let mut file = folder.join(report_file_name(name));
            let mut stale = folder.join(moodle_report_file_name(name));
            if files.roster.is_some() {
                std::mem::swap(&mut file, &mut stale);
            }
            out.write(&file, report.into(), data_loss::report_losses)?;
            if stale != file {
                out.remove(&stale)?;
            }
        }
    }
    Ok(())
}

/// Moodle's upload of feedback files needs `_` after the plugin's name, and ignores hidden files.
fn moodle_report_file_name(name: &str) -> String {
    if !name.contains(downloads::MOODLE_MARKER) {
        return report_file_name(name);
    }
    report_file_name(&format!("{}_report", name.trim_start_matches(['.', '~'])))
}

/// Returns the name of a submission's report. A long name loses its middle, because it may end in
/// the number of the submission.
fn report_file_name(name: &str) -> String {
    let mut letters = Vec::from_iter(name.replace(['/', '\\'], "_").chars());
    while letters.iter().map(|letter| letter.len_utf8()).sum::<usize>() > MAX_FILE_NAME_BYTES {
        let middle = letters.len() / 2;
        letters.splice(middle - 1..=middle, ['~']);
    }
    String::from_iter(letters) + ".txt"
}

/// Writes a file. An interruption leaves the old contents of an ordinary file.
pub(super) fn write_file(path: &Path, contents: &[u8]) -> Result<()> {
    match path.canonicalize() {
        Ok(real) if is_regular_file(path) => {
            checkout::write(&real, contents, false).map_err(Error::msg)
        }
        _ => fs::write(path, contents).with_context(|| error_context("write", path)),
    }
}

/// Returns the results as JUnit XML, with a suite for each submission.
fn to_junit(results: &Results) -> String {
    let suite = |(name, row): (&str, Row<'_>)| {
        let mut suite = match row {
            Ok(grade) => {
                let case = |test: &TestGrade| match test.tally.runs {
                    0 => junit::not_run_case(&test.tally, &score_reason(grade, test)),
                    _ => junit::test_case(&test.tally),
                };
                junit::suite(name, grade.wall_s, grade.tests.iter().map(case))
            }
            Err(fault) => {
                let tally = Tally { test: "not graded".to_owned(), ..Tally::default() };
                junit::suite(
                    name,
                    0.0,
                    [junit::not_run_case(&tally, &fault.to_string())].into_iter(),
                )
            }
        };
        suite.add_property(("kit", &*results.kit));
        suite
    };
    junit::suites_to_xml("lab grade", results.rows().into_iter().map(suite).collect())
}

/// Returns the results as a page: a table of all submissions, and a table for each one.
fn to_html(results: &Results) -> String {
    let mut text = HTML_HEADER.to_owned();
    let _ =
        writeln!(text, "<p>The labs of {}, with the kit {}.", results.year, escape(&results.kit));
    text.push_str("<table>\n<tr><th>submission<th>points<th>of<th>undecided checks\n");
    for (number, (name, row)) in results.rows().into_iter().enumerate() {
        let name = escape(name);
        let _ = match row {
            Ok(grade @ Grade { points, of, unknown, .. }) => {
                let forged = forgery_note(grade).map(|line| format!(" <b>{line}</b>"));
                let forged = forged.unwrap_or_default();
                writeln!(
                    text,
                    "<tr><td><a href=\"#s{number}\">{name}</a>{forged}<td>{points}<td>{of}<td>{unknown}"
                )
            }
            Err(fault) => {
                let fault = escape(&fault.to_string());
                writeln!(
                    text,
                    "<tr class=\"failed\"><td>{name}<td colspan=\"3\">not graded: {fault}"
                )
            }
        };
    }
    text.push_str("</table>\n");
    for (number, row) in results.rows().into_values().enumerate() {
        let Ok(grade) = row else { continue };
        let _ = writeln!(text, "<h2 id=\"s{number}\">{}</h2>", escape(&summary(grade)));
        for remark in grade.remarks() {
            let _ = writeln!(text, "<pre>{}</pre>", escape(remark.trim_end()));
        }
        text.push_str("<table>\n<tr><th>test<th>points<th>of<th>result\n");
        for test in &grade.tests {
            let TestGrade { points, of, tally, .. } = test;
            let class = match tally.unknown {
                _ if points < of => "failed",
                0 => "passed",
                _ => "undecided",
            };
            let (name, reason) = (escape(tally.name()), escape(&score_reason(grade, test)));
            let _ = write!(text, "<tr class=\"{class}\"><td>{} {name}", escape(&tally.package));
            let _ = write!(text, "<td>{points}<td>{of}<td>{reason}");
            if let Some(first) = tally.failures.first() {
                let _ = write!(text, "<br><code>{}</code>", escape(&first.replay));
            }
            text.push('\n');
        }
        text.push_str("</table>\n");
    }
    text
}

fn escape(text: &str) -> String {
    quick_xml::escape::escape(printing::escaped_lines(text)).into_owned()
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::*;
    use crate::runner::results::FailureRecord;
    use crate::runner::{Failure, Run};

    /// A submission with a test that passed, one that failed, and one that did not compile.
    pub(in crate::lab::grader) fn sample_grade() -> Grade {
        let test = |package: &str, name: &str, points, runs| {
            let part = format!("{package} {}", &name[2..]);
            let (package, test) = (package.to_owned(), format!("a::{name}"));
            let tally = Tally { package, test, runs, ..Tally::default() };
            TestGrade { points, of: 4.0, part, tally, ..TestGrade::default() }
        };
        let mut tests = vec![
            test("raft", "x_2A", 4.0, 10),
            test("raft", "y_2A", 0.0, 0),
            test("kvraft", "z_3A", 0.0, 0),
        ];
        let failure = Failure {
            finding: Default::default(),
            message: "<no> leader".into(),
            place: Some("a.rs:1".into()),
        };
        let run = Run { seed: 3, seconds: None, metrics: None, failure: Some(failure) };
        tests[1].tally.add_run(&run);
        tests[1].tally.add_failure(FailureRecord::new(run, "LAB_SEED=0x3 cargo test".into()));
        let problems =
            BTreeMap::from([("kvraft".into(), "kvraft does not compile:\nerror: <x>".into())]);
        Grade::new("alice & bob", Duration::from_secs(2), problems, tests)
    }

    fn class_results(grade: Grade) -> Results {
        let not_graded = BTreeMap::from([("<b>".into(), Fault::Packing("it is <empty>".into()))]);
        Results { kit: "abc123".into(), submissions: vec![grade], not_graded, ..Results::default() }
    }

    #[test]
    fn a_student_gets_the_diagnosis_and_the_command() {
        let mut results = class_results(sample_grade());
        results.submissions[0].tests[1].diagnosis = Some("S1 holds the lock".into());
        let report = |results: &Results| student_report("a", Ok(&results.submissions[0]), results);
        for part in
            ["== y_2A\n", "    LAB_SEED=0x3 cargo test\n", "S1 holds the lock", "kit abc123"]
        {
            assert!(report(&results).contains(part), "{part}");
        }
        results.submissions[0].tests[1].hidden = true;
        assert!(!report(&results).contains("S1 holds"));
    }

    #[test]
    fn a_static_and_a_replay_that_needs_linux_are_named() {
        let mut tests = sample_grade().tests;
        assert_eq!(shared_static_note(&tests), None);
        assert!(!failure_details(&tests[1]).contains("Linux"));
        let finding = tests[1].tally.failures[0].finding.get_or_insert_default();
        finding.shared_static = Some("IDS (a.rs:1)".to_owned());
        finding.needs_linux = true;
        assert!(shared_static_note(&tests).unwrap().ends_with("share the static IDS (a.rs:1)"));
        assert!(failure_details(&tests[1]).contains("replays only on Linux"));
    }

    #[test]
    fn text_says_why_points_are_missing() {
        let expected = "    \
            4/4  raft    x_2A  10 of 10 runs passed\n    \
            0/4  raft    y_2A  seed 0x3: <no> leader (at a.rs:1)\n    \
            0/4  kvraft  z_3A  kvraft does not compile\n\n\
            kvraft does not compile:\nerror: <x>\n\
            alice & bob: 4 of 12 points in 2 s\n";
        assert_eq!(to_text("", Ok(&sample_grade()), false), expected);
        let line = "alice & bob: 4 of 12 points in 2 s; kvraft does not compile\n";
        assert_eq!(to_text("", Ok(&sample_grade()), true), line);
        let failed = sample_grade().tests[1..2].to_vec();
        let zero = Grade::new("cy", Duration::ZERO, BTreeMap::new(), failed);
        let line = "cy: 0 of 4 points in 0 s; y_2A: seed 0x3: <no> leader (at a.rs:1)\n";
        assert_eq!(to_text("", Ok(&zero), true), line);
    }

    #[test]
    fn junit_has_a_suite_for_each_submission() {
        let xml = to_junit(&class_results(sample_grade()));
        let suite = r#"name="alice &amp; bob" tests="3" skipped="0" errors="0" failures="2""#;
        assert!(xml.contains(suite), "{xml}");
        assert!(
            xml.contains("<failure message=\"1 of 1 runs failed: &lt;no&gt; leader (at a.rs:1)")
        );
        assert!(xml.contains("<failure message=\"kvraft does not compile\"/>"));
        assert_eq!(xml.matches("<testcase ").count(), xml.matches("</testcase>").count() + 1);
    }

    #[test]
    fn every_report_names_undecided_checks() {
        let mut tests = sample_grade().tests;
        tests[0].tally.unknown = 2;
        let grade = Grade::new("alice", Duration::ZERO, BTreeMap::new(), tests);
        let row = "10 of 10 runs passed; 2 checks could not be decided\n";
        let summary = "alice: 4 of 12 points in 0 s; 2 checks could not be decided\n";
        assert!(to_text("", Ok(&grade), false).contains(row));
        assert_eq!(to_text("", Ok(&grade), true), summary);
        assert_eq!(serde_json::to_value(&grade).unwrap()["unknown"], 2);
        let grades = class_results(grade);
        assert!(to_junit(&grades).contains("<system-out>2 checks could not be decided"));
        let page = to_html(&grades);
        for part in ["alice</a><td>4<td>12<td>2\n", "<tr class=\"undecided\"><td>raft x_2A", row] {
            assert!(page.contains(part), "{part:?} is missing in {page}");
        }
    }

    #[test]
    fn every_table_marks_a_forged_result() {
        let mut grade = sample_grade();
        grade.tests[1].is_forged = true;
        let line = "alice & bob: 4 of 12 points in 2 s; FORGED results in 1 test; \
                    kvraft does not compile\n";
        assert_eq!(to_text("", Ok(&grade), true), line);
        let grades = class_results(grade);
        let csv = String::from_utf8(csv_report::csv(&grades)).unwrap();
        assert!(csv.contains("bob,4,12,4,0,FORGED results in 1 test; kvraft does not"), "{csv}");
        assert!(to_html(&grades).contains("bob</a> <b>FORGED results in 1 test</b><td>4"));
    }

    /// A submission in which every text that comes from a hidden test has the word SECRET.
    pub(in crate::lab::grader) fn grade_with_secrets() -> Grade {
        let mut grade = sample_grade();
        let problem = "rsm does not compile with the hidden tests:\nerror: SECRET";
        grade.hidden_problems = Some(BTreeMap::from([("rsm".into(), problem.into())]));
        for package in ["raft", "rsm"] {
            let mut test = TestGrade { hidden: true, ..grade.tests[1].clone() };
            test.notes = vec!["SECRET".into()];
            test.diagnosis = Some("SECRET".into());
            test.tally.package = package.into();
            test.tally.test = "hidden_SECRET::SECRET_2A".into();
            test.tally.failures[0].message = "SECRET".into();
            test.tally.failures[0].place = Some("SECRET.rs:1".into());
            test.tally.failures[0].replay = "SECRET".into();
            grade.tests.push(test);
        }
        grade
    }

    #[test]
    fn a_student_gets_only_the_figures_of_hidden_tests() {
        let report = |row: Row<'_>| student_report("a", row, &Results::default());
        let mut grade = grade_with_secrets();
        assert!(
            to_text("", Ok(&grade), false).contains("error: SECRET"),
            "the instructor sees all"
        );
        let own = report(Ok(&grade));
        for part in [
            "0/4  raft    hidden test 1  0 of 1 runs passed\n",
            "0/4  rsm     hidden test 2  rsm does not compile with the hidden tests\n",
            "error: <x>",
        ] {
            assert!(own.contains(part), "{part:?} is missing in {own}");
        }
        // Earlier versions had the messages of one build of all tests.
        grade.problems = grade.hidden_problems.take().unwrap();
        let fault = Fault::Machine("SECRET_2A cannot run: SECRET: Cannot allocate memory".into());
        for text in [own, report(Ok(&grade)), report(Err(&fault))] {
            assert!(!text.contains("SECRET"), "{text}");
        }
    }

    #[test]
    fn page_escapes_the_texts_of_students() {
        let page = to_html(&class_results(sample_grade()));
        for text in ["alice &amp; bob", "&lt;no&gt; leader", "error: &lt;x&gt;", "LAB_SEED=0x3"] {
            assert!(page.contains(text), "{text}");
        }
        assert!(page.contains("&lt;b&gt;<td colspan=\"3\">not graded: it is &lt;empty&gt;"));
        assert!(!page.contains("<no>"));
    }

    #[test]
    fn a_large_team_gets_its_report() {
        let folder = tempfile::tempdir().unwrap();
        let name = report_file_name(&format!("{}(submission_7)", "Émile/É, ".repeat(40)));
        assert!(name.starts_with("Émile_É, ") && name.ends_with("(submission_7).txt"), "{name}");
        checkout::write(&folder.path().join(name), b"", false).unwrap();
    }
}
