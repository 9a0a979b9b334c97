//! Reads an instructor's roster, and matches uploads to its students.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::csv_table::{Table, composed, normalize};
use super::downloads::{self, CanvasFile, Platform, Student};
use super::results::Upload;
use super::team_names;

/// The values of Classroom 50's column `role` for a teacher, a head TA and a TA.
const STAFF_ROLES: [&str; 3] = ["teacher", "hta", "ta"];

/// What a column says about a student.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Name,
    Id,
    /// Canvas's own number, which may equal the university's id of a different student.
    CanvasId,
    Email,
    GitHubLogin,
    /// Its members share only an upload with its name, because it may be a whole tutorial.
    Group,
    /// Its members also share the upload of any member.
    Team,
    File,
}

impl Field {
    /// The fields that identify one student.
    const IDS: [Field; 4] = [Field::CanvasId, Field::Id, Field::Email, Field::GitHubLogin];

    pub(super) fn from_heading(heading: &str) -> Option<Self> {
        let heading = normalize(heading);
        Some(match heading.trim_prefix("student") {
            "" if !heading.is_empty() => Field::Name,
            "name" | "fullname" | "firstname" | "lastname" => Field::Name,
            "id" | "sid" | "identifier" | "idnumber" | "number" | "userid" | "sisuserid" => {
                Field::Id
            }
            "user" | "username" | "login" | "loginid" | "sisloginid" | "netid" => Field::Id,
            "email" | "emailaddress" | "mail" | "address" => Field::Email,
            "canvasid" | "canvasuserid" => Field::CanvasId,
            "githubusername" => Field::GitHubLogin,
            "group" | "groupname" => Field::Group,
            "team" => Field::Team,
            "file" | "filename" | "folder" | "submission" | "upload" => Field::File,
            _ => return None,
        })
    }

    fn has_value(self, cell: &str) -> bool {
        !(cell.is_empty() || self == Field::Team && team_names::means_no_team(cell))
    }
}

/// A normalized cell.
type IndexKey = (Field, String);

#[derive(Clone, Debug)]
pub(super) struct Roster {
    pub(super) table: Table,
    pub(super) student_rows: BTreeSet<usize>,
    /// Canvas's row with the maximum of each column.
    pub(super) max_points_row: Option<usize>,
    /// The rows from which no upload is expected.
    pub(super) staff_rows: BTreeSet<usize>,
    /// Each field with the index of its column. One column may have two fields.
    fields: Vec<(Field, usize)>,
    index: BTreeMap<IndexKey, BTreeSet<usize>>,
    /// The rows of each `Team`, by its [key](team_names::key). The index cannot serve, because it
    /// ignores the punctuation that distinguishes `1/12` from `11/2`.
    pub(super) teams: BTreeMap<String, BTreeSet<usize>>,
}

/// The rows that match one submitter of an upload.
pub(super) enum Owner {
    Missing,
    /// Several rows match, or one matches only in part.
    Uncertain(BTreeSet<usize>),
    /// A student, with the platform if it orders the student's uploads.
    Student(usize, Option<Platform>),
    Team(BTreeSet<usize>, Option<Platform>),
}

impl Owner {
    fn from_rows(rows: BTreeSet<usize>, platform: Option<Platform>) -> Self {
        match rows.first() {
            None => Owner::Missing,
            Some(&row) if rows.len() == 1 => Owner::Student(row, platform),
            Some(_) => Owner::Uncertain(rows),
        }
    }

    fn into_uncertain(self) -> Self {
        match self {
            Owner::Student(row, _) => Owner::Uncertain([row].into()),
            Owner::Team(rows, _) => Owner::Uncertain(rows),
            owner => owner,
        }
    }
}

impl Roster {
    pub(super) fn read(path: &Path) -> Result<Self> {
        // A title above the header may begin with "Name:".
        let is_heading =
            |cell: &str| Field::from_heading(cell).is_some() && !cell.eq_ignore_ascii_case("name:");
        let table = Table::read(path, is_heading)?
            .context("it needs to be a CSV file with a heading such as ID, Email or File")?;
        let mut fields = Vec::from_iter(table.headings().iter().map(|it| Field::from_heading(it)));
        let body = table.header + 1..table.rows.len();
        let max_points_row = body
            .clone()
            .find(|row| table.rows[*row].iter().any(|it| normalize(it) == "pointspossible"));
        let has_sis_id = table.column("sisuserid").or(table.column("sisloginid")).is_some();
        if (max_points_row.is_some() || has_sis_id)
            && let Some(column) = table.column("id")
        {
            fields[column] = Some(Field::CanvasId);
        }
        let mut fields = Vec::from_iter((0..fields.len()).filter_map(|at| Some((fields[at]?, at))));
        let mut staff_rows = BTreeSet::new();
        if let Some(column) = classroom_50_login_column(&table) {
            fields.push((Field::GitHubLogin, column));
            if let Some(role) = table.column("role") {
                let is_staff =
                    |row: &usize| STAFF_ROLES.contains(&&*normalize(table.get(*row, role)));
                staff_rows.extend(body.clone().filter(is_staff));
            }
        }
        let mut index: BTreeMap<_, BTreeSet<usize>> = BTreeMap::new();
        for row in body.filter(|row| Some(*row) != max_points_row) {
            for &(field, column) in &fields {
                let cell = table.get(row, column);
                if field.has_value(cell) {
                    index.entry(index_key(field, cell)).or_default().insert(row);
                }
            }
        }
        let student_rows = BTreeSet::from_iter(index.values().flatten().copied());
        ensure!(!student_rows.is_empty(), "it has no students");
        let teams = BTreeMap::new();
        let mut roster =
            Roster { table, student_rows, max_points_row, staff_rows, fields, index, teams };
        roster.group_teams();
        Ok(roster)
    }

    fn group_teams(&mut self) {
        for &row in &self.student_rows {
            if let Some(key) = self.team_name(row).map(team_names::key) {
                self.teams.entry(key).or_default().insert(row);
            }
        }
    }

    /// Returns the name and the first id of a student, for messages.
    pub(super) fn label(&self, row: usize) -> String {
        let ids = Field::IDS.into_iter().chain([Field::File, Field::Group, Field::Team]);
        let mut words = self.cells(row, Field::Name);
        words.extend(ids.flat_map(|field| self.cells(row, field)).next());
        if words.is_empty() { format!("row {}", row + 1) } else { words.join(", ") }
    }

    /// Returns a text that finds the student again in a copy of the roster.
    pub(super) fn key(&self, row: usize) -> String {
        let values = |fields: &[Field]| {
            let cells =
                |&field| self.cells(row, field).into_iter().map(move |it| index_key(field, it).1);
            Vec::from_iter(fields.iter().flat_map(cells)).join(", ")
        };
        let own = values(&[&Field::IDS[..], &[Field::Name]].concat());
        if own.is_empty() { values(&[Field::File, Field::Group, Field::Team]) } else { own }
    }

    /// Finds a student of a different roster, although a name or an address has changed. An id may
    /// have passed to somebody else, so a second id or a word of the name must agree too.
    pub(super) fn find_student(&self, other: &Roster, row: usize) -> Option<usize> {
        let mut agreements: BTreeMap<usize, usize> = BTreeMap::new();
        for field in Field::IDS {
            for id in other.cells(row, field) {
                if other.lookup(&[field], id).len() == 1 {
                    for row in self.lookup(&[field], id) {
                        *agreements.entry(row).or_default() += 1;
                    }
                }
            }
        }
        let words = name_words(&other.name(row));
        agreements.retain(|row, ids| {
            let own = name_words(&self.name(*row));
            *ids > 1 || own.is_empty() || words.is_empty() || !own.is_disjoint(&words)
        });
        agreements.keys().next().copied().filter(|_| agreements.len() == 1)
    }

    pub(super) fn team_name(&self, row: usize) -> Option<&str> {
        let [name] = self.cells(row, Field::Team)[..] else { return None };
        Some(name)
    }

    /// Returns the rows with the same `Team`, including this one. The name may be doubtful.
    pub(super) fn teammates(&self, row: usize) -> &BTreeSet<usize> {
        let team = self.team_name(row).and_then(|name| self.teams.get(&team_names::key(name)));
        team.unwrap_or(const { &BTreeSet::new() })
    }

    /// Returns the owner of each upload, or of each of its submitters on Gradescope.
    pub(super) fn owners(&self, uploads: &[Upload]) -> Vec<Vec<Owner>> {
        let sources = Vec::from_iter(
            uploads.iter().map(|it| downloads::platform_and_owner(&it.name, &it.students)),
        );
        let attempts = sources.iter().flatten().filter(|it| it.0 == Platform::Blackboard);
        let title = common_title_len(&Vec::from_iter(attempts.map(|it| &*it.1)));
        let shared_ids = shared_ids(uploads);
        let assignment = self.github_assignment(uploads);
        let mut owners = Vec::new();
        for (Upload { name, students, .. }, source) in uploads.iter().zip(&sources) {
            let on_platform = match source {
                Some((Platform::Gradescope, _)) => {
                    owners.push(
                        students.iter().map(|it| self.match_gradescope(it, &shared_ids)).collect(),
                    );
                    continue;
                }
                Some((Platform::Moodle, prefix)) => self.match_moodle(prefix),
                Some((Platform::Canvas, id)) => self.match_canvas(id, name),
                Some((Platform::Blackboard, prefix)) => self.match_blackboard(prefix, title),
                None => match assignment {
                    Some((prefix, true)) => self.match_github(prefix, name),
                    Some((prefix, false)) => self.match_github(prefix, name).into_uncertain(),
                    None => Owner::Missing,
                },
            };
            owners.push(vec![match (self.match_file(name), &on_platform) {
                (Owner::Missing, _) => on_platform,
                // The team shares its member's upload anyway, and the platform orders resubmissions.
                (Owner::Team(rows, _), Owner::Student(row, _))
                    if rows == *self.teammates(*row)
                        && !self.team_name(*row).is_some_and(team_names::is_doubtful) =>
                {
                    on_platform
                }
                (owner, _) => owner,
            }]);
        }
        owners
    }

    fn match_file(&self, name: &str) -> Owner {
        let stem = downloads::archive_stem(name).unwrap_or(name);
        let mut rows = self.lookup(&[Field::Name], stem);
        // A first or a last name alone identifies nobody.
        rows.retain(|row| self.cells(*row, Field::Name).len() == 1);
        rows.extend(self.lookup(&Field::IDS, stem));
        match (self.match_team(Field::File, name), rows.first()) {
            (Owner::Missing, None) => self.match_team_or_group(stem),
            (Owner::Missing, Some(&row)) => {
                // A team may be named after one of its members.
                let others = &self.lookup(&[Field::Group, Field::Team], stem) - self.teammates(row);
                Owner::from_rows(&rows | &others, None)
            }
            (team, _) => team,
        }
    }

    /// A file name may have Canvas's form by chance, so in a plain roster the name must agree too.
    fn match_canvas(&self, id: &str, file: &str) -> Owner {
        if self.has(Field::CanvasId) {
            return Owner::from_rows(self.lookup(&[Field::CanvasId], id), Some(Platform::Canvas));
        }
        let name =
            normalize(&CanvasFile::parse(file).and_then(|it| it.student.name).unwrap_or_default());
        let rows = self.lookup(&[Field::Id], id);
        let mut confirmed = rows.clone();
        confirmed.retain(|&row| {
            let others = [Field::Id, Field::Email].map(|field| self.cells(row, field)).concat();
            let mut users = others.iter().filter_map(|cell| cell.split('@').next());
            is_canvas_name(&name, &self.name(row))
                || users.any(|user| is_canvas_name(&name, &user.replace('.', " ")))
                || normalize(&self.cells(row, Field::Team).concat()) == name
        });
        if confirmed.is_empty() || name.is_empty() {
            return Owner::Uncertain(rows);
        }
        Owner::from_rows(confirmed, Some(Platform::Canvas))
    }

    /// Returns the `ASSIGNMENT-` of the repositories on GitHub, and whether it is certain.
    /// Logins contain hyphens too, so this is the common prefix that gives the most uploads an owner.
    fn github_assignment<'a>(&self, uploads: &'a [Upload]) -> Option<(&'a str, bool)> {
        if !self.has(Field::GitHubLogin) {
            return None;
        }
        let mut names = BTreeSet::from_iter(uploads.iter().map(|upload| &*upload.name));
        names.retain(|name| name.contains('-'));
        // In sorted order, any prefix of a majority is a prefix of the median.
        let median = *names.iter().nth(names.len() / 2)?;
        let mut best = None;
        let mut max_owned = 0;
        for (at, _) in median.match_indices('-') {
            let prefix = &median[..=at];
            let sharing = names.iter().filter(|name| name.starts_with(prefix)).count();
            let owners = names.iter().map(|name| self.match_github(prefix, name));
            let owned = owners.filter(|owner| !matches!(owner, Owner::Missing)).count();
            if 2 * sharing > names.len() && owned > max_owned {
                // On its own, `lab-ann-lee` may belong to `ann-lee`, but `lab-2-lee` is clear.
                let is_clear = !prefix.split_once('-')?.1.contains(char::is_alphabetic);
                best = Some((prefix, owned > 1 || is_clear));
                max_owned = owned;
            }
        }
        best
    }

    /// A repository is named `ASSIGNMENT-LOGIN` or `ASSIGNMENT-GROUP`, plus `-1` if that was taken.
    fn match_github(&self, assignment: &str, repository: &str) -> Owner {
        let Some(name) = repository.strip_prefix(assignment) else { return Owner::Missing };
        let rows = self.lookup(&[Field::GitHubLogin], name);
        let mut members = BTreeSet::new();
        let mut groups = BTreeSet::new();
        for &row in &self.student_rows {
            for group in [Field::Group, Field::Team].map(|field| self.cells(row, field)).concat() {
                if slug(group) == slug(name) {
                    members.insert(row);
                    groups.insert(group);
                }
            }
        }
        if groups.len() == 1 && rows.is_subset(&members) {
            return Owner::Team(members, None);
        }
        match (Owner::from_rows(&rows | &members, None), repository.rsplit_once('-')) {
            (Owner::Missing, Some((original, copy))) if copy.parse::<u8>().is_ok() => {
                self.match_github(assignment, original).into_uncertain()
            }
            (owner, _) => owner,
        }
    }

    /// Both parts of `TITLE_USER` may contain underscores.
    fn match_blackboard(&self, prefix: &str, common_title_len: usize) -> Owner {
        let titles = self.table.headings().iter().filter_map(|it| Some(it.split_once(" [")?.0));
        let known = titles.filter(|it| prefix.starts_with(&format!("{it}_"))).map(str::len).max();
        let ends =
            prefix.match_indices('_').filter(|(at, _)| *at <= known.unwrap_or(common_title_len));
        let users = ends.map(|(at, _)| &prefix[at + 1..]);
        let rows = BTreeSet::from_iter(
            users.clone().flat_map(|it| self.lookup(&[Field::Id, Field::Email], it)),
        );
        let mut teams = Vec::from_iter(users.map(|name| self.match_team(Field::Team, name)));
        teams.retain(|team| !matches!(team, Owner::Missing));
        match &teams[..] {
            [Owner::Team(team, _)] if rows.is_empty() => {
                Owner::Team(team.clone(), Some(Platform::Blackboard))
            }
            _ => Owner::from_rows(rows, Some(Platform::Blackboard)),
        }
    }

    /// Students type their own ids, so an id counts only if the rest of its row agrees.
    fn match_gradescope(
        &self,
        Student { name, id, email, .. }: &Student,
        shared_ids: &BTreeSet<IndexKey>,
    ) -> Owner {
        let [name, id, email] = [name, id, email].map(|it| it.as_deref().unwrap_or_default());
        let mut rows = self.lookup(&[Field::Email, Field::Id], email);
        if rows.is_empty() {
            rows = self.lookup(&[Field::Id], id);
            let agrees = |row: &usize| {
                let [own, typed] = [&*self.name(*row), name].map(name_words);
                if !own.is_empty() {
                    let is_part = own.is_subset(&typed) || typed.is_subset(&own);
                    return own == typed || is_part && own.len().min(typed.len()) >= 2;
                }
                !shared_ids.contains(&index_key(Field::Id, id))
                    && (email.is_empty() || self.cells(*row, Field::Email).is_empty())
            };
            if !rows.iter().any(agrees) {
                return Owner::Missing;
            }
        }
        Owner::from_rows(rows, Some(Platform::Gradescope))
    }

    /// A group's number may equal that of a participant, so the name must agree too.
    fn match_moodle(&self, prefix: &str) -> Owner {
        let (name, number) = prefix.rsplit_once('_').unwrap_or((prefix, ""));
        let mut rows = self.lookup(&[Field::Id], &format!("Participant {number}"));
        if self.has(Field::Group) || self.has(Field::Team) {
            // Older versions give each member a copy, named `GROUP-STUDENT`.
            rows.retain(|row| {
                let own = self.name(*row);
                let groups = [Field::Group, Field::Team].map(|it| self.cells(*row, it).concat());
                let name = normalize(&name.replace("amp;", ""));
                normalize(&own) == name
                    || groups.into_iter().any(|it| normalize(&(it + &own)) == name)
            });
        } else {
            // Names change, so one common word is enough.
            rows.retain(|row| {
                let own = name_words(&self.name(*row));
                name == "Participant" || own.is_empty() || !own.is_disjoint(&name_words(name))
            });
        }
        match self.match_team_or_group(name) {
            Owner::Missing => Owner::from_rows(rows, None),
            team => team,
        }
    }

    fn match_team_or_group(&self, name: &str) -> Owner {
        let [team, group] = [Field::Team, Field::Group].map(|field| self.lookup(&[field], name));
        if team.is_empty() {
            self.match_team(Field::Group, name)
        } else if group.is_empty() || group == team {
            self.match_team(Field::Team, name)
        } else {
            Owner::Uncertain(&team | &group)
        }
    }

    fn match_team(&self, field: Field, name: &str) -> Owner {
        let rows = self.lookup(&[field], name);
        let spellings = BTreeSet::from_iter(
            rows.iter().map(|row| composed(&self.cells(*row, field).join("\n"))),
        );
        if spellings.len() == 1 { Owner::Team(rows, None) } else { Owner::from_rows(rows, None) }
    }

    fn name(&self, row: usize) -> String {
        self.cells(row, Field::Name).join(" ")
    }

    fn lookup(&self, fields: &[Field], text: &str) -> BTreeSet<usize> {
        fields
            .iter()
            .filter_map(|field| self.index.get(&index_key(*field, text)))
            .flatten()
            .copied()
            .collect()
    }

    fn has(&self, field: Field) -> bool {
        self.fields.iter().any(|it| it.0 == field)
    }

    fn cells(&self, row: usize, field: Field) -> Vec<&str> {
        let columns = self.fields.iter().filter(|it| it.0 == field);
        columns.map(|it| self.table.get(row, it.1)).filter(|cell| field.has_value(cell)).collect()
    }
}

/// Returns the column `username` if the roster is Classroom 50's, whose `github_id` is a number.
/// In other files, `username` is the university's, and `GitHub ID` may hold the login.
fn classroom_50_login_column(table: &Table) -> Option<usize> {
    let id = table.column("githubid")?;
    let mut ids = (table.header + 1..table.rows.len()).map(|row| table.get(row, id));
    if table.column("githubusername").is_some() || ids.any(|it| it.starts_with(char::is_alphabetic))
    {
        return None;
    }
    table.column("username")
}

fn name_words(name: &str) -> BTreeSet<String> {
    name.split([' ', ',', '_']).map(normalize).filter(|word| !word.is_empty()).collect()
}

/// Returns whether a name from Canvas, which joins and reorders the words, fits a person.
fn is_canvas_name(joined: &str, person: &str) -> bool {
    let mut common = name_words(person);
    common.retain(|word| word.len() > 1 && joined.contains(word));
    let person = normalize(person);
    common.len() >= 2 || person.len() == joined.len() && person.repeat(2).contains(joined)
}

/// Returns the words that GitHub joins with hyphens in the name of a team.
fn slug(name: &str) -> Vec<String> {
    name.split(|it: char| !it.is_alphanumeric())
        .filter(|it| !it.is_empty())
        .map(normalize)
        .collect()
}

/// Returns the ids that submitters with different names and addresses have typed.
fn shared_ids(uploads: &[Upload]) -> BTreeSet<IndexKey> {
    let mut first_users = BTreeMap::new();
    let mut shared = BTreeSet::new();
    for student in uploads.iter().flat_map(|upload| &upload.students) {
        let id = index_key(Field::Id, student.id.as_deref().unwrap_or_default());
        let first = *first_users.entry(id.clone()).or_insert(student);
        if first.name != student.name && (first.email != student.email || first.email.is_none()) {
            shared.insert(id);
        }
    }
    shared
}

/// Removes what a spreadsheet or a platform may change in a value.
fn index_key(field: Field, text: &str) -> IndexKey {
    let text = composed(&text.trim().to_lowercase());
    let text = match field {
        Field::File => downloads::archive_stem(&text).unwrap_or(&text).to_owned(),
        // Moodle escapes a group's name as HTML, and then makes it a file name.
        Field::Group | Field::Team => {
            let text = downloads::archive_stem(&text).unwrap_or(&text);
            text.replace("amp;", "").replace(|it| "&<>\"`|':\\/".contains(it), "").replace('_', " ")
        }
        _ => text.trim_end_matches(".0").parse::<u64>().map_or(text, |number| number.to_string()),
    };
    (field, text)
}

/// Returns the length of the longest assignment title that prefixes all Blackboard names.
fn common_title_len(names: &[&str]) -> usize {
    let first = names.first().unwrap_or(&"");
    let mut ends = first.rmatch_indices('_').map(|(at, _)| at);
    ends.find(|at| names.iter().all(|name| name.starts_with(&first[..=*at]))).unwrap_or(usize::MAX)
}
