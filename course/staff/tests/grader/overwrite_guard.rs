//! Tests that `lab grade` and `lab merge` never silently overwrite stored grades.

use crate::common::{CommandExt, Folder, assert_snapshot, repo_root, str};
use crate::{refusal, stored};

/// Returns a folder with the grades of alice and bob in `class`, and that of alice in `alice`.
fn with_grades() -> Folder {
    let [class, alice] = ["5b7197e4/grades.json", "ec1a568/grades.json"].map(stored);
    Folder::new(&[("class", &class), ("alice", &alice)])
}

impl Folder {
    /// Runs `lab merge`, and returns its messages.
    fn merge(&self, arguments: &str) -> String {
        self.lab(&format!("merge {arguments}")).run().stderr
    }

    /// Writes a copy of `class` with some texts replaced.
    fn write_class(&self, name: &str, changes: &[(&str, &str)]) {
        self.write(name, self.read("class"));
        changes.iter().for_each(|(old, new)| self.edit(name, old, new));
    }
}

#[test]
fn fewer_grades_replace_a_file_only_on_request() {
    for format in ["--json", "--csv", "--junit", "--page"] {
        let dir = with_grades();
        std::fs::create_dir_all(dir.path("late/zoe/raft/src")).unwrap();
        dir.merge(&format!("class {format} grades"));
        let stored = dir.read("grades");
        for call in ["merge alice", "grade late/zoe", "grade --all late"] {
            let output = dir.lab(&format!("{call} {format} grades")).run();
            output.assert_stderr(2, &["grades would lose "]);
            assert_eq!(dir.read("grades"), stored);
        }
        dir.merge(&format!("class {format} grades"));
        dir.lab(&format!("merge alice {format} grades --overwrite")).exits(0);
        assert!(!dir.read("grades").contains("bob"));
        assert_eq!(dir.names(""), ["alice", "class", "grades", "late"], "no backup is needed");
    }
}

#[test]
fn any_other_loss_leaves_a_backup() {
    let dir = with_grades();
    for (backup, stored) in [
        ("grades.csv.~1~", "name,points,of,raft 2A\nalice,4,4,4\n"),
        ("grades.csv.~2~", "name,points\nalice,4\ncarol.rar,4\n"),
        ("grades.csv.~3~", "name;points\nzoe;4,5\n"),
    ] {
        dir.write("grades.csv", stored);
        let messages = dir.merge("class --csv grades.csv");
        assert!(messages.contains(backup), "{messages}");
        assert_eq!(dir.read(backup), stored);
    }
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
        let dir = with_grades();
        let file = if format == "--reports" { "grades/bob.txt" } else { "grades" };
        dir.merge(&format!("class {format} grades"));
        dir.edit(file, old, new);
        let edited = dir.read(file);
        let messages = dir.merge(&format!("class {format} grades"));
        assert!(messages.contains(whose), "{format} {new}: {messages}");
        assert_eq!(dir.read(&format!("{file}.~1~")), edited);
    }
}

#[test]
fn the_same_grades_need_no_backup() {
    let dir = with_grades();
    let waits = r#""not_graded": {"al": {"fault": "pending"}, "zoe": {"fault": "pending"},"#;
    dir.write_class("earlier", &[(r#""not_graded": {"#, waits)]);
    let empty = waits.replace(r#""pending""#, r#""packing", "reason": "it is empty""#);
    dir.write_class("later", &[(r#""not_graded": {"#, &empty)]);
    dir.edit("later", "5b7197e4fb74", "0123abcd with changes");
    dir.edit("later", "\"wall_s\": ", "\"wall_s\": 1");
    for format in ["json", "csv", "junit", "page", "reports"] {
        for json in ["class", "earlier", "later"] {
            let messages = dir.merge(&format!("{json} --{format} {format}"));
            assert!(!messages.contains(".~1~") && !messages.contains("error"), "{messages}");
        }
    }
    let excel_csv =
        "\u{feff}name;points;of;kvsrv 2\r\nbob;0,00;10;0\r\nalice;10,0;10;10\r\n;;;\r\n";
    for (sheet, has_backup) in [
        (&*stored("edfd5597/grades.csv"), false),
        (excel_csv, false),
        (&excel_csv.replace("10,0", "9,5"), true),
    ] {
        dir.write("sheet", sheet);
        let messages = dir.merge("class --csv sheet");
        assert_eq!(messages.contains("alice (9.5 points, now 10)"), has_backup, "{messages}");
        assert_eq!(dir.has("sheet.~1~"), has_backup, "{sheet}");
    }
}

#[test]
fn an_archive_with_the_usual_name_replaces_no_grade() {
    let dir = with_grades();
    dir.write_class("grades.json", &[("alice", "lab2-handin"), ("digest\": \"", "digest\": \"0")]);
    let archive = repo_root().join("scripts/tests/releases/5b7197e4/kvsrv-handin.zip");
    dir.write("late/lab2-handin.zip", std::fs::read(archive).unwrap());
    for call in ["late/lab2-handin.zip", "--all late"] {
        let error = refusal(&mut dir.lab(&format!("grade {call} --json grades.json --resume")));
        assert!(error.starts_with("error: lab2-handin names no student"), "{error}");
    }
}

#[test]
fn merge_joins_two_names_only_on_request() {
    let dir = with_grades();
    let [doe, roe] = ["doe_55012_880341_a", "roe_55012_880999_a"];
    dir.write_class("1", &[("alice", doe)]);
    dir.write_class("2", &[("alice", roe), ("bob", "cy"), ("carol", "dan")]);
    let run = |more: &str| dir.lab(&format!("merge --json all --reports reports {more}")).run();
    let both = run("2 1");
    assert!(both.stdout.contains(doe) && both.stdout.contains(roe), "{both:#?}");
    assert!(both.stderr.starts_with(&format!("warning: {doe} and {roe} have the number")));
    let error = run(&format!("all --same {doe} zoe")).error();
    for more in [&format!("all --same {roe} {doe}"), "all"] {
        let one = run(more);
        assert!(!one.stdout.contains(doe) && one.stdout.contains(roe), "{one:#?}");
        assert!(one.stderr.contains(&format!("{doe} with 10 points does not count")), "{one:#?}");
    }
    assert_eq!(dir.json("all")["superseded"][0]["grade"]["points"], 10.0);
    assert!(!dir.has("all.~1~"), "the file has lost nothing");
    assert!(!dir.has(&format!("reports/{doe}.txt")));
    assert_snapshot(&error, str!["error: --same names zoe, but no submission has this name"]);
}
