//! Merges the roster with the last version of its graded copy, cell by cell.
//!
//! The side that has changed a cell wins. If both have, the roster wins. The rows, and the cells that
//! identify a student, always follow the roster. A value that the grader or the instructor has
//! entered into the copy never disappears without a message.

use std::collections::{BTreeMap, BTreeSet};

use super::origins::{Labs, Origin, Origins, Place, cell_names};
use crate::grader::grade_column::{Cell, is_same};
use crate::grader::roster::{Field, Roster};

/// The next version of the copy.
pub(crate) struct GradedRoster {
    /// The roster with the merged cells. The columns that only the copy has come last.
    pub(crate) sheet: Roster,
    /// The lines to print for the instructor.
    pub(crate) messages: Vec<String>,
    /// Whether no entered value is lost, every upload has an owner, and no cell is in doubt.
    pub(crate) is_complete: bool,
    /// Whether the last version has something that the instructor may want back.
    pub(crate) needs_backup: bool,
    /// Without the hidden file, any value may be an edit, or the grader's own.
    pub(super) has_origins: bool,
    /// Whether the hidden file says nothing about the cells that identify a student.
    lacks_identities: bool,
    pub(super) labs: Labs,
    origins: BTreeMap<Place, Origin>,
}

/// A cell of the last version.
struct OldCell<'a> {
    student: String,
    heading: &'a str,
    value: &'a str,
    origin: Option<&'a Origin>,
}

pub(super) fn merge(roster: &Roster, copy: &Roster, stored: &Origins) -> GradedRoster {
    let mut merged = GradedRoster::new(roster);
    merged.labs.clone_from(&stored.labs);
    merged.has_origins = !stored.cells.is_empty();
    merged.lacks_identities = stored.lacks_identities();
    // The title follows the roster too.
    merged.needs_backup = !copy.table.title().is_subset(&roster.table.title());
    let origins = BTreeMap::from_iter(stored.cells.iter().map(|(name, origin)| (name, origin)));
    let names = cell_names(copy);
    let rows = match_rows(roster, copy);
    let mut free_columns = Vec::from_iter(roster.table.headings().iter().enumerate());
    for (at, heading) in copy.table.headings().iter().map(|it| it.trim()).enumerate() {
        let lower = heading.to_lowercase();
        let found = free_columns.iter().position(|it| it.1.trim().to_lowercase() == lower);
        let mut column = found.map(|found| free_columns.remove(found).0);
        let heading = column.map_or(heading, |column| roster.table.headings()[column].trim());
        let mut cells = Vec::new();
        for (&old_row, &row) in &rows {
            // The instructor may have respelled the copy's heading, or have changed the keys of its
            // rows with a new column such as `Email`.
            let name = &names[&(old_row, at)];
            let origin = origins.get(name).or(origins.get(&(name.0.clone(), heading.to_owned())));
            let origin = origin.or_else(|| origins.get(&(roster.key(row?), heading.to_owned())));
            let student = copy.label(old_row);
            let value = copy.table.get(old_row, at);
            cells.push((row, OldCell { student, heading, value, origin: origin.copied() }));
        }
        let was_in_roster = cells.iter().flat_map(|it| it.1.origin).any(|it| it.roster.is_some());
        let is_blank = heading.is_empty() && cells.iter().all(|it| it.1.value.is_empty());
        if column.is_none() && !was_in_roster && !is_blank {
            column = Some(merged.sheet.table.add_column(heading));
        }
        let identifies = found.is_some() && Field::from_heading(heading).is_some();
        for (row, cell) in cells {
            if row.is_some() || !identifies {
                merged.merge_cell(cell, row.zip(column), identifies);
            }
        }
    }
    merged
}

/// Returns the roster's row for each row of the copy.
fn match_rows(roster: &Roster, copy: &Roster) -> BTreeMap<usize, Option<usize>> {
    let mut free = BTreeSet::from_iter(roster.table.filled_rows().map(|it| (roster.key(it), it)));
    let mut rows = BTreeMap::new();
    for old_row in copy.table.filled_rows() {
        let key = copy.key(old_row);
        let same = free.extract_if((key.clone(), 0)..(key, usize::MAX), |_| true).next();
        rows.insert(old_row, same.map(|(_, row)| row));
    }
    for (&old_row, row) in rows.iter_mut().filter(|(_, row)| row.is_none()) {
        *row = roster.find_student(copy, old_row).filter(|it| free.remove(&(roster.key(*it), *it)));
    }
    rows
}

impl GradedRoster {
    /// Returns the first version: the roster itself.
    pub(super) fn new(roster: &Roster) -> Self {
        let mut origins = BTreeMap::new();
        for row in roster.table.filled_rows() {
            for column in 0..roster.table.headings().len() {
                origins.insert((row, column), Origin::new(Some(roster.table.get(row, column))));
            }
        }
        GradedRoster {
            sheet: roster.clone(),
            messages: Vec::new(),
            is_complete: true,
            needs_backup: false,
            has_origins: false,
            lacks_identities: false,
            labs: Labs::new(),
            origins,
        }
    }

    /// `place` is `None` if the roster no longer has the cell.
    fn merge_cell(&mut self, mut old: OldCell<'_>, place: Option<Place>, identifies: bool) {
        let mut origin = old.origin.cloned().unwrap_or(Origin::new(None));
        match old.origin.and_then(|it| it.written.as_deref()) {
            // This undoes a spreadsheet's notation.
            Some(written) if is_same(written, old.value) => old.value = written,
            _ if old.origin.is_none() && old.value.is_empty() => {}
            _ => origin.written = None,
        }
        let is_edit = origin.written.is_none();
        if !is_edit && !origin.is_graded() {
            return;
        }
        let is_imported = is_same(old.value, origin.roster_value());
        let Some(place) = place else {
            return self.report_loss(&old, "the roster has no such cell", !is_imported);
        };
        let roster = self.origin(place).roster.clone();
        let now = roster.as_deref().unwrap_or_default();
        let (mut has_changed, mut is_earlier_grade) = (false, false);
        if !is_same(origin.roster_value(), now) && !Cell::are_empty(origin.roster_value(), now) {
            let own = origin.grades.iter().position(|grade| is_same(grade, now));
            origin.grades.drain(..own.unwrap_or(origin.grades.len()));
            has_changed = own.is_none();
            is_earlier_grade = origin.grades.last().is_some_and(|latest| !is_same(latest, now));
        }
        if is_same(old.value, now) {
            // Without an origin, nothing suggests that somebody has entered this value.
            if old.origin.is_none() {
                return;
            }
        } else if has_changed || identifies {
            self.needs_backup |= now.is_empty();
            let reason = format!("the roster has {}", describe(now));
            // An edit since the last run may have restored the roster's old value.
            let is_new = old.origin.is_some_and(|it| it.written.is_some());
            let is_unknown = identifies && self.lacks_identities;
            let is_conflict = is_edit && (is_new || !is_imported) && !is_unknown;
            return self.report_loss(&old, &reason, is_conflict);
        } else if !self.sheet.table.can_encode(old.value) {
            return self.report_loss(&old, "the roster's encoding cannot hold it", true);
        } else {
            old.value.clone_into(self.sheet.table.get_mut(place.0, place.1));
            // This is either an old import, or the instructor's decision on the platform.
            if is_earlier_grade {
                self.messages.push(format!(
                    "{} keeps {} in {:?}: the roster has the earlier grade {now}",
                    old.student,
                    describe(old.value),
                    old.heading
                ));
            }
        }
        self.origins.insert(place, Origin { roster, ..origin });
    }

    /// Gives a cell the roster's value back.
    pub(super) fn revert(&mut self, (row, column): Place, reason: &str, is_conflict: bool) {
        let fresh = Origin::new(self.origin((row, column)).roster.as_deref());
        let heading = &self.sheet.table.headings()[column].clone();
        let value = &self.sheet.table.get(row, column).to_owned();
        if !is_same(value, fresh.roster_value()) {
            let old = OldCell { student: self.sheet.label(row), heading, value, origin: None };
            self.report_loss(&old, reason, is_conflict);
            self.needs_backup = true;
            fresh.roster_value().clone_into(self.sheet.table.get_mut(row, column));
        }
        self.origins.insert((row, column), fresh);
    }

    fn report_loss(&mut self, old: &OldCell<'_>, reason: &str, is_conflict: bool) {
        let OldCell { student, heading, value, .. } = old;
        if is_conflict || !value.is_empty() {
            let start = if is_conflict { "warning: " } else { "" };
            let value = describe(value);
            self.messages.push(format!("{start}{student} loses {value} in {heading:?}: {reason}"));
        }
        self.is_complete &= !is_conflict;
        self.needs_backup |= is_conflict;
    }

    pub(super) fn origin(&mut self, place: Place) -> &mut Origin {
        self.origins.entry(place).or_insert_with(|| Origin::new(None))
    }

    /// Returns the contents of the hidden file.
    pub(crate) fn hidden_file(&self) -> Vec<u8> {
        let mut cells = Vec::new();
        for (place, name) in cell_names(&self.sheet) {
            cells.push((name, self.origins.get(&place).cloned().unwrap_or(Origin::new(None))));
        }
        serde_json::to_vec(&Origins::new(self.labs.clone(), cells)).expect("all keys are texts")
    }
}

fn describe(value: &str) -> &str {
    if value.is_empty() { "an empty cell" } else { value }
}
