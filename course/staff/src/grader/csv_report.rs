//! Formats the grades as CSV, with a row for each student and a column for each part of a lab.

use super::downloads::Student;
use super::results::{Results, sum_points};

/// Booleans and month prefixes, which a spreadsheet converts into values.
const AUTO_CONVERTED_WORDS: &str = "true false jan feb mar apr may jun jul aug sep oct nov dec";

/// Returns the file. A submission without a grade has empty cells, so that no sum takes it for 0.
pub(super) fn csv(results: &Results) -> Vec<u8> {
    let mut parts: Vec<&str> = Vec::new();
    for test in results.submissions.iter().flat_map(|grade| &grade.tests) {
        if !parts.contains(&&*test.part) {
            parts.push(&test.part);
        }
    }
    // Without the byte order mark, Excel does not read UTF-8.
    let mut file = csv::Writer::from_writer("\u{feff}".as_bytes().to_vec());
    let mut add = |cells: Vec<String>| file.write_record(cells).expect("all rows have one length");
    let student_columns: &[&str] =
        if results.students.is_empty() { &[] } else { &["student", "id", "email"] };
    add([&["name", "points", "of"], &parts[..], &["notes", "kit"], student_columns]
        .concat()
        .into_iter()
        .map(text_cell)
        .collect());
    for (name, row) in results.rows() {
        let part_points = |part: &&str| {
            let mut tests = row.ok()?.tests.iter().filter(|test| test.part == *part).peekable();
            tests.peek()?;
            Some(sum_points(tests.map(|test| test.points)))
        };
        let totals = [row.ok().map(|grade| grade.points), row.ok().map(|grade| grade.of)];
        let numbers = totals.into_iter().chain(parts.iter().map(part_points));
        let numbers = numbers.map(|number| number.map_or_default(|is| is.to_string()));
        let notes = match (row, results.not_graded.get(name)) {
            (Ok(grade), None) => super::report::one_line_remarks(grade),
            (Ok(_), Some(fault)) => format!("a later upload is not graded: {fault}"),
            (Err(fault), _) => format!("not graded: {fault}"),
        };
        let kit = format!("commit {}", results.kit);
        let cells = Vec::from_iter(
            [text_cell(name)].into_iter().chain(numbers).chain([text_cell(&notes), kit]),
        );
        let team = results.students.get(name).map_or(&[][..], Vec::as_slice);
        for student in team {
            add([&cells[..], &student_cells(student)].concat());
        }
        if team.is_empty() {
            add([cells, vec![String::new(); student_columns.len()]].concat());
        }
    }
    file.into_inner().expect("the file is in memory")
}

fn student_cells(Student { name, id, email, .. }: &Student) -> [String; 3] {
    let [name, id, email] = [name, id, email].map(|cell| cell.as_deref().unwrap_or_default());
    // A gradebook matches the id, and a spreadsheet shows such a number as it is.
    let is_plain = id.len() <= 11 && id.parse::<u64>().is_ok_and(|number| number.to_string() == id);
    [text_cell(name), if is_plain { id.to_owned() } else { text_cell(id) }, text_cell(email)]
}

/// Puts an apostrophe before a text that a spreadsheet would take for a formula, a number or a date.
fn text_cell(cell: &str) -> String {
    let lower = cell.to_ascii_lowercase();
    let word = lower.split(|letter: char| !letter.is_alphabetic()).next().unwrap_or_default();
    let rest = &lower[word.len()..];
    let is_value = AUTO_CONVERTED_WORDS.split(' ').any(|value| match rest {
        "" => value.len() > 3 && word == value,
        _ => word.starts_with(value) && !rest.contains(char::is_alphabetic),
    });
    let is_text = cell.is_empty() || !word.is_empty() && !is_value;
    format!("{}{}", if is_text { "" } else { "'" }, printing::escaped(cell))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grader::results::Fault;

    #[test]
    fn names_are_escaped_against_spreadsheet_conversion() {
        for name in
            ["=1+1", "+a", "-a", "@a", "007", "1e5", "3-4", "MARCH1", "Jan-5", "TRUE", " =a"]
        {
            assert_eq!(text_cell(name), format!("'{name}"));
        }
        for name in ["alice", "Émile", "jan", "mark_twain", "e123"] {
            assert_eq!(text_cell(name), name);
        }
    }

    #[test]
    fn each_part_has_a_column_and_a_fault_has_no_points() {
        let mut results = Results { kit: "1e5".into(), ..Results::default() };
        results.submissions.push(crate::grader::report::tests::sample_grade());
        results.not_graded.insert("Doe, \"J\"".into(), Fault::Packing("it is empty".into()));
        let expected = "\u{feff}name,points,of,raft 2A,kvraft 3A,notes,kit\n\
            \"Doe, \"\"J\"\"\",,,,,not graded: it is empty,commit 1e5\n\
            alice & bob,4,12,4,0,kvraft does not compile,commit 1e5\n";
        assert_eq!(String::from_utf8(csv(&results)).unwrap(), expected);
    }
}
