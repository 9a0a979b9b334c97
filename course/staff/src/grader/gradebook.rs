//! Enters the grades into a copy of the roster, which the instructor imports into a platform.

mod merge;
mod origins;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use printing::{error_line, escaped_name};
use toolbox::files::error_context;

pub(super) use self::merge::GradedRoster;
use self::origins::{Origins, Place};
use super::grade_column::{Cell, Column};
use super::options::Outputs;
use super::results::{Grade, Results, Upload};
use super::roster::Roster;
use super::roster_matches::{Match, Matches};

#[derive(Debug)]
pub(super) struct Gradebook {
    pub(super) roster: Roster,
    /// Where the copy goes.
    pub(super) path: PathBuf,
    options: Outputs,
}

impl Gradebook {
    /// Reads and checks the file of `--roster`, if there is one.
    pub(super) fn open(files: &Outputs) -> Result<Option<Self>> {
        let Some(source) = &files.roster else { return Ok(None) };
        let mut name = source.file_stem().unwrap_or_default().to_owned();
        name.push("-graded.");
        name.push(source.extension().unwrap_or("csv".as_ref()));
        let path = files.gradebook.clone().unwrap_or(source.with_file_name(name));
        for output in files.paths().filter(|it| it.is_file() && source.is_file()) {
            if same_file::is_same_file(output, source).unwrap_or(false) {
                bail!("{} is the roster: write to a different file", escaped_name(output));
            }
        }
        let context = || error_context("use the roster", source);
        let roster = Roster::read(source).with_context(context)?;
        let gradebook = Gradebook { roster, path, options: files.clone() };
        // A mistake must show before the grading, which may take hours.
        let column = gradebook.find_column(&mut gradebook.merge()?).with_context(context)?;
        if let Some(note) = column.note {
            error_line!("{note}");
        }
        Ok(Some(gradebook))
    }

    /// Merges the roster with the copy, as that is now.
    fn merge(&self) -> Result<GradedRoster> {
        if !fs::metadata(&self.path).is_ok_and(|file| file.is_file() && file.len() > 0) {
            return Ok(GradedRoster::new(&self.roster));
        }
        let context = |path| format!("repair or remove {}", escaped_name(path));
        let copy = match Roster::read(&self.path) {
            Err(_) if self.options.overwrite => return Ok(GradedRoster::new(&self.roster)),
            copy => copy.with_context(|| context(&self.path))?,
        };
        let hidden = self.hidden_path();
        let mut origins = Origins::default();
        if hidden.exists() {
            let text = fs::read(&hidden).with_context(|| error_context("read", &hidden))?;
            origins = Origins::parse(&text).with_context(|| context(&hidden))?;
        }
        Ok(merge::merge(&self.roster, &copy, &origins))
    }

    fn find_column(&self, merged: &mut GradedRoster) -> Result<Column> {
        let width = self.roster.table.headings().len();
        Column::new(&mut merged.sheet, width, self.options.column.as_deref())
    }

    pub(super) fn hidden_path(&self) -> PathBuf {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        self.path.with_file_name(format!(".{name}.json"))
    }

    /// Merges the roster with its copy, and enters the grades into their column.
    pub(super) fn fill(&self, uploads: &[Upload], results: &Results) -> Result<GradedRoster> {
        let mut filled = self.merge()?;
        let column = self.find_column(&mut filled)?;
        let matches = Matches::new(&self.roster, uploads, results);
        remove_foreign_grades(&mut filled, &column, uploads, &matches);
        let (team_warnings, undecided) = matches.team_warnings();
        let warnings =
            [matches.unmatched.clone(), team_warnings, matches.spelling_warnings()].concat();
        filled.is_complete &= warnings.is_empty();
        filled.messages.extend(warnings);
        let title = &column.title;
        let mut all = self.roster.student_rows.len();
        let mut entered = 0;
        let mut totals = Vec::new();
        for &row in column.scales.keys() {
            if let Match::Own(grade) | Match::Shared(grade, _) = matches.get(row) {
                totals.push(grade.of);
            }
        }
        // Scaled points would reward a student for leaving out a lab.
        let other_total = totals.iter().find(|of| **of != totals[0]);
        let mut scales = BTreeSet::new();
        for (&row, scale) in &column.scales {
            let student = self.roster.label(row);
            let found = matches.get(row);
            let reason = match (&found, scale) {
                (Match::NoUpload, _) if self.roster.staff_rows.contains(&row) => {
                    all -= 1;
                    continue;
                }
                (Match::NoUpload, _) => "no upload".to_owned(),
                (Match::Unclear(reason), _) => reason.clone(),
                (_, Err(reason)) => format!("the scale of {title:?} is unclear: {reason}"),
                (Match::Own(grade) | Match::Shared(grade, _), _) if !grade.doubts().is_empty() => {
                    format!("the {} points of {} are in doubt", grade.points, grade.name)
                }
                _ if undecided.contains(&row) => "the team has several uploads".to_owned(),
                _ if other_total.is_some() => continue,
                (Match::Own(grade) | Match::Shared(grade, _), Ok(scale)) => {
                    let new = scale.format(grade);
                    if let Match::Shared(Grade { name, .. }, team) = found {
                        filled.messages.push(format!(
                            "{student} shares {new} from {name} in the team {team:?}"
                        ));
                    }
                    let earlier = matches.earlier_grades(row, grade).into_iter();
                    let own = Vec::from_iter(earlier.map(|it| Cell::parse(&scale.format(it))));
                    if self.enter_grade(&mut filled, (row, column.index), new, &own) {
                        filled.origin((row, column.index)).upload = Some(grade.name.clone());
                        entered += 1;
                    }
                    let maximum = scale.maximum.unwrap_or(grade.of);
                    scales.insert(format!("{} points = {maximum} in {title:?}", grade.of));
                    continue;
                }
            };
            filled.is_complete &= matches!(found, Match::NoUpload);
            filled.messages.push(format!("warning: {student} keeps the old value: {reason}"));
        }
        if let Some(other) = other_total {
            filled.messages.push(format!(
                "warning: some grades are out of {} points and others out of {other}, so none is \
                 entered: grade again, and name the labs that count",
                totals[0]
            ));
            filled.is_complete = false;
        }
        let path = escaped_name(&self.path);
        filled.messages.extend(scales);
        filled.messages.push(format!("{path} has the grades of {entered} of {all} students"));
        Ok(filled)
    }

    /// Updates a cell unless its value must stay. `own` are the values that the grader may have
    /// entered for earlier uploads. Returns whether the cell now holds the new grade.
    fn enter_grade(
        &self,
        filled: &mut GradedRoster,
        (row, column): Place,
        new: String,
        own: &[Cell],
    ) -> bool {
        let Outputs { keep_grades, replace_grades, .. } = self.options;
        let student = self.roster.label(row);
        let old = filled.sheet.table.get(row, column).to_owned();
        let cell = Cell::parse(&old);
        let origin = filled.origin((row, column)).clone();
        let is_own = if origin.written.is_none() {
            !filled.has_origins && own.contains(&cell)
        } else if keep_grades {
            origin.awaits_import() && Cell::parse(origin.roster_value()) == Cell::Empty
        } else {
            origin.awaits_import() || own.contains(&cell)
        };
        let is_current = cell == Cell::parse(&new);
        match cell {
            _ if is_current => {}
            Cell::Empty => {}
            Cell::Grade(_) if replace_grades || is_own => {
                let start = if is_own { "" } else { "warning: " };
                filled.messages.push(format!("{start}{student} changes from {old} to {new}"));
                filled.needs_backup |= !is_own;
            }
            _ => {
                let is_settled = keep_grades || cell == Cell::Excused;
                let advice = match cell {
                    Cell::Grade(_) if !is_settled => ": add --keep-grades or --replace-grades",
                    _ => "",
                };
                filled.is_complete &= is_settled;
                let warning = format!("warning: {student} keeps {old} instead of {new}{advice}");
                filled.messages.push(warning);
                return false;
            }
        }
        if !is_current {
            filled.sheet.table.get_mut(row, column).clone_from(&new);
        }
        let origin = filled.origin((row, column));
        origin.written = Some(new.clone());
        origin.grades.push(new);
        origin.grades.dedup();
        true
    }
}

/// Removes the values of the copy's grade column that belong to a different lab or student.
fn remove_foreign_grades(
    filled: &mut GradedRoster,
    column: &Column,
    uploads: &[Upload],
    matches: &Matches<'_>,
) {
    let tests = uploads.iter().flat_map(|upload| &upload.result).flat_map(|grade| &grade.tests);
    let parts = BTreeSet::from_iter(tests.map(|test| test.part.clone()));
    let mut is_other_lab = false;
    if !parts.is_empty() {
        // One roster with a column `Grade` may serve for lab after lab.
        let heading = filled.sheet.table.headings()[column.index].trim().to_owned();
        let earlier = filled.labs.insert(heading, parts.clone()).unwrap_or_default();
        is_other_lab = !earlier.is_empty() && earlier.is_disjoint(&parts);
    }
    for &row in column.scales.keys() {
        let place = (row, column.index);
        let origin = filled.origin(place);
        let source = uploads.iter().find(|upload| origin.upload.as_ref() == Some(&upload.name));
        if is_other_lab {
            filled.revert(place, "it is the grade of a different lab", true);
        } else if let Some(Upload { name, .. }) = source
            && origin.awaits_import()
            && matches!(matches.get(row), Match::NoUpload)
        {
            // The instructor has corrected the roster.
            filled.revert(place, &format!("{name} is no longer this student's upload"), false);
        }
    }
}

#[cfg(test)]
pub(super) mod tests;
