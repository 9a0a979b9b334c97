//! The students in an instructor's roster, and which uploads are theirs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::downloads::{self, Platform, Student};
use super::table::{Table, folded};
use super::uploads::Upload;

/// What a column says about a student.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Name,
    Id,
    /// Canvas's own number, which may equal the university's id of a different student.
    CanvasId,
    Email,
    Group,
    File,
}

impl Field {
    pub(super) fn of(heading: &str) -> Option<Self> {
        let heading = folded(heading);
        Some(match heading.strip_prefix("student").unwrap_or(&heading) {
            "" if !heading.is_empty() => Field::Name,
            "name" | "fullname" | "firstname" | "lastname" => Field::Name,
            "id" | "sid" | "identifier" | "idnumber" | "number" | "userid" | "sisuserid" => {
                Field::Id
            }
            "user" | "username" | "login" | "loginid" | "sisloginid" | "netid" => Field::Id,
            "email" | "emailaddress" | "mail" | "address" => Field::Email,
            "group" | "team" => Field::Group,
            "file" | "filename" | "folder" | "submission" | "upload" => Field::File,
            _ => return None,
        })
    }
}

#[derive(Debug)]
pub(super) struct Roster {
    pub(super) table: Table,
    /// The rows that are students.
    pub(super) students: BTreeSet<usize>,
    /// Canvas's row with the maximum of each column.
    pub(super) points_possible: Option<usize>,
    fields: Vec<Option<Field>>,
    index: BTreeMap<(Field, String), BTreeSet<usize>>,
}

/// The rows that match one submitter of an upload.
pub(super) enum Owner {
    Missing,
    Ambiguous(BTreeSet<usize>),
    /// A student, with the platform if it orders the student's uploads.
    Student(usize, Option<Platform>),
    Team(BTreeSet<usize>),
}

impl Owner {
    fn one_of(rows: BTreeSet<usize>, platform: Option<Platform>) -> Self {
        match rows.first() {
            None => Owner::Missing,
            Some(&row) if rows.len() == 1 => Owner::Student(row, platform),
            Some(_) => Owner::Ambiguous(rows),
        }
    }
}

impl Roster {
    pub(super) fn read(path: &Path) -> Result<Self> {
        let table = Table::read(path, |heading| Field::of(heading).is_some())?
            .context("it needs to be a CSV file with a heading such as ID, Email or File")?;
        let mut fields = Vec::from_iter(table.headings().iter().map(|it| Field::of(it)));
        let body = table.header + 1..table.rows.len();
        let points_possible = body
            .clone()
            .find(|row| table.rows[*row].iter().any(|it| folded(it) == "pointspossible"));
        if points_possible.is_some()
            && let Some(column) = table.headings().iter().position(|it| folded(it) == "id")
        {
            fields[column] = Some(Field::CanvasId);
        }
        let mut index: BTreeMap<_, BTreeSet<usize>> = BTreeMap::new();
        for row in body.filter(|row| Some(*row) != points_possible) {
            for (field, cell) in fields.iter().zip(&table.rows[row]) {
                if let Some(field) = *field
                    && !cell.trim().is_empty()
                {
                    index.entry(key(field, cell)).or_default().insert(row);
                }
            }
        }
        let students = BTreeSet::from_iter(index.values().flatten().copied());
        ensure!(!students.is_empty(), "it has no students");
        Ok(Roster { table, students, points_possible, fields, index })
    }

    /// Returns the name and the first id of a student, for messages.
    pub(super) fn label(&self, row: usize) -> String {
        let ids = [Field::CanvasId, Field::Id, Field::Email, Field::File, Field::Group];
        let mut words = self.cells(row, Field::Name);
        words.extend(ids.into_iter().flat_map(|field| self.cells(row, field)).next());
        words.join(", ")
    }

    /// Returns the owner of each upload, or of each of its submitters on Gradescope.
    pub(super) fn owners(&self, uploads: &[Upload]) -> Vec<Vec<Owner>> {
        let sources =
            Vec::from_iter(uploads.iter().map(|it| downloads::source(&it.name, &it.students)));
        let attempts = sources.iter().flatten().filter(|it| it.0 == Platform::Blackboard);
        let title = longest_title(&Vec::from_iter(attempts.map(|it| &*it.1)));
        let mut owners = Vec::new();
        for (upload, source) in uploads.iter().zip(&sources) {
            owners.push(match (self.by_file(&upload.name), source) {
                (_, Some((Platform::Gradescope, _))) => {
                    upload.students.iter().map(|it| self.on_gradescope(it)).collect()
                }
                (Owner::Missing, Some((Platform::Moodle, prefix))) => vec![self.on_moodle(prefix)],
                (Owner::Missing, Some((Platform::Canvas, id))) => vec![self.on_canvas(id)],
                (Owner::Missing, Some((Platform::Blackboard, prefix))) => {
                    vec![self.on_blackboard(prefix, title)]
                }
                (owner, _) => vec![owner],
            });
        }
        owners
    }

    fn by_file(&self, name: &str) -> Owner {
        let stem = downloads::archive_stem(name).unwrap_or(name);
        let rows = self.find(&[Field::Id, Field::CanvasId, Field::Email, Field::Name], stem);
        match self.team(Field::File, name) {
            Owner::Missing if rows.is_empty() => self.team(Field::Group, stem),
            Owner::Missing => Owner::one_of(rows, None),
            team => team,
        }
    }

    fn on_canvas(&self, id: &str) -> Owner {
        let field = if self.points_possible.is_some() { Field::CanvasId } else { Field::Id };
        Owner::one_of(self.find(&[field], id), Some(Platform::Canvas))
    }

    /// Both parts of `TITLE_USER` may contain underscores.
    fn on_blackboard(&self, prefix: &str, longest_title: usize) -> Owner {
        let ends = prefix.match_indices('_').filter(|(at, _)| *at <= longest_title);
        let rows =
            ends.flat_map(|(at, _)| self.find(&[Field::Id, Field::Email], &prefix[at + 1..]));
        Owner::one_of(rows.collect(), Some(Platform::Blackboard))
    }

    /// Students type their own ids, so an id counts only if the rest of its row agrees.
    fn on_gradescope(&self, Student { name, id, email, .. }: &Student) -> Owner {
        let [name, id, email] = [name, id, email].map(|it| it.as_deref().unwrap_or_default());
        let mut rows = self.find(&[Field::Email, Field::Id], email);
        if rows.is_empty() {
            rows = self.find(&[Field::Id], id);
            let agrees = |row: &usize| {
                self.shares_name(*row, name)
                    .unwrap_or(email.is_empty() || self.cells(*row, Field::Email).is_empty())
            };
            if !rows.iter().any(agrees) {
                return Owner::Missing;
            }
        }
        Owner::one_of(rows, Some(Platform::Gradescope))
    }

    /// A group's number may equal that of a participant, so the name must agree too.
    fn on_moodle(&self, prefix: &str) -> Owner {
        let (name, number) = prefix.rsplit_once('_').unwrap_or((prefix, ""));
        let mut rows = self.find(&[Field::Id], &format!("Participant {number}"));
        if self.fields.contains(&Some(Field::Group)) {
            // Older versions give each member a copy, named `GROUP-STUDENT`.
            rows.retain(|row| {
                self.cells(*row, Field::Name).iter().any(|it| folded(name).ends_with(&folded(it)))
            });
        } else {
            rows.retain(|row| name == "Participant" || self.shares_name(*row, name) != Some(false));
        }
        match self.team(Field::Group, name) {
            Owner::Missing => Owner::one_of(rows, None),
            team => team,
        }
    }

    fn team(&self, field: Field, name: &str) -> Owner {
        let rows = self.find(&[field], name);
        let spellings = BTreeSet::from_iter(rows.iter().map(|row| self.cells(*row, field)));
        if spellings.len() == 1 { Owner::Team(rows) } else { Owner::one_of(rows, None) }
    }

    /// Returns whether a name has a word of the row's name, if the row has one. Names change.
    fn shares_name(&self, row: usize, name: &str) -> Option<bool> {
        let [own, other] = [&*self.cells(row, Field::Name).join(" "), name].map(|name| {
            BTreeSet::from_iter(name.split([' ', ',', '_']).map(folded).filter(|it| !it.is_empty()))
        });
        (!own.is_empty()).then(|| !own.is_disjoint(&other))
    }

    fn find(&self, fields: &[Field], text: &str) -> BTreeSet<usize> {
        fields
            .iter()
            .filter_map(|field| self.index.get(&key(*field, text)))
            .flatten()
            .copied()
            .collect()
    }

    fn cells(&self, row: usize, field: Field) -> Vec<&str> {
        let columns = (0..self.fields.len()).filter(|at| self.fields[*at] == Some(field));
        columns.map(|at| self.table.get(row, at)).filter(|cell| !cell.is_empty()).collect()
    }
}

/// Removes what a spreadsheet or a platform may change in a value.
fn key(field: Field, text: &str) -> (Field, String) {
    let text = text.trim().to_lowercase();
    let text = match field {
        Field::File => downloads::archive_stem(&text).unwrap_or(&text).to_owned(),
        // Moodle escapes a group's name as HTML, and then makes it a file name.
        Field::Group => {
            text.replace("amp;", "").replace(|it| "&<>\"`|':\\/".contains(it), "").replace('_', " ")
        }
        _ => text.trim_end_matches(".0").parse::<u64>().map_or(text, |number| number.to_string()),
    };
    (field, text)
}

/// Returns the greatest length of the title with which all names from Blackboard begin.
fn longest_title(names: &[&str]) -> usize {
    let first = names.first().unwrap_or(&"");
    let mut ends = first.rmatch_indices('_').map(|(at, _)| at);
    ends.find(|at| names.iter().all(|name| name.starts_with(&first[..=*at]))).unwrap_or(usize::MAX)
}
