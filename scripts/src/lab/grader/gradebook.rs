//! Enters the grades into a copy of the roster, which the instructor imports into a platform.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use printing::escaped_name;

use super::csv_table::Table;
use super::grade_column::{Cell, Column};
use super::results::{Grade, Results};
use super::roster::Roster;
use super::roster_matches::{Match, Matches};
use super::uploads::Upload;
use crate::files::error_context;
use crate::lab::options::Outputs;

#[derive(Debug)]
pub(super) struct Gradebook {
    pub(super) roster: Roster,
    /// Where the copy goes.
    pub(super) path: PathBuf,
    column: Column,
    keeps_existing_grades: bool,
}

/// A roster with the new grades.
pub(super) struct FilledRoster {
    pub(super) table: Table,
    /// The lines to print for the instructor.
    pub(super) messages: Vec<String>,
    /// Whether every upload has an owner, and no cell is in doubt.
    pub(super) is_complete: bool,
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
        let mut roster = Roster::read(source).with_context(context)?;
        let column = Column::new(&mut roster, files.column.as_deref()).with_context(context)?;
        Ok(Some(Gradebook { roster, path, column, keeps_existing_grades: files.keep_grades }))
    }

    /// Enters the grades into a copy of the roster.
    pub(super) fn fill(&self, uploads: &[Upload], results: &Results) -> FilledRoster {
        let matches = Matches::new(&self.roster, uploads, results);
        let messages =
            [matches.unmatched.clone(), matches.team_warnings(), matches.spelling_warnings()]
                .concat();
        let is_complete = messages.is_empty();
        let mut filled = FilledRoster { table: self.roster.table.clone(), messages, is_complete };
        let title = &self.column.title;
        let mut all = self.roster.student_rows.len();
        let mut entered = 0;
        let mut totals = Vec::new();
        let mut scales = BTreeSet::new();
        for (&row, scale) in &self.column.scales {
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
                (Match::Own(grade) | Match::Shared(grade, _), Ok(scale)) => {
                    let new = scale.format(grade);
                    if let Match::Shared(Grade { name, .. }, team) = found {
                        filled.messages.push(format!(
                            "{student} shares {new} from {name} in the team {team:?}"
                        ));
                    }
                    entered += usize::from(self.enter_grade(&mut filled, row, new));
                    totals.push(grade.of);
                    let maximum = scale.maximum.unwrap_or(grade.of);
                    scales.insert(format!("{} points = {maximum} in {title:?}", grade.of));
                    continue;
                }
            };
            filled.is_complete &= matches!(found, Match::NoUpload);
            filled.messages.push(format!("warning: {student} keeps the old value: {reason}"));
        }
        if let Some(other) = totals.iter().find(|of| **of != totals[0]) {
            filled.messages.push(format!(
                "warning: some grades are out of {} points and others out of {other}: grade again, \
                 and name the labs that count",
                totals[0]
            ));
            filled.is_complete = false;
        }
        let path = escaped_name(&self.path);
        filled.messages.extend(scales);
        filled.messages.push(format!("{path} has the grades of {entered} of {all} students"));
        filled
    }

    /// Updates a cell unless its value must stay. Returns whether it now holds the new grade.
    fn enter_grade(&self, filled: &mut FilledRoster, row: usize, new: String) -> bool {
        let student = self.roster.label(row);
        let old = self.roster.table.get(row, self.column.index);
        match Cell::parse(old) {
            Cell::Empty => {}
            cell if cell == Cell::parse(&new) => return true,
            Cell::Grade(_) if !self.keeps_existing_grades => {
                filled.messages.push(format!("warning: {student} changes from {old} to {new}"));
            }
            cell => {
                filled.is_complete &= cell != Cell::Text || self.keeps_existing_grades;
                filled.messages.push(format!("warning: {student} keeps {old} instead of {new}"));
                return false;
            }
        }
        *filled.table.get_mut(row, self.column.index) = new;
        true
    }
}

#[cfg(test)]
pub(super) mod tests;
