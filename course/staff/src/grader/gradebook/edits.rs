//! Finds the cells that somebody has edited in the gradebook since the grader wrote it.
//!
//! A cell that differs from its new value may be an edit, but it may also be an outdated grade, or
//! come from an outdated roster. So a hidden file beside the gradebook records the origin of each cell.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use printing::escaped_name;
use serde::{Deserialize, Serialize};
use toolbox::files::is_regular_file;

use super::Gradebook;
use crate::grader::csv_table::Table;
use crate::grader::grade_column::Cell;
use crate::grader::report::write_file;
use crate::grader::roster::{Field, Roster};
use crate::grader::uploads::Upload;

/// The [key](Roster::key) of a student, and the heading of a column.
type CellName = (String, String);

/// The hidden file.
#[derive(Default, Serialize, Deserialize)]
struct Origins {
    /// The parts that the grades are for.
    parts: BTreeSet<String>,
    cells: Vec<(CellName, Origin)>,
}

/// A cell's entry in the hidden file.
#[derive(Serialize, Deserialize)]
struct Origin {
    /// What the roster had.
    roster: String,
    /// What the grader wrote. `None` if it kept an edit.
    written: Option<String>,
}

impl Origin {
    /// Returns whether the roster can have this value although nobody has entered it since. The
    /// instructor may have imported the grader's value, and downloaded the roster again.
    fn explains(&self, value: &str) -> bool {
        is_same(&self.roster, value) || self.written.as_ref().is_some_and(|it| is_same(it, value))
    }
}

#[derive(Default)]
pub(super) struct Edits {
    /// The edited values, by their row and column in the roster.
    pub(super) cells: BTreeMap<(usize, usize), String>,
    /// Without the hidden file, any value may be an edit, or the grader's own.
    pub(super) are_certain: bool,
    /// A warning for each edit that has no place in the new gradebook.
    pub(super) lost: Vec<String>,
    /// The parts that the new gradebook is for.
    parts: BTreeSet<String>,
}

impl Edits {
    pub(super) fn find(gradebook: &Gradebook, uploads: &[Upload]) -> Self {
        let Gradebook { roster, path, column, .. } = gradebook;
        let tests = uploads.iter().flat_map(|upload| &upload.result).flat_map(|grade| &grade.tests);
        let parts = tests.map(|test| test.part.clone()).collect();
        let mut edits = Edits { parts, ..Edits::default() };
        if !fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0) {
            return edits;
        }
        let name = escaped_name(path);
        let copy = match Roster::read(path) {
            Ok(copy) => copy,
            Err(error) => {
                edits.lost.push(format!("warning: cannot keep the edits of {name}: {error:#}"));
                return edits;
            }
        };
        let stored = fs::read(origins_path(path)).unwrap_or_default();
        let Origins { parts, cells } = serde_json::from_slice(&stored).unwrap_or_default();
        // One roster with a column `Grade` may serve for lab after lab.
        let is_other_lab =
            !parts.is_empty() && !edits.parts.is_empty() && parts.is_disjoint(&edits.parts);
        let origins = BTreeMap::from_iter(cells);
        edits.are_certain = !origins.is_empty();
        let places = named_cells(roster);
        let grade_heading = roster.table.headings()[column.index].trim();
        for (cell, (row, at)) in named_cells(&copy) {
            let value = copy.table.get(row, at);
            let origin = origins.get(&cell);
            let is_edited = match origin {
                Some(origin) => !origin.written.as_ref().is_some_and(|it| is_same(it, value)),
                None => cell.1 == grade_heading,
            };
            if !is_edited || Cell::parse(value) == Cell::Empty {
                continue;
            }
            let reason =
                match places.get(&cell).map(|&(row, at)| (row, at, roster.table.get(row, at))) {
                    None => "the roster has no such cell".to_owned(),
                    Some((.., now)) if is_same(now, value) => continue,
                    Some(_) if is_other_lab && cell.1 == grade_heading => {
                        "it is the grade of a different lab".to_owned()
                    }
                    Some((.., now))
                        if Cell::parse(now) != Cell::Empty
                            && !origin.is_some_and(|it| it.explains(now)) =>
                    {
                        format!("the roster now has {now}")
                    }
                    Some((row, at, _)) => {
                        edits.cells.insert((row, at), value.to_owned());
                        continue;
                    }
                };
            let student = copy.label(row);
            let heading = cell.1;
            edits.lost.push(format!(
                "warning: {student} loses {value} in {heading:?} of {name}: {reason}"
            ));
        }
        edits
    }

    /// Writes the hidden file for a gradebook that has these edits.
    pub(super) fn save_origins(&self, gradebook: &Gradebook, filled: &Table) -> Result<()> {
        if !is_regular_file(&gradebook.path) {
            return Ok(());
        }
        let mut origins = Origins { parts: self.parts.clone(), cells: Vec::new() };
        for (cell, (row, at)) in named_cells(&gradebook.roster) {
            let roster = gradebook.roster.table.get(row, at).to_owned();
            let written =
                (!self.cells.contains_key(&(row, at))).then(|| filled.get(row, at).into());
            origins.cells.push((cell, Origin { roster, written }));
        }
        write_file(&origins_path(&gradebook.path), &serde_json::to_vec(&origins)?)
    }
}

fn origins_path(gradebook: &Path) -> PathBuf {
    let name = gradebook.file_name().unwrap_or_default().to_string_lossy();
    gradebook.with_file_name(format!(".{name}.json"))
}

/// Returns the row and the column of each cell that does not identify its student. Names are stable
/// when somebody sorts the rows or deletes a column.
fn named_cells(roster: &Roster) -> BTreeMap<CellName, (usize, usize)> {
    let mut cells = BTreeMap::new();
    for (at, heading) in roster.table.headings().iter().enumerate() {
        for &row in roster.student_rows.iter().filter(|_| Field::from_heading(heading).is_none()) {
            let mut name = (roster.key(row), heading.trim().to_owned());
            // Several rows or columns may have the same name. Then their order decides.
            while cells.contains_key(&name) {
                name.0.push('+');
            }
            cells.insert(name, (row, at));
        }
    }
    cells
}

/// A spreadsheet may save `12.50` as `12.5` or `12,5`.
fn is_same(one: &str, other: &str) -> bool {
    let cell = Cell::parse(one);
    one == other || cell != Cell::Text && cell == Cell::parse(other)
}
