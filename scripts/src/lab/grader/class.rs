//! Finds the submissions of a class, and their year.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use tempfile::TempDir;

use super::downloads;
use crate::files::cannot;
use crate::lab::handin::archive;
use crate::lab::handin::submission::{self, Submission};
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

/// Returns the submission at a path. If `all` is true, returns the submissions in this folder or
/// archive, sorted by name. `own` are the files of the grader, which may be in the folder too.
pub(super) fn find(path: &Path, all: bool, own: &[&PathBuf]) -> Result<Vec<Entry>> {
    let full = path.canonicalize().with_context(|| cannot("read", path))?;
    if !all {
        let name = short(&file_name(&full)).to_owned();
        return Ok(vec![Entry { name, code: Submission::open(&full) }]);
    }
    let unpacked = full.is_file().then(|| unpack(path)).transpose()?;
    let mut folder = unpacked.as_ref().map_or(path, TempDir::path).to_owned();
    let mut paths = list(&folder, own)?;
    let mut is_packed = unpacked.is_some();
    while let [only] = &paths[..]
        && (only.join(downloads::METADATA).is_file() || is_packed && is_class(only))
    {
        is_packed = false;
        folder = only.clone();
        paths = list(&folder, own)?;
    }
    let lists = [downloads::METADATA, downloads::METADATA_TABLE];
    paths.retain(|path| !lists.iter().any(|list| path.ends_with(list)));
    if paths.is_empty() {
        let path = printing::escaped_name(path);
        bail!("{path} is empty: --all needs a folder or archive for each student");
    }
    let mut entries: Vec<Entry> = by_student(&paths).into_iter().map(entry).collect();
    rename(&mut entries, &folder)?;
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(entries)
}

fn unpack(download: &Path) -> Result<TempDir> {
    let folder = tempfile::tempdir().context("cannot create a folder")?;
    let unpacked = File::open(download).and_then(|file| archive::unpack(file, folder.path()));
    unpacked.map(|()| folder).map_err(|error| {
        anyhow!("{} ({error}): unpack it, and name its folder", cannot("unpack", download))
    })
}

/// Returns whether the only entry of an archive is the folder of the class, and not of a student.
fn is_class(path: &Path) -> bool {
    let mut entries = fs::read_dir(path).into_iter().flatten().flatten();
    path.is_dir()
        && downloads::owner(&file_name(path), &[]).is_none()
        && !entries.any(|entry| submission::is_lab(&entry.path()))
}

/// Returns the entries of a folder, without the files of the system and of the grader.
fn list(folder: &Path, own: &[&PathBuf]) -> Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>());
    let mut paths = paths.with_context(|| cannot("read", folder))?;
    paths.sort();
    paths.retain(|path| {
        let name = file_name(path);
        let is_own = |own: &&PathBuf| same_file::is_same_file(own, path).unwrap_or(false);
        let is_other = name.starts_with('.') || OF_SYSTEMS.contains(&&*name);
        if is_other {
            skip(&name, "it is a file of the system");
        }
        // Comparing a named pipe would open it.
        !is_other && !((path.is_dir() || path.is_file()) && own.iter().any(is_own))
    });
    Ok(paths)
}

/// Returns the files of each student's last attempt.
fn by_student(paths: &[PathBuf]) -> Vec<Vec<&Path>> {
    let names: Vec<String> = paths.iter().map(|path| file_name(path)).collect();
    let mut students: BTreeMap<&str, BTreeMap<&str, Vec<&Path>>> = BTreeMap::new();
    for (path, name) in paths.iter().zip(&names) {
        let (student, time) = downloads::owner(name, &names).unwrap_or((name, ""));
        students.entry(student).or_default().entry(time).or_default().push(path);
    }
    let mut last = Vec::new();
    for mut attempts in students.into_values() {
        last.extend(attempts.pop_last().map(|(_, paths)| paths));
        for path in attempts.values().flatten() {
            skip(&file_name(path), "the student has made a later attempt");
        }
    }
    last
}

/// Returns the one of a student's files that has code, or else the one that should have it.
fn entry(paths: Vec<&Path>) -> Entry {
    let open = |path| Entry { name: file_name(path), code: Submission::open(path) };
    let has_code = |entry: &Entry| entry.code.as_ref().is_ok_and(|code| !code.labs.is_empty());
    let mut others: Vec<Entry> = paths.into_iter().map(open).collect();
    others.sort_by_key(|entry| {
        (!has_code(entry), archive::stem(&entry.name).is_none(), entry.name.ends_with(".txt"))
    });
    let mut best = others.remove(0);
    for other in others {
        if has_code(&other) {
            best.code = Err(anyhow!("has both {} and {}: keep one of them", best.name, other.name));
        } else {
            skip(&other.name, "it came with a submission, and has no code");
        }
    }
    best
}

/// Removes the endings of archives where the names stay different, and adds the names that
/// Gradescope has for its folders.
fn rename(entries: &mut [Entry], folder: &Path) -> Result<()> {
    let list = folder.join(downloads::METADATA);
    let metadata = if list.is_file() { reading::read(&list) } else { Ok(Vec::new()) };
    let metadata = metadata.with_context(|| cannot("read", &list))?;
    let metadata = String::from_utf8_lossy(&metadata);
    let submitters = downloads::submitters(&metadata);
    let names: Vec<String> = entries.iter().map(|entry| entry.name.clone()).collect();
    for (entry, name) in entries.iter_mut().zip(&names) {
        let is_twin =
            |other: &String| other != name && [&**other, short(other)].contains(&short(name));
        if let Some(students) = submitters.get(&**name) {
            entry.name = format!("{} ({name})", printing::escaped(students));
        } else if !names.iter().any(is_twin) {
            short(name).clone_into(&mut entry.name);
        }
    }
    Ok(())
}

fn skip(name: &str, reason: &str) {
    printing::error_line!("warning: {name} is skipped: {reason}");
}

fn file_name(path: &Path) -> String {
    printing::escaped_name(path.file_name().unwrap_or(path.as_os_str())).into_owned()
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
    use crate::lab::handin::submission::tests::items;

    /// Returns the archive of a student whose code is this text.
    fn handin(code: &str) -> Vec<u8> {
        archive::zip(&items(&[("kvsrv/src/lib.rs", code.as_bytes())]))
    }

    /// Checks the name and the code or reason of each row: for the download as one archive, as a
    /// folder, and as an archive of this folder.
    #[track_caller]
    fn assert_rows(files: &[(&str, &[u8])], expected: &[(&str, &str)]) {
        let scratch = tempfile::tempdir().unwrap();
        let place = |name| scratch.path().join(name);
        let mut files = items(files);
        fs::write(place("download.zip"), archive::zip(&files)).unwrap();
        files.iter().try_for_each(|file| file.write(&place("class"))).unwrap();
        files.iter_mut().for_each(|file| file.path = Path::new("class").join(&file.path));
        fs::write(place("class.zip"), archive::zip(&files)).unwrap();
        for name in ["class", "download.zip", "class.zip"] {
            let entries = find(&place(name), true, &[]).unwrap();
            let names = entries.iter().map(|entry| &*entry.name);
            assert_eq!(Vec::from_iter(names), Vec::from_iter(expected.iter().map(|row| row.0)));
            for (entry, (_, start)) in entries.into_iter().zip(expected) {
                let text = entry.code.map_or_else(
                    |error| error.to_string(),
                    |code| String::from_utf8(code.files.into_values().flatten().collect()).unwrap(),
                );
                assert!(text.starts_with(start), "{name}, {}: {text}", entry.name);
            }
        }
    }

    #[test]
    fn blackboard_gives_the_last_attempt_of_each_student() {
        assert_rows(
            &[
                ("Lab_2_a_b_attempt_2026-03-01-23-00-00.txt", b"Name: A B (a_b)"),
                ("Lab_2_a_b_attempt_2026-03-01-23-00-00_z.zip", &handin("first")),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00.txt", b"Name: A B (a_b)"),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_a.pdf", b"%PDF"),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_b.zip", &handin("second")),
                ("Lab_2_c_poging_2026-03-02-10-00-00.txt", b"Naam: C (c)"),
                ("Lab_2_c_poging_2026-03-02-10-00-00_c.rar", b"Rar!"),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_1.zip", &handin("one")),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_2.zip", &handin("other")),
            ],
            &[
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_b", "second"),
                ("Lab_2_c_poging_2026-03-02-10-00-00_c.rar", "cannot be read"),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_1", "has both"),
            ],
        );
    }

    #[test]
    fn a_time_in_a_name_does_not_join_two_students() {
        let names = ["lab_2_copy_2026-03-02-10-00-00_ann", "lab_2_copy_2026-03-02-10-00-01_bob"];
        let [ann, bob] = names.map(|name| format!("{name}.zip"));
        assert_rows(
            &[(&ann, &handin("ann")), (&bob, &handin("bob"))],
            &[(names[0], "ann"), (names[1], "bob")],
        );
    }

    #[test]
    fn moodle_gives_a_row_with_and_without_folders() {
        let ann = ("Änn B_7_assignsubmission_file/lab2.zip", &handin("ann")[..]);
        assert_rows(&[ann], &[("Änn B_7_assignsubmission_file", "ann")]);
        assert_rows(
            &[
                ann,
                ("Änn B_7_assignsubmission_onlinetext/onlinetext.html", b"<p>"),
                ("Bo_8_assignsubmission_file_design.pdf", b"%PDF"),
                ("Bo_8_assignsubmission_file_lab2.zip", &handin("bo")),
                ("Bo_8_assignsubmission_onlinetext_onlinetext.html", b"<p>"),
                ("Bo_9_assignsubmission_file_/lab2.zip", &handin("another")),
            ],
            &[
                ("Bo_8_assignsubmission_file_lab2", "bo"),
                ("Bo_9_assignsubmission_file_", "another"),
                ("Änn B_7_assignsubmission_file", "ann"),
            ],
        );
    }

    #[test]
    fn gradescope_gives_the_names_of_the_students() {
        let metadata = "---
submission_1:
  :submitters:
  - :name: Zoe A
    :sid: '1'
  - :sid: '2'
    :name: 'Bo: B'
  :history:
  - :submitters:
    - :name: Earlier
    :name: Other
submission_2:
  :submitters:
  - :name: Cy C
";
        assert_rows(
            &[
                ("assignment_5_export/submission_metadata.yml", metadata.as_bytes()),
                ("assignment_5_export/submission_1/kvsrv/src/lib.rs", b"team"),
                ("assignment_5_export/submission_2/lab2.zip", &handin("cy")),
                ("assignment_5_export/submission_3/kvsrv/src/lib.rs", b"nobody"),
            ],
            &[
                ("Cy C (submission_2)", "cy"),
                ("Zoe A, Bo: B (submission_1)", "team"),
                ("submission_3", "nobody"),
            ],
        );
    }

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
