//! Formats the results of `lab grade` as text, for the terminal and for each student. The other
//! formats use the same sentences.

mod html;
mod junit;
#[cfg(test)]
pub(super) mod tests;

use std::fmt::Write;

use toolbox::plural::pluralize;
use toolbox::runner::results::{Tally, describe_undecided};

use super::results::{Grade, Results, Row, TestGrade};
use super::student_view::{self, first_line};
pub(super) use html::to_html;
pub(super) use junit::to_junit;

fn score(Grade { name, points, of, wall_s, .. }: &Grade) -> String {
    format!("{}: {points} of {of} points in {wall_s:.0} s", printing::escaped(name))
}

fn summary(grade: &Grade) -> String {
    let note = undecided_note(grade.tests.iter().map(|test| &test.tally));
    let forged = forgery_note(grade).map_or_default(|line| format!("; {line}"));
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

/// Returns a suffix that mentions the undecided checks, if any.
fn undecided_note<'a>(tests: impl IntoIterator<Item = &'a Tally>) -> String {
    describe_undecided(tests).map_or_default(|note| format!("; {note}"))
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

pub(super) fn student_report(name: &str, row: Row<'_>, results: &Results) -> String {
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
