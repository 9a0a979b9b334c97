//! Protects the grades that the files of a call already have.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, bail};

use super::results::Results;
use crate::backup::{self, Backup, Counter, Counts};
use crate::lab::options::Files;
use crate::wording::counted;

/// Separates a submission's name from a lab or a column. Names have no control characters.
const SEPARATOR: char = '\n';

/// What a call grades.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Scripts use one file for one submission after the other.
    Submission,
    /// The user has asked for a part of the class, and only the JSON file is merged.
    Shard,
    Class,
}

/// Returns an error if a file has grades of more submissions than these, or of a different class.
pub(super) fn refuse_fewer(files: &Files, names: &BTreeSet<&str>, scope: Scope) -> Result<()> {
    let checked = if scope == Scope::Shard { 1 } else { usize::MAX };
    for (path, counter) in replaced(files).into_iter().take(checked) {
        let Some(path) = path else { continue };
        let counts = backup::count(path, counter).unwrap_or_default();
        let stored = BTreeSet::from_iter(counts.keys().flat_map(|key| key.split(SEPARATOR).next()));
        let lost = Vec::from_iter(stored.difference(names));
        let is_other_class = scope == Scope::Class && lost.len() == stored.len();
        if let Some(first) = lost.first()
            && (names.len() < stored.len() || is_other_class)
        {
            bail!(
                "{} would lose {}, such as that of {first}: name a different file, add to the \
                 grades with `lab grade --json FILE --resume`, or replace them with --overwrite",
                printing::escaped_name(path),
                counted(lost.len() as u64, "grade"),
            );
        }
    }
    Ok(())
}

/// Copies the files. A call can still end with fewer grades, for example if it is interrupted.
pub(super) fn back_up(files: &Files) -> Result<Vec<Option<Backup>>> {
    replaced(files).into_iter().map(|(path, counter)| Backup::of(path, counter)).collect()
}

/// Returns the files that need protection, the JSON file first.
fn replaced(files: &Files) -> Vec<(Option<&Path>, Counter)> {
    if files.overwrite {
        return Vec::new();
    }
    vec![
        (files.json.as_deref(), in_json),
        (files.csv.as_deref(), in_csv),
        (files.junit.as_deref(), |text| in_markup(text, "<testsuite name=", '"', '"')),
        (files.page.as_deref(), |text| in_markup(text, "<tr><td><a ", '>', '<')),
    ]
}

fn in_json(text: &str) -> Option<Counts> {
    let mut counts = Counts::new();
    for grade in serde_json::from_str::<Results>(text).ok()?.submissions {
        for test in &grade.tests {
            let subject = format!("{}{SEPARATOR}{}", grade.name, test.tally.package);
            *counts.entry(subject).or_default() += 1;
        }
    }
    Some(counts)
}

/// Counts the filled cells of each grade, also in the columns that an instructor has added.
fn in_csv(text: &str) -> Option<Counts> {
    let mut file = csv::Reader::from_reader(text.as_bytes());
    let columns = file.headers().ok()?.clone();
    if !columns.iter().take(2).eq(["name", "points"]) {
        return None;
    }
    let mut counts = Counts::new();
    for row in file.records() {
        let row = row.ok()?;
        let name = row[0].strip_prefix('\'').unwrap_or(&row[0]);
        for (column, cell) in columns.iter().zip(&row) {
            if !row[1].is_empty() && !cell.is_empty() && column != "notes" {
                counts.insert(format!("{name}{SEPARATOR}{column}"), 1);
            }
        }
    }
    Some(counts)
}

/// Finds the names that follow a tag, each between `open` and `close`.
fn in_markup(text: &str, tag: &str, open: char, close: char) -> Option<Counts> {
    let mut counts = Counts::new();
    for rest in text.split(tag).skip(1) {
        let (name, _) = rest.split_once(open)?.1.split_once(close)?;
        counts.insert(quick_xml::escape::unescape(name).ok()?.into_owned(), 1);
    }
    text.starts_with('<').then_some(counts)
}
