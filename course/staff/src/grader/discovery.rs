//! Finds the submissions in a class's folder or archive, and determines their course year.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use catalog::edition::Edition;
use scripts::lab::handin::submission::{self, Submission};
use scripts::lab::handin::{archive, submit};
use sha2::{Digest, Sha256};
use tempfile::TempDir;
use toolbox::files::error_context;

use super::downloads::{self, Export, Student, Team};

/// Files that operating systems add to folders. Dotfiles are skipped too.
const SYSTEM_FILES: [&str; 3] = ["__MACOSX", "Thumbs.db", "desktop.ini"];

/// The entries of a download that no warning has named, with the people in its metadata.
pub(super) type Inventory = BTreeMap<String, Vec<Student>>;

/// The submissions that one `lab grade` command grades.
#[derive(Debug, Default)]
pub(super) struct Download {
    pub(super) entries: Vec<Entry>,
    pub(super) export: Option<Export>,
    pub(super) inventory: Inventory,
}

/// What one student has handed in.
#[derive(Debug)]
pub(super) struct Entry {
    /// The unique name in the reports.
    pub(super) name: String,
    /// Who has handed it in, if a platform says so.
    pub(super) students: Vec<Student>,
    /// The code, or why it cannot be graded.
    pub(super) code: Result<Submission>,
}

impl Entry {
    /// Returns a hash of the code, if it can be read.
    pub(super) fn digest(&self) -> Option<String> {
        let files = self.code.as_ref().ok()?.files.iter();
        Some(digest(files.flat_map(|(path, text)| [path.as_os_str().as_encoded_bytes(), text])))
    }
}

/// Returns a hash of several texts. Stored results depend on it.
pub(super) fn digest<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> String {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    hash.finalize()[..16].iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the submission at a path. If `all` is true, returns the submissions in this folder or
/// archive, sorted by name. `ignored` are the files of the grader, which may be in the folder too.
pub(super) fn find(path: &Path, all: bool, ignored: &[&PathBuf]) -> Result<Download> {
    let full = path.canonicalize().with_context(|| error_context("read", path))?;
    if !all {
        let name = stem(&file_name(&full)).to_owned();
        let students = Vec::from_iter(downloads::owner(&name, &[]));
        let entries = vec![Entry { name, students, code: Submission::open(&full) }];
        return Ok(Download { entries, ..Download::default() });
    }
    let unpacked = full.is_file().then(|| unpack(path)).transpose()?;
    let mut folder = unpacked.as_ref().map_or(path, TempDir::path).to_owned();
    let mut paths = list_entries(&folder, ignored)?;
    let mut is_packed = unpacked.is_some();
    while let [only] = &paths[..]
        && (only.join(downloads::METADATA_FILE).is_file() || is_packed && is_class_folder(only))
    {
        is_packed = false;
        folder = only.clone();
        paths = list_entries(&folder, ignored)?;
    }
    let lists = [downloads::METADATA_FILE, downloads::METADATA_CSV, downloads::SCORES_CSV];
    paths.retain(|path| !lists.iter().any(|list| path.ends_with(list)));
    if paths.is_empty() {
        let path = printing::escaped_name(path);
        bail!("{path} is empty: --all needs a folder or archive for each student");
    }
    read_download(&folder, &paths)
}

/// Reads these entries of a folder, and Gradescope's metadata if the folder has it.
fn read_download(folder: &Path, paths: &[PathBuf]) -> Result<Download> {
    let metadata = folder.join(downloads::METADATA_FILE);
    let teams =
        downloads::read_teams(&metadata).with_context(|| error_context("read", &metadata))?;
    let mut inventory = Inventory::from_iter(paths.iter().map(|it| (file_name(it), Vec::new())));
    inventory.extend(teams.iter().map(|(folder, team)| (folder.clone(), team.submitters.clone())));
    let mut entries = group_attempts(paths, &mut inventory);
    assign_names(&mut entries, &teams);
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    let mut export = None;
    if !teams.is_empty() {
        let text = cli::read(&metadata).with_context(|| error_context("read", &metadata))?;
        let submissions =
            teams.into_iter().map(|(folder, it)| (it.name(&folder), it.submitters)).collect();
        export = Some(Export { digest: digest([&*text]), submissions });
    }
    Ok(Download { entries, export, inventory })
}

fn unpack(download: &Path) -> Result<TempDir> {
    let folder = tempfile::tempdir().context("cannot create a folder")?;
    let unpacked = File::open(download).and_then(|file| archive::unpack(file, folder.path()));
    unpacked.map(|()| folder).map_err(|error| {
        anyhow!("{} ({error}): unpack it, and name its folder", error_context("unpack", download))
    })
}

/// Returns whether the only entry of an archive is the folder of the class, and not of a student.
fn is_class_folder(path: &Path) -> bool {
    let mut entries = fs::read_dir(path).into_iter().flatten().flatten();
    // Only Canvas has ids in its names, and it has no folders.
    path.is_dir()
        && downloads::owner(&file_name(path), &[]).is_none_or(|student| student.id.is_some())
        && !entries.any(|entry| submission::is_lab(&entry.path()))
}

/// Returns the entries of a folder, without the files of the system and of the grader.
fn list_entries(folder: &Path, ignored: &[&PathBuf]) -> Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>());
    let mut paths = paths.with_context(|| error_context("read", folder))?;
    paths.sort();
    paths.retain(|path| {
        let name = file_name(path);
        let is_own = |ignored: &&PathBuf| same_file::is_same_file(ignored, path).unwrap_or(false);
        let is_backup = name.contains(".~") && name.ends_with('~');
        let is_hidden =
            name.starts_with(if name.contains(downloads::MOODLE_MARKER) { "._" } else { "." });
        let is_other = is_hidden || is_backup || SYSTEM_FILES.contains(&&*name);
        if is_other {
            warn_skipped(&name, "it is a file of the system");
        }
        // Comparing a named pipe would open it.
        !is_other && !((path.is_dir() || path.is_file()) && ignored.iter().any(is_own))
    });
    Ok(paths)
}

/// Returns each attempt of each student.
fn group_attempts(paths: &[PathBuf], inventory: &mut Inventory) -> Vec<Entry> {
    let names: Vec<String> = paths.iter().map(|path| file_name(path)).collect();
    let mut attempts: BTreeMap<_, Vec<Entry>> = BTreeMap::new();
    let mut entries = Vec::new();
    for (path, name) in paths.iter().zip(&names) {
        let students = Vec::from_iter(downloads::owner(name, &names));
        let entry = Entry { name: name.clone(), students, code: Submission::open(path) };
        let Some(student) = entry.students.first() else {
            entries.push(entry);
            continue;
        };
        // Canvas numbers each file, so its names do not say which files came together.
        let time = downloads::sequence_number(name).filter(|_| student.id.is_none());
        attempts.entry((student.clone(), time)).or_default().push(entry);
    }
    entries.extend(attempts.into_values().flat_map(|files| select_code_files(files, inventory)));
    entries
}

/// Returns those of a student's files that have code, or else one that should have it.
fn select_code_files(mut files: Vec<Entry>, inventory: &mut Inventory) -> Vec<Entry> {
    let has_code = |entry: &Entry| entry.code.as_ref().is_ok_and(|code| !code.labs.is_empty());
    let is_archive = |it: &Entry| downloads::archive_stem(&it.name).is_some();
    files.sort_by_key(|it| (!has_code(it), !is_archive(it), it.name.ends_with(".txt")));
    let title = |it: &Entry| Some(downloads::canvas_attachment(&it.name)?.base_title());
    let titles = BTreeSet::from_iter(files.iter().filter(|it| has_code(it)).filter_map(title));
    // In names such as `cs_6824_1001_ann`, each title is a different student.
    let is_one_student =
        titles.len() == 1 || titles.iter().any(|it| submit::is_default_archive_name(it));
    let mut chosen = vec![files.remove(0)];
    let is_canvas = chosen[0].students[0].id.is_some();
    for other in files {
        let is_extra = is_one_student
            && other.code.is_ok()
            && title(&other).is_some_and(|it| !titles.contains(&it));
        let may_be_attempt = is_archive(&other) && !is_extra || !other.name.contains('.');
        if is_canvas && (has_code(&other) || may_be_attempt) {
            chosen.push(other);
        } else if is_archive(&other)
            && let Err(error) = &other.code
        {
            chosen[0].code = Err(anyhow!("came with {}, which {error:#}", other.name));
            inventory.remove(&other.name);
        } else if has_code(&other) {
            let best = &mut chosen[0];
            best.code = Err(anyhow!("has both {} and {}: keep one of them", best.name, other.name));
            inventory.remove(&other.name);
        } else {
            warn_skipped(&other.name, "it came with a submission, and has no code");
            inventory.remove(&other.name);
        }
    }
    chosen
}

/// Strips archive extensions where names stay unique, and adds Gradescope's student names.
fn assign_names(entries: &mut [Entry], teams: &BTreeMap<String, Team>) {
    let names: Vec<String> = entries.iter().map(|entry| entry.name.clone()).collect();
    for (entry, name) in entries.iter_mut().zip(&names) {
        let collides =
            |other: &String| other != name && [&**other, stem(other)].contains(&stem(name));
        if let Some(team) = teams.get(name) {
            entry.name = team.name(name);
            entry.students.clone_from(&team.submitters);
        } else if !names.iter().any(collides) {
            stem(name).clone_into(&mut entry.name);
        }
    }
}

fn warn_skipped(name: &str, reason: &str) {
    printing::error_line!("warning: {name} is skipped: {reason}");
}

fn file_name(path: &Path) -> String {
    printing::escaped_name(path.file_name().unwrap_or(path.as_os_str())).into_owned()
}

fn stem(name: &str) -> &str {
    archive::stem(name).unwrap_or(name)
}

/// Returns the most common course year, so that no single student can choose different tests.
pub(super) fn most_common_year(entries: &[Entry]) -> Option<u16> {
    let years = || entries.iter().filter_map(|entry| entry.code.as_ref().ok()?.year);
    let known = years().filter(|year| Edition::of(*year).is_ok());
    known.min_by_key(|year| Reverse((years().filter(|other| other == year).count(), *year)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grader::csv_report;
    use crate::grader::results::{Fault, Results};
    use crate::grader::uploads::tests::items;

    /// Returns the archive of a student whose code is this text.
    fn zip_with_code(code: &str) -> Vec<u8> {
        archive::zip(&items(&[("kvsrv/src/lib.rs", code.as_bytes())]))
    }

    /// Checks the name and the code or reason of each row: for the download as one archive, as a
    /// folder, and as an archive of this folder.
    #[track_caller]
    fn assert_rows(files: &[(&str, &[u8])], expected: &[(&str, &str)]) {
        let scratch = tempfile::tempdir().unwrap();
        let path_of = |name| scratch.path().join(name);
        let mut files = items(files);
        fs::write(path_of("download.zip"), archive::zip(&files)).unwrap();
        files.iter().try_for_each(|file| file.write(&path_of("class"))).unwrap();
        files.iter_mut().for_each(|file| file.path = Path::new("class").join(&file.path));
        fs::write(path_of("class.zip"), archive::zip(&files)).unwrap();
        for name in ["class", "download.zip", "class.zip"] {
            let entries = find(&path_of(name), true, &[]).unwrap().entries;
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
    fn blackboard_gives_each_attempt_of_each_student() {
        assert_rows(
            &[
                ("Lab_2_a_b_attempt_2026-03-01-23-00-00.txt", b"Name: A B (a_b)"),
                ("Lab_2_a_b_attempt_2026-03-01-23-00-00_z.zip", &zip_with_code("first")),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00.txt", b"Name: A B (a_b)"),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_a.pdf", b"%PDF"),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_b.zip", &zip_with_code("second")),
                ("Lab_2_c_poging_2026-03-02-10-00-00.txt", b"Naam: C (c)"),
                ("Lab_2_c_poging_2026-03-02-10-00-00_c.rar", b"Rar!"),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_1.zip", &zip_with_code("one")),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_2.zip", &zip_with_code("other")),
                ("Lab_2_e_attempt_2026-03-02-10-00-00_1.zip", &zip_with_code("one")),
                ("Lab_2_e_attempt_2026-03-02-10-00-00_2.zip", b"PK"),
            ],
            &[
                ("Lab_2_a_b_attempt_2026-03-01-23-00-00_z", "first"),
                ("Lab_2_a_b_attempt_2026-03-02-10-00-00_b", "second"),
                ("Lab_2_c_poging_2026-03-02-10-00-00_c.rar", "cannot be read"),
                ("Lab_2_d_attempt_2026-03-02-10-00-00_1", "has both"),
                ("Lab_2_e_attempt_2026-03-02-10-00-00_1", "came with"),
            ],
        );
    }

    #[test]
    fn a_time_in_a_name_does_not_join_two_students() {
        let names = ["lab_2_copy_2026-03-02-10-00-00_ann", "lab_2_copy_2026-03-02-10-00-01_bob"];
        let [ann, bob] = names.map(|name| format!("{name}.zip"));
        assert_rows(
            &[(&ann, &zip_with_code("ann")), (&bob, &zip_with_code("bob"))],
            &[(names[0], "ann"), (names[1], "bob")],
        );
    }

    #[test]
    fn canvas_gives_each_upload_with_code() {
        assert_rows(
            &[
                ("LATE_anon_x7Kp2_70_a.pdf", b"%PDF"),
                ("LATE_anon_x7Kp2_71_b.zip", &zip_with_code("anonymous")),
                ("ann_LATE_1234_9876_lab2-1.zip", &zip_with_code("ann")),
                ("ann_LATE_1234_9877_design_1_2.pdf", b"%PDF"),
                ("ann_55_9878_lab2.zip", &zip_with_code("namesake")),
                ("ann_55_9879_logs.zip", &archive::zip(&items(&[("log.txt", b"")]))),
                ("ann_55_9880_cut.zip", b"PK"),
                ("doe_57_9880_lab2.zip", &zip_with_code("before")),
                ("roe_57_9881_lab2.zip", &zip_with_code("renamed")),
                ("team_b_56_1_a.zip", &zip_with_code("one")),
                ("team_b_56_2_b.zip", &zip_with_code("other")),
                ("team_b_56_3_c/notes.txt", b"no code"),
            ],
            &[
                ("LATE_anon_x7Kp2_71_b", "anonymous"),
                ("ann_55_9878_lab2", "namesake"),
                ("ann_55_9880_cut", "cannot be read"),
                ("ann_LATE_1234_9876_lab2-1", "ann"),
                ("doe_57_9880_lab2", "before"),
                ("roe_57_9881_lab2", "renamed"),
                ("team_b_56_1_a", "one"),
                ("team_b_56_2_b", "other"),
                ("team_b_56_3_c", ""),
            ],
        );
    }

    #[test]
    fn numbers_in_names_do_not_join_students() {
        for class in [
            "cs_6824_2026_ann cs_6824_2026_bob",
            "lab2_2026_10_31_ann lab2_2026_11_01_bob",
            "ann_6824_2026_lab2 bob_6824_2026_lab2",
            "ann_6824_1001_lab2 bob_6824_1002_lab2 cy_6824_1003_lab2",
            "lab_2_1001_ann lab_2_1002_bob",
            "cs_6824_1001_ann cs_6824_1002_bob cs_6824_1003_cy",
        ] {
            let files =
                Vec::from_iter(class.split(' ').map(|it| (format!("{it}.zip"), zip_with_code(it))));
            let files = Vec::from_iter(files.iter().map(|(name, code)| (&**name, &**code)));
            assert_rows(&files, &Vec::from_iter(class.split(' ').map(|name| (name, name))));
        }
    }

    #[test]
    fn each_member_of_a_team_has_a_row_with_the_id() {
        let metadata = r#"
submission_1:
    :submitters:
        - &first {":name": "\xC9 Example", ":sid": 007, ":email": e@example.com}
        - :name: 'O''Sample with a name
            on two lines'
          :sid: 12
        - :name: =Placeholder
          :sid:
    :history: [*first]
    :output: 'older writers end a text like this

'
"#;
        let folder = tempfile::tempdir().unwrap();
        let list = folder.path().join(downloads::METADATA_FILE);
        fs::create_dir(folder.path().join("submission_1")).unwrap();
        fs::write(&list, metadata).unwrap();
        let Entry { name, students, .. } =
            find(folder.path(), true, &[]).unwrap().entries.remove(0);
        assert!(name.ends_with("on two lines, =Placeholder (submission_1)"), "{name}");
        let mut results = Results::default();
        results.not_graded.insert("team".into(), Fault::Packing("empty".into()));
        results.students.insert("team".into(), students);
        let expected = "\u{feff}name,points,of,notes,kit,student,id,email\n\
            team,,,not graded: empty,commit ,É Example,'007,e@example.com\n\
            team,,,not graded: empty,commit ,O'Sample with a name on two lines,12,\n\
            team,,,not graded: empty,commit ,'=Placeholder,,\n";
        assert_eq!(String::from_utf8(csv_report::csv(&results)).unwrap(), expected);

        fs::write(&list, "submission_1:\n  :submitters: 'cut").unwrap();
        let error = format!("{:#}", find(folder.path(), true, &[]).unwrap_err());
        assert!(error.contains("metadata.yml: ") && error.contains("line 2"), "{error}");
    }

    #[test]
    fn moodle_gives_a_row_with_and_without_folders() {
        let ann = ("Änn B_7_assignsubmission_file/lab2.zip", &zip_with_code("ann")[..]);
        assert_rows(&[ann], &[("Änn B_7_assignsubmission_file", "ann")]);
        assert_rows(
            &[
                ann,
                ("Änn B_7_assignsubmission_onlinetext/onlinetext.html", b"<p>"),
                ("Bo_8_assignsubmission_file_design.pdf", b"%PDF"),
                ("Bo_8_assignsubmission_file_lab2.zip", &zip_with_code("bo")),
                ("Bo_8_assignsubmission_onlinetext_onlinetext.html", b"<p>"),
                ("Bo_9_assignsubmission_file_/lab2.zip", &zip_with_code("another")),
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
                ("assignment_5_export/submission_2/lab2.zip", &zip_with_code("cy")),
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
        for name in ["bob.zip", "al.TAR.gz", "cy.rar", "grades.csv", "grades.csv.~1~", ".DS_Store"]
        {
            fs::write(top.join(name), "").unwrap();
        }
        let entries = find(top, true, &[&top.join("grades.csv")]).unwrap().entries;
        let names: Vec<_> = entries.iter().map(|entry| &*entry.name).collect();
        assert_eq!(names, ["al", "bob", "bob.zip", "cy.rar", "eve", "zoe"]);
        assert_eq!(most_common_year(&entries), Some(2024));
    }
}
