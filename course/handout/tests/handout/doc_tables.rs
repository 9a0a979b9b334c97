//! Checks that the tables in the docs match `course.toml`. A failure prints the correct table.

use catalog::course::{COURSE, Lab, leaf};
use catalog::edition::Edition;

use crate::support::{CommandExt, handout, repo_root};

#[track_caller]
fn assert_file_contains(file: &str, table: &str) {
    let text = std::fs::read_to_string(repo_root().join(file)).unwrap().replace("\r\n", "\n");
    assert!(text.contains(table), "{file} must contain:\n{table}");
}

/// Returns a table with a column for each group of years whose cells are equal.
fn table_by_year(rows: &[String], column: impl Fn(&Edition) -> Vec<String>) -> String {
    let mut lines: Vec<String> = rows.iter().map(|row| format!("| {row} |")).collect();
    let (mut head, mut rule) = ("| package |".to_owned(), "|---|".to_owned());
    for years in COURSE.editions.chunk_by(|one, next| column(one) == column(next)) {
        head += &match years {
            [first, last] => format!(" {}, {} |", first.year, last.year),
            [first, .., last] => format!(" {} to {} |", first.year, last.year),
            _ => format!(" {} |", years[0].year),
        };
        rule += "---|";
        for (line, cell) in lines.iter_mut().zip(column(&years[0])) {
            *line += &format!(" {cell} |").replace("  ", " ");
        }
    }
    format!("{head}\n{rule}\n{}\n\n", lines.join("\n"))
}

#[test]
fn the_book_has_the_parts_of_each_year() {
    let labs = || Edition::of_repository().labs();
    let name = |lab: &'static Lab| {
        let chapter = Edition::of_repository().parts_of(lab).next().unwrap().chapter();
        format!("[`{}`](labs/{chapter}.md): {}", lab.package, lab.title)
    };
    let tags =
        |year: &Edition, lab| match year.parts_of(lab).map(|part| part.tag).collect::<Vec<_>>() {
            tags if tags.len() > 2 => format!("{} to {}", tags[0], tags[tags.len() - 1]),
            tags => tags.join(", "),
        };
    let rows: Vec<_> = labs().map(name).collect();
    let table = table_by_year(&rows, |year| labs().map(|lab| tags(year, lab)).collect());
    assert_file_contains("book/src/years.md", &table);
    let last = COURSE.editions.last().unwrap().year;
    assert_file_contains("book/src/years.md", &format!("all years from 2013 to {last};"));
    assert_file_contains("book/src/years.md", &format!("| the course as it is today | {last} |"));
}

#[test]
fn sample_points_file_matches_course_toml() {
    let mut tables = String::new();
    for lab in COURSE.labs {
        tables += &format!("\n[{}]\n", lab.package);
        let parts = Edition::of_repository().parts_of(lab);
        let optional = parts.flat_map(|part| &part.tests).filter(|test| !test.has_credit);
        for (row, points) in
            lab.points.iter().copied().chain(optional.map(|test| (leaf(test.name), 0.0)))
        {
            tables += &format!("{row} = {points}\n");
        }
    }
    assert_file_contains("scripts/points.toml", &tables);
}

#[test]
fn the_program_lists_the_tests_of_a_year() {
    let list = handout("--list --year 2026").exits(0).stdout;
    assert!(list.contains("\n2026 raft 3C figure_8_3C 5 figure_8_2025\n"), "{list}");
    assert!(list.lines().all(|line| line.starts_with("2026 ")), "{list}");
}
