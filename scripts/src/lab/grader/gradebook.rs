//! The copy of a roster with the grades filled in, which the instructor imports.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use printing::{error_line, escaped_name};

use super::results::Grade;
use super::roster::{Field, Owner, Roster};
use super::table::{Table, folded};
use super::uploads::Upload;
use crate::backup::Writer;
use crate::files::cannot;
use crate::lab::options::Files;

/// What Blackboard writes between the name of a column and its maximum, in lower case.
const TOTAL: &str = " [total pts:";

#[derive(Debug)]
pub(super) struct Gradebook {
    pub(super) roster: Roster,
    /// Where the copy goes.
    pub(super) path: PathBuf,
    column: usize,
    /// The scale of each student's row.
    scales: BTreeMap<usize, Scale>,
}

impl Gradebook {
    /// Reads and checks the file of `--roster`, if there is one.
    pub(super) fn open(files: &Files) -> Result<Option<Self>> {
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
        let gradebook = Self::read(source, files.column.as_deref(), path);
        gradebook.map(Some).with_context(|| cannot("use the roster", source))
    }

    fn read(source: &Path, name: Option<&str>, path: PathBuf) -> Result<Self> {
        let mut roster = Roster::read(source)?;
        let column = find_or_add_column(&mut roster, name)?;
        let mut scales = BTreeMap::new();
        for &row in &roster.students {
            scales.insert(row, Scale::new(&maximum(&roster, row, column), &roster.table)?);
        }
        Ok(Gradebook { roster, path, column, scales })
    }

    /// Writes the copy, and lists the students whose cell stays as it is. Returns whether all
    /// uploads have reached their students.
    pub(super) fn write(
        &self,
        to: &mut Writer,
        uploads: &[Upload],
        successors: &[Vec<Option<usize>>],
    ) -> Result<bool> {
        let (mut counting, mut is_complete) = self.assign(uploads, successors);
        let mut table = self.roster.table.clone();
        let mut totals = Vec::new();
        for (&row, scale) in &self.scales {
            let own = counting.remove(&row).unwrap_or_default();
            let own = Vec::from_iter(own.into_iter().map(|at| &uploads[at]));
            let names = Vec::from_iter(own.iter().map(|it| it.label())).join(" and ");
            let reason = match own[..] {
                [Upload { result: Ok(grade), .. }] => {
                    *table.get_mut(row, self.column) = scale.format(grade);
                    totals.push(grade.of);
                    continue;
                }
                [] => "no upload".to_owned(),
                _ if own.iter().any(|it| it.result.is_err()) => names,
                _ => format!("the order of {names} is unknown: add --same EARLIER LATER"),
            };
            is_complete &= own.is_empty();
            error_line!("warning: {} keeps the old value: {reason}", self.roster.label(row));
        }
        if let Some(other) = totals.iter().find(|of| **of != totals[0]) {
            error_line!(
                "warning: some grades are out of {} points and others out of {other}: grade again, \
                 and name the labs that count",
                totals[0]
            );
            is_complete = false;
        }
        to.write(&self.path, table.to_bytes(), |_, _| None)?;
        let path = escaped_name(&self.path);
        error_line!("{path} has the grades of {} of {} students", totals.len(), self.scales.len());
        Ok(is_complete)
    }

    /// Returns the uploads that count for each row, and whether all have an owner.
    fn assign(
        &self,
        uploads: &[Upload],
        successors: &[Vec<Option<usize>>],
    ) -> (BTreeMap<usize, BTreeSet<usize>>, bool) {
        let mut counting: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
        let mut unowned = Vec::new();
        for (at, owners) in self.roster.owners(uploads).into_iter().enumerate() {
            for (member, (owner, successor)) in owners.into_iter().zip(&successors[at]).enumerate()
            {
                let mut rows = BTreeSet::new();
                match owner {
                    Owner::Student(row, _) => rows = [row].into(),
                    Owner::Team(team) => rows = team,
                    _ if successor.is_some() => {}
                    Owner::Missing => unowned.push((at, member, "nobody".to_owned())),
                    Owner::Ambiguous(all) => {
                        let labels =
                            Vec::from_iter(all.into_iter().map(|it| self.roster.label(it)));
                        unowned.push((at, member, labels.join(" and also ")));
                    }
                }
                for row in rows {
                    counting.entry(row).or_default().insert(successor.unwrap_or(at));
                }
            }
        }
        // With `--same`, an upload takes the owner of the one that it replaces.
        let owned = BTreeSet::from_iter(counting.values().flatten());
        unowned.retain(|(at, ..)| uploads[*at].students.len() > 1 || !owned.contains(at));
        for (at, member, matches) in &unowned {
            let upload = &uploads[*at];
            let who = upload.member(*member).unwrap_or("its owner");
            error_line!("warning: {}: {who} matches {} in the roster", upload.label(), matches);
        }
        (counting, unowned.is_empty())
    }
}

/// Only a plain roster gets a new column: a platform would make an assignment of a typing error.
fn find_or_add_column(roster: &mut Roster, name: Option<&str>) -> Result<usize> {
    let table = &mut roster.table;
    let headings = Vec::from_iter(table.headings().iter().map(|it| it.trim().to_lowercase()));
    let mut found = Vec::from_iter(0..headings.len());
    found.retain(|at| match name {
        Some(name) => {
            [&*headings[*at], title(&headings[*at])].contains(&&*name.trim().to_lowercase())
        }
        None => ["grade", "points", "score", "totalscore"].contains(&&*folded(&headings[*at])),
    });
    let has_scale = ["identifier", "scale"].iter().all(|word| headings.iter().any(|it| it == word));
    ensure!(!has_scale, "the assignment has a scale: set its grade type to points");
    let is_export = roster.points_possible.is_some()
        || headings.iter().any(|it| it.contains(TOTAL) || maximum_of(it).is_some());
    match found[..] {
        [column] if Field::of(&headings[column]).is_none() => Ok(column),
        [] if !is_export => {
            for row in table.header..table.rows.len() {
                table.get_mut(row, headings.len()).clear();
            }
            let name = name.unwrap_or("Grade");
            error_line!("the roster has no column {name:?}, so its copy gets one");
            table.get_mut(table.header, headings.len()).push_str(name);
            Ok(headings.len())
        }
        _ => {
            let others =
                Vec::from_iter(table.headings().iter().filter(|it| Field::of(it).is_none()));
            bail!("--column must name exactly one of {others:?}")
        }
    }
}

/// Returns a heading without what Blackboard or Canvas appends to the name of an assignment.
fn title(heading: &str) -> &str {
    let of_canvas = heading.rsplit_once(" (").filter(|(_, id)| folded(id).parse::<u64>().is_ok());
    heading.split_once(TOTAL).or(of_canvas).map_or(heading, |(title, _)| title)
}

/// If a column has maximums, returns their assignment, which is empty in a file with only one.
fn maximum_of(heading: &str) -> Option<String> {
    let heading = folded(heading);
    heading.strip_suffix("maxpoints").or(heading.strip_suffix("maximumgrade")).map(str::to_owned)
}

/// Returns the maximum of a cell as the file has it, or an empty text.
fn maximum(Roster { table, points_possible, .. }: &Roster, row: usize, column: usize) -> String {
    let heading = table.headings()[column].to_lowercase();
    if let Some(row) = points_possible {
        return table.get(*row, column).to_owned();
    }
    if let Some((_, rest)) = heading.split_once(TOTAL) {
        return rest.trim().split([' ', ']']).next().unwrap_or_default().to_owned();
    }
    let is_own = |assignment: String| assignment.is_empty() || assignment == folded(&heading);
    let at = table.headings().iter().position(|it| maximum_of(it).is_some_and(is_own));
    at.map_or("", |at| table.get(row, at)).to_owned()
}

/// How points become the text of a cell.
#[derive(Debug)]
struct Scale {
    maximum: Option<f64>,
    decimal_mark: &'static str,
}

impl Scale {
    fn new(text: &str, table: &Table) -> Result<Self> {
        // With both marks, the first separates the thousands.
        let text = match (text.find(','), text.find('.')) {
            (Some(comma), Some(dot)) => text.replace(if comma < dot { ',' } else { '.' }, ""),
            _ => text.to_owned(),
        };
        let number = text.replace(',', ".").parse().ok().filter(|it| (0.0..1e9).contains(it));
        let may_be_thousands = text.split_once(',').is_some_and(|(_, digits)| digits.len() == 3);
        if !text.is_empty() && number.is_none() || may_be_thousands {
            bail!("the maximum of the grade column is {text:?}, not a number such as 100 or 12.5");
        }
        let has_comma = text.contains(',') || table.delimiter == b';' && !text.contains('.');
        let decimal_mark = if has_comma { "," } else { "." };
        Ok(Scale { maximum: number.filter(|it| *it > 0.0), decimal_mark })
    }

    fn format(&self, Grade { points, of, .. }: &Grade) -> String {
        let points = match self.maximum {
            Some(maximum) if *of > 0.0 => {
                ((points * maximum * 100.0 / of).round() / 100.0).min(maximum)
            }
            _ => *points,
        };
        points.to_string().replace('.', self.decimal_mark)
    }
}

#[cfg(test)]
mod tests;
