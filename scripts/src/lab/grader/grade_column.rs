//! Finds the grade column of a roster, determines its scale, and parses its cells.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use printing::error_line;

use super::csv_table::{Table, normalize};
use super::results::Grade;
use super::roster::{Field, Roster};

/// What these platforms write between the name of a column and its maximum, in lower case.
const BLACKBOARD_MARKER: &str = " [total pts:";
const BRIGHTSPACE_MARKER: &str = " points grade <numeric maxpoints:";

/// The normalized headings of the grade column if `--column` is absent.
const DEFAULT_GRADE_HEADINGS: [&str; 4] = ["grade", "points", "score", "totalscore"];

/// The normalized headings of columns that cannot have a maximum.
const TEXT_HEADINGS: [&str; 6] = ["section", "status", "comment", "comments", "notes", "feedback"];

/// Normalized headings that identify a platform's file even if it has no maximum.
const PLATFORM_HEADINGS: [&str; 7] = [
    "sisuserid",
    "sisloginid",
    "submissionid",
    "lastaccess",
    "lastmodifiedgrade",
    "lastdownloadedfromthiscourse",
    "endoflineindicator",
];

/// What platforms write into a cell that has no grade, in lower case.
const NO_GRADE_VALUES: [&str; 8] =
    ["", "-", "--", "needs grading", "needs marking", "in progress", "not graded", "ungraded"];

#[derive(Debug)]
pub(super) struct Column {
    pub(super) index: usize,
    pub(super) title: String,
    /// The scale of each student's row, or why it is unclear.
    pub(super) scales: BTreeMap<usize, Result<Scale, &'static str>>,
}

impl Column {
    /// Finds the column, or adds it to a plain roster.
    pub(super) fn new(roster: &mut Roster, name: Option<&str>) -> Result<Self> {
        let headings = roster.table.headings();
        let width = headings.len();
        let has_maximums = roster.max_points_row.is_some()
            || headings.iter().any(|it| split_heading(it).is_some() || assignment_of(it).is_some());
        let is_canvas = headings[0] == "Student" && headings.iter().any(|it| title(it) != it);
        // Blackboard translates its headings, but always appends the column's number.
        let is_export = has_maximums
            || headings.iter().any(|it| it.contains("] |") || it.ends_with(" (Percentage)"))
            || is_canvas
            || headings.iter().any(|it| PLATFORM_HEADINGS.contains(&&*normalize(it)));
        // A platform would turn a mistyped name into a new assignment.
        let index = find_or_add(&mut roster.table, name, !has_maximums)?;
        let mut scales = BTreeMap::new();
        for &row in &roster.student_rows {
            let (text, display) = cell_max_points(roster, row, index);
            let scale = Scale::new(text, &roster.table)?;
            let checked = match (scale.maximum, &*display.to_lowercase()) {
                (None, _) if is_export && index < width => Err("the roster gives no maximum"),
                // Blackboard's manual does not say whether it imports points or percentages.
                (_, "" | "score") | (Some(100.0), "percentage") => Ok(scale),
                _ => Err("set its primary display to Score, and download it again"),
            };
            scales.insert(row, checked);
        }
        Ok(Column { index, title: title(roster.table.headings()[index].trim()).to_owned(), scales })
    }
}

fn find_or_add(table: &mut Table, name: Option<&str>, may_add: bool) -> Result<usize> {
    let headings = Vec::from_iter(table.headings().iter().map(|it| it.trim().to_lowercase()));
    let mut found = Vec::from_iter(0..headings.len());
    found.retain(|at| match name {
        Some(name) => {
            [&*headings[*at], title(&headings[*at])].contains(&&*name.trim().to_lowercase())
        }
        None => DEFAULT_GRADE_HEADINGS.contains(&&*normalize(&headings[*at])),
    });
    let has_scale = ["identifier", "scale"].iter().all(|word| headings.iter().any(|it| it == word));
    ensure!(!has_scale, "the assignment has a scale: set its grade type to points");
    match found[..] {
        [column] if Field::from_heading(&headings[column]).is_none() => Ok(column),
        [] if may_add => {
            for row in table.header..table.rows.len() {
                table.get_mut(row, headings.len()).clear();
            }
            let name = name.unwrap_or("Grade");
            error_line!("the roster has no column {name:?}, so its copy gets one");
            table.get_mut(table.header, headings.len()).push_str(name);
            Ok(headings.len())
        }
        _ => {
            let others = Vec::from_iter(
                table.headings().iter().filter(|it| Field::from_heading(it).is_none()),
            );
            bail!("--column must name exactly one of {others:?}")
        }
    }
}

/// Splits a heading that contains a maximum into title, maximum and Blackboard's display format.
fn split_heading(heading: &str) -> Option<[&str; 3]> {
    let lower = heading.to_ascii_lowercase();
    let (at, marker) = [BLACKBOARD_MARKER, BRIGHTSPACE_MARKER]
        .iter()
        .find_map(|it| Some((lower.find(it)?, it)))?;
    let rest = heading[at + marker.len()..].split([']', '>']).next()?.trim();
    let (maximum, display) = rest.split_once(' ').unwrap_or((rest, ""));
    Some([&heading[..at], maximum, if *marker == BLACKBOARD_MARKER { display } else { "" }])
}

/// Returns a heading without what a platform appends to the name of an assignment.
fn title(heading: &str) -> &str {
    match (split_heading(heading), heading.rsplit_once(" (")) {
        (Some([title, ..]), _) => title,
        (_, Some((title, id))) if normalize(id).parse::<u64>().is_ok() => title,
        _ => heading,
    }
}

/// Returns the assignment in a "max points" heading. It is empty in a single-assignment file.
fn assignment_of(heading: &str) -> Option<String> {
    let heading = normalize(heading);
    heading.strip_suffix("maxpoints").or(heading.strip_suffix("maximumgrade")).map(str::to_owned)
}

/// Returns the maximum of a cell and its display format. Both may be empty.
fn cell_max_points(
    Roster { table, max_points_row, .. }: &Roster,
    row: usize,
    column: usize,
) -> (&str, &str) {
    match (max_points_row, split_heading(&table.headings()[column])) {
        (Some(row), _) => (table.get(*row, column), ""),
        (_, Some([_, maximum, display])) => (maximum, display),
        _ => match max_points_column(table.headings(), column) {
            Some(at) => (table.get(row, at), ""),
            None => (bracketed_maximum(&table.headings()[column]).unwrap_or(""), ""),
        },
    }
}

/// Returns the number in a heading such as Sakai's `Lab 2 [100]`.
fn bracketed_maximum(heading: &str) -> Option<&str> {
    let (_, text) = heading.trim().strip_suffix(']')?.rsplit_once('[')?;
    parse_number(text).map(|_| text)
}

/// Finds the maximums of a grade column, unless they could belong to a different one.
fn max_points_column(headings: &[String], column: usize) -> Option<usize> {
    let name = normalize(&headings[column]);
    let is_named = headings.iter().any(|it| assignment_of(it).as_ref() == Some(&name));
    let assignment = if is_named { &name } else { "" };
    let mut found = Vec::from_iter(0..headings.len());
    found.retain(|at| assignment_of(&headings[*at]).as_deref() == Some(assignment));
    if found.contains(&(column + 1)) {
        return Some(column + 1);
    }
    let [only] = found[..] else { return None };
    let is_own = match headings[..only].last() {
        Some(before) if is_named => normalize(before) != name,
        Some(before) => {
            Field::from_heading(before).is_some()
                || TEXT_HEADINGS.contains(&&*normalize(before))
                || DEFAULT_GRADE_HEADINGS.contains(&&*name)
        }
        None => true,
    };
    is_own.then_some(only)
}

/// How points become the text of a cell.
#[derive(Debug)]
pub(super) struct Scale {
    pub(super) maximum: Option<f64>,
    decimal_mark: &'static str,
}

impl Scale {
    fn new(text: &str, table: &Table) -> Result<Self> {
        let text = strip_separators(text);
        let number = parse_number(&text).filter(|it| (0.0..1e9).contains(it));
        let may_be_thousands = text.split_once(',').is_some_and(|(_, digits)| digits.len() == 3);
        if !text.is_empty() && number.is_none() || may_be_thousands {
            bail!("the maximum of the grade column is {text:?}, not a number such as 100 or 12.5");
        }
        let has_comma = text.contains(',') || table.delimiter == b';' && !text.contains('.');
        let decimal_mark = if has_comma { "," } else { "." };
        Ok(Scale { maximum: number.filter(|it| *it > 0.0), decimal_mark })
    }

    pub(super) fn format(&self, Grade { points, of, .. }: &Grade) -> String {
        let points = match self.maximum {
            Some(maximum) if *of > 0.0 => {
                ((points * maximum * 100.0 / of).round() / 100.0).min(maximum)
            }
            _ => *points,
        };
        points.to_string().replace('.', self.decimal_mark)
    }
}

/// What a cell of the grade column holds.
#[derive(PartialEq)]
pub(super) enum Cell {
    Empty,
    Grade(f64),
    Excused,
    Text,
}

impl Cell {
    pub(super) fn parse(text: &str) -> Self {
        let text = text.to_lowercase();
        // After a new attempt, Blackboard writes an existing grade as `Needs Grading(80.00)`.
        let value = match text.split_once('(') {
            Some((status, rest)) if NO_GRADE_VALUES.contains(&status.trim()) => {
                rest.trim_end_matches(')')
            }
            _ => &text,
        };
        match value {
            "ex" | "excused" | "exempt" => Cell::Excused,
            _ if NO_GRADE_VALUES.contains(&value) => Cell::Empty,
            _ => parse_number(value).map_or(Cell::Text, Cell::Grade),
        }
    }
}

fn parse_number(text: &str) -> Option<f64> {
    strip_separators(text).replace(',', ".").parse().ok().filter(|it: &f64| it.is_finite())
}

/// If a number has both a comma and a dot, removes the first, which separates the thousands.
fn strip_separators(text: &str) -> String {
    match (text.find(','), text.find('.')) {
        (Some(comma), Some(dot)) => text.replace(if comma < dot { ',' } else { '.' }, ""),
        _ => text.to_owned(),
    }
}
