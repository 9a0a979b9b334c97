//! Finds the submissions of a class, and their year.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, Result, bail};

use super::archive;
use super::submission::Submission;
use crate::files::cannot;
use handout::edition::Edition;

/// The files that systems put into every folder. Names with a dot in front are such files too.
const OF_SYSTEMS: [&str; 3] = ["__MACOSX", "Thumbs.db", "desktop.ini"];

/// What one student has handed in.
#[derive(Debug)]
pub(super) struct Entry {
    /// The name in the reports. No other entry has it.
    pub(super) name: String,
    /// The code, or why it cannot be graded.
    pub(super) code: Result<Submission>,
}

/// Returns the submission at a path. If `all` is true, returns the submissions in this folder,
/// sorted by name. `own` are the files of the grader, which may be in the folder too.
pub(super) fn find(folder: &Path, all: bool, own: &[&PathBuf]) -> Result<Vec<Entry>> {
    let unreadable = || cannot("read", folder);
    let full = folder.canonicalize().with_context(unreadable)?;
    let file_name = |path: &Path| {
        printing::escaped_name(path.file_name().unwrap_or(path.as_os_str())).into_owned()
    };
    let mut paths = vec![full];
    if all {
        let entries = fs::read_dir(folder).with_context(unreadable)?;
        paths = entries
            .map(|entry| Ok(entry?.path()))
            .collect::<io::Result<_>>()
            .with_context(unreadable)?;
        paths.sort();
        paths.retain(|path| {
            let name = file_name(path);
            let is_own = |own: &&PathBuf| same_file::is_same_file(own, path).unwrap_or(false);
            let is_other = name.starts_with('.') || OF_SYSTEMS.contains(&&*name);
            if is_other {
                printing::error_line!("warning: {name} is skipped: it is a file of the system");
            }
            // Comparing a named pipe would open it.
            !is_other && !((path.is_dir() || path.is_file()) && own.iter().any(is_own))
        });
    }
    if paths.is_empty() {
        let folder = printing::escaped_name(folder);
        bail!("{folder} is empty: --all needs a folder or archive for each student");
    }
    let names: Vec<String> = paths.iter().map(|path| file_name(path)).collect();
    let entry = |(path, name): (&PathBuf, &String)| {
        let is_twin =
            |other: &String| other != name && [&**other, short(other)].contains(&short(name));
        let name = if names.iter().any(is_twin) { name } else { short(name) };
        Entry { name: name.to_owned(), code: Submission::open(path) }
    };
    let mut entries: Vec<Entry> = paths.iter().zip(&names).map(entry).collect();
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(entries)
}

fn short(name: &str) -> &str {
    archive::stem(name).unwrap_or(name)
}

/// Returns the year that most workspaces have. One student cannot choose other tests in this way.
pub(super) fn year(entries: &[Entry]) -> Option<u16> {
    let years = || entries.iter().filter_map(|entry| entry.code.as_ref().ok()?.year);
    let known = years().filter(|year| Edition::of(*year).is_ok());
    known.min_by_key(|year| Reverse((years().filter(|other| other == year).count(), *year)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_has_a_name_of_its_own_and_the_class_has_one_year() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        for (name, year) in [("zoe", 2024), ("bob", 2026), ("eve", 2024), ("__MACOSX", 2026)] {
            fs::create_dir_all(top.join(name).join("raft/src")).unwrap();
            fs::write(top.join(name).join(".handout.json"), format!("{{\"year\": {year}}}"))
                .unwrap();
        }
        for name in ["bob.zip", "al.TAR.gz", "cy.rar", "grades.csv", ".DS_Store"] {
            fs::write(top.join(name), "").unwrap();
        }
        let entries = find(top, true, &[&top.join("grades.csv")]).unwrap();
        let names: Vec<_> = entries.iter().map(|entry| &*entry.name).collect();
        assert_eq!(names, ["al", "bob", "bob.zip", "cy.rar", "eve", "zoe"]);
        assert_eq!(year(&entries), Some(2024));
    }
}
