//! Tests what the graded roster keeps from one run of the grader to the next.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use clap::Parser;
use tempfile::TempDir;

use crate::grader::doubts::Kind;
use crate::grader::gradebook::{Gradebook, GradedRoster};
use crate::grader::options::{Cli, Subcommands};
use crate::grader::outputs;
use crate::grader::results::{Grade, Results, TestGrade, Upload};
use crate::grader::uploads::tests::seeded_rng;

const ROSTER: &str = "roster.csv";
const COPY: &str = "roster-graded.csv";
const HIDDEN: &str = ".roster-graded.csv.json";
const BACKUP: &str = "roster-graded.csv.~1~";

struct Term {
    folder: TempDir,
    /// The uploads of each part.
    uploads: BTreeMap<&'static str, Vec<Upload>>,
}

impl Term {
    /// In each part, `a` has 30 points and `b` has 6.
    fn new(roster: &str) -> Self {
        let mut term = Term { folder: tempfile::tempdir().unwrap(), uploads: BTreeMap::new() };
        term.write(ROSTER, roster);
        for part in ["A", "B"] {
            term.hand_in(part, "a", 30);
            term.hand_in(part, "b", 6);
        }
        term
    }

    fn hand_in(&mut self, part: &'static str, name: &str, points: u32) -> &mut Grade {
        let tests = vec![TestGrade { part: part.into(), ..TestGrade::default() }];
        let grade = Grade { name: name.into(), points: points.into(), tests, ..Grade::default() };
        let upload = self.uploads.entry(part).or_default().push_mut(Upload::new(name, Ok(grade)));
        upload.result.as_mut().unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    /// Enters the grades of a part into the column with its name, unless the options name one.
    fn try_grade(&self, part: &str, options: &str) -> anyhow::Result<GradedRoster> {
        let roster = self.folder.path().join(ROSTER);
        let mut words = vec!["lab", "merge", "-", "--roster", roster.to_str().unwrap()];
        words.extend(options.split_whitespace());
        if !options.contains("--column") {
            words.extend(["--column", part]);
        }
        let Subcommands::Merge { files, .. } = Cli::parse_from(words).command else { panic!() };
        let gradebook = Gradebook::open(&files)?.unwrap();
        let filled = gradebook.fill(&self.uploads[part], &Results::default())?;
        outputs::write_gradebook(&mut outputs::writer(&files), &gradebook, &filled)?;
        Ok(filled)
    }

    /// Checks the new copy, and returns the messages.
    #[track_caller]
    fn grade(&self, part: &str, options: &str, is_complete: bool, copy: &str) -> String {
        let filled = self.try_grade(part, options).unwrap();
        let messages = filled.messages.join("\n");
        assert_eq!((&*self.read(COPY), filled.is_complete), (copy, is_complete), "{messages}");
        messages
    }
}

#[test]
fn earlier_labs_and_added_columns_stay_without_a_warning() {
    for roster in ["ID,A\na,\nb,\n", "ID\na\nb\n"] {
        let mut term = Term::new(roster);
        term.grade("A", "", true, "ID,A\na,30\nb,6\n");
        term.write(COPY, "ID,A,Notes,Email,\na,30,in progress,,\nb,5,,b@x,\n");
        let copy = "ID,A,Notes,Email,B\na,30,in progress,,30\nb,5,,b@x,6\n";
        term.grade("B", "", true, copy);
        term.hand_in("B", "b", 12);
        let messages = term.grade("B", "", true, &copy.replace('6', "12"));
        assert!(messages.starts_with("b changes from 6 to 12\n"), "{messages}");
        assert_eq!(term.read(BACKUP), "");
    }
}

#[test]
fn an_edit_stays_until_the_instructor_replaces_it() {
    let mut term = Term::new("ID,A,Notes\na,,\nb,,\n007,,\n");
    term.grade("A", "", true, "ID,A,Notes\na,30,\nb,6,\n007,,\n");
    // A spreadsheet has sorted the rows, and changed the notation.
    term.write(COPY, "ID;A;Notes\n7;5;\nb;6,00;\na;25;late\n");
    term.hand_in("A", "b", 12);
    for (options, is_complete) in [("--keep-grades", true), ("", false), ("--overwrite", false)] {
        term.grade("A", options, is_complete, "ID,A,Notes\na,25,late\nb,12,\n007,5,\n");
    }
    term.grade("A", "--replace-grades", true, "ID,A,Notes\na,30,late\nb,12,\n007,5,\n");
    assert!(term.read(BACKUP).contains("a,25"));
    // The instructor refuses the second upload, and deletes a row and a column.
    term.write(COPY, "ID,A\na,30\nb,6\n");
    term.grade("A", "--keep-grades", true, "ID,A,Notes\na,30,\nb,6,\n007,,\n");
    term.grade("A", "", false, "ID,A,Notes\na,30,\nb,6,\n007,,\n");
}

#[test]
fn a_download_brings_a_new_grade_but_not_the_graders_own() {
    let mut term = Term::new("ID,A,B\na,,\nb,,\n");
    term.grade("A", "", true, "ID,A,B\na,30,\nb,6,\n");
    term.write(COPY, "ID,A,B\na,30,\nb,5,\n");
    term.hand_in("A", "a", 20).doubts = Some(vec![Kind::Load.because("busy")]);
    term.grade("A", "--keep-grades", false, "ID,A,B\na,30,\nb,5,\n");
    term.write(ROSTER, "ID,A,B\na,28,\nb,6,\n");
    let messages = term.grade("B", "", true, "ID,A,B\na,28,30\nb,5,6\n");
    assert!(messages.starts_with("a loses 30 in \"A\": the roster has 28\n"), "{messages}");
    term.write(ROSTER, "ID,A,B\na,28,Needs Grading\nb,7,\n");
    let messages = term.grade("B", "", false, "ID,A,B\na,28,30\nb,7,6\n");
    assert!(messages.starts_with("warning: b loses 5 in \"A\": the roster has 7\n"), "{messages}");
    assert!(term.read(BACKUP).contains("b,5"));
}

#[test]
fn a_value_without_a_place_is_named_and_backed_up() {
    for (edited, roster, loss) in [
        ("ID,A\na,30\nb,6\nc,9\n", "ID,A\na,\nb,\n", "c loses 9 in \"A\""),
        ("ID,A\na,30\nb,6\n,=SUM(B2:B3)\n", "ID,A\na,\nb,\n", "row 4 loses =SUM(B2:B3)"),
        ("ID,A\na,30\nb,6\n", "ID,C\na,\nb,\n", "b loses 6 in \"A\""),
    ] {
        let term = Term::new("ID,A\na,\nb,\n");
        term.grade("A", "", true, "ID,A\na,30\nb,6\n");
        term.write(COPY, edited);
        term.write(ROSTER, roster);
        let filled = term.try_grade("B", "").unwrap();
        assert!(filled.messages.concat().contains(loss), "{:?}", filled.messages);
        assert_eq!((&*term.read(BACKUP), filled.is_complete), (edited, false));
    }
}

#[test]
fn a_grade_follows_its_student_and_reaches_no_other_student_or_lab() {
    let term = Term::new("ID,Name,File,A\na,Ann Lee,,\n1,Bo,b,\n2,Cy,,\n");
    term.grade("A", "", true, "ID,Name,File,A\na,Ann Lee,,30\n1,Bo,b,6\n2,Cy,,\n");
    term.write(ROSTER, "ID,Name,File,A\n1,Bo,,\n2,Cy,b,\na,Ann Roe,,\n");
    let copy = "ID,Name,File,A,B\n1,Bo,,6,\n2,Cy,b,,6\na,Ann Roe,,30,30\n";
    term.grade("B", "", true, copy);
    let copy = "ID,Name,File,A,B\n1,Bo,,,\n2,Cy,b,6,6\na,Ann Roe,,30,30\n";
    assert!(term.grade("A", "", true, copy).contains("Bo, 1 loses 6"));
    term.write(COPY, &copy.replace("30,30", "25,30"));
    assert!(term.grade("B", "--column A --keep-grades", false, copy).contains("a loses 25"));
    term.write(COPY, &copy.replace("Cy,b", "Cy,c"));
    assert!(term.grade("B", "", false, copy).contains("2 loses c in \"File\""));
}

#[test]
fn a_new_spelling_is_no_change() {
    let term = Term::new("ID,Email,Name,A\na,a@x,Zo\u{eb},\nb,b@x,Bo,\n");
    term.try_grade("A", "").unwrap();
    term.write(COPY, "id,email,name,a\na,a@x,Zoe\u{308},30\nb,b@x,Bo,5\n");
    term.write(ROSTER, "ID,Email,Name,A\na,a@x,Zo\u{eb},\nb,b@x,Robert,\n");
    term.grade("B", "", true, "ID,Email,Name,A,B\na,a@x,Zo\u{eb},30,30\nb,b@x,Robert,5,6\n");
}

#[test]
fn a_copy_that_cannot_be_read_stays() {
    let term = Term::new("ID,A\na,\nb,\n");
    term.write(COPY, "ID,A\na,25,5\n");
    let error = format!("{:#}", term.try_grade("A", "").err().unwrap());
    assert!(error.ends_with("roster-graded.csv: row 2 has more cells than the header"), "{error}");
    assert_eq!(term.read(COPY), "ID,A\na,25,5\n");
    term.grade("A", "--overwrite", true, "ID,A\na,30\nb,6\n");
}

/// In each file, the grader has added the column and written 25, and the 6 is an edit.
#[test]
fn the_hidden_files_of_the_releases_open() {
    for (hidden, cells) in [
        (None, "a,25\nb,12"),
        (Some(include_str!("5d7b62a9.json")), "a,30\nb,6"),
        (Some(include_str!("format-1.json")), "a,30\nb,6"),
    ] {
        for (part, copy) in [("A", &*format!("ID,A\n{cells}\n")), ("B", "ID,A,B\na,25,30\nb,6,6\n")]
        {
            let mut term = Term::new("ID\na\nb\n");
            term.hand_in("A", "b", 12);
            term.write(COPY, "ID,A\na,25\nb,6\n");
            hidden.inspect(|text| term.write(HIDDEN, text));
            term.grade(part, "--keep-grades", true, copy);
        }
    }
}

#[test]
fn a_column_of_the_roster_comes_before_one_of_the_copy() {
    let mut term = Term::new("ID\na\nb\n");
    for upload in term.uploads.values_mut().flatten() {
        upload.result.as_mut().unwrap().of = 50.0;
    }
    term.grade("A", "", true, "ID,A\na,30\nb,6\n");
    term.write(ROSTER, "ID,A [100]\na,\nb,\n");
    term.grade("A", "", true, "ID,A [100],A\na,60,30\nb,12,6\n");
}

#[test]
fn a_column_that_is_added_to_the_copy_is_not_the_default() {
    for roster in ["ID,Grade\na,\nb,\n", "ID\na\nb\n"] {
        let term = Term::new(roster);
        term.grade("A", "--column Grade", true, "ID,Grade\na,30\nb,6\n");
        term.write(COPY, "ID,Grade,Points\na,30,1\nb,6,\n");
        let path = term.folder.path().join(ROSTER);
        let words = ["lab", "merge", "-", "--roster", path.to_str().unwrap()];
        let Subcommands::Merge { files, .. } = Cli::parse_from(words).command else { panic!() };
        let gradebook = Gradebook::open(&files).unwrap().unwrap();
        assert_eq!(gradebook.find_column(&mut gradebook.merge().unwrap()).unwrap().title, "Grade");
    }
}

#[test]
fn an_earlier_grade_that_returns_in_the_roster_is_named() {
    let mut term = Term::new("ID,A\na,\nb,\n");
    term.grade("A", "", true, "ID,A\na,30\nb,6\n");
    term.hand_in("A", "a", 50);
    term.grade("A", "", true, "ID,A\na,50\nb,6\n");
    term.write(ROSTER, "ID,A\na,30\nb,6\n");
    let copy = "ID,A,B\na,50,30\nb,6,6\n";
    let messages = term.grade("B", "", true, copy);
    let line = "a keeps 50 in \"A\": the roster has the earlier grade 30\n";
    assert!(messages.starts_with(line) && !messages.contains("b keeps"), "{messages}");
    assert!(!term.grade("B", "", true, copy).contains("keeps"));
}

#[test]
fn an_edit_back_to_the_rosters_value_conflicts_with_a_new_one() {
    let term = Term::new("ID,A\na,20\nb,\n");
    term.grade("A", "--replace-grades", true, "ID,A\na,30\nb,6\n");
    term.write(COPY, "ID,A\na,20\nb,5\n");
    term.write(ROSTER, "ID,A\na,25\nb,5\n");
    let messages = term.grade("B", "", false, "ID,A,B\na,25,30\nb,5,6\n");
    assert!(messages.starts_with("warning: a loses 20 in \"A\": the roster has 25"), "{messages}");
    // The edit of `b` is imported, so only the roster changes.
    term.write(ROSTER, "ID,A\na,25\nb,7\n");
    term.grade("B", "", true, "ID,A,B\na,25,30\nb,7,6\n");
}

#[test]
fn an_old_hidden_file_does_not_give_an_edit_to_the_last_lab() {
    let term = Term::new("ID,A,B\na,,\nb,,\n");
    term.write(COPY, "ID,A,B\na,,30\nb,5,6\n");
    let hidden = r#"{"parts":["B"],"cells":[
        [["a","A"],{"roster":"","written":""}],[["a","B"],{"roster":"","written":"30"}],
        [["b","A"],{"roster":"","written":null}],[["b","B"],{"roster":"","written":"6"}]]}"#;
    term.write(HIDDEN, hidden);
    term.grade("A", "--keep-grades", true, "ID,A,B\na,30,30\nb,5,6\n");
}

#[test]
fn a_corrected_team_is_no_conflict_with_an_old_hidden_file() {
    let term = Term::new("ID,Team\na,Red\nb,Green\n");
    term.write(COPY, "ID,Team,A\na,Red,25\nb,Blue,6\n");
    term.write(HIDDEN, include_str!("5d7b62a9.json"));
    let messages = term.grade("B", "", true, "ID,Team,A,B\na,Red,25,30\nb,Green,6,6\n");
    assert!(messages.starts_with("b loses Blue in \"Team\""), "{messages}");
}

/// The cells that are not empty, by student and column.
type Sheet = BTreeMap<(String, String), String>;

fn parse(text: &str) -> Sheet {
    let rows = Vec::from_iter(text.lines().map(|line| Vec::from_iter(line.split(','))));
    let mut sheet = Sheet::new();
    for row in rows.iter().skip(1) {
        for (heading, value) in rows[0].iter().zip(row).skip(1).filter(|it| !it.1.is_empty()) {
            sheet.insert((row[0].into(), (*heading).into()), (*value).into());
        }
    }
    sheet
}

fn format(sheet: &Sheet, students: &[&str], headings: &[&str]) -> String {
    let mut text = format!("ID,{}", headings.join(","));
    for student in students {
        text += &format!("\n{student}");
        for heading in headings {
            let value = sheet.get(&((*student).into(), (*heading).into()));
            text += &format!(",{}", value.map_or("", |it| it));
        }
    }
    text
}

/// Each entered value is unique, so it shows who has entered it.
fn check_random_term(seed: u64) {
    const STUDENTS: [&str; 3] = ["a", "b", "c"];
    const COLUMNS: [&str; 3] = ["A", "B", "Notes"];
    let mut below = seeded_rng(seed);
    let on_platform = &COLUMNS[..1 + below(3)];
    let mut platform = Sheet::new();
    let mut term = Term::new(&format(&platform, &STUDENTS, on_platform));
    let mut last_roster = Sheet::new();
    let mut edits = BTreeSet::new();
    let mut platform_edits = BTreeSet::new();
    for number in 100..140 {
        let student = STUDENTS[below(3)];
        let part = COLUMNS[below(2)];
        let cell = (student.to_owned(), COLUMNS[below(3)].to_owned());
        let mut copy = parse(&term.read(COPY));
        match below(9) {
            0 => _ = term.hand_in(part, student, number),
            1 | 2 if !copy.is_empty() => {
                copy.insert(cell, number.to_string());
                edits.insert(number.to_string());
                term.write(COPY, &format(&copy, &["c", "a", "b"], &COLUMNS));
            }
            3 => platform.extend(copy),
            4 => {
                platform.insert(cell, number.to_string());
                platform_edits.insert(number.to_string());
            }
            5 => term.write(ROSTER, &format(&platform, &STUDENTS, on_platform)),
            _ => {
                let options = ["", "", "--keep-grades", "--replace-grades"][below(4)];
                let filled = term.try_grade(part, options).unwrap();
                let roster = parse(&term.read(ROSTER));
                let new = parse(&term.read(COPY));
                let context = format!("seed {seed}: {roster:?}\n{copy:?}\n{:?}", filled.messages);
                let is_named = |(student, _): &(String, String), value: &str| {
                    let mut lines = filled.messages.iter().map(|it| it.trim_prefix("warning: "));
                    lines.any(|it| it.starts_with(&format!("{student} ")) && it.contains(value))
                };
                let may_replace = |column: &str| options == "--replace-grades" && column == part;
                let is_changed = |cell| {
                    let is_typed = |it| edits.contains(it) || platform_edits.contains(it);
                    roster.get(cell) != last_roster.get(cell)
                        && roster.get(cell).is_none_or(is_typed)
                };
                for (cell, value) in copy.iter().filter(|it| new.get(it.0) != Some(it.1)) {
                    let is_from_roster = last_roster.get(cell) == Some(value);
                    assert!(
                        is_named(cell, value)
                            || platform_edits.contains(value)
                            || is_from_roster && roster.get(cell) != Some(value),
                        "{context}"
                    );
                    if edits.contains(value) && !is_from_roster && !may_replace(&cell.1) {
                        assert!(!filled.is_complete && is_named(cell, &roster[cell]), "{context}");
                    }
                    assert!(
                        cell.1 == part || roster.get(cell) != last_roster.get(cell),
                        "{context}"
                    );
                }
                for (cell, value) in roster.iter().filter(|it| is_changed(it.0)) {
                    let is_replaced = may_replace(&cell.1) && is_named(cell, value);
                    assert!(new.get(cell) == Some(value) || is_replaced, "{context}");
                }
                last_roster = roster;
            }
        }
    }
}

#[test]
fn no_entered_value_disappears_without_a_message() {
    for seed in 0..100 {
        check_random_term(seed);
    }
}
