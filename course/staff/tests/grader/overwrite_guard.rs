//! Tests that `lab grade` and `lab merge` never silently overwrite stored grades.

use std::fs;

use tempfile::TempDir;

use crate::lab;

/// The grades of alice and bob.
const CLASS_JSON: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/tests/releases/5b7197e4/grades.json");

/// The grade of alice.
const ALICE_JSON: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/tests/releases/ec1a568/grades.json");

#[test]
fn fewer_grades_replace_a_file_only_on_request() {
    for format in ["--json", "--csv", "--junit", "--page"] {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path().display();
        let [file, late, zoe] = ["grades", "late", "late/zoe"].map(|name| format!("{top}/{name}"));
        fs::create_dir_all(format!("{zoe}/raft/src")).unwrap();
        lab(&["merge", CLASS_JSON, format, &file]);
        let stored = fs::read_to_string(&file).unwrap();
        for call in [&["merge", ALICE_JSON][..], &["grade", &zoe], &["grade", "--all", &late]] {
            let output = lab(&[call, &[format, &file]].concat());
            let error = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(2), "{call:?} {format}: {error}");
            assert!(error.contains("grades would lose "), "{error}");
            assert_eq!(fs::read_to_string(&file).unwrap(), stored);
        }
        lab(&["merge", CLASS_JSON, format, &file]);
        assert!(lab(&["merge", ALICE_JSON, format, &file, "--overwrite"]).status.success());
        assert!(!fs::read_to_string(&file).unwrap().contains("bob"));
        assert_eq!(fs::read_dir(&scratch).unwrap().count(), 2, "no backup is needed");
    }
}

#[test]
fn any_other_loss_leaves_a_backup() {
    let scratch = tempfile::tempdir().unwrap();
    let file = format!("{}/grades.csv", scratch.path().display());
    for (number, stored) in [
        (1, "name,points,of,raft 2A\nalice,4,4,4\n"),
        (2, "name,points\nalice,4\ncarol.rar,4\n"),
        (3, "name;points\nzoe;4,5\n"),
    ] {
        fs::write(&file, stored).unwrap();
        let messages =
            String::from_utf8(lab(&["merge", CLASS_JSON, "--csv", &file]).stderr).unwrap();
        let backup = format!("{file}.~{number}~");
        assert!(messages.contains(&backup), "{messages}");
        assert_eq!(fs::read_to_string(backup).unwrap(), stored);
    }
}

/// Runs `lab merge`, and returns its messages.
fn merge(json: &str, format: &str, file: &str) -> String {
    String::from_utf8(lab(&["merge", json, format, file]).stderr).unwrap()
}

/// Writes the class with some texts replaced, and returns the path.
fn edited_class(scratch: &TempDir, name: &str, changes: &[(&str, &str)]) -> String {
    let mut text = fs::read_to_string(CLASS_JSON).unwrap();
    for (old, new) in changes {
        assert!(text.contains(old), "{old}");
        text = text.replace(old, new);
    }
    let path = format!("{}/{name}", scratch.path().display());
    fs::write(&path, text).unwrap();
    path
}

#[test]
fn an_edit_leaves_a_backup_and_names_the_student() {
    for (format, old, new, whose) in [
        ("--csv", "alice,10,", "alice,7,", "of alice (7 points, now 10):"),
        ("--csv", "alice,10,", "alice,,", "of alice:"),
        ("--csv", "bob,0,10,0,", "bob,0,10,3,", "of bob:"),
        ("--csv", "bob,0,10,0,", "bob,0,10,0,was ill", "of bob:"),
        ("--csv", "\ncarol", ",see mail\ncarol", "of bob:"),
        ("--csv", "\ncarol", " and by hand\ncarol", "of bob:"),
        ("--csv", "\ncarol", "\nbob,5\ncarol", "of bob:"),
        ("--csv", "\ncarol", "\ndan,,,,has an extension\ncarol", "of dan:"),
        ("--csv", "carol.rar,,", "carol.rar,8,", "of carol.rar:"),
        ("--csv", "archive\"", "archive; asked her\"", "of carol.rar:"),
        ("--json", "\"points\": 0.0", "\"points\": 2.5", "of bob (2.5 points, now 0):"),
        ("--json", "\"bob\",", "\"bob\", \"late\": true,", "of bob:"),
        ("--json", "\"year\"", "\"term\": \"fall\", \"year\"", "of the class:"),
        ("--json", "\"digest\": \"", "\"digest\": \"0", "of alice, bob:"),
        ("--page", "bob</a><td>0", "bob</a><td>3", "of bob:"),
        ("--junit", "<failure ", "<error ", "of bob, carol.rar:"),
        ("--reports", "bob: 0 of", "Come and see me.\nbob: 0 of", "bob.txt lacks"),
    ] {
        let scratch = tempfile::tempdir().unwrap();
        let target = format!("{}/grades", scratch.path().display());
        let file = if format == "--reports" { format!("{target}/bob.txt") } else { target.clone() };
        merge(CLASS_JSON, format, &target);
        let edited = fs::read_to_string(&file).unwrap().replace(old, new);
        fs::write(&file, &edited).unwrap();
        let messages = merge(CLASS_JSON, format, &target);
        assert!(messages.contains(whose), "{format} {new}: {messages}");
        assert_eq!(fs::read_to_string(format!("{file}.~1~")).unwrap(), edited);
    }
}

#[test]
fn the_same_grades_need_no_backup() {
    let scratch = tempfile::tempdir().unwrap();
    let top = scratch.path().display();
    let waits = r#""not_graded": {"al": {"fault": "pending"}, "zoe": {"fault": "pending"},"#;
    let earlier = edited_class(&scratch, "earlier", &[(r#""not_graded": {"#, waits)]);
    let empty = waits.replace(r#""pending""#, r#""packing", "reason": "it is empty""#);
    let changes = [
        (r#""not_graded": {"#, &*empty),
        ("5b7197e4fb74", "0123abcd with changes"),
        ("\"wall_s\": ", "\"wall_s\": 1"),
    ];
    let later = edited_class(&scratch, "later", &changes);
    for format in ["--json", "--csv", "--junit", "--page", "--reports"] {
        for json in [CLASS_JSON, &earlier, &later] {
            let messages = merge(json, format, &format!("{top}/{format}"));
            assert!(!messages.contains(".~1~") && !messages.contains("error"), "{messages}");
        }
    }
    let excel_csv =
        "\u{feff}name;points;of;kvsrv 2\r\nbob;0,00;10;0\r\nalice;10,0;10;10\r\n;;;\r\n";
    for (sheet, has_backup) in [
        (include_str!("../../../../scripts/tests/releases/edfd5597/grades.csv"), false),
        (excel_csv, false),
        (&excel_csv.replace("10,0", "9,5"), true),
    ] {
        let file = format!("{top}/sheet");
        fs::write(&file, sheet).unwrap();
        let messages = merge(CLASS_JSON, "--csv", &file);
        assert_eq!(messages.contains("alice (9.5 points, now 10)"), has_backup, "{messages}");
        assert_eq!(fs::exists(file + ".~1~").unwrap(), has_backup, "{sheet}");
    }
}

#[test]
fn an_archive_with_the_usual_name_replaces_no_grade() {
    let scratch = tempfile::tempdir().unwrap();
    let json = edited_class(&scratch, "grades.json", &[("alice", "lab2-handin")]);
    let late = format!("{}/late", scratch.path().display());
    let archive = format!("{late}/lab2-handin.zip");
    fs::create_dir(&late).unwrap();
    fs::write(
        &archive,
        include_bytes!("../../../../scripts/tests/releases/5b7197e4/kvsrv-handin.zip"),
    )
    .unwrap();
    fs::write(&json, fs::read_to_string(&json).unwrap().replace("digest\": \"", "digest\": \"0"))
        .unwrap();
    for call in [&["grade", &archive][..], &["grade", "--all", &late]] {
        let output = lab(&[call, &["--json", &json, "--resume"]].concat());
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.starts_with("error: lab2-handin names no student"), "{error}");
    }
}

#[test]
fn merge_joins_two_names_only_on_request() {
    let scratch = tempfile::tempdir().unwrap();
    let [doe, roe] = ["doe_55012_880341_a", "roe_55012_880999_a"];
    let first = edited_class(&scratch, "1", &[("alice", doe)]);
    let second = edited_class(&scratch, "2", &[("alice", roe), ("bob", "cy"), ("carol", "dan")]);
    let [json, reports] = ["all", "reports"].map(|it| format!("{}/{it}", scratch.path().display()));
    let run = |more: &[&str]| {
        let output = lab(&[&["merge", "--json", &json, "--reports", &reports], more].concat());
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
    };
    let [rows, warning] = run(&[&second, &first]);
    assert!(rows.contains(doe) && rows.contains(roe), "{rows}");
    assert!(warning.starts_with(&format!("warning: {doe} and {roe} have the number")), "{warning}");
    let [_, error] = run(&[&json, "--same", doe, "zoe"]);
    assert_eq!(error, "error: --same names zoe, but no submission has this name\n");
    for more in [&[&json, "--same", roe, doe][..], &[&json]] {
        let [rows, warning] = run(more);
        assert!(!rows.contains(doe) && rows.contains(roe), "{rows}");
        assert!(warning.contains(&format!("{doe} with 10 points does not count")), "{warning}");
    }
    let stored: serde_json::Value = serde_json::from_slice(&fs::read(&json).unwrap()).unwrap();
    assert_eq!(stored["superseded"][0]["grade"]["points"], 10.0);
    assert!(!fs::exists(format!("{json}.~1~")).unwrap(), "the file has lost nothing");
    assert!(!fs::exists(format!("{reports}/{doe}.txt")).unwrap());
}
