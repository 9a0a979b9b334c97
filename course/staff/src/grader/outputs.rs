//! Writes the files of results that the instructor has asked for, without losing a stored grade.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Error, Result};
use handout::checkout;
use printing::error_line;
use scripts::lab::Exit;
use toolbox::backup::Writer;
use toolbox::files::{error_context, is_regular_file};

use super::data_loss::{self, lost_grades, parse_csv, parse_html, parse_json, parse_junit};
use super::discovery::Inventory;
use super::doubts::Kind;
use super::gradebook::{Gradebook, GradedRoster};
use super::options::Outputs;
use super::report::{student_report, to_html, to_junit};
use super::results::{Fault, Grade, Results, Upload};
use super::uploads::Class;
use super::{audit, csv_report, downloads};

/// Leaves room for extensions within the usual limit of 255 bytes.
const MAX_FILE_NAME_BYTES: usize = 239;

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

/// Prints the warnings about owners and doubts, and writes the gradebook. Returns whether
/// everybody is accounted for, and no grade is in doubt.
pub(super) fn reconcile(
    out: &mut Writer,
    class: &mut Class,
    gradebook: Option<&Gradebook>,
    inventory: &Inventory,
    is_class: bool,
    is_current: impl Fn(&str) -> bool,
) -> Result<bool> {
    let has_roster = gradebook.is_some();
    let counting = class.results.submissions.iter().filter(|it| has_roster || is_current(&it.name));
    let doubts = doubt_warnings(counting, is_class || has_roster);
    for line in &doubts {
        error_line!("{}", printing::escaped(line));
    }
    let missing = audit::find_missing(inventory, class);
    let uploads = class.results.take_uploads();
    for warning in class.warnings(&uploads, is_current) {
        error_line!("warning: {warning}");
    }
    for name in &missing {
        error_line!("warning: the download lists {name}, but the results have no such row");
    }
    let mut is_complete = missing.is_empty() && doubts.is_empty();
    if let Some(gradebook) = gradebook {
        let filled = gradebook.fill(&uploads, &class.results)?;
        write_gradebook(out, gradebook, &filled)?;
        for message in filled.messages {
            error_line!("{}", printing::escaped(&message));
        }
        is_complete &= filled.is_complete;
    }
    class.store_uploads(uploads);
    Ok(is_complete)
}

pub(super) fn write_gradebook(
    out: &mut Writer,
    gradebook: &Gradebook,
    filled: &GradedRoster,
) -> Result<()> {
    let contents = filled.sheet.table.to_bytes();
    if filled.needs_backup {
        out.write(&gradebook.path, contents, |_, _| None)?;
    } else {
        write_file(&gradebook.path, &contents)?;
    }
    if is_regular_file(&gradebook.path) {
        write_file(&gradebook.hidden_path(), &filled.hidden_file())?;
    }
    Ok(())
}

/// Returns a warning for each doubt, and then what to do. Grading the kit's solution on its own is
/// how an instructor tries the grader, so that doubt counts only for a class.
fn doubt_warnings<'a>(grades: impl Iterator<Item = &'a Grade>, is_class: bool) -> Vec<String> {
    let mut lines = Vec::new();
    let mut kinds = BTreeSet::new();
    for grade in grades {
        for doubt in grade.doubts().iter().filter(|it| is_class || it.kind != Kind::Solution) {
            lines.push(format!("warning: {}: {}", grade.name, doubt.reason));
            kinds.insert(doubt.kind);
        }
    }
    lines.extend(kinds.into_iter().map(|kind| format!("hint: {}", kind.remedy())));
    lines.dedup();
    lines
}

/// Returns the exit status, and warns if some submissions have no grade.
pub(super) fn exit_status(results: &Results, is_reconciled: bool) -> Exit {
    if results.not_graded.is_empty() {
        return if is_reconciled { Exit::Done } else { Exit::Incomplete };
    }
    error_line!("warning: {} of {} not graded", results.not_graded.len(), results.rows().len());
    Exit::Incomplete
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
pub(super) fn report_file_name(name: &str) -> String {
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
