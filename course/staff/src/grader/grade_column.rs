//! Finds the grade column of a roster, determines its scale, and parses its cells.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};

use super::csv_table::{Table, composed, normalize};
use super::results::Grade;
use super::roster::{Field, Roster};

/// What these platforms write between the name of a column and its maximum, in lower case.
const BLACKBOARD_MARKER: &str = " [total pts:";
const BRIGHTSPACE_MARKER: &str = " points grade <numeric maxpoints:";

/// The normalized headings of the grade column if `--column` is absent.
const DEFAULT_GRADE_HEADINGS: [&str; 4] = ["grade", "points", "score", "totalscore"];

/// The normalized headings of columns that cannot have a maximum.
const TEXT_HEADINGS: [&str; 8] =
    ["section", "status", "comment", "comments", "notes", "feedback", "githubid", "role"];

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
    /// The message that the column is new.
    pub(super) note: Option<String>,
}

impl Column {
    /// Finds the column, or adds it to a plain roster. Only the first `width` columns are in the
    /// instructor's file.
    pub(super) fn new(roster: &mut Roster, width: usize, name: Option<&str>) -> Result<Self> {
        let headings = roster.table.headings();
        let needs_maximum = has_platform_maximums(roster) || has_platform_headings(headings);
        let new_name = name.unwrap_or("Grade");
        // A column that only the copy has must not hide one that the platform imports.
        let found = match find(&headings[..width], name)? {
            None => find(&headings[width..], Some(new_name))?.map(|at| width + at),
            found => found,
        };
        let (index, note) = match found {
            Some(index) => (index, None),
            None => add(roster, new_name).map(|(index, note)| (index, Some(note)))?,
        };
        let heading = roster.table.headings()[index].trim();
        ensure!(
            assignment_of(heading).is_none(),
            "the column {heading:?} is for maximums: --column must name a column for the grades"
        );
        // A new column has no maximum, unless it takes over a column `Max Points`.
        let may_have_maximum =
            index < width || max_points_column(roster.table.headings(), index).is_some();
        let mut scales = BTreeMap::new();
        for &row in &roster.student_rows {
            let (text, display) = cell_max_points(roster, row, index);
            let scale = Scale::new(text, &roster.table)?;
            let checked = match (scale.maximum, &*display.to_lowercase()) {
                (None, _) if needs_maximum && may_have_maximum => {
                    Err("the roster gives no maximum")
                }
                // Blackboard's manual does not say whether it imports points or percentages.
                (_, "" | "score") | (Some(100.0), "percentage") => Ok(scale),
                _ => Err("set its primary display to Score, and download it again"),
            };
            scales.insert(row, checked);
        }
        Ok(Column { index, title: title(heading).to_owned(), scales, note })
    }
}

/// Returns whether the roster gives a maximum in another way than as `Lab 2 [100]`.
fn has_platform_maximums(roster: &Roster) -> bool {
    let mut headings = roster.table.headings().iter();
    roster.max_points_row.is_some()
        || headings.any(|it| split_heading(it).is_some() || assignment_of(it).is_some())
}

fn has_platform_headings(headings: &[String]) -> bool {
    headings.iter().any(|it| {
        let is_canvas = headings[0] == "Student" && it.ends_with(')') && title(it) != it;
        // Blackboard translates its headings, but always appends the column's number.
        let is_blackboard = it.contains("] |");
        // Moodle's course gradebook has headings such as `Assignment: Lab 2 (Real)`.
        let is_moodle = it.ends_with(" (Real)") || it.ends_with(" (Percentage)");
        is_canvas || is_blackboard || is_moodle || PLATFORM_HEADINGS.contains(&&*normalize(it))
    })
}

/// Finds the column with this heading, or else with this title.
fn find(headings: &[String], name: Option<&str>) -> Result<Option<usize>> {
    let lower = Vec::from_iter(headings.iter().map(|it| it.trim().to_lowercase()));
    let has_scale = ["identifier", "scale"].iter().all(|word| lower.iter().any(|it| it == word));
    ensure!(!has_scale, "the assignment has a scale: set its grade type to points");
    let is_wanted = |text: &str| match name {
        Some(name) => text == name.trim().to_lowercase(),
        None => DEFAULT_GRADE_HEADINGS.contains(&&*normalize(text)),
    };
    let mut found = Vec::from_iter((0..lower.len()).filter(|at| is_wanted(&lower[*at])));
    if found.is_empty() {
        for (at, heading) in lower.iter().enumerate() {
            // On a platform, an assignment that is called `Points` is not the default.
            if is_wanted(title(heading)) && (name.is_some() || split_brackets(heading).is_some()) {
                found.push(at);
            }
        }
    }
    match found[..] {
        [] => Ok(None),
        [column] if Field::from_heading(&lower[column]).is_none() => Ok(Some(column)),
        _ => bail!("--column must name exactly one of {:?}", choices(headings)),
    }
}

/// Adds a column, unless its name may be a mistake. A platform would import it as a new assignment.
/// Returns its index, and a message.
fn add(roster: &mut Roster, name: &str) -> Result<(usize, String)> {
    let headings = roster.table.headings();
    let mut similar = choices(headings);
    similar.retain(|heading| words(heading).contains(&words(title(name))));
    if has_platform_headings(headings) && !similar.is_empty() {
        bail!("it has no column {name:?}: --column must name exactly one of {similar:?}");
    }
    // A platform that has its own place for maximums would not read the one in `Lab 2 [100]`.
    let has_own_maximum = split_brackets(name).is_some() && !has_platform_maximums(roster);
    ensure!(
        has_own_maximum || !has_other_maximums(roster),
        "it has no column {name:?}: add an empty one, or --column must name exactly one of {:?}",
        choices(headings)
    );
    let mut message = format!("the roster has no column {name:?}, so its copy gets one");
    if !similar.is_empty() {
        message += &format!("; to fill one of {similar:?} instead, name it with --column");
    }
    Ok((roster.table.add_column(name), message))
}

/// Returns whether the roster has a maximum for an existing column. In `ID,Name,Max Points`, the
/// maximum has no column yet.
fn has_other_maximums(roster: &Roster) -> bool {
    let headings = roster.table.headings();
    let has_grades = headings.iter().any(|it| DEFAULT_GRADE_HEADINGS.contains(&&*normalize(it)));
    for (at, heading) in headings.iter().enumerate() {
        let is_taken = match assignment_of(heading).as_deref() {
            Some("") => has_grades || !headings[..at].last().is_none_or(|it| is_text(it)),
            Some(_) => true,
            None => split_heading(heading).is_some() || split_brackets(heading).is_some(),
        };
        if is_taken {
            return true;
        }
    }
    roster.max_points_row.is_some()
}

/// Returns whether a column cannot have a maximum.
fn is_text(heading: &str) -> bool {
    Field::from_heading(heading).is_some() || TEXT_HEADINGS.contains(&&*normalize(heading))
}

/// Returns the headings that `--column` may name.
fn choices(headings: &[String]) -> Vec<&String> {
    let is_choice = |it: &&String| Field::from_heading(it).is_none() && assignment_of(it).is_none();
    headings.iter().filter(is_choice).collect()
}

/// Returns the words in lower case, each between spaces, so that `Lab 20` does not contain `Lab 2`.
fn words(text: &str) -> String {
    let spaced = text.to_lowercase().replace(|it: char| !it.is_alphanumeric(), " ");
    spaced.split_whitespace().fold(" ".to_owned(), |all, word| all + word + " ")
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
        _ => split_brackets(heading).map_or(heading, |it| it.0),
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
            None => (split_brackets(&table.headings()[column]).map_or("", |it| it.1), ""),
        },
    }
}

/// Splits a heading such as Sakai's `Lab 2 [100]` into title and maximum.
fn split_brackets(heading: &str) -> Option<(&str, &str)> {
    let (title, maximum) = heading.trim().strip_suffix(']')?.rsplit_once('[')?;
    parse_number(maximum).map(|_| (title.trim_end(), maximum))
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
        Some(before) => is_text(before) || DEFAULT_GRADE_HEADINGS.contains(&&*name),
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

    pub(super) fn are_empty(one: &str, other: &str) -> bool {
        Cell::parse(one) == Cell::Empty && Cell::parse(other) == Cell::Empty
    }
}

/// Returns whether two cells have the same value. A spreadsheet may save `12.50` as `12.5` or `12,5`.
pub(super) fn is_same(one: &str, other: &str) -> bool {
    let cell = Cell::parse(one);
    composed(one) == composed(other)
        || matches!(cell, Cell::Grade(_) | Cell::Excused) && cell == Cell::parse(other)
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
