//! Parses the file names in a bulk download from Blackboard, Canvas, Moodle or Gradescope.
//!
//! | platform | the files of one student |
//! |---|---|
//! | Blackboard | `TITLE_USER_attempt_TIME_FILE` for each upload, and the receipt `TITLE_USER_attempt_TIME.txt` |
//! | Canvas | `NAME_[LATE_]USER_FILE_UPLOAD` with two numbers, or `[LATE_]anon_USER_FILE_UPLOAD` |
//! | Moodle | `NAME_ID_assignsubmission_file` and `..._onlinetext`: folders, or the starts of file names |
//! | Gradescope | `assignment_ID_export/submission_ID`, beside a file with the names of all students |

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Result;
use scripts::lab::handin::archive;
use serde::{Deserialize, Serialize};

/// The file in which Gradescope lists the submissions.
pub(super) const METADATA_FILE: &str = "submission_metadata.yml";

pub(super) const METADATA_CSV: &str = "submission_metadata.csv";

/// The summary that Classroom 50 writes next to the repositories.
pub(super) const SCORES_CSV: &str = "scores.csv";

/// What Moodle writes after the student.
pub(super) const MOODLE_MARKER: &str = "_assignsubmission_";

/// The format of Blackboard's attempt timestamps.
const TIMESTAMP_PATTERN: &str = "_0000-00-00-00-00-00";

/// A student, as a platform knows them. The aliases are Gradescope's keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Student {
    #[serde(alias = ":name")]
    pub(super) name: Option<String>,
    #[serde(alias = ":sid", alias = "sid")]
    pub(super) id: Option<String>,
    #[serde(alias = ":email")]
    pub(super) email: Option<String>,
    /// Moodle's number for the student in one assignment. No gradebook has it as an id.
    #[serde(skip)]
    pub(super) participant: Option<String>,
}

impl Student {
    pub(super) fn label(&self) -> &str {
        [&self.name, &self.email, &self.id]
            .into_iter()
            .flatten()
            .next()
            .map_or("a student", |it| it)
    }

    fn new(name: &str, id: Option<&str>) -> Self {
        Student { name: Some(name.to_owned()), id: id.map(str::to_owned), ..Student::default() }
    }
}

/// Returns the student in a file's name. `all` are the names in the download.
pub(super) fn owner(name: &str, all: &[String]) -> Option<Student> {
    if let Some((student, _)) = name.split_once(MOODLE_MARKER) {
        let number = student.rsplit('_').next().filter(|word| is_number(word));
        let participant = number.map(str::to_owned);
        return Some(Student { participant, ..Student::new(student, None) });
    }
    let on_blackboard = timestamps(name).find(|(student, time)| {
        // The word is in the language of the course. Other files have times in their names too.
        let is_attempt =
            student.ends_with("_attempt") || all.contains(&format!("{student}{time}.txt"));
        is_attempt && student.matches('_').count() >= 2
    });
    match on_blackboard {
        Some((student, _)) => Some(Student::new(student, None)),
        None => Some(CanvasFile::parse(name)?.student),
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Platform {
    Blackboard,
    Canvas,
    Gradescope,
    Moodle,
}

/// Returns the platform of an upload, and the part of its name that says whose it is.
pub(super) fn platform_and_owner(name: &str, students: &[Student]) -> Option<(Platform, String)> {
    if submission_number(name).is_some() && !students.is_empty() {
        return Some((Platform::Gradescope, String::new()));
    }
    let student = students.first().cloned().or_else(|| owner(name, &[]))?;
    Some(match student.id {
        Some(id) => (Platform::Canvas, id),
        None if name.contains(MOODLE_MARKER) => (Platform::Moodle, student.name?),
        None => (Platform::Blackboard, student.name?.rsplit_once('_')?.0.to_owned()),
    })
}

pub(super) fn submission_number(name: &str) -> Option<u64> {
    name.strip_suffix(')')?.rsplit_once("(submission_")?.1.parse().ok()
}

/// Parses a name that has Canvas's form, and that of no other platform.
pub(super) fn canvas_attachment(name: &str) -> Option<CanvasFile> {
    CanvasFile::parse(name).filter(|file| owner(name, &[]).as_ref() == Some(&file.student))
}

/// Returns a number that grows with each upload of a student. Moodle has none.
pub(super) fn sequence_number(name: &str) -> Option<u64> {
    if name.contains(MOODLE_MARKER) {
        return None;
    }
    if let Some(number) = submission_number(name) {
        return Some(number);
    }
    match canvas_attachment(name) {
        Some(file) => Some(file.file_id),
        None => timestamps(name).next()?.1.replace(['_', '-'], "").parse().ok(),
    }
}

/// Returns each time in Blackboard's form, with the text before it.
fn timestamps(name: &str) -> impl Iterator<Item = (&str, &str)> {
    let is_time =
        |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "0") == TIMESTAMP_PATTERN;
    name.match_indices('_').filter_map(move |(start, _)| {
        let time = name.get(start..start + TIMESTAMP_PATTERN.len()).filter(|text| is_time(text))?;
        Some((&name[..start], time))
    })
}

/// Returns the name of an archive without its extension, even if the grader cannot unpack it.
pub(super) fn archive_stem(name: &str) -> Option<&str> {
    let (stem, extension) = name.rsplit_once('.')?;
    archive::stem(name).or(["rar", "7z"].contains(&&*extension.to_lowercase()).then_some(stem))
}

/// A name that has Canvas's form, perhaps by chance.
pub(super) struct CanvasFile {
    pub(super) student: Student,
    pub(super) is_late: bool,
    file_id: u64,
    /// The name with which it was uploaded, without an archive's extension.
    pub(super) title: String,
}

impl CanvasFile {
    /// Returns the title without the `-1` that Canvas adds to a copy. `lab-2` may be a lab instead.
    pub(super) fn base_title(&self) -> String {
        let mut title = &*self.title;
        while let Some((base, copy)) = title.rsplit_once('-')
            && copy.parse::<u8>().is_ok()
            && (copy == "1" || base.to_lowercase().rsplit(['-', '_', ' ']).next() != Some("lab"))
        {
            title = base;
        }
        title.to_owned()
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        let stem = archive_stem(name).unwrap_or(name);
        let words = Vec::from_iter(stem.split('_').filter(|word| *word != "LATE"));
        let at = match words[..] {
            ["anon", ..] => 1,
            _ => 1 + words.iter().skip(1).position(|word| is_number(word))?,
        };
        let [user, file, _, ..] = words[at..] else { return None };
        let number = file.parse().ok()?;
        let is_date = matches!((user.parse(), number), (Ok(2000..2100), 1..=12));
        // A single digit is the number of a lab.
        (user.len() > 1 && !is_date).then(|| CanvasFile {
            student: Student::new(&words[..at].join("_"), Some(user)),
            is_late: name.starts_with("LATE_anon_") || name.contains(&format!("_LATE_{user}_")),
            file_id: number,
            title: words[at + 2..].join("_"),
        })
    }
}

fn is_number(word: &str) -> bool {
    word.parse::<u64>().is_ok()
}

/// An entry of Gradescope's metadata.
#[derive(Deserialize)]
pub(super) struct Team {
    #[serde(default, alias = ":submitters")]
    pub(super) submitters: Vec<Student>,
}

impl Team {
    /// Returns the name of the team's submission in the results.
    pub(super) fn name(&self, folder: &str) -> String {
        if self.submitters.is_empty() {
            return folder.to_owned();
        }
        let members = Vec::from_iter(self.submitters.iter().flat_map(|it| it.name.as_deref()));
        format!("{} ({folder})", printing::escaped(&members.join(", ")))
    }
}

/// The submissions that were active on Gradescope at one time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Export {
    /// A hash of the metadata, whose history distinguishes a rollback from an old export.
    pub(super) digest: String,
    pub(super) submissions: BTreeMap<String, Vec<Student>>,
}

/// Reads the team of each folder from Gradescope's metadata, if the file exists.
pub(super) fn read_teams(metadata: &Path) -> Result<BTreeMap<String, Team>> {
    if !metadata.is_file() {
        return Ok(BTreeMap::new());
    }
    Ok(yaml_serde::from_str(&String::from_utf8_lossy(&cli::read(metadata)?))?)
}
