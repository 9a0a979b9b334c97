//! How Blackboard, Moodle and Gradescope name the files in the download of a class.
//!
//! | platform | the files of one student |
//! |---|---|
//! | Blackboard | `TITLE_USER_attempt_TIME_FILE` for each upload, and the receipt `TITLE_USER_attempt_TIME.txt` |
//! | Moodle | `NAME_ID_assignsubmission_file` and `..._onlinetext`: folders, or the starts of file names |
//! | Gradescope | `assignment_ID_export/submission_ID`, beside a file with the names of all students |

use std::collections::BTreeMap;

/// The file in which Gradescope lists the submissions.
pub(super) const METADATA: &str = "submission_metadata.yml";

/// The same list as a table.
pub(super) const METADATA_TABLE: &str = "submission_metadata.csv";

/// What Moodle writes after the student.
const MOODLE: &str = "_assignsubmission_";

/// The form of the time of an attempt on Blackboard.
const TIME: &str = "_0000-00-00-00-00-00";

/// The number of characters that stay of the names of a team. They become the name of a file.
const MAX_NAMES: usize = 48;

/// Returns the part of a file's name that stands for the student, and the time of the attempt if
/// there is one. `all` are the names in the download.
pub(super) fn owner<'a>(name: &'a str, all: &[String]) -> Option<(&'a str, &'a str)> {
    if let Some(start) = name.find(MOODLE) {
        return Some((&name[..start + MOODLE.len()], ""));
    }
    let is_time = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "0") == TIME;
    name.match_indices('_').find_map(|(start, _)| {
        let time = name.get(start..start + TIME.len()).filter(|text| is_time(text))?;
        let student = &name[..start];
        // The word is in the language of the course. Other files have times in their names too.
        let is_attempt =
            student.ends_with("_attempt") || all.contains(&format!("{student}{time}.txt"));
        (is_attempt && student.matches('_').count() >= 2).then_some((student, time))
    })
}

/// Returns the students of each folder in Gradescope's metadata. A program writes this YAML, so
/// the indentation tells their names from those in the results and in earlier submissions.
pub(super) fn submitters(metadata: &str) -> BTreeMap<&str, String> {
    let mut teams: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut folder = "";
    let mut is_list = false;
    for line in metadata.lines() {
        if line.starts_with("submission_") {
            folder = line.trim_end().trim_end_matches(':');
        } else if line.starts_with("  :") {
            is_list = line.trim() == ":submitters:";
        } else if let Some(("  - " | "    ", name)) = line.split_once(":name: ")
            && is_list
        {
            teams.entry(folder).or_default().push(name.trim().trim_matches(['\'', '"']));
        }
    }
    let joined = |team: Vec<&str>| team.join(", ").chars().take(MAX_NAMES).collect();
    teams.into_iter().map(|(folder, team)| (folder, joined(team))).collect()
}
