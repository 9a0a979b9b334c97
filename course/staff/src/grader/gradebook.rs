//! Enters the grades into a copy of the roster, which the instructor imports into a platform.

mod edits;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use printing::escaped_name;
use toolbox::backup::Writer;
use toolbox::files::error_context;

use self::edits::Edits;
use super::csv_table::Table;
use super::grade_column::{Cell, Column};
use super::results::{Grade, Results};
use super::roster::Roster;
use super::roster_matches::{Match, Matches};
use super::uploads::Upload;
use crate::grader::options::Outputs;

#[derive(Debug)]
pub(super) struct Gradebook {
    pub(super) roster: Roster,
    /// Where the copy goes.
    pub(super) path: PathBuf,
    column: Column,
    keeps_grades: bool,
    replaces_grades: bool,
}

/// A roster with the new grades.
pub(super) struct FilledRoster {
    pub(super) table: Table,
    /// The lines to print for the instructor.
    pub(super) messages: Vec<String>,
    /// Whether every upload has an owner, and no cell is in doubt.
    pub(super) is_complete: bool,
    /// The cells of `table` that are edits of the previous copy.
    edits: Edits,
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
        let keeps_grades = files.keep_grades;
        let replaces_grades = files.replace_grades;
        Ok(Some(Gradebook { roster, path, column, keeps_grades, replaces_grades }))
    }

    pub(super) fn write(&self, to: &mut Writer, filled: &FilledRoster) -> Result<()> {
        to.write(&self.path, filled.table.to_bytes(), |_, _| None)?;
        filled.edits.save_origins(self, &filled.table)
    }

    /// Enters the grades into a copy of the roster, which keeps the edits of the previous copy.
    pub(super) fn fill(&self, uploads: &[Upload], results: &Results) -> FilledRoster {
        let matches = Matches::new(&self.roster, uploads, results);
        let (team_warnings, undecided) = matches.team_warnings();
        let edits = Edits::find(self, uploads);
        let mut messages = edits.lost.clone();
        messages.extend(
            [matches.unmatched.clone(), team_warnings, matches.spelling_warnings()].concat(),
        );
        let is_complete = messages.is_empty();
        let mut table = self.roster.table.clone();
        for (&(row, column), value) in &edits.cells {
            table.get_mut(row, column).clone_from(value);
        }
        let mut filled = FilledRoster { table, messages, is_complete, edits };
        let title = &self.column.title;
        let mut all = self.roster.student_rows.len();
        let mut entered = 0;
        let mut totals = Vec::new();
        for &row in self.column.scales.keys() {
            if let Match::Own(grade) | Match::Shared(grade, _) = matches.get(row) {
                totals.push(grade.of);
            }
        }
        // Scaled points would reward a student for leaving out a lab.
        let other_total = totals.iter().find(|of| **of != totals[0]);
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
                    if self.enter_grade(&mut filled, row, new, &own) {
                        filled.edits.cells.remove(&(row, self.column.index));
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
        filled
    }

    /// Updates a cell unless its value must stay. `own` are the values that the grader may have
    /// entered for earlier uploads. Returns whether the cell now holds the new grade.
    fn enter_grade(
        &self,
        filled: &mut FilledRoster,
        row: usize,
        new: String,
        own: &[Cell],
    ) -> bool {
        let student = self.roster.label(row);
        let old = filled.table.get(row, self.column.index).to_owned();
        let cell = Cell::parse(&old);
        let Edits { cells, are_certain, .. } = &filled.edits;
        let is_edit = cells.contains_key(&(row, self.column.index));
        let is_own = own.contains(&cell) && if is_edit { !are_certain } else { !self.keeps_grades };
        match cell {
            Cell::Empty => {}
            _ if cell == Cell::parse(&new) => return true,
            Cell::Grade(_) if self.replaces_grades || is_own => {
                filled.messages.push(format!("warning: {student} changes from {old} to {new}"));
            }
            _ => {
                let is_settled = self.keeps_grades || cell == Cell::Excused;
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
        *filled.table.get_mut(row, self.column.index) = new;
        true
    }
}

#[cfg(test)]
pub(super) mod tests;
