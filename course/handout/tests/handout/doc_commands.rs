//! Checks each year's workspace: parts select the tests in `course.toml`, documented commands and
//! links work, and the handbook's outputs show that year's tests.

use std::collections::BTreeMap;
use std::path::Path;

use catalog::course::{COURSE, Part, leaf, split};
use catalog::edition::Edition;
use catalog::sources::tests_of;
use handout::contents::Handout;
use handout::links::resolve;

use crate::support::repo_root;

/// The files of a workspace, and the tests of its labs.
struct WorkspaceFiles {
    edition: &'static Edition,
    contents: BTreeMap<String, String>,
    tests: BTreeMap<String, Vec<String>>,
}

impl WorkspaceFiles {
    fn new(edition: &'static Edition, labs: &[String]) -> Self {
        let handout = Handout { edition, labs: edition.choose(labs).unwrap(), solved: Vec::new() };
        let mut files =
            WorkspaceFiles { edition, contents: BTreeMap::new(), tests: BTreeMap::new() };
        for item in handout.items(repo_root()).unwrap() {
            let text = String::from_utf8_lossy(&item.contents).into_owned();
            let path = item.path.to_str().unwrap().replace('\\', "/");
            if let Some((lab, _)) = path.split_once("/tests/") {
                files.tests.entry(lab.to_owned()).or_default().extend(tests_of(&item.path, &text));
            }
            files.contents.insert(path, text);
        }
        files
    }

    fn has(&self, path: &Path) -> bool {
        self.contents.keys().any(|file| Path::new(file).starts_with(path))
    }

    /// Returns the differences between the parts and `course.toml`.
    fn part_mismatches(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for part in &self.edition.parts {
            let (package, filter) = (self.edition.package(part.lab), part.filter());
            let Some(tests) = self.tests.get(&package) else { continue };
            let selected = tests.iter().filter(|test| test.contains(filter));
            let mut selected: Vec<_> = selected.map(|test| leaf(test).to_owned()).collect();
            let listed = part.tests.iter().map(|test| self.edition.test_name(part.lab, test.name));
            let mut listed: Vec<_> = listed.collect();
            selected.sort();
            listed.sort();
            if selected != listed {
                wrong.push(format!("{package} {filter} selects {selected:?}, not {listed:?}"));
            }
        }
        wrong
    }

    /// Returns the outputs of whole parts whose tests differ from those in `course.toml`.
    fn output_mismatches(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        let pages = self.contents.iter().filter(|(path, _)| path.starts_with("book/"));
        let book = String::from_iter(pages.map(|(_, text)| text.as_str()));
        for part in &self.edition.parts {
            let filter = part.filter();
            let command = format!(" cargo test -p {} {filter}", self.edition.package(part.lab));
            for rest in book.split(&format!("{command}\n")).skip(1) {
                let mut passed = 0;
                for line in rest.lines().take_while(|line| !line.starts_with(['`', '$'])) {
                    let is_right = match Vec::from_iter(line.split(' '))[..] {
                        ["running", count, _] => count == part.tests.len().to_string(),
                        ["test", name, "...", _] => name.ends_with(filter),
                        ["test", "result:", _, count, ..] => {
                            passed += count.parse::<usize>().unwrap();
                            true
                        }
                        _ => true,
                    };
                    if !is_right {
                        wrong.push(format!("{command}: {line}"));
                    }
                }
                if passed != part.tests.len() {
                    wrong.push(format!("{command}: {passed} passed"));
                }
            }
        }
        wrong
    }

    /// Returns the `Passed` lines in the format of a different year. MIT labels them since 2025.
    fn passed_line_mismatches(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for (page, text) in self.contents.iter().filter(|(path, _)| path.ends_with(".md")) {
            for line in text.lines().filter(|line| line.contains("Passed --")) {
                if line.contains("#peers") != (self.edition.year >= 2025) {
                    wrong.push(format!("{page}: {line}"));
                }
            }
        }
        wrong
    }

    /// Returns the chapters that run all torture tests of a lab before its last chapter.
    fn premature_torture_runs(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for lab in self.edition.labs() {
            let mut chapters =
                Vec::from_iter(self.edition.parts_and_helpers(lab).map(Part::chapter));
            chapters.dedup();
            chapters.pop();
            for chapter in chapters {
                let text = self.contents.get(&format!("book/src/labs/{chapter}.md"));
                if text.is_some_and(|text| text.contains(&format!("-p {} _X", lab.package))) {
                    wrong.push(format!("{chapter}: _X needs the later parts"));
                }
            }
        }
        wrong
    }

    /// Returns the tests that have no tag and start no run, but would count as passed.
    fn vacuous_tests(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for (path, text) in
            self.contents.iter().filter(|(path, _)| path.split('/').nth(1) == Some("tests"))
        {
            for test in text.split("#[test]").skip(1) {
                let (_, function) = test.split_once("fn ").unwrap();
                let (name, body) = function.split_once('(').unwrap();
                let has_tag = !split(name).1.starts_with(char::is_lowercase);
                if !has_tag && !body.contains("tester::") {
                    wrong.push(format!("{path}: {name} passes with a skeleton"));
                }
            }
        }
        wrong
    }

    /// Returns whether the package, test or script that a command refers to exists.
    fn command_works(&self, words: &[&str]) -> bool {
        let is_placeholder = |word: &str| ["LAB", "FILTER", "NAME"].contains(&word);
        let is_tag = |word: &&&str| matches!(word.as_bytes(), [b'1'..=b'5', b'A'..=b'E']);
        match words {
            ["cargo", "test", "--release", rest @ ..] => {
                self.command_works(&[&["cargo", "test"], rest].concat())
            }
            ["cargo", "test", "-p", package, rest @ ..] if !is_placeholder(package) => {
                let filter = rest.first().filter(|word| !word.starts_with(['-', '#']));
                let selects = |test: &String| {
                    // The list has only the innermost module of a test.
                    filter.is_none_or(|filter| test.contains(filter) || filter.ends_with(test))
                        || filter.is_some_and(|filter| filter.starts_with("torture::"))
                };
                self.tests.get(*package).is_some_and(|tests| tests.iter().any(selects))
            }
            ["cargo", "run" | "bench", "-p", package, ..] => {
                self.has(Path::new(package)) || self.has(&Path::new("kit").join(package))
            }
            ["scripts/dstest", names @ ..] => names.iter().filter(is_tag).all(|tag| {
                let mut parts = self.edition.parts.iter();
                parts.any(|part| {
                    part.tag == *tag && self.has(self.edition.package(part.lab).as_ref())
                })
            }),
            ["scripts/lab", "cluster" | "play", lab, ..] if !is_placeholder(lab) => {
                self.edition.lab_in(lab).is_some()
            }
            // An update runs in the clone of the kit.
            ["scripts/NAME", ..] | ["scripts/handout", "--update", ..] => true,
            [script, ..] if script.starts_with("scripts/") => self.has(Path::new(script)),
            _ => true,
        }
    }

    /// Returns the broken commands and links in the pages and the labs' sources.
    fn broken_references(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for (page, text) in &self.contents {
            let is_lab_file = self.tests.contains_key(page.split('/').next().unwrap());
            if !page.ends_with(".md") && !is_lab_file {
                continue;
            }
            // A command between backticks may continue in the next line.
            let wrapped = text.split('`').filter(|code| code.lines().count() == 2);
            let wrapped: Vec<_> = wrapped.map(|code| code.replace("//!", "")).collect();
            let commands = text.split(['\n', '`', '"', '|', ';']);
            for command in commands.chain(wrapped.iter().map(String::as_str)) {
                let words: Vec<_> = command.split_whitespace().collect();
                if !(0..words.len()).all(|start| self.command_works(&words[start..])) {
                    wrong.push(format!("{page}: {command}"));
                }
            }
            for rest in text.split("](").skip(1).filter(|_| page.ends_with(".md")) {
                let file = rest.split([')', '#']).next().unwrap();
                if !file.contains("://") && !self.has(&resolve(Path::new(page), file)) {
                    wrong.push(format!("{page}: the link to {file}"));
                }
            }
            if text.contains("<!-- ") {
                wrong.push(format!("{page}: a marker"));
            }
        }
        wrong
    }
}

#[test]
fn parts_commands_and_links_work_in_each_year() {
    let whole = COURSE.editions.iter().map(|edition| (edition, None));
    let some = [(2023, "shardtxn"), (2026, "kvsrv1"), (2026, "raft")];
    let some = some.map(|(year, lab)| (Edition::of(year).unwrap(), Some(lab.to_owned())));
    let mut wrong: BTreeMap<String, Vec<u16>> = BTreeMap::new();
    for (edition, lab) in whole.chain(some) {
        let files = WorkspaceFiles::new(edition, lab.as_slice());
        let mistakes = [
            files.part_mismatches(),
            files.broken_references(),
            files.output_mismatches(),
            files.passed_line_mismatches(),
            files.premature_torture_runs(),
            files.vacuous_tests(),
        ];
        for mistake in mistakes.concat() {
            wrong.entry(mistake).or_default().push(edition.year);
        }
    }
    let lines: Vec<_> =
        wrong.iter().map(|(mistake, years)| format!("{mistake} {years:?}")).collect();
    assert!(lines.is_empty(), "{}", lines.join("\n"));
}
