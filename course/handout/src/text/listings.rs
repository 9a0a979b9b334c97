//! Generates lists of parts, chapters and tests for the README, workflow, handbook and `--list`.

use std::path::Path;

use catalog::course::{COURSE, Part};
use catalog::edition::Edition;

use crate::files::item::Item;
use crate::files::originals::README;
use crate::lab_selection::Handout;
use crate::text::year_names::{ModuleMap, Translator};

/// Replaces the placeholders in the README or the workflow.
pub(crate) fn fill_template(handout: &Handout, template: &str) -> String {
    let edition = handout.edition;
    let (mut rows, mut jobs) = (String::new(), String::new());
    for part in handout.parts() {
        let Part { lab, tests, .. } = part;
        let selection = format!("{} {}", edition.package(lab), part.filter());
        let mut title = edition.with_words(lab, lab.title);
        if edition.parts_of(lab).count() > 1 {
            title += &format!(", part {}", part.tag);
        }
        let given = if handout.is_solved(lab.package) { " (solution included)" } else { "" };
        let optional = tests.iter().filter(|test| !test.has_credit);
        let optional: Vec<_> = optional.map(|test| edition.test_name(lab, test.name)).collect();
        let (mut count, mut job) = (tests.len().to_string(), selection.clone());
        if !optional.is_empty() {
            count += &format!(", {} without credit", optional.len());
            // Without the colons, `basic_5A` would also skip `join_basic_5A`.
            job += &format!(" -- --skip ::{}", optional.join(" --skip ::"));
        }
        let chapter = chapter_path(edition, part);
        rows +=
            &format!("| [{title}]({chapter}){given} | `cargo test -p {selection}` | {count} |\n");
        if optional.len() < tests.len() {
            jobs += &format!("          part {job}\n");
        }
    }
    template
        .replace("{{year}}", &edition.year.to_string())
        .replace("{{handouts}}", edition.handouts.unwrap_or_default())
        .replace("{{parts}}\n", &rows)
        .replace("{{jobs}}\n", &jobs)
}

/// Inserts the first test command from the student's first chapter into the README.
pub(crate) fn add_first_test_command(handout: &Handout, items: &mut [Item]) {
    let first = handout.parts().find(|part| !handout.is_solved(part.lab.package));
    let first = first.or(handout.parts().next()).expect("a handout has a lab");
    let chapter =
        items.iter().find(|item| item.path == Path::new(&chapter_path(handout.edition, first)));
    let text = chapter.map_or_default(|item| String::from_utf8_lossy(&item.contents));
    let command =
        text.lines().find_map(|line| Some(line[line.find("cargo test -p ")?..].to_owned()));
    let fallback =
        format!("cargo test -p {} {}", handout.edition.package(first.lab), first.filter());
    if let Some(readme) = items.iter_mut().find(|item| item.path == Path::new(README)) {
        let text = String::from_utf8_lossy(&readme.contents);
        readme.contents = text.replace("{{first command}}", &command.unwrap_or(fallback)).into();
    }
}

fn chapter_path(edition: &Edition, part: &Part) -> String {
    format!("book/src/labs/{}.md", edition.with_words(part.lab, part.chapter()))
}

/// Returns the handbook's table of contents with the labs in one section, in the year's order.
pub(crate) fn book_summary(handout: &Handout, text: &str) -> String {
    let edition = handout.edition;
    let mut rows = String::new();
    for lab in &handout.labs {
        let mut chapters: Vec<_> = edition.parts_and_helpers(lab).map(Part::chapter).collect();
        chapters.dedup();
        for chapter in chapters {
            let link = format!("](labs/{chapter}.md)\n");
            let row = text.split_inclusive('\n').find_map(|row| row.strip_suffix(&link));
            let row = row.expect("SUMMARY.md has the chapters of course.toml");
            rows +=
                &(Translator { edition, labs: &[lab] }.translate(&ModuleMap::new(), row) + &link);
        }
    }
    let mut labs = Some(format!("The labs\n\n{rows}"));
    let sections = text.split("\n# ").filter_map(|section| match section.contains("](labs/") {
        true => labs.take(),
        false => Some(section.to_owned()),
    });
    sections.collect::<Vec<_>>().join("\n# ")
}

/// Returns a line for each test of one year or all years: the year, package, suffix, name, points,
/// and name in this repository.
pub(crate) fn test_list(only: Option<&Edition>) -> String {
    let mut lines = String::new();
    for edition in &COURSE.editions {
        let is_wanted = only.is_none_or(|only| only.year == edition.year);
        for part in edition.parts.iter().filter(|part| is_wanted && !part.lab.is_extra) {
            let start = format!("{} {} {}", edition.year, edition.package(part.lab), part.filter());
            for test in &part.tests {
                let name = edition.test_name(part.lab, test.name);
                lines += &format!("{start} {name} {} {}\n", part.points(test), test.name);
            }
        }
    }
    lines
}
