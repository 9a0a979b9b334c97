//! Checks the structure of the lab chapters, and how much students must read before coding.

use std::fs;

use crate::support::{Workspace, repo_root};

const MAX_INTRO_WORDS: usize = 4300;

const MAX_WORDS_BEFORE_PLAN: usize = 450;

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
        let (before, plan) = text.split_once("\n## A plan").expect("the chapter has a plan");
        assert!(plan.contains("<summary>Walkthrough</summary>"), "{name} has no walkthrough");
        let count = word_count(before);
        assert!(count <= MAX_WORDS_BEFORE_PLAN, "{name}: {count} words before the plan");
    }
}

/// A reader looks a rule up by its number. Markdown also renumbers the items of a list, so after a
/// gap the page would show a different number than a report.
#[test]
fn the_rules_of_a_chapter_are_one_ascending_list() {
    for (name, text) in chapters() {
        let section = text.lines().skip_while(|line| *line != "## The rules").skip(1);
        let mut count = 0;
        let mut list_has_ended = false;
        for line in section.take_while(|line| !line.starts_with("## ")) {
            let number = line.split_once(". ").and_then(|(number, _)| number.parse::<u32>().ok());
            if let Some(number) = number {
                count += 1;
                assert_eq!(number, count, "{name}: rule {number} is out of order");
                assert!(!list_has_ended, "{name}: rule {number} begins a second list");
            } else if count > 0 && !line.starts_with(' ') {
                list_has_ended = true;
            }
        }
        assert!(count > 0, "{name} has no rules");
    }
}

#[test]
fn walkthroughs_stay_out_until_an_update_asks_for_them() {
    let workspace = Workspace::new("--year 2026 --lab raft --no-walkthroughs");
    let log = "book/src/labs/raft-2b.md";
    let open_text = workspace.read(log);
    assert!(open_text.contains("**Step 2") && open_text.contains("## Questions"), "{open_text}");
    assert!(!open_text.contains("details>"), "{open_text}");

    workspace.update("--lab kvsrv1");
    assert_eq!(workspace.read(log), open_text);
    assert!(!workspace.read("book/src/labs/kvsrv1.md").contains("details>"));

    let whole = Workspace::new("--year 2026 --lab raft").read(log);
    assert!(whole.contains(">Walkthrough<") && whole.contains(">Answer<"));
    for arguments in ["--walkthroughs", ""] {
        workspace.update(arguments);
        assert_eq!(workspace.read(log), whole);
    }
    assert!(workspace.update("--no-walkthroughs").contains("earlier commits still have"));
    assert_eq!(workspace.read(log), open_text);
}

#[test]
fn the_recordings_are_small_and_come_with_their_labs() {
    let workspace = Workspace::new("--year 2026 --lab raft");
    assert!(workspace.has("book/src/recordings/figure-8.html"));
    let page = workspace.read("book/src/recordings/split-vote.html");
    let player = Vec::from_iter(page.split('"').filter_map(|it| it.strip_prefix("../../../")));
    assert!(!player.is_empty() && player.iter().all(|file| workspace.has(file)), "{player:?}");
    assert!(!workspace.has("book/src/recordings/competing-proposers.html"));
    let files = fs::read_dir(repo_root().join("book/src/recordings")).unwrap();
    let bytes: u64 = files.map(|file| file.unwrap().metadata().unwrap().len()).sum();
    assert!(bytes < 300_000, "{bytes} bytes");
}

#[test]
fn diagrams_use_the_years_terminology() {
    let workspace = Workspace::new("--year 2020");
    let picture = workspace.read("book/src/labs/mapreduce.svg");
    assert!(picture.contains(">master<") && !picture.contains("coordinator"));
    assert!(workspace.read("book/src/labs/shardmaster.md").contains("](shardmaster.svg)"));
    assert!(workspace.has("book/src/labs/shardmaster.svg"));
}
