//! Looks up the handbook's numbered rules. Tests cite only numbers, so each rule is written once.

use std::path::Path;

use record::Rule;
use record::chapter::{self, FOLDER};

/// Returns the rules of a list such as `raft-2a:1,4 raft-2b:3`.
///
/// # Panics
///
/// If the list is malformed.
pub(crate) fn parse_rules(list: &str) -> Vec<Rule> {
    let parse_item = |item: &str| -> Option<Vec<Rule>> {
        let (chapter, numbers) = item.split_once(':')?;
        numbers.split(',').map(|number| Some(Rule::new(chapter, number.parse().ok()?))).collect()
    };
    let rules: Option<Vec<_>> = list.split_whitespace().map(parse_item).collect();
    rules
        .unwrap_or_else(|| panic!("{list:?} is not a list of rules, such as \"paxos:1,4\""))
        .concat()
}

/// Returns the rule with a name such as `raft-2a:1`.
pub fn parse_rule(name: &str) -> Option<Rule> {
    let (chapter, number) = name.split_once(':')?;
    Some(Rule::new(chapter, number.parse().ok()?))
}

/// Returns a message that a rule such as `paxos:3` is broken, quoting the rule.
pub fn broken(name: &str) -> String {
    format_broken_rule(name, None, "is")
}

/// Like [`broken`], but quotes only the sentence with this index.
pub fn broken_sentence(name: &str, sentence: usize) -> String {
    format_broken_rule(name, Some(sentence), "is")
}

/// Like [`broken_sentence`], but for a hint: says only that the rule may be broken.
pub fn suspected_sentence(name: &str, sentence: usize) -> String {
    format_broken_rule(name, Some(sentence), "may be")
}

fn format_broken_rule(name: &str, sentence: Option<usize>, verb: &str) -> String {
    let Some(rule) = parse_rule(name) else { return format!("the rule that {name} {verb} broken") };
    match rule_text(&rule) {
        Some(text) => {
            let part = sentence.and_then(|index| text.split_inclusive(". ").nth(index));
            format!("rule {} {verb} broken: {}", rule.number, part.unwrap_or(&text).trim_end())
        }
        None => format!("rule {} of {} {verb} broken", rule.number, chapter_path(&rule)),
    }
}

/// Returns the text of a rule, if a folder above the running test has its chapter.
pub(crate) fn rule_text(rule: &Rule) -> Option<String> {
    let here = std::env::current_dir().ok()?;
    let read = |root: &Path| std::fs::read_to_string(root.join(chapter_path(rule))).ok();
    find_rule(&here.ancestors().find_map(read)?, rule.number)
}

/// Returns the file of the rule's chapter, relative to the workspace.
pub fn chapter_path(rule: &Rule) -> String {
    format!("{FOLDER}/{}.md", rule.chapter)
}

/// Returns an item of a chapter's list of rules, as one line of plain text.
fn find_rule(markdown: &str, number: u32) -> Option<String> {
    let (_, text) = chapter::rules(markdown).into_iter().find(|rule| rule.0 == number)?;
    Some(without_links(&text))
}

/// Replaces each `[text](address)` with its text.
fn without_links(markdown: &str) -> String {
    let link = markdown.split_once("](").and_then(|(before, after)| {
        let (before, text) = before.rsplit_once('[')?;
        Some(format!("{before}{text}{}", without_links(after.split_once(')')?.1)))
    });
    link.unwrap_or_else(|| markdown.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn find_rule_returns_one_line_without_links() {
        let chapter = "1. Read.\n## The rules\n\n1. Vote\n   *once*.\n10. See [a](b) and [c](d).\n\n\
                       Text.\n## Questions\n2. Why?\n";
        assert_eq!(find_rule(chapter, 1).as_deref(), Some("Vote *once*."));
        assert_eq!(find_rule(chapter, 10).as_deref(), Some("See a and c."));
        assert_eq!(find_rule(chapter, 2), None);
    }

    #[test]
    fn without_its_chapter_a_rule_has_only_its_number() {
        assert_eq!(broken("none:3"), "rule 3 of book/src/labs/none.md is broken");
    }

    #[test]
    fn each_lab_with_a_rule_about_leaks_has_one_test_for_it() {
        let mut labs = Vec::new();
        visit_test_files(Path::new("../.."), &mut |path, source| {
            let lab = path.iter().take_while(|name| *name != "tests").last().unwrap();
            labs.extend(source.matches("forbid_leaks()").map(|_| lab.display().to_string()));
        });
        let mut expected = Vec::new();
        for entry in std::fs::read_dir(Path::new("../..").join(FOLDER)).unwrap() {
            let path = entry.unwrap().path();
            if std::fs::read_to_string(&path)
                .is_ok_and(|it| it.contains("the server has no threads"))
            {
                expected.push(path.file_stem().unwrap().to_string_lossy().replace("-2a", ""));
            }
        }
        // Raft has a second one, because the first must pass without snapshots.
        expected.push("raft".to_owned());
        labs.sort();
        expected.sort();
        assert!(!labs.is_empty());
        assert_eq!(labs, expected);
    }

    fn visit_test_files(folder: &Path, visit: &mut impl FnMut(&Path, &str)) {
        const NON_LAB_DIRS: [&str; 6] = ["kit", "course", "scripts", "labrpc", "target", ".git"];
        for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            let is_test = path.iter().any(|name| name == "tests");
            if path.is_dir() && !NON_LAB_DIRS.iter().any(|name| path.ends_with(name)) {
                visit_test_files(&path, visit);
            } else if is_test && path.extension().is_some_and(|extension| extension == "rs") {
                visit(&path, &std::fs::read_to_string(&path).unwrap());
            }
        }
    }

    /// Returns the list of rules in the code between the names of two tests.
    fn cited_rules(code: &str) -> Option<&str> {
        let (_, list) = code.split_once("rules = \"").or(code.split_once("checks_rules(\""))?;
        list.split('"').next()
    }

    #[test]
    fn each_torture_test_names_rules_that_its_chapter_has() {
        let (mut tests, mut faults) = (0, Vec::new());
        visit_test_files(Path::new("../.."), &mut |path, source| {
            let pieces = Vec::from_iter(source.split("_X"));
            for [before, after] in pieces.array_windows().filter(|it| it[1].starts_with([',', '(']))
            {
                let name = before.rsplit([' ', '(']).next().unwrap();
                let test = format!("{}: {name}_X", path.display());
                let rules = parse_rules(cited_rules(after).unwrap_or_default());
                faults.extend(rules.is_empty().then(|| format!("{test} names no rule")));
                let lacking = rules.iter().filter(|rule| rule_text(rule).is_none());
                faults.extend(lacking.map(|rule| format!("{test}: no chapter has {rule:?}")));
                tests += 1;
            }
        });
        assert!(tests > 100, "the search has found only {tests} tests");
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }
}
