//! Detects the grades and manual edits that overwriting a results file would lose.
//!
//! Any value may be a manual edit. So all values count, except those that change while the grades
//! stay the same: times, the commit of the kit, and the mark of a pending submission.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use serde_json::Value;
use toolbox::backup::has_added_field;
use toolbox::files::is_regular_file;
use toolbox::plural::pluralize;

use super::results::{Fault, Grade, Results};
use crate::grader::options::Outputs;

const POINTS_FIELD: &str = "points";

/// The owner of the values that belong to no submission.
const CLASS_WIDE_KEY: &str = "the class";

/// The delimiters around the parts of a line that the comparison ignores.
const VOLATILE_DELIMITERS: [(&str, &str); 7] = [
    (" points in ", " s"),
    (" with the kit ", "."),
    ("<a href=\"#s", "\""),
    ("<h2 id=\"s", "\""),
    ("<testsuites ", ">"),
    (" time=\"", "\""),
    ("<property name=\"kit\" value=\"", "\""),
];

/// The values in a file, by submission and field. The rows of a team share their fields.
#[derive(Default)]
pub(super) struct StoredValues(BTreeMap<String, BTreeMap<String, BTreeSet<String>>>);

/// Reads the text of a file. Returns `None` if it has a different format.
type Parser = fn(&str) -> Option<StoredValues>;

/// What an invocation grades.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Scripts may reuse one output file for successive submissions.
    Submission,
    /// The user has asked for a part of the class, and only the JSON file is merged.
    Shard,
    Class,
}

/// Returns an error if a file has grades of more submissions than these, or of a different class.
pub(super) fn check_overwrite(files: &Outputs, names: &BTreeSet<&str>, scope: Scope) -> Result<()> {
    if files.overwrite {
        return Ok(());
    }
    let readers: [(_, Parser); 4] = [
        (&files.json, parse_json),
        // A sheet with semicolons or tabs has been saved by hand, and gets a backup.
        (&files.csv, |text| {
            parse_csv(text).filter(|_| !text.starts_with("name;") && !text.starts_with("name\t"))
        }),
        (&files.junit, parse_junit),
        (&files.page, parse_html),
    ];
    let checked = if scope == Scope::Shard { 1 } else { usize::MAX };
    for (path, parser) in readers.into_iter().take(checked) {
        let Some(path) = path.as_ref().filter(|path| is_regular_file(path)) else { continue };
        let text = cli::read_to_string(path).unwrap_or_default();
        let values = parser(&text).unwrap_or_default();
        let stored = BTreeSet::from_iter(values.owners().filter(|it| values.points(it).is_some()));
        let lost = Vec::from_iter(stored.difference(names));
        let is_other_class = scope == Scope::Class && lost.len() == stored.len();
        if let Some(first) = lost.first()
            && (names.len() < stored.len() || is_other_class)
        {
            bail!(
                "{} would lose {}, such as that of {first}: name a different file, add to the \
                 grades with `lab grade --json FILE --resume`, or replace them with --overwrite",
                printing::escaped_name(path),
                pluralize(lost.len() as u64, "grade"),
            );
        }
    }
    Ok(())
}

/// Lists the submissions whose values differ in `new`, along with any change in points.
pub(super) fn lost_grades(parser: Parser, old: &str, new: &str) -> Option<Vec<String>> {
    let old = parser(old)?;
    let new = parser(new).unwrap_or_default();
    let mut owners = Vec::new();
    for (owner, fields) in &old.0 {
        let is_kept = fields.iter().all(|(field, values)| match new.get(owner, field) {
            Some(now) => values.is_subset(now),
            None => values.iter().all(String::is_empty),
        });
        if is_kept {
            continue;
        }
        let points = [&old, &new].map(|values| values.points(owner)?.parse::<f64>().ok());
        owners.push(match points {
            [Some(was), Some(now)] if was != now => format!("{owner} ({was} points, now {now})"),
            _ => owner.clone(),
        });
    }
    Some(owners)
}

impl StoredValues {
    fn add(&mut self, owner: &str, field: &str, value: impl ToString) {
        let owner = if owner.is_empty() { CLASS_WIDE_KEY } else { owner };
        let fields = self.0.entry(owner.to_owned()).or_default();
        fields.entry(field.to_owned()).or_default().insert(value.to_string());
    }

    fn get(&self, owner: &str, field: &str) -> Option<&BTreeSet<String>> {
        self.0.get(owner)?.get(field)
    }

    fn owners(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|owner| *owner != CLASS_WIDE_KEY)
    }

    fn points(&self, owner: &str) -> Option<&String> {
        self.get(owner, POINTS_FIELD)?.iter().find(|points| !points.is_empty())
    }
}

/// Parses the JSON file. The code's hash counts too: a different student may have equal points.
pub(super) fn parse_json(text: &str) -> Option<StoredValues> {
    let stored: Value = serde_json::from_str(text).ok()?;
    let results: Results = serde_json::from_str(text).ok()?;
    let known = serde_json::to_value(&results).ok()?;
    let mut values = StoredValues::default();
    let mut owner_of_addition = has_added_field(&stored, &known).then_some(CLASS_WIDE_KEY);
    let superseded = results.superseded.iter().flat_map(|upload| &upload.result);
    for grade in superseded.chain(&results.submissions) {
        let name = &grade.name;
        values.add(name, POINTS_FIELD, grade.points);
        values.add(name, "of", grade.of);
        values.add(name, "digest", &grade.digest);
        for remark in grade.remarks().chain(grade.tests.iter().flat_map(|test| &test.notes)) {
            values.add(name, "notes", remark);
        }
        for test in &grade.tests {
            let field = format!("{} {}", test.tally.package, test.tally.test);
            values.add(name, &field, format!("{}/{}", test.points, test.of));
        }
    }
    let superseded = results.superseded.iter().map(|upload| (&upload.name, &upload.students));
    for (name, team) in superseded.chain(&results.students) {
        for student in team {
            values.add(name, "students", format!("{student:?}"));
        }
    }
    for [earlier, later] in &results.same {
        values.add(earlier, "same", later);
    }
    for (at, Grade { name, .. }) in results.submissions.iter().enumerate() {
        if has_added_field(&stored["submissions"][at], &known["submissions"][at]) {
            values.add(name, "added", true);
            owner_of_addition = None;
        }
    }
    if let Some(owner) = owner_of_addition {
        values.add(owner, "added", true);
    }
    let faults =
        results.superseded.iter().filter_map(|it| Some((&it.name, it.result.as_ref().err()?)));
    for (name, fault) in faults.chain(&results.not_graded).filter(|it| *it.1 != Fault::Pending) {
        values.add(name, "fault", fault);
    }
    Some(values)
}

/// Parses the CSV file, even if a spreadsheet has saved it. An empty cell may be an edit too.
pub(super) fn parse_csv(text: &str) -> Option<StoredValues> {
    let delimiter = text.bytes().find(|byte| b",;\t".contains(byte))?;
    let mut file =
        csv::ReaderBuilder::new().delimiter(delimiter).flexible(true).from_reader(text.as_bytes());
    let columns = file.headers().ok()?.clone();
    let names = columns.iter().position(|column| column == "name")?;
    let pending = format!("not graded: {}", Fault::Pending);
    let mut values = StoredValues::default();
    for row in file.records() {
        let row = row.ok()?;
        let cells = Vec::from_iter(row.iter().map(|cell| cell.trim_prefix('\'')));
        let name = cells.get(names).copied().unwrap_or_default();
        let is_waiting = cells.contains(&&*pending);
        for (at, &cell) in cells.iter().enumerate() {
            let column = columns.get(at).unwrap_or_default();
            let commit = cell.trim_end_matches(" with changes").strip_prefix("commit ");
            let is_commit = column == "kit" && commit.is_some_and(|hash| !hash.contains(' '));
            if at == names || is_commit || is_waiting && (cell.is_empty() || cell == pending) {
                continue;
            }
            match cell.replace(',', ".").parse::<f64>() {
                Ok(number) => values.add(name, column, number),
                Err(_) => values.add(name, column, cell),
            }
        }
    }
    Some(values)
}

pub(super) fn parse_junit(text: &str) -> Option<StoredValues> {
    parse_markup(text, |line| Some((text_between(line, "<testsuite name=\"", "\"")?, POINTS_FIELD)))
}

pub(super) fn parse_html(text: &str) -> Option<StoredValues> {
    parse_markup(text, |line| {
        if line.starts_with("<tr><td><a ") {
            Some((text_between(line, "\">", "<")?, POINTS_FIELD))
        } else if line.starts_with("<h2 ") {
            let (start, _) = line.split_once('>')?.1.rsplit_once(" points in ")?;
            Some((start.rsplit_once(": ")?.0, ""))
        } else {
            Some((text_between(line, "<tr class=\"failed\"><td>", "<td colspan")?, ""))
        }
    })
}

/// Each line is a value. `start` returns the submission that a line starts, and the line's field.
fn parse_markup(text: &str, start: fn(&str) -> Option<(&str, &str)>) -> Option<StoredValues> {
    let pending = Fault::Pending.to_string();
    let mut values = StoredValues::default();
    let mut waiting = BTreeSet::new();
    let mut owner = String::new();
    for line in text.lines().map(str::trim) {
        let mut field = "";
        if let Some((name, first)) = start(line) {
            owner = quick_xml::escape::unescape(name).ok()?.into_owned();
            field = first;
        }
        if line.ends_with(&pending) || line.contains(&format!("\"{pending}\"")) {
            waiting.insert(owner.clone());
        }
        // The end of a table follows whoever is last.
        if !["</table>", "</testsuites>"].contains(&line) {
            values.add(&owner, field, strip_volatile(line));
        }
    }
    values.0.retain(|owner, _| !waiting.contains(owner));
    text.starts_with('<').then_some(values)
}

/// Returns the losses of a student's report, whose file has the student's name.
pub(super) fn report_losses(old: &str, new: &str) -> Option<Vec<String>> {
    old.lines().map(strip_volatile).eq(new.lines().map(strip_volatile)).then(Vec::new)
}

fn strip_volatile(line: &str) -> String {
    let mut line = line.to_owned();
    for (before, after) in VOLATILE_DELIMITERS {
        if let Some(part) = text_between(&line, before, after) {
            line = line.replacen(&format!("{before}{part}"), before, 1);
        }
    }
    line
}

fn text_between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    Some(text.split_once(before)?.1.split_once(after)?.0)
}
