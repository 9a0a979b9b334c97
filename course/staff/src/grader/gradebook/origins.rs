//! Defines the hidden file beside the graded roster, which records the origin of each cell.
//!
//! If a cell differs between the roster and its copy, only this file tells which side has changed it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use crate::grader::grade_column::is_same;
use crate::grader::roster::Roster;

const FORMAT_VERSION: u32 = 1;

/// The row and the column of a cell.
pub(super) type Place = (usize, usize);

/// The [key](Roster::key) of a row, and the heading of a column.
pub(super) type CellName = (String, String);

/// For each column with grades, the parts that they are for.
pub(super) type Labs = BTreeMap<String, BTreeSet<String>>;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Origins {
    #[serde(default)]
    format: u32,
    #[serde(default)]
    pub(super) labs: Labs,
    /// Earlier releases have this instead of `format` and `labs`.
    #[serde(skip_serializing)]
    parts: Option<BTreeSet<String>>,
    pub(super) cells: Vec<(CellName, Origin)>,
}

/// The state of a cell when the grader wrote the copy.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Origin {
    /// What the roster had. `None` if it lacked the column.
    pub(super) roster: Option<String>,
    /// What the grader wrote. `None` if it kept an edit.
    pub(super) written: Option<String>,
    /// The grader's own grades that an import may still bring into the roster, the latest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) grades: Vec<String>,
    /// The upload that has earned the latest grade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) upload: Option<String>,
}

impl Origin {
    /// Returns the origin of a cell that nobody has changed in the copy.
    pub(super) fn new(roster: Option<&str>) -> Self {
        let written = Some(roster.unwrap_or_default().to_owned());
        Origin { roster: roster.map(str::to_owned), written, grades: Vec::new(), upload: None }
    }

    pub(super) fn roster_value(&self) -> &str {
        self.roster.as_deref().unwrap_or_default()
    }

    /// Returns whether the copy has the grader's own grade.
    pub(super) fn is_graded(&self) -> bool {
        self.written
            .as_ref()
            .zip(self.grades.last())
            .is_some_and(|(one, other)| is_same(one, other))
    }

    /// Returns whether the copy has the grader's own grade, and the roster lacks it.
    pub(super) fn awaits_import(&self) -> bool {
        self.is_graded()
            && !self.written.as_ref().is_some_and(|it| is_same(it, self.roster_value()))
    }
}

impl Origins {
    pub(super) fn new(labs: Labs, cells: Vec<(CellName, Origin)>) -> Self {
        Origins { format: FORMAT_VERSION, labs, parts: None, cells }
    }

    pub(super) fn parse(text: &[u8]) -> Result<Self> {
        let mut origins: Self = serde_json::from_slice(text)?;
        ensure!(origins.format <= FORMAT_VERSION, "it is from a later release");
        if let Some(parts) = origins.parts.clone() {
            origins.migrate(&parts);
        }
        Ok(origins)
    }

    /// Returns whether the file is from a release that left out the cells that identify a student.
    pub(super) fn lacks_identities(&self) -> bool {
        self.parts.is_some()
    }

    /// An earlier release does not say which column it has graded, or whether it has added that
    /// column. So this takes each column that differs from the roster for such a column.
    /// An edit may be left from any lab, so it does not show which one a column is for.
    fn migrate(&mut self, parts: &BTreeSet<String>) {
        let mut changed = BTreeSet::new();
        for ((_, heading), origin) in &mut self.cells {
            if origin.written != origin.roster {
                changed.insert(heading.clone());
                if let Some(grade) = &origin.written {
                    origin.grades.push(grade.clone());
                    self.labs.insert(heading.clone(), parts.clone());
                }
            }
        }
        for ((_, heading), origin) in &mut self.cells {
            origin.roster.take_if(|value| value.is_empty() && changed.contains(heading));
        }
    }
}

/// Returns the name of each cell. It is stable when somebody sorts the rows or deletes a column.
pub(super) fn cell_names(roster: &Roster) -> BTreeMap<Place, CellName> {
    let keys = Vec::from_iter(roster.table.filled_rows().map(|row| (row, roster.key(row))));
    let mut names = BTreeMap::new();
    let mut taken = BTreeSet::new();
    for (column, heading) in roster.table.headings().iter().enumerate() {
        for (row, key) in &keys {
            let mut name = (key.clone(), heading.trim().to_owned());
            // Several rows or columns may have the same name. Then their order decides.
            while !taken.insert(name.clone()) {
                name.0.push('+');
            }
            names.insert((*row, column), name);
        }
    }
    names
}
