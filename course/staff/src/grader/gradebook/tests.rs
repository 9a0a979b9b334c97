//! Tests filling in a roster from a download. Each upload's code is just its points, out of 30.

mod history;

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use clap::Parser;
use scripts::lab::handin::archive;
use tempfile::TempDir;

use super::{Gradebook, GradedRoster};
use crate::grader::discovery::{self, Inventory};
use crate::grader::doubts::Kind;
use crate::grader::options::{Cli, Subcommands};
use crate::grader::results::{self, Results};
use crate::grader::uploads::tests::items;
use crate::grader::{audit, merge, uploads};

struct Class {
    folder: TempDir,
    graded: uploads::Class,
    inventory: Inventory,
}

impl Class {
    fn new(files: &[(&str, &str)]) -> Self {
        let results = Results { format: results::FORMAT_VERSION, ..Results::default() };
        let graded = uploads::Class::new(results, None);
        let mut class =
            Class { folder: tempfile::tempdir().unwrap(), graded, inventory: Inventory::new() };
        class.grade(files);
        class
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn grade(&mut self, files: &[(&str, &str)]) {
        let mut files = items(&Vec::from_iter(files.iter().map(|it| (it.0, it.1.as_bytes()))));
        for file in files.iter_mut().filter(|it| it.path.extension() == Some("zip".as_ref())) {
            file.contents = archive::zip(&items(&[("raft/src/lib.rs", &file.contents)]));
        }
        fs::write(self.path("download.zip"), archive::zip(&files)).unwrap();
        let download = discovery::find(&self.path("download.zip"), true, &[]).unwrap();
        self.graded.results.add_export(download.export);
        uploads::tests::grade(&mut self.graded, &download.entries, usize::MAX);
        self.inventory = download.inventory;
        self.save();
    }

    fn save(&self) {
        fs::write(self.path("grades.json"), serde_json::to_vec(&self.graded.results).unwrap())
            .unwrap();
    }

    /// Runs `lab merge` without an earlier copy, and returns its exit status and the file for import.
    fn merge(&self, roster: &[u8], options: &[&str]) -> Result<(u8, Vec<u8>)> {
        fs::write(self.path("roster-graded.csv"), "")?;
        let [json, path, reports] =
            ["grades.json", "roster.csv", "reports"].map(|it| self.path(it).display().to_string());
        fs::write(&path, roster)?;
        let words = [&["lab", "merge", &json, "--roster", &path, "--reports", &reports], options];
        let Subcommands::Merge { parts, files } = Cli::parse_from(words.concat()).command else {
            unreachable!()
        };
        Ok((merge::run(&parts, &files)? as u8, fs::read(self.path("roster-graded.csv"))?))
    }

    /// In the sheet, `<20>` is an empty cell that must become 20.
    #[track_caller]
    fn assert_fills(&self, options: &[&str], status: u8, sheet: &str) {
        let roster = String::from_iter(sheet.split(['<', '>']).step_by(2));
        let (actual, file) = self.merge(roster.as_bytes(), options).unwrap();
        assert_eq!(String::from_utf8(file).unwrap(), sheet.replace(['<', '>'], ""));
        assert_eq!(actual, status);
    }
}

/// Grades each download, and fills in the column `Lab` of a roster.
pub(in crate::grader) fn fill(
    downloads: &[&[(&str, &str)]],
    roster: &str,
    options: &[&str],
) -> GradedRoster {
    let mut class = Class::new(downloads[0]);
    for download in &downloads[1..] {
        class.grade(download);
    }
    let path = class.path("roster.csv").display().to_string();
    fs::write(&path, roster).unwrap();
    let words = [&["lab", "merge", "-", "--roster", &path, "--column", "Lab"], options].concat();
    let Subcommands::Merge { files, .. } = Cli::parse_from(words).command else { unreachable!() };
    let uploads = class.graded.results.take_uploads();
    Gradebook::open(&files).unwrap().unwrap().fill(&uploads, &class.graded.results).unwrap()
}

#[test]
fn only_placeholders_are_replaced_by_default() {
    for (old, options, new, is_complete) in [
        ("Needs Grading", &["--keep-grades"][..], "15", true),
        ("Needs Grading(8.00)", &["--keep-grades"], "Needs Grading(8.00)", true),
        ("Needs Grading(8.00)", &[], "Needs Grading(8.00)", false),
        ("Needs Grading(8.00)", &["--replace-grades"], "15", true),
        ("0", &[], "0", false),
        ("15.00", &[], "15.00", true),
        ("EX", &["--replace-grades"], "EX", true),
        ("N/A", &["--replace-grades"], "N/A", false),
        ("INF", &[], "INF", false),
        ("N/A", &[], "N/A", false),
    ] {
        let filled = fill(&[&[("7.zip", "15")]], &format!("ID,Lab\n7,{old}"), options);
        assert_eq!((filled.sheet.table.get(1, 1), filled.is_complete), (new, is_complete));
        assert!(filled.messages.contains(&"30 points = 30 in \"Lab\"".to_owned()));
    }
}

#[test]
fn the_grader_replaces_only_its_own_grade_for_an_earlier_upload() {
    let first = [("a.zip", "6"), ("c.zip", "9"), ("d.zip", "12")];
    let second = [("a.zip", "30"), ("c.zip", "15"), ("d.zip", "3")];
    // `b` shares the uploads of `a`. The old value of `d` is an earlier grade of `c`.
    let roster = "ID,Team,Lab [100]\na,Red,20.00\nb,Red,20\nc,,30\nd,,30";
    for (options, cells, is_complete) in [
        (&[][..], ["100", "100", "50", "30"], false),
        (&["--keep-grades"], ["20.00", "20", "30", "30"], true),
        (&["--replace-grades"], ["100", "100", "50", "10"], true),
    ] {
        let filled = fill(&[&first, &second], roster, options);
        let actual = [1, 2, 3, 4].map(|row| filled.sheet.table.get(row, 2));
        assert_eq!((actual, filled.is_complete), (cells, is_complete), "{options:?}");
    }
}

#[test]
fn a_result_in_doubt_changes_no_cell() {
    let mut class = Class::new(&[("a.zip", "30"), ("c.zip", "15")]);
    class.graded.results.submissions[0].doubts =
        Some(vec![Kind::Static.because("it has a static")]);
    class.save();
    for options in [&[][..], &["--keep-grades"], &["--replace-grades"]] {
        class.assert_fills(options, 1, "ID,Team,Grade\na,Red,7\nb,Red,\nc,,<15>\n");
    }
    class.grade(&[("a.zip", "20")]);
    class.assert_fills(&[], 0, "ID,Grade\na,<20>\nc,<15>\n");
    // The grader has never entered this 30, so the instructor has.
    class.assert_fills(&[], 1, "ID,Grade\na,30\nc,<15>\n");
}

#[test]
fn grades_with_different_totals_change_no_cell() {
    let mut class = Class::new(&[("a.zip", "30"), ("b.zip", "30")]);
    class.graded.results.submissions[1].of = 60.0;
    class.save();
    class.assert_fills(&[], 1, "ID,Grade [100]\na,\nb,\n");
    class.graded.results.submissions[1].doubts = Some(vec![Kind::Solution.because("it is ours")]);
    class.save();
    class.assert_fills(&[], 1, "ID,Grade [100]\na,\nb,\n");
}

#[test]
fn the_scale_comes_from_the_grade_column_or_is_unclear() {
    let class = Class::new(&[("7.zip", "15")]);
    for sheet in [
        "ID,Lab [Total Pts: 20 Percentage] |1\n7,\n",
        "ID,Lab [Total Pts: 100 Percentage] |1\n7,<50>\n",
        "ID,Lab [Total Pts: 0 Text] |1\n7,\n",
        "ID,SIS Login ID,Lab (71)\n7,ann,\n",
        "Student,ID,Lab (71)\nAnn,7,\n",
        "ID,Lab,Max Points\n8,,100\n7,,\n",
        "ID,Section,Max Points,Lab\n7,A,10,<5>\n",
        "ID,Quiz,Max Points,Lab\n7,,10,\n",
        "ID,Quiz,Max Points,Lab,Max Points\n7,,10,<2>,4\n",
        "ID,Lab+,Lab+ - Max Points,Lab,Lab - Max Points\n7,,10,<2>,4\n",
    ] {
        class.assert_fills(&["--column", "Lab"], u8::from(!sheet.contains('<')), sheet);
    }
    class.assert_fills(&["--column", "Lab [100]"], 0, "ID,Lab [100]\n7,<50>\n");
    for heading in ["Lab [Gesamtpunkte: 100] |1", "Assignment: Lab (Percentage)"] {
        class.assert_fills(&["--column", heading], 1, &format!("ID,{heading}\n7,\n"));
    }
    let brightspace = b"ID,Lab Points Grade <Numeric MaxPoints:10 Weight:5>\n7,\n";
    assert!(class.merge(brightspace, &["--column", "Lab"]).unwrap().1.ends_with(b"7,5\n"));
}

#[test]
fn a_column_is_found_without_its_maximum_or_added_to_a_plain_file() {
    let class = Class::new(&[("7.zip", "15")]);
    for sheet in [
        "ID,Lab 1 [50],lab[100],* Lab\n7,40,<50>,\n",
        "ID,Lab [100],Lab\n7,,<15>\n",
        "Student,ID,Quiz [10],Lab\nAnn,7,,<15>\n",
        "ID,Max Points,Notes<,Lab>\n7,100,<,50>\n",
        "ID,SIS User ID,Labs<,Lab>\n7,,<,15>\n",
    ] {
        class.assert_fills(&["--column", "Lab"], 0, sheet);
    }
    class.assert_fills(&["--column", "Lab 2 [100]"], 0, "ID,Lab 1 [50]<,Lab 2 [100]>\n7,40<,50>\n");
    class.assert_fills(&[], 0, "ID,Grade [100]\n7,<50>\n");
    class.assert_fills(&[], 0, "ID,Name,Max Points<,Grade>\n7,Ann,100<,50>\n");
    class.assert_fills(&[], 1, "ID,Max Points<,Grade>\n8,100<,>\n7,<,>\n");
    class.assert_fills(&["--column", "Lab 2"], 0, "ID,Lab 2 draft<,Lab 2>\n7,<,15>\n");
}

#[test]
fn a_similar_column_or_a_maximum_gets_no_grades() {
    let class = Class::new(&[("7.zip", "15")]);
    for (headings, column, choices) in [
        ("Assignment: Lab 2 (Real),Lab 20 (Real)", "Lab 2", r#"["Assignment: Lab 2 (Real)"]"#),
        ("Lab 2 (Letter),Last downloaded from this course", "lab 2", r#"["Lab 2 (Letter)"]"#),
        ("SIS User ID,Lab 1 (70),Lab 2: Raft (71)", "Lab 2", r#"["Lab 2: Raft (71)"]"#),
        ("Lab 2 [50],Lab 2 [100]", "Lab 2", r#"["Lab 2 [50]", "Lab 2 [100]"]"#),
        ("Lab 1 [50]", "Lab 2", r#"["Lab 1 [50]"]"#),
        ("Quiz,Max Points", "Lab 2", r#"["Quiz"]"#),
        ("Max Points,Grade", "Lab 2", r#"["Grade"]"#),
        ("Max Points,Grade", "Lab 2 [100]", r#"["Grade"]"#),
        ("Max Points", "max points", "is for maximums"),
        ("Lab,Lab - Max Points", "Lab - Max Points", "is for maximums"),
    ] {
        let result = class.merge(format!("ID,{headings}\n7").as_bytes(), &["--column", column]);
        let error = format!("{:#}", result.expect_err(headings));
        assert!(error.contains(choices), "{error}");
    }
}

#[test]
fn the_same_flag_gives_a_team_one_grade() {
    let files = [("a.zip", "10"), ("b.zip", "30")];
    let filled = fill(&[&files], "ID,Team\na,Red\nb,red.", &[]);
    let warning = "warning: the members of the team \"Red\" get different grades, from a with 10 \
                   points and b with 30 points: add --same EARLIER LATER";
    assert!(filled.messages.iter().any(|it| it.starts_with(warning)), "{:?}", filled.messages);
    let mut class = Class::new(&files);
    class.assert_fills(&[], 1, "ID,Team,Grade\na,Team 1,\nb,Team  1.0,\n");
    class.assert_fills(&[], 0, "ID,Team,Grade\na,1/12,<10>\nb,11/2,<30>\n");
    let sheet = "ID,Team,Grade\na,Red,<30>\nb,Red,<30>\n";
    class.assert_fills(&["--same", "a", "b"], 0, sheet);
    class.grade(&[("Red.zip", "20")]);
    class.assert_fills(&["--same", "a", "b"], 1, &sheet.replace("<30>", ""));
    let options = ["--same", "a", "Red", "--same", "b", "Red"];
    class.assert_fills(&options, 0, &sheet.replace("30", "20"));
}

#[test]
fn similar_team_names_are_reported_if_their_grades_differ() {
    let files = [("a.zip", "10"), ("b.zip", "30"), ("c.zip", "10")];
    let class = Class::new(&files);
    for (one, other, status) in [
        ("Team 1", "Team1", 1),
        ("02", "2", 1),
        ("1.02", "1/2", 1),
        ("red-fox", "Red fox", 1),
        ("Ann's", "Ann’s", 1),
        ("Ann's", "Annʼs", 1),
        ("Café", "Cafe", 1),
        ("Łódź", "Lodz", 1),
        ("1/12", "11/2", 0),
        ("1-2", "12", 0),
        ("10", "1", 0),
        ("Team 0", "Team", 0),
        ("Team 🦀", "Team 🐍", 0),
        ("TBA", "T.B.A.", 0),
    ] {
        let start = format!("ID,Team,Grade\na,{one},<10>");
        class.assert_fills(&[], status, &format!("{start}\nb,{other},<30>\nc,,<10>\n"));
        class.assert_fills(&[], status, &format!("{start}\nb,,<30>\nc,,<10>\nd,{other},\n"));
        class.assert_fills(&[], 0, &format!("{start}\nb,,<30>\nc,{other},<10>\n"));
    }
    let messages = fill(&[&files], "ID,Team\na,Team 1\nb,Team1\nc,", &[]).messages;
    assert!(messages.iter().any(|it| it.contains(r#""Team 1" and "Team1""#)), "{messages:?}");
}

#[test]
fn composed_and_decomposed_accents_are_one_team() {
    for upload in ["a.zip", "Caf\u{e9}.zip", "Cafe\u{301}.zip"] {
        let sheet = "ID,Team,Grade\na,Caf\u{e9},<10>\nb,Cafe\u{301},<10>\n";
        Class::new(&[(upload, "10")]).assert_fills(&[], 0, sheet);
    }
}

#[test]
fn a_placeholder_for_a_team_shares_no_grade() {
    for (values, cell, is_complete) in [
        ("0|0.0|#REF!|#DIV/0!|#NAME?|#NV|Err:502|tba|N.A.|---|No group|not_yet", "", false),
        ("(unassigned)|Unassigned students", "", false),
        ("#N/A|No Team|unassigned|TBD|-", "", true),
        ("10|#1|#A|#rust|No. 7|Notorious|Casino|🦀", "15", true),
    ] {
        for team in values.split('|') {
            let filled = fill(&[&[("a.zip", "15")]], &format!("ID,Team\na,{team}\nb,{team}"), &[]);
            let has_remedy = filled.messages.iter().any(|it| it.contains("rename the team"));
            let actual = (filled.sheet.table.get(2, 2), filled.is_complete, has_remedy);
            assert_eq!(actual, (cell, is_complete, !is_complete), "{team}");
        }
    }
    Class::new(&[("solo.zip", "1")]).assert_fills(&[], 1, "ID,Team,Grade\na,solo,\nb,solo,\n");
    let file = "a_51_90_lab.zip";
    let sheet = format!("Canvas ID,Team,File,Grade\n51,0,{file},<1>\n52,0,{file},<1>\n");
    Class::new(&[(file, "1")]).assert_fills(&[], 0, &sheet);
}

#[test]
fn classroom_50_has_logins_and_staff() {
    let download = [
        ("ds-2027-raft-ann-lee/a.zip", "1"),
        ("ds-2027-raft-lee/a.zip", "2"),
        ("Lab_cy_attempt_2026-03-01-23-00-00_a.zip", "3"),
        ("scores.csv", "username,first_name,last_name,email,section,score,max_score"),
    ];
    let roster = "username,first_name,last_name,email,section,github_id,role\n\
        Ann-Lee,,,,,1,student\nlee,,,,,2,ta\ncy,,,,,3,\ndi,,,,,4,teacher\ned,,,,,,hta\n,,,f@x,,,\n";
    let filled = fill(&[&download], roster, &[]);
    assert_eq!([1, 2, 3, 4].map(|row| filled.sheet.table.get(row, 7)), ["1", "2", "3", ""]);
    assert_eq!(filled.messages[0], "warning: f@x keeps the old value: no upload");
    assert!(filled.is_complete && filled.messages[2].ends_with(" 3 of 4 students"));
    for other in ["username,id", "username,GitHub ID", "username,github_username,github_id"] {
        let filled = fill(&[&[("lab-2-al.zip", "1")]], &format!("role,{other}\nta,al,bo"), &[]);
        assert_eq!(filled.messages[1], "warning: al keeps the old value: no upload", "{other}");
    }
}

#[test]
fn the_same_flag_orders_only_its_two_attachments() {
    let [right, wrong] = ["abelann_501_90_lab-2.zip", "abelann_501_91_lab-1.zip"];
    let mut class = Class::new(&[(right, "30"), (wrong, "0")]);
    class.assert_fills(&["--same", wrong, right], 0, "Name,ID,Grade\nAnn Abel,501,<30>\n");
    class.grade(&[("abelann_501_92_lab-2-1.zip", "20")]);
    class.assert_fills(&["--same", wrong, right], 0, "Canvas ID,Grade\n501,<20>\n");
    class.grade(&[("abelann_501_93_lab-1-1.zip", "0")]);
    class.assert_fills(&["--same", wrong, right], 1, "Canvas ID,Grade\n501,\n");
}

#[test]
fn a_team_may_have_the_name_of_its_upload() {
    let class = Class::new(&[
        ("Lab_Blue Team_attempt_2026-03-01-23-00-00_z.zip", "1"),
        ("Lab_Blue Team_attempt_2026-03-02-23-00-00_a.zip", "2"),
        ("pair.zip", "3"),
        ("di.zip", "4"),
    ]);
    let sheet = "ID,Team,Grade\nann,Blue Team,<2>\nbo,Blue Team,<2>\ncy,pair.zip,<3>\ndi,di,<4>\ned,di,<4>\n";
    class.assert_fills(&[], 0, sheet);
}

#[test]
fn github_classroom_matches_the_whole_login_or_group() {
    let mut class = Class::new(&[("lab-2-Ann-Lee/a.zip", "1"), ("lab-2-red-team/a.zip", "2")]);
    let sheet = "identifier,github_username,github_id,name,group_name<,Grade>\n\
        a,ann-lee,1,,<,1>\nb,lee,2,,<,>\nc,cy,3,,Red Team!<,2>\nd,di,4,,Red Team!<,2>\ne,,,,<,>\n";
    class.assert_fills(&[], 0, sheet);
    class.grade(&[("lab-2-jo-lee/a.zip", "3"), ("lab-2-Ann-Lee-1/a.zip", "4")]);
    class.assert_fills(&[], 1, &sheet.replace("<,1>", "<,>"));
}

#[test]
fn a_cell_is_filled_only_if_its_upload_is_certain() {
    for (uploads, status, sheet) in [
        ("lab-ann-lee", 1, "github_username,Grade\nlee,\n"),
        ("lab-ann-lee", 0, "github_username,Grade\nlee,\nann-lee,<1>\n"),
        ("lab-2-lee", 0, "github_username,Grade\nlee,<1>\n"),
        ("lab-kv-al lab-kv-bo", 0, "github_username,Grade\nal,<1>\nbo,<2>\nkv-al,\n"),
        ("1", 1, "ID,Group,Team,Grade\na,1,2,\nb,2,1,\n"),
        ("a", 0, "ID,Team,Grade\na,TBD,<1>\nb,TBD,\n"),
        ("a x_22_90_lab", 1, "ID,Team,Grade\na,red,<1>\n22,red,\nc,red,\n"),
        ("abelann_51_90_a", 0, "ID,Email,Grade\n51,ann.abel@x,<1>\n"),
        ("lio_51_90_a", 0, "ID,Name,Grade\n51,O Li,<1>\n"),
        ("a_51_90_lab a_51_91_lab-1", 0, "Canvas ID,Grade\n51,<2>\n"),
        ("a_51_90_kvlab a_51_91_kvlab-2", 0, "Canvas ID,Grade\n51,<2>\n"),
        ("a_51_90_lab-2 a_51_91_lab-1", 1, "Canvas ID,Grade\n51,\n"),
    ] {
        let names = Vec::from_iter(uploads.split(' ').map(|name| format!("{name}.zip")));
        let files = Vec::from_iter(names.iter().map(String::as_str).zip(["1", "2"]));
        Class::new(&files).assert_fills(&[], status, sheet);
    }
}

#[test]
fn canvas_matches_its_own_id_and_takes_the_latest_file() {
    let mut class =
        Class::new(&[("doeann_501_90_a.zip", "10"), ("roeann_LATE_501_100_b.zip", "20")]);
    let sheet = "Student,ID,SIS User ID,SIS Login ID,Section,Lab 2 (71),Lab 2 (extra) (72),Final Score\n\
        ,,,,,Manual Posting,,\n    Points Possible,,,,,100.00,5.00,(read only)\n\
        \"Roe, Ann\",501,00410001,ann,A,<66.67>,4.00,80.00\n\
        \"Poe, Bob\",502,501,bob,A,EX,,\n";
    class.assert_fills(&["--column", "lab 2"], 0, sheet);
    class.grade(&[("gone_777_502_a.zip", "30")]);
    class.assert_fills(&["--column", "Lab 2 (71)"], 1, sheet);
}

#[test]
fn moodle_matches_participants_and_needs_an_order() {
    let [a, b] = ["Bo_9_assignsubmission_file_a.zip", "Bo_9_assignsubmission_file_b.zip"];
    let mut class = Class::new(&[("Zoë Alt_7_assignsubmission_file/a.zip", "15"), (a, "30")]);
    class.grade(&[(b, "3")]);
    let sheet = "\u{feff}Identifier;Full name;Grade;Maximum grade;Last modified (grade)\r\n\
        Participant 7;Zoë Neu;<12,5>;25,00;-\r\n;;;;\r\nParticipant 9;Bo;1,00;25,00;-\r\n";
    class.assert_fills(&[], 1, sheet);
    class.assert_fills(&["--same", b, a, "--replace-grades"], 0, &sheet.replace("1,00", "<25>"));
    assert!(class.path("reports/Zoë Alt_7_assignsubmission_file_report.txt").is_file());
}

#[test]
fn a_moodle_group_is_not_the_participant_with_its_number() {
    let class = Class::new(&[
        (".NET fans_14_assignsubmission_file/a.zip", "30"),
        ("._.NET fans_14_assignsubmission_file", ""),
        ("Default group_assignsubmission_file/a.zip", "15"),
    ]);
    let sheet = "Identifier,Full name,Group,Grade,Maximum Grade\n\
        Participant 12,Ann,.NET_fans,<10>,10.00\nParticipant 13,Bob,.NET_fans,<10>,10.00\n\
        Participant 14,Cy,Idle,,10.00\nParticipant 15,Dan,Default group,<5>,10.00\n";
    class.assert_fills(&[], 0, sheet);
    assert!(class.path("reports/NET fans_14_assignsubmission_file_report.txt").is_file());
    class.assert_fills(&[], 1, "Identifier,Full name,Grade\nParticipant 14,Cy,\n");
    class.assert_fills(&[], 1, "Identifier,Full name,Group,Grade\nParticipant 14,Cy,Idle,\n");
}

#[test]
fn blackboard_matches_the_whole_username() {
    let class = Class::new(&[
        ("Lab_2_a_lee_attempt_2026-03-01-23-00-00_z.zip", "30"),
        ("Lab_2_a_lee_attempt_2026-03-02-10-00-00_b.zip", "15"),
        ("Lab_2_cy_attempt_2026-03-02-10-00-00.txt", "Name: Cy (cy)"),
    ]);
    let sheet = r#""Last Name","Username","Student ID","Lab_2 [Total Pts: 50 Score] |4711"
"Lee","a_lee","007","<25>"
"Lee","lee","008",""
"Cy","cy","009","Needs Grading"
"#;
    class.assert_fills(&["--column", "Lab_2"], 1, sheet);
}

const FIRST_EXPORT: [(&str, &str); 4] = [
    ("submission_20/a.zip", "10"),
    ("submission_6/a.zip", "20"),
    ("submission_21/a.zip", "30"),
    (
        "submission_metadata.yml",
        "
submission_20: {submitters: [{name: Eve, sid: '001', email: 2026@x}]}
submission_6: {submitters: [{name: Kim, sid: '001', email: kim@x}]}
submission_21: {submitters: [{name: Ned, sid: '3', email: ned@home}, {name: Sam, email: sam@x}]}",
    ),
];

/// Eve has activated an earlier submission, Sam has changed teams, and Ned has no team left.
const FINAL_EXPORT: [(&str, &str); 3] = [
    ("submission_5/a.zip", "25"),
    ("submission_6/a.zip", "20"),
    (
        "submission_metadata.yml",
        "
submission_5: {submitters: [{name: Eve, sid: '001', email: 2026@x}]}
submission_6: {submitters: [{name: Kim, sid: '001', email: kim@x}, {name: Sam, email: sam@x}]}",
    ),
];

#[test]
fn the_newest_gradescope_export_decides() {
    let mut class = Class::new(&FIRST_EXPORT);
    let sheet = "Name,SID,Email,Total Score,Max Points\nEve,001,2026@x,<50>,60.0\n\
        Kim,001,KIM@x,<40>,60.0\nNed,3,ned@x,,60.0\nSam,,sam@x,<40>,60.0\n";
    for export in [&FINAL_EXPORT[..], &FIRST_EXPORT] {
        class.grade(export);
        class.assert_fills(&[], 1, sheet);
        class.assert_fills(&[], 0, &sheet.replace("Ned,3,ned@x,,60.0\n", ""));
    }
    assert!(class.graded.results.superseded.iter().any(|it| it.name == "Ned, Sam (submission_21)"));
    let of_course = "Email,A,A - Max Points,B,B - Max Points\nsam@x,1,9,<2>,3\n";
    class.assert_fills(&["--column", "B"], 1, of_course);
    let uploads = class.graded.results.take_uploads();
    let warnings = class.graded.warnings(&uploads, |_| true).join("\n");
    let change =
        "30 points does not count: in a newer export, Sam has Kim, Sam (submission_6) with 20";
    assert!(warnings.contains(change), "{warnings}");
}

#[test]
fn merge_refuses_exports_that_disagree() {
    let other = Class::new(&FINAL_EXPORT);
    let merged =
        Class::new(&FIRST_EXPORT).merge(b"ID\n1", &[other.path("grades.json").to_str().unwrap()]);
    assert!(merged.unwrap_err().to_string().contains("exports that disagree"));
}

#[test]
fn the_audit_finds_a_missing_folder_and_a_lost_member() {
    let mut class = Class::new(&FIRST_EXPORT[1..]);
    class.assert_fills(&[], 1, "Email,Grade\nkim@x,<20>\nned@home,<30>\nsam@x,<30>\n");
    class.graded.results.students.get_mut("Ned, Sam (submission_21)").unwrap().pop();
    let missing = audit::find_missing(&class.inventory, &class.graded);
    assert_eq!(missing, ["submission_20", "Eve of submission_20", "Sam of submission_21"]);
}

#[test]
fn a_plain_roster_has_ids_addresses_or_files() {
    let class = Class::new(&[("007.zip", "1"), ("b@x.edu.zip", "2"), ("pair.zip", "3.5")]);
    let sheet = "id,E-Mail,file<,Grade>\n7.0,,<,1>\n8,B@x.edu,<,2>\n9,,pair.zip<,3.5>\n10,,pair.zip<,3.5>\n";
    class.assert_fills(&[], 0, sheet);
    class.assert_fills(&[], 1, &sheet.replace("<,1>", "<,>\n7,twin@x,<,>"));
}

#[test]
fn a_partial_match_enters_no_grade() {
    for (upload, sheet) in [
        ("lee.zip", "First Name,Last Name,Grade\nAnn,Lee,\n"),
        ("2.zip", "ID,Team,Grade\n2,1,\n3,2,\n"),
        ("lab_02_20260071_ann.zip", "Number,Name,Grade\n2,Bo Berg,\n"),
        ("lab_02_20260071_ann.zip", "ID,Grade\n2,\n"),
        ("a_501_90_a.zip", "ID,SIS User ID,Grade\n502,501,\n"),
        (
            "Grade_a_lee_attempt_2026-03-01-23-00-00_z.zip",
            "Username,Grade [Total Pts: 50 Score] |1\nlee,\n",
        ),
        (
            "Team Ann_7_assignsubmission_file/a.zip",
            "Identifier,Full name,Group,Grade\nParticipant 7,Ann,Idle,\n",
        ),
    ] {
        Class::new(&[(upload, "30")]).assert_fills(&["--column", "Grade"], 1, sheet);
    }
}

#[test]
fn a_shared_id_needs_the_whole_name() {
    let metadata = "submission_1: {submitters: \
        [{name: Lou Lee, sid: '123', email: l@x}, {name: Max Lee, sid: '123', email: m@x}]}";
    let class = Class::new(&[("submission_1/a.zip", "30"), ("submission_metadata.yml", metadata)]);
    class.assert_fills(&[], 1, "ID,Grade\n123,\n124,\n");
    class.assert_fills(&[], 1, "Name,ID,Grade\nLou A. Lee,123,<30>\nMax Lee,124,\n");
    class.assert_fills(&[], 1, "Last Name,ID,Grade\nLee,123,\n");
}

#[test]
fn a_roster_may_have_a_title_and_a_thousands_separator() {
    let sheet = "Name:,Lab 2\nID,Grade,Max Points\n7,<33.33>,\"1,000.00\"\n";
    Class::new(&[("7.zip", "1")]).assert_fills(&[], 0, sheet);
}

#[test]
fn the_copy_keeps_the_encoding() {
    let class = Class::new(&[("7.zip", "1")]);
    assert_eq!(class.merge(b"ID,Name\n7,Zo\xeb\n", &[]).unwrap().1, b"ID,Name,Grade\n7,Zo\xeb,1\n");
    let [roster, expected] = ["\u{feff}ID\tGrade\n7\t\n", "\u{feff}ID\tGrade\n7\t1\n"]
        .map(|text| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)));
    assert_eq!(class.merge(&roster, &[]).unwrap().1, expected);
}

#[test]
fn a_wrong_roster_is_an_error_that_names_the_cause() {
    let class = Class::new(&[("7.zip", "1")]);
    for (roster, options, cause) in [
        ("7\n8", &[][..], "a heading such as"),
        ("PK\x03\x04\x14\0", &[], "save it as CSV"),
        ("I\0D\0\n\x007\0", &[], "save it as CSV"),
        ("ID\n", &[], "no students"),
        ("ID\n\"7\n8\n", &[], "row 2 lacks a closing"),
        ("Name,ID\nDoe, J,7", &[], "row 2 has more cells"),
        ("ID,Grade\n7", &["--column", "id"], "exactly one of [\"Grade\"]"),
        ("Student,ID,A (1)\nPoints Possible,,5\nJ,7", &["--column", "B"], "one of [\"A (1)\"]"),
        ("ID,Grade,Max Points\n7,,all", &[], "is \"all\", not a number"),
        ("ID\n7", &["--csv", class.path("roster.csv").to_str().unwrap()], "is the roster"),
    ] {
        let error = format!("{:#}", class.merge(roster.as_bytes(), options).unwrap_err());
        assert!(error.contains(cause), "{error}");
    }
}
