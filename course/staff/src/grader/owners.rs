//! Determines which uploads belong to the same student, and which of them counts.
//!
//! A roster, Gradescope's metadata and `--same` are authoritative. Without a roster, the rest is
//! guessed from file names, so two uploads share an owner only if every part that may name a person
//! agrees. A missed match is visible as a second row.
//!
//! The latest upload with a grade counts:
//!
//! | from | the latest upload |
//! |---|---|
//! | Gradescope | is in the newest export, even without a grade |
//! | Canvas | has the highest number among the copies of one file, such as `lab2.zip` and `lab2-1.zip` |
//! | Blackboard | has the latest time |
//! | Moodle | was graded last; with a roster, only if the file names are equal |
//! | elsewhere | was graded last |
//!
//! Canvas's files with different names may be attachments of one attempt. So their order is unknown,
//! unless only one is marked `LATE`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use scripts::lab::handin::submit;

use super::downloads::{self, CanvasFile, Export, Platform, Student};
use super::results::{Fault, Results, Upload};
use super::roster::{Owner, Roster};

/// What identifies a student. Two students with a common key are the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum StudentKey {
    Upload(String),
    Name(String),
    /// An id with the name, because students mistype ids and share placeholders.
    Id(String, Option<String>),
    /// A row of the roster. The uploads of different platforms have no order.
    Row(usize, Platform),
    /// The first row of a team whose uploads a platform orders.
    Team(usize),
    /// A row of the roster and a title. Canvas's attachments with different titles have no order.
    Attachment(usize, String),
    Email(String),
    /// The name, the id, and the title with which the file was uploaded.
    Canvas(Student, String),
    /// The position of a pair of `--same`.
    ManualPair(usize),
}

impl StudentKey {
    fn is_person(&self) -> bool {
        !matches!(self, StudentKey::Upload(_) | StudentKey::ManualPair(_))
    }
}

/// Who has made an upload, and when.
struct OwnerClaim {
    /// The keys of each student. The last one is the widest.
    students: Vec<Vec<StudentKey>>,
    order: UploadOrder,
    /// The last Gradescope export that has the upload.
    export: Option<usize>,
    is_late: bool,
}

/// An upload's export index and its sequence number on the platform.
type UploadPosition = Option<(Option<usize>, u64)>;

/// An upload's position, then its depth in a chain of `--same` pairs.
type UploadOrder = (UploadPosition, usize);

/// Returns, for each student of each upload, the index of the upload that supersedes it. Only a
/// grade or a newer export replaces a result. Where no order is known, the last upload counts.
pub(super) fn superseded_by(
    uploads: &[Upload],
    class: &Results,
    roster: Option<&Roster>,
) -> Vec<Vec<Option<usize>>> {
    let claims = owner_claims(uploads, class, roster);
    let rank = |at: usize| {
        let order = claims[at].order;
        (order, order.0.map(|_| &uploads[at].name), at)
    };
    let mut latest = BTreeMap::new();
    // A late attachment also replaces the punctual ones with other titles.
    let mut late = BTreeMap::new();
    for (at, claim) in claims.iter().enumerate() {
        for key in claim.students.iter().flatten() {
            let replaces = match uploads[at].result {
                Ok(_) => true,
                Err(Fault::Pending) => false,
                Err(_) => claim.export.is_some() && key.is_person(),
            };
            if replaces {
                let best = latest.entry(key).or_insert(rank(at));
                *best = rank(at).max(*best);
                if claim.is_late
                    && let StudentKey::Attachment(row, _) = key
                {
                    let best = late.entry(*row).or_insert(rank(at));
                    *best = rank(at).max(*best);
                }
            }
        }
    }
    let mut successors = Vec::new();
    for (at, claim) in claims.iter().enumerate() {
        let successor_of = |keys: &Vec<StudentKey>| {
            let mut best = rank(at);
            for (key, other) in keys.iter().filter_map(|key| latest.get_key_value(key)) {
                // Two entries of one export are two submissions, whatever they share.
                let is_one_export =
                    claim.export.is_some() && claim.export == claims[other.2].export;
                if !(is_one_export && key.is_person()) {
                    best = best.max(*other);
                }
            }
            for key in keys {
                if !claim.is_late
                    && let StudentKey::Attachment(row, _) = key
                {
                    best = best.max(*late.get(row).unwrap_or(&best));
                }
            }
            (best.2 != at).then_some(best.2)
        };
        successors.push(claim.students.iter().map(successor_of).collect());
    }
    successors
}

/// Returns whether newer Gradescope exports have the submission or a teammate, but not this member.
pub(super) fn has_left_team(upload: &Upload, member: usize, class: &Results) -> bool {
    let Some(export) = class.last_export_with(&upload.name) else { return false };
    let Some(own) = upload.students.get(member).map(student_keys) else { return false };
    let team = Vec::from_iter(upload.students.iter().flat_map(student_keys));
    let number = downloads::submission_number(&upload.name);
    let mut has_team = false;
    for (name, students) in class.exports[export + 1..].iter().flat_map(|it| &it.submissions) {
        has_team |= number.is_some() && downloads::submission_number(name) == number;
        for key in students.iter().flat_map(student_keys) {
            if own.contains(&key) {
                return false;
            }
            has_team |= team.contains(&key);
        }
    }
    has_team
}

/// Returns two latest grades of one student that have no order. Ignores the first `skip` uploads.
pub(super) fn find_unordered_uploads<'a>(
    uploads: &'a [Upload],
    skip: usize,
    class: &Results,
    roster: Option<&Roster>,
) -> Option<[&'a str; 2]> {
    let claims = owner_claims(uploads, class, roster);
    let mut graded = Vec::from_iter(uploads.iter().zip(claims).skip(skip));
    graded.retain(|(upload, _)| upload.result.is_ok());
    graded.sort_by_key(|(_, claim)| Reverse(claim.order));
    let mut latest = BTreeMap::new();
    for (upload, claim) in &graded {
        for key in claim.students.iter().flatten() {
            let (order, name) = *latest.entry(key).or_insert((claim.order, &*upload.name));
            if order.0.is_none() && order == claim.order && name != upload.name {
                return Some([name, &upload.name]);
            }
        }
    }
    None
}

/// Returns each number that is in the names of several students, with an upload of each one.
pub(super) fn duplicate_ids(uploads: &[Upload], class: &Results) -> Vec<(String, Vec<String>)> {
    let mut numbers: BTreeMap<String, BTreeMap<StudentKey, String>> = BTreeMap::new();
    let successors = superseded_by(uploads, class, None);
    let claims = owner_claims(uploads, class, None);
    for (at, (upload, mut claim)) in uploads.iter().zip(claims).enumerate() {
        if successors[at].contains(&None)
            && let Some(student) = downloads::owner(&upload.name, &[])
            && let Some(number) = student.id.or(student.participant)
            && let Some(owner) = claim.students[0].pop()
        {
            numbers.entry(number).or_default().insert(owner, upload.name.clone());
        }
    }
    for (Upload { name, students, .. }, successors) in uploads.iter().zip(successors) {
        if let Some((Platform::Gradescope, _)) = downloads::platform_and_owner(name, students) {
            for (student, _) in students.iter().zip(successors).filter(|it| it.1.is_none()) {
                if let Some(StudentKey::Id(id, _)) = student_keys(student).into_iter().next() {
                    numbers
                        .entry(id)
                        .or_default()
                        .insert(StudentKey::Upload(name.clone()), name.clone());
                }
            }
        }
    }
    numbers.retain(|_, owners| owners.len() > 1);
    numbers.into_iter().map(|(number, owners)| (number, owners.into_values().collect())).collect()
}

/// Joins the exports of several files. Returns an error if a student's submission would change.
pub(super) fn join_exports(mut files: Vec<&[Export]>) -> Result<Vec<Export>> {
    // The longest history has the order of the exports.
    files.sort_by_key(|exports| Reverse(exports.len()));
    let mut all = Vec::new();
    for export in files.concat() {
        if !all.contains(&export) {
            all.push(export);
        }
    }
    let joined = active_submissions(&all);
    for (key, name) in files.into_iter().flat_map(active_submissions) {
        if joined[&key] != name {
            bail!(
                "the files are from Gradescope exports that disagree: one has {name}, and one has \
                 {}; grade the latest export with --resume instead",
                joined[&key]
            );
        }
    }
    Ok(all)
}

/// Returns each student's submission in the last export that has the student.
fn active_submissions(exports: &[Export]) -> BTreeMap<StudentKey, &str> {
    let mut active = BTreeMap::new();
    for (name, team) in exports.iter().flat_map(|export| &export.submissions) {
        active.extend(team.iter().flat_map(student_keys).map(|key| (key, &**name)));
    }
    active
}

/// Returns the keys of each student of each upload.
fn owner_keys(uploads: &[Upload], roster: Option<&Roster>) -> Vec<Vec<Vec<StudentKey>>> {
    if let Some(roster) = roster {
        let owners = roster.owners(uploads).into_iter().zip(uploads);
        return owners
            .map(|(team, upload)| team.iter().map(|it| roster_keys(it, &upload.name)).collect())
            .collect();
    }
    let canvas = canvas_keys(uploads);
    let guess = |Upload { name, students, .. }: &Upload| match downloads::owner(name, &[]) {
        _ if students.len() > 1 => students.iter().map(student_keys).collect(),
        Some(student) if student.id.is_none() => vec![student_keys(&student)],
        Some(_) => vec![Vec::from_iter(canvas.get(&**name).cloned())],
        None => vec![students.iter().flat_map(student_keys).collect()],
    };
    uploads.iter().map(guess).collect()
}

fn roster_keys(owner: &Owner, name: &str) -> Vec<StudentKey> {
    match (owner, CanvasFile::parse(name)) {
        (Owner::Student(row, Some(Platform::Canvas)), Some(file)) => {
            vec![StudentKey::Attachment(*row, file.base_title())]
        }
        (Owner::Student(row, Some(platform)), _) => vec![StudentKey::Row(*row, *platform)],
        (Owner::Team(rows, Some(_)), _) => {
            Vec::from_iter(rows.first().copied().map(StudentKey::Team))
        }
        _ => Vec::new(),
    }
}

fn owner_claims(uploads: &[Upload], class: &Results, roster: Option<&Roster>) -> Vec<OwnerClaim> {
    let position =
        |name: &str| Some((class.last_export_with(name), downloads::sequence_number(name)?));
    let orders = order_pairs(&class.same, position);
    let mut claims = Vec::new();
    for (Upload { name, .. }, mut students) in uploads.iter().zip(owner_keys(uploads, roster)) {
        for keys in &mut students {
            keys.insert(0, StudentKey::Upload(name.clone()));
        }
        let order = orders.get(&**name).copied().unwrap_or((position(name), 0));
        let is_late = CanvasFile::parse(name).is_some_and(|file| file.is_late);
        claims.push(OwnerClaim { students, order, export: class.last_export_with(name), is_late });
    }
    for (index, pair) in class.same.iter().enumerate() {
        let found = pair.each_ref().map(|name| uploads.iter().rposition(|it| it.name == *name));
        let [Some(earlier), Some(later)] = found else { continue };
        let mut joined = [earlier, later].map(|at| claims[at].students.concat()).concat();
        if have_different_titles(pair) {
            // The pair says nothing about the attachments of a later attempt.
            joined.retain(|key| matches!(key, StudentKey::Upload(_)));
        }
        for keys in claims.iter_mut().flat_map(|claim| &mut claim.students) {
            if keys.iter().any(|key| joined.contains(key)) {
                keys.push(StudentKey::ManualPair(index));
            }
        }
    }
    claims
}

/// Returns whether both uploads are Canvas attachments, with different titles.
fn have_different_titles(pair: &[String; 2]) -> bool {
    let files = pair.each_ref().map(|name| downloads::canvas_attachment(name));
    matches!(files, [Some(one), Some(other)] if one.base_title() != other.base_title())
}

/// Puts the second upload of each pair after the first, unless the platform orders them.
fn order_pairs(
    same: &[[String; 2]],
    position: impl Fn(&str) -> UploadPosition,
) -> BTreeMap<&str, UploadOrder> {
    let names = same.iter().flatten();
    let mut orders = BTreeMap::from_iter(names.map(|it| (&**it, (position(it), 0))));
    let mut manual_pairs = Vec::from_iter(same);
    manual_pairs.retain(|pair| {
        have_different_titles(pair) || pair.iter().any(|name| orders[&**name].0.is_none())
    });
    // The pairs of a chain come in any order, so a round may get only one step further.
    for _ in 0..manual_pairs.len() {
        for [earlier, later] in &manual_pairs {
            let before = orders[&**earlier];
            let own = orders[&**later];
            orders.insert(later, (own.0.max(before.0), own.1.max(before.1 + 1)));
        }
    }
    orders
}

/// Uses the name only as a last resort, because names change and collide. Ignores placeholder ids
/// such as `0` and `none`, which students type in themselves.
fn student_keys(Student { name, id, email, .. }: &Student) -> Vec<StudentKey> {
    let id = id.as_ref().filter(|id| id.contains(|digit| matches!(digit, '1'..='9')));
    let email = email.as_ref().filter(|email| !email.is_empty());
    let mut keys = Vec::from_iter(id.map(|id| StudentKey::Id(id.to_lowercase(), name.clone())));
    keys.extend(email.map(|email| StudentKey::Email(email.to_lowercase())));
    if keys.is_empty() {
        keys.extend(name.clone().map(StudentKey::Name));
    }
    keys
}

/// Names such as `lab2_20261031_0912_ann` and `cs_6824_1001_lab2` have Canvas's form too, with the
/// student in the place of the file's title or number. So the titles must agree, and each further
/// upload needs a mark that Canvas writes: `LATE`, or the number of a copy.
fn canvas_keys(uploads: &[Upload]) -> BTreeMap<&str, StudentKey> {
    let mut groups: BTreeMap<Student, BTreeMap<&str, CanvasFile>> = BTreeMap::new();
    for Upload { name, .. } in uploads {
        if let Some(file) = CanvasFile::parse(name) {
            groups.entry(file.student.clone()).or_default().insert(name, file);
        }
    }
    let mut keys = BTreeMap::new();
    for (student, files) in &groups {
        let marked = BTreeSet::from_iter(files.values().map(|file| (&file.title, file.is_late)));
        if marked.len() < files.len() {
            continue;
        }
        let titles = BTreeSet::from_iter(files.values().map(|file| &*file.title));
        for (name, file) in files {
            let title = original_title(&file.title, &titles);
            keys.insert(*name, StudentKey::Canvas(student.clone(), title.to_owned()));
        }
    }
    keys
}

/// Returns a title without the `-1` that Canvas adds to a copy. `team-1` may be a name instead.
fn original_title<'a>(title: &'a str, all: &BTreeSet<&str>) -> &'a str {
    if let Some((first, copy)) = title.rsplit_once('-')
        && copy.parse::<u8>().is_ok()
        && (all.contains(first) || submit::is_default_archive_name(first))
    {
        return first;
    }
    title
}
