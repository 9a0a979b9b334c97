//! Tests which of a student's uploads counts, and that resumed grading loses no result.

use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::Path;

use handout::contents::Item;
use scripts::lab::handin::submission::Submission;

use super::*;
use crate::grader::discovery::Download;
use crate::grader::doubts::Kind;
use crate::grader::downloads::Student;
use crate::grader::{audit, csv_report, discovery, downloads, gradebook};

/// Returns a submission with one source file.
fn entry(name: &str, code: &str) -> Entry {
    let files = [("raft/src/lib.rs".into(), code.into())].into();
    let code = Ok(Submission { files, ..Submission::default() });
    Entry { name: name.into(), students: Vec::from_iter(downloads::owner(name, &[])), code }
}

/// Does what `lab grade --resume` does, and stops after `limit` submissions. The code is the number
/// of its points.
pub(in crate::grader) fn grade(graded: &mut Class, entries: &[Entry], limit: usize) {
    graded.add_entries(entries);
    let pending = Vec::from_iter(entries.iter().filter(|entry| graded.is_pending(&entry.name)));
    for entry in pending.into_iter().take(limit) {
        let code = entry.code.as_ref().map_err(|_| Fault::Packing("it is damaged".into()));
        let grade = code.map(|code| Grade {
            name: entry.name.clone(),
            points: serde_json::from_slice(code.files.values().next().unwrap()).unwrap(),
            of: 30.0,
            digest: entry.digest().unwrap(),
            ..Grade::default()
        });
        graded.set_result(&entry.name, grade);
    }
    let stored = serde_json::to_string(&graded.results).unwrap();
    *graded = Class::new(serde_json::from_str(&stored).unwrap(), None);
}

fn points(graded: &Class) -> Vec<f64> {
    graded.results.submissions.iter().map(|grade| grade.points).collect()
}

/// Returns the points of all grades in the JSON file, also of those that do not count.
fn stored_points(graded: &Class) -> BTreeSet<usize> {
    let superseded = graded.results.superseded.iter().flat_map(|upload| &upload.result);
    superseded.chain(&graded.results.submissions).map(|grade| grade.points as usize).collect()
}

/// Returns a seeded generator of numbers below a limit.
pub(in crate::grader) fn seeded_rng(seed: u64) -> impl FnMut(usize) -> usize {
    let mut calls = 0;
    move |limit| {
        calls += 1;
        BuildHasherDefault::<DefaultHasher>::default().hash_one((seed, calls)) as usize % limit
    }
}

/// Returns each student's archives, the earliest first.
fn random_class(below: &mut impl FnMut(usize) -> usize) -> Vec<Vec<String>> {
    let mut class = Vec::new();
    for name in &["ann", "bob", "cy", "dan", "eve", "flo", "gus"][..2 + below(6)] {
        let date = 20261030 + below(2);
        let time = 1410 + below(3);
        let id = 55010 + below(3);
        let style = below(10);
        let first = 98 + below(3);
        let upload = |copy: usize| {
            let late = ["", "", "LATE_"][copy];
            let file = first + copy;
            let title = ["lab2", "lab2-1", "lab2-2"][copy];
            match style {
                0 | 1 => format!("{name}_{late}{id}_{file}_{title}"),
                2 => format!("{name}_{id}_{file}_lab2-handin-{}", copy + 1),
                3 => format!("Lab_2_{name}_attempt_2026-10-{:02}-10-00-00_{title}", 9 + copy),
                4 => format!("{name}_{date}_{time}_lab2"),
                5 => format!("lab2_{date}_{time}_{name}"),
                6 => format!("cs_6824_{id}_{name}"),
                7 => format!("{name}_7_assignsubmission_file_lab2"),
                8 => format!("cs_6824_{}_lab2", 1000 + class.len()),
                _ => format!("{name}_{date}"),
            }
        };
        let count = if style < 4 && class.len() > 1 { 1 + below(3) } else { 1 };
        class.push((0..count).map(upload).collect());
    }
    class
}

/// Returns a Gradescope export with teams and shared ids, and the points for each address.
fn random_export(below: &mut impl FnMut(usize) -> usize) -> (Download, Vec<(String, f64)>) {
    let mut teams: BTreeMap<usize, String> = BTreeMap::new();
    let mut expected = Vec::new();
    for name in &["hal", "ida", "jo", "kim", "lou"][below(3)..] {
        let number = below(5);
        *teams.entry(number).or_default() +=
            &format!("{{name: {name}, sid: '{}', email: {name}@x}},", below(3));
        expected.push((format!("{name}@x"), number as f64));
    }
    let folder = tempfile::tempdir().unwrap();
    let mut metadata = String::new();
    for (number, team) in teams {
        metadata += &format!("submission_{number}: {{submitters: [{team}]}}\n");
        let code = folder.path().join(format!("submission_{number}/raft/src"));
        fs::create_dir_all(&code).unwrap();
        fs::write(code.join("lib.rs"), number.to_string()).unwrap();
    }
    fs::write(folder.path().join(downloads::METADATA_FILE), metadata).unwrap();
    (discovery::find(folder.path(), true, &[]).unwrap(), expected)
}

fn grade_and_audit(graded: &mut Class, download: Download, limit: usize, seed: u64) {
    graded.results.add_export(download.export);
    grade(graded, &download.entries, limit);
    assert_eq!(audit::find_missing(&download.inventory, graded), [""; 0], "seed {seed}");
}

/// Checks each cell of a random Canvas roster with old grades, teams, placeholders for teams,
/// and second attachments.
fn check_random_roster(seed: u64) {
    let mut below = seeded_rng(seed);
    let heading = ["Team", "Team", "Group"][below(3)];
    let keeps = below(3) == 0;
    let doubtful = ["0", "#REF!", "TBA", "not assigned"][below(4)];
    let has_equal_points = below(3) == 0;
    let mut roster = format!("Student,ID,{heading},Lab (7)\nPoints Possible,,,60\n");
    let mut files = Vec::new();
    let mut students = Vec::new();
    for (at, name) in ["ann", "bob", "cy", "dan", "eve"].into_iter().enumerate() {
        let team = [["", "TBD"][below(2)], "red", "red", "blue", doubtful, doubtful][below(6)];
        let old = ["", "", "-", "0", "59.50", "EX"][below(6)];
        roster += &format!("{name},5{at},{team},{old}\n");
        // The uploads, and how many of them a later one replaces.
        let (uploads, replaced): (&[_], _) = match below(if at == 0 { 6 } else { 12 }) {
            0 => (&[("", "lab2"), ("", "lab1")], 0),
            1 => (&[("", "lab2"), ("", "lab2-1")], 1),
            2 => (&[("", "lab2"), ("", "lab1"), ("LATE_", "final")], 2),
            3..6 => (&[("", "lab2")], 0),
            _ => (&[], 0),
        };
        let mut grades = Vec::new();
        for (late, title) in uploads {
            let number = files.len() + 1;
            let points = if has_equal_points { 20 } else { number };
            files.push((format!("{name}_{late}5{at}_{number}_{title}.zip"), points.to_string()));
            grades.push((2 * points).to_string());
        }
        students.push((name, team, old, grades.split_off(replaced)));
    }
    // The team of the second student may have an upload with its name.
    let named = Some(students[1].1).filter(|team| !["", "TBD"].contains(team) && below(3) == 0);
    files.extend(named.map(|team| (format!("{team}.zip"), "20".to_owned())));
    let files = Vec::from_iter(files.iter().map(|(name, code)| (&**name, &**code)));
    let downloads = Vec::from_iter(files.rchunks(1 + below(files.len())));
    let option = if keeps { "--keep-grades" } else { "--replace-grades" };
    let filled = gradebook::tests::fill(&downloads, &roster, &[option]);
    let context = format!("seed {seed}: {files:?}\n{roster}{:#?}", filled.messages);
    let mut is_complete = true;
    for (row, (name, team, old, own)) in (2..).zip(&students) {
        let is_named = named == Some(team);
        let is_team = heading == "Team" && (is_named || ["red", "blue"].contains(team));
        let members = Vec::from_iter(students.iter().filter(|it| it.1 == *team));
        let of_members = Vec::from_iter(members.iter().flat_map(|it| &it.3).map(String::as_str));
        let is_shared = is_team && own.is_empty();
        let mut grades = Vec::from_iter(own.iter().map(String::as_str));
        if is_shared {
            grades.extend(&of_members);
        }
        if is_named && (is_shared || heading == "Group") {
            grades.push("40");
        }
        is_complete &= grades.len() < 2;
        let mut is_undecided = false;
        if is_team {
            let has_equal_grades = of_members.iter().all(|grade| *grade == of_members[0]);
            let is_unused = is_named && members.iter().all(|it| !it.3.is_empty());
            is_complete &= has_equal_grades && !is_unused;
            let clear = members.iter().filter(|it| it.3.len() == 1).map(|it| &it.3);
            is_undecided = is_unused || BTreeSet::from_iter(clear).len() > 1;
        } else if heading == "Team" && *team == doubtful && own.is_empty() {
            is_complete &= of_members.is_empty();
        }
        let (cell, message) = match (&grades[..], *old) {
            _ if is_undecided => (*old, Some("keeps the old value".to_owned())),
            ([new], "" | "-") => (*new, is_shared.then(|| format!("shares {new} "))),
            ([new], _) if keeps || *old == "EX" => (*old, Some(format!("{old} instead of {new}"))),
            ([new], _) => (*new, Some(format!("from {old} to {new}"))),
            _ => (*old, Some("keeps the old value".to_owned())),
        };
        assert_eq!(filled.sheet.table.get(row, 3), cell, "{name}, {context}");
        let mut lines = filled.messages.iter().filter(|line| line.contains(&format!("{name}, ")));
        for line in lines.clone().filter(|line| line.contains(" shares ")) {
            assert!(line.ends_with(&format!("in the team {team:?}")), "{name}, {context}");
        }
        assert!(message.is_none_or(|it| lines.any(|line| line.contains(&it))), "{name}, {context}");
    }
    assert_eq!(filled.is_complete, is_complete, "{context}");
}

#[test]
fn no_upload_is_lost_and_every_order_gives_the_same_sheet() {
    let scratch = tempfile::tempdir().unwrap();
    for seed in 0..60 {
        let mut below = seeded_rng(seed);
        let class = random_class(&mut below);
        let names = class.concat();
        let is_damaged = Vec::from_iter(names.iter().map(|_| below(8) == 0));
        let number = |name: &String| names.iter().position(|it| it == name).unwrap();
        let download = |folder: &Path, chosen: &[usize]| {
            let _ = fs::remove_dir_all(folder);
            fs::create_dir(folder).unwrap();
            for &at in chosen {
                let zip = archive::zip(&items(&[("raft/src/lib.rs", at.to_string().as_bytes())]));
                let contents = if is_damaged[at] { &zip[..9] } else { &zip };
                fs::write(folder.join(format!("{}.zip", names[at])), contents).unwrap();
            }
            discovery::find(folder, true, &[]).unwrap()
        };
        let mut sheets = BTreeSet::new();
        for _ in 0..4 {
            let mut graded = Class::default();
            let mut waiting = Vec::from_iter(0..names.len());
            while !waiting.is_empty() {
                let mut chosen = vec![waiting[below(waiting.len())]];
                chosen.extend((0..below(5)).map(|_| below(names.len())));
                let before = stored_points(&graded);
                let is_interrupted = below(3) == 0;
                let limit = if is_interrupted { below(3) } else { usize::MAX };
                let download = download(&scratch.path().join("class"), &chosen);
                grade_and_audit(&mut graded, download, limit, seed);
                assert!(stored_points(&graded).is_superset(&before), "seed {seed}");
                waiting.retain(|at| is_interrupted || !chosen.contains(at));
                waiting.extend(chosen.iter().filter(|at| graded.is_pending(&names[**at])));
            }
            assert_eq!(
                graded.results.upload_names(),
                names.iter().map(String::as_str).collect(),
                "seed {seed}"
            );
            let intact = (0..names.len()).filter(|at| !is_damaged[*at]);
            assert_eq!(stored_points(&graded), intact.collect(), "seed {seed}");
            let last = class.iter().flat_map(|own| own.iter().rfind(|it| !is_damaged[number(it)]));
            let counting =
                BTreeSet::from_iter(graded.results.submissions.iter().map(|it| &it.name));
            assert_eq!(counting, last.collect(), "seed {seed}");
            sheets.insert(String::from_utf8(csv_report::csv(&graded.results)).unwrap());
        }
        assert_eq!(sheets.len(), 1, "seed {seed}: {sheets:#?}");

        let mut graded = Class::default();
        for _ in 0..2 {
            let (export, expected) = random_export(&mut below);
            grade_and_audit(&mut graded, export, usize::MAX, seed);
            for (email, points) in expected {
                let mut rows = Vec::from_iter(&graded.results.students);
                rows.retain(|(_, team)| team.iter().any(|it| it.email.as_ref() == Some(&email)));
                let own = rows.iter().map(|(name, _)| graded.results.grade(name).unwrap().points);
                assert_eq!(Vec::from_iter(own), [points], "seed {seed}: {email}");
                let teams =
                    graded.results.submissions.iter().filter(|grade| grade.points == points);
                assert_eq!(teams.count(), 1, "seed {seed}: a former teammate of {email} counts");
            }
        }
    }
}

#[test]
fn a_complete_gradebook_has_no_doubtful_grade_and_one_grade_for_each_team() {
    for seed in 0..300 {
        check_random_roster(seed);
    }
}

#[test]
fn an_upload_replaces_only_an_earlier_one_of_the_same_student() {
    for (class, counting, duplicate_ids) in [
        ("doe_55012_99_lab2 doe_LATE_55012_100_lab2", 1, 0),
        ("doe_55012_99_lab2-handin-1 doe_LATE_55012_100_lab2-handin-2", 1, 0),
        ("doe_55012_99_lab2 doe_LATE_55012_100_final", 2, 1),
        ("bob_12_34_a bob_12_33_a-1 bob_LATE_12_35_a", 1, 0),
        ("doe_55012_99_lab2 doe_55012_100_lab2-1 doe_55012_101_lab2-2", 1, 0),
        ("doe_55012_99_mine doe_55012_100_lab2-handin", 2, 1),
        ("doe_55012_99_lab2 roe_LATE_55012_100_lab2-1", 2, 1),
        ("doe_55012_99_lab2 doe_55013_100_lab2", 2, 0),
        ("Doe_7_assignsubmission_file Roe_7_assignsubmission_file", 2, 1),
        ("Doe_7_assignsubmission_file Doe_8_assignsubmission_file", 2, 0),
        ("L_jo_attempt_2026-03-01-23-00-00_b L_jo_attempt_2026-03-02-10-00-00_a", 1, 0),
        ("L_a_1_attempt_2026-03-01-23-00-00 L_b_1_attempt_2026-03-01-23-00-00", 2, 0),
        ("cs_6824_2026_ann cs_6824_2026_bob", 2, 1),
        ("cs_6824_1001_lab2 cs_6824_1002_lab2 cs_6824_1003_lab2", 3, 1),
        ("cs_6824_1001_lab2 cs_6824_1002_lab2", 2, 1),
        ("cs_6824_1001_lab2 cs_6824_1002_lab2 cs_6824_1003_lab2 ann_20261031_0912_lab2", 4, 1),
        ("cs_6824_1001_lab2 cs_6824_1002_lab2 cs_6824_1003_lab2-handin", 3, 1),
        ("cs_6824_1001_lab2 cs_6824_1002_lab2-1 cs_6824_1003_lab2 cs_LATE_6824_1004_lab2", 4, 1),
        ("lab2_20261101_0800_ann lab2_20261101_0830_bob lab2_LATE_20261101_0900_eve", 3, 1),
        ("lab2_20261031_0912_team-1 lab2_20261031_1412_team-2", 2, 1),
        ("lab2_20261031_0912_ann lab2_20261031_2359_bob_LATE", 2, 1),
        ("bob.smith bob", 2, 0),
    ] {
        let mut names = Vec::from_iter(class.split(' '));
        let last = names[names.len() - 1];
        for _ in 0..2 {
            let mut graded = Class::default();
            names.iter().for_each(|name| grade(&mut graded, &[entry(name, "1")], 1));
            assert!(graded.results.grade(last).is_some(), "{names:?}");
            assert_eq!(graded.results.submissions.len(), counting, "{names:?}");
            assert_eq!(
                owners::duplicate_ids(&graded.results.take_uploads(), &graded.results).len(),
                duplicate_ids,
                "{names:?}"
            );
            names.reverse();
        }
    }
}

#[test]
fn changed_code_with_the_same_name_counts_once_it_has_a_grade() {
    let mut graded = Class::default();
    grade(&mut graded, &[entry("ann", "1")], 1);
    grade(&mut graded, &[entry("ann", "2")], 0);
    let sheet = String::from_utf8(csv_report::csv(&graded.results)).unwrap();
    assert!(sheet.contains("\nann,1,30,a later upload is not graded: "), "{sheet}");
    grade(&mut graded, &[entry("ann", "2")], 1);
    assert_eq!((points(&graded), stored_points(&graded)), (vec![2.0], [1, 2].into()));
}

#[test]
fn a_repeated_upload_keeps_its_position() {
    for [old, new] in [["bob"; 2], ["B_7_assignsubmission_file_z", "B_7_assignsubmission_file_a"]] {
        let class = [entry(old, "1"), entry("cy", "3")];
        let mut graded = Class::default();
        grade(&mut graded, &class, 2);
        grade(&mut graded, &[entry(new, "2")], 1);
        grade(&mut graded, &class, 0);
        assert_eq!((points(&graded), graded.results.not_graded.len()), (vec![2.0, 3.0], 0));
        assert_eq!(graded.outdated_entries(&class), Vec::from_iter((old == new).then_some(old)));
        graded.overwrite(&class);
        grade(&mut graded, &class, 0);
        assert_eq!((points(&graded), graded.outdated_entries(&class)), (vec![1.0, 3.0], vec![]));
    }
}

#[test]
fn an_upload_in_doubt_is_graded_again_in_its_position() {
    let in_doubt = |name, kind: Kind| {
        let mut graded = Class::default();
        grade(&mut graded, &[entry(name, "1")], 1);
        graded.results.submissions[0].doubts = Some(vec![kind.because("it may be wrong")]);
        graded
    };
    for [old, new] in [["ann"; 2], ["B_7_assignsubmission_file_z", "B_7_assignsubmission_file_a"]] {
        let mut graded = in_doubt(old, Kind::Load);
        grade(&mut graded, &[entry(new, "2")], 1);
        grade(&mut graded, &[entry(old, "1")], 1);
        assert_eq!((points(&graded), graded.results.superseded.len()), (vec![2.0], 1), "{old}");
    }
    for (kind, doubts) in [(Kind::Load, 0), (Kind::TimeLimit, 0), (Kind::Year, 1)] {
        let mut graded = in_doubt("lab2-handin", kind);
        let same = [entry("lab2-handin", "1")];
        graded.reject_unnamed_overwrite(&same).unwrap();
        grade(&mut graded, &same, 1);
        assert_eq!(
            (graded.results.submissions[0].doubts().len(), graded.results.superseded.len()),
            (doubts, 0)
        );
    }
}

#[test]
fn a_retry_may_change_only_the_archive_extension() {
    let mut graded = Class::default();
    grade(&mut graded, &[entry("bob.rar", "1"), entry("bob.smith", "2")], 0);
    grade(&mut graded, &[entry("bob", "3")], 1);
    assert_eq!(graded.results.upload_names(), ["bob", "bob.smith"].into());
}

#[test]
fn the_instructor_can_join_students() {
    for (class, same, expected) in [
        ("doe_55_10_a roe_55_11_a roe_55_12_a-1", "roe_55_11_a.zip doe_55_10_a", [2.0]),
        ("anne ann annie", "annie anne anne ann", [1.0]),
        ("ann anne annie", "anne ann annie anne", [0.0]),
        ("a b c doe_55_10_a", "b a c b doe_55_10_a c", [0.0]),
        ("ann anne", "ann anne anne ann", [0.0]),
        ("by-mail doe_55_10_a", "doe_55_10_a by-mail", [0.0]),
    ] {
        let mut graded = Class::default();
        for (at, name) in class.split(' ').enumerate() {
            grade(&mut graded, &[entry(name, &at.to_string())], 1);
        }
        let words = Vec::from_iter(same.split(' ').map(str::to_owned));
        graded.results.same = manual_pairs(&words, &graded.results.upload_names()).unwrap();
        grade(&mut graded, &[], 0);
        assert_eq!(points(&graded), expected, "{class}");
        assert_eq!(
            owners::duplicate_ids(&graded.results.take_uploads(), &graded.results),
            [],
            "{class}"
        );
    }
}

#[test]
fn the_metadata_joins_students_by_id_or_address() {
    let upload = |number: &str, team: &str| {
        let student = |text: &str| {
            let mut fields = text.split(',').map(|field| Some(field.to_owned()));
            let [name, id, email] = [(); 3].map(|()| fields.next().flatten());
            Student { name, id, email, participant: None }
        };
        let students = team.split(' ').map(student).collect();
        Entry { students, ..entry(&format!("{team} (submission_{number})"), number) }
    };
    for (earlier, later, rows) in [
        ("Doe,1,doe@x", "Doe,1,roe@x", 1),
        ("Doe,1,doe@x", "Roe,1,roe@x", 2),
        ("Doe,,doe@x", "Roe,1,Doe@x", 1),
        ("Doe,1,a@x", "Doe,2,b@x", 2),
        ("Doe,none,a@x", "Doe,none,b@x", 2),
        ("Doe", "Doe", 1),
        ("A,1 B,2", "B,2 C,3", 3),
    ] {
        let mut graded = Class::default();
        grade(&mut graded, &[upload("10", later)], 1);
        grade(&mut graded, &[upload("9", earlier)], 1);
        assert!(points(&graded).contains(&10.0), "{earlier}, {later}");
        assert_eq!(graded.results.students.values().flatten().count(), rows, "{earlier}, {later}");
    }
}

#[test]
fn a_default_archive_name_cannot_replace_a_grade() {
    let rejection = |name, code| {
        let mut saved = Class::default();
        grade(&mut saved, &[entry(name, "1")], 1);
        saved.reject_unnamed_overwrite(&[entry(name, code)]).err().map(|error| error.to_string())
    };
    for name in ["lab2-handin", "lab3a-handin (1)", "labmr-handin", "raft-handin-2"] {
        assert!(rejection(name, "2").unwrap().starts_with(&format!("{name} names no student")));
        assert_eq!(rejection(name, "1"), None);
    }
    for name in ["ann-handin", "lab2-handin-ann", "lab2-handin-55012", "ann_12_34_lab2-handin"] {
        assert_eq!(rejection(name, "2"), None);
    }
}

pub(in crate::grader) fn items(files: &[(&str, &[u8])]) -> Vec<Item> {
    let item = |&(path, contents): &(&str, &[u8])| Item {
        path: path.into(),
        contents: contents.to_vec(),
        is_students: true,
        is_program: false,
    };
    files.iter().map(item).collect()
}
