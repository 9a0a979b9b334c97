//! Writes the files of results that the instructor has asked for, without losing a stored grade.

use std::fs;
use std::path::Path;

use anyhow::{Context, Error, Result};
use handout::checkout;
use toolbox::backup::Writer;
use toolbox::files::{error_context, is_regular_file};

use super::html::to_html;
use super::junit::to_junit;
use super::student_report;
use crate::grader::data_loss::{self, lost_grades, parse_csv, parse_html, parse_json, parse_junit};
use crate::grader::options::Outputs;
use crate::grader::results::{Fault, Results};
use crate::grader::uploads::Upload;
use crate::grader::{csv_report, downloads};

/// Leaves room for extensions within the usual limit of 255 bytes.
const MAX_FILE_NAME_BYTES: usize = 239;

pub(crate) fn check_writable(files: &Outputs) -> Result<()> {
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
pub(crate) fn writer(files: &Outputs) -> Writer {
    Writer::new(write_file, !files.overwrite)
}

/// Writes the files after the result of one more submission. A pipe or a terminal gets only the
/// last version.
pub(crate) fn save(out: &mut Writer, files: &Outputs, results: &Results, name: &str) -> Result<()> {
    let mut files = files.clone();
    for path in [&mut files.json, &mut files.junit, &mut files.page, &mut files.csv] {
        path.take_if(|path| !is_regular_file(path));
    }
    write(out, &files, results, |other| other == name)
}

/// Writes all files for the last time, and puts aside the reports that no longer count.
pub(crate) fn finish(out: &mut Writer, files: &Outputs, results: &Results) -> Result<()> {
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
pub(super) fn report_file_name(name: &str) -> String {
    let mut letters = Vec::from_iter(name.replace(['/', '\\'], "_").chars());
    while letters.iter().map(|letter| letter.len_utf8()).sum::<usize>() > MAX_FILE_NAME_BYTES {
        let middle = letters.len() / 2;
        letters.splice(middle - 1..=middle, ['~']);
    }
    String::from_iter(letters) + ".txt"
}

/// Writes a file. An interruption leaves the old contents of an ordinary file.
pub(crate) fn write_file(path: &Path, contents: &[u8]) -> Result<()> {
    match path.canonicalize() {
        Ok(real) if is_regular_file(path) => {
            checkout::write(&real, contents, false).map_err(Error::msg)
        }
        _ => fs::write(path, contents).with_context(|| error_context("write", path)),
    }
}
