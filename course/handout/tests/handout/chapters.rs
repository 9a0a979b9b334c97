//! Checks the structure of the lab chapters, and how much students must read before coding.

use std::fs;

use crate::support::{Workspace, repo_root};

const MAX_INTRO_WORDS: usize = 3500;

const MAX_WORDS_BEFORE_PLAN: usize = 330;

/// The files that a student reads in full. The chapter's table of Go names links to `from-go.md`.
const REQUIRED_READING: [&str; 5] = [
    "README.md",
    "book/src/introduction.md",
    "book/src/from-go.md",
    "raft/src/lib.rs",
    "raft/src/raft.rs",
];

fn word_count(text: &str) -> usize {
    text.split_whitespace().count()
}

#[test]
fn required_reading_for_raft_is_short() {
    for year in [2023, 2026] {
        let workspace = Workspace::new(&format!("--year {year} --lab raft"));
        let chapter = workspace.read("book/src/labs/raft-2a.md");
        let (through_step_1, _) = chapter.split_once("**Step 2").expect("the plan has a step 2");
        let in_files: usize =
            REQUIRED_READING.iter().map(|file| word_count(&workspace.read(file))).sum();
        let (_, rules) = chapter.split_once("\n## The rules").expect("the chapter has rules");
        let (rules, _) = rules.split_once("\n#").expect("a heading follows the rules");
        let total = word_count(through_step_1) + word_count(rules) + in_files;
        assert!(total <= MAX_INTRO_WORDS, "{year}: {total} words; move some to a later step");
    }
}

#[test]
fn the_readme_begins_with_the_first_test_of_the_chapter() {
    for (lab, test) in [("kvsrv1", "service::reliable_put"), ("raft", "initial_election_3A")] {
        let readme = Workspace::new(&format!("--year 2026 --lab {lab}")).read("README.md");
        assert!(readme.contains(&format!("```sh\ncargo test -p {lab} {test}\n")), "{readme}");
    }
}

/// Returns the name and the text of each lab's chapter.
fn chapters() -> Vec<(String, String)> {
    let mut chapters = Vec::new();
    for entry in fs::read_dir(repo_root().join("book/src/labs")).unwrap().map(Result::unwrap) {
        if let Some(name) = entry.file_name().to_str().unwrap().strip_suffix(".md") {
            chapters.push((name.to_owned(), fs::read_to_string(entry.path()).unwrap()));
        }
    }
    assert!(!chapters.is_empty());
    chapters
}

#[test]
fn a_chapter_opens_with_a_picture_and_a_command_and_soon_has_its_plan() {
    for (name, text) in chapters() {
        let (opening, _) = text.split_once("\n## ").expect("the chapter has sections");
        assert!(opening.contains(&format!("]({name}.svg)")), "{name} opens without its picture");
        assert!(opening.contains("cargo test -p "), "{name} opens without a command");
        let (before, _) = text.split_once("\n## A plan").expect("the chapter has a plan");
        let count = word_count(before);
        assert!(count <= MAX_WORDS_BEFORE_PLAN, "{name}: {count} words before the plan");
    }
}

/// Markdown honours only a list's first number, and renumbers the other items.
#[test]
fn a_page_shows_each_rule_with_its_own_number() {
    for (name, text) in chapters() {
        let section = text.lines().skip_while(|line| *line != "## The rules").skip(1);
        let mut next = None;
        for line in section.take_while(|line| !line.starts_with("## ")) {
            if line.is_empty() || line.starts_with(' ') {
                continue;
            }
            let number = line.split_once(". ").and_then(|(number, _)| number.parse::<u32>().ok());
            if let Some((written, shown)) = number.zip(next) {
                assert_eq!(written, shown, "{name}: put a line `<!---->` before rule {written}");
            }
            next = number.map(|number| number + 1);
        }
    }
}

#[test]
fn diagrams_use_the_years_terminology() {
    let workspace = Workspace::new("--year 2020");
    let picture = workspace.read("book/src/labs/mapreduce.svg");
    assert!(picture.contains(">master<") && !picture.contains("coordinator"));
    assert!(workspace.read("book/src/labs/shardmaster.md").contains("](shardmaster.svg)"));
    assert!(workspace.has("book/src/labs/shardmaster.svg"));
}
