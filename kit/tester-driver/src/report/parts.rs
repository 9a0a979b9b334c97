//! Looks up in `course.toml` whether a test belongs to the course, and which parts it needs.
//!
//! A part is known by its letter. The years number a lab differently, but keep its letters.

use std::path::Path;

use record::name;
use toml::de::{DeTable, DeValue};

use crate::program::test_name::TestName;
use tester_core::run::locks::Once;
use tester_core::run::options::workspace_file;

/// Comes after each part.
const WHOLE_LAB: char = 'Z';

/// The paths of the course's table in the repository and in a student's workspace.
const COURSE_FILES: [&str; 2] = ["course/course.toml", "kit/course.toml"];

/// The only test binary that we provide beside the one with a lab's name.
pub(crate) const MEMORY_BINARY: &str = "memory";

static COURSE: Once<Option<DeValue<'static>>> = Once::new();

/// Returns whether a test in this source file is a course test or a twin that comes with its lab.
/// The name alone does not show that, because a user's own test may have the same one.
pub(crate) fn is_in_course(test: &TestName, file: &str) -> bool {
    let Some((package, binary)) = package_and_binary(file) else { return false };
    if !(test.is_course_test() || test.is_twin())
        || test.is_student_test()
        || ![package, MEMORY_BINARY].contains(&binary)
        || !is_provided_file(file)
    {
        return false;
    }
    name::last_word(&test.path) == name::OTHER || listings(package, &test.path).next().is_some()
}

/// Returns whether a test with this path earns points in some year.
pub(crate) fn has_credit(package: &str, path: &str) -> bool {
    listings(package, path).any(|entry| !entry.ends_with("(no credit)"))
}

/// Returns the entries for a test or its twin in the lists of a lab.
fn listings(package: &str, path: &str) -> impl Iterator<Item = &'static str> {
    // The last word of a name differs between the years.
    let names = [name::twin_of(path), name::leaf(path).to_owned()];
    let lists = labs_named(package).flat_map(|lab| entries(lab, "lists"));
    lists.flat_map(|(_, list)| strings(list)).filter(move |it| names.contains(&name::twin_of(it)))
}

/// Returns whether a student's workspace came with this file. Elsewhere, any file counts.
fn is_provided_file(file: &str) -> bool {
    static RECORD: Once<serde_json::Value> = Once::new();
    let record = RECORD.get_or_init(|| {
        let text = workspace_file().and_then(|path| std::fs::read_to_string(path).ok());
        text.unwrap_or_default().parse().unwrap_or_default()
    });
    record.get("kit").is_none_or(|files| files.get(&*printing::with_slashes(file)).is_some())
}

/// Returns these two folders of a path such as `kvsrv/tests/memory/many.rs`.
pub(crate) fn package_and_binary(file: &str) -> Option<(&str, &str)> {
    let names = Vec::from_iter(file.split(['/', '\\']));
    let [.., package, "tests", binary, _] = names[..] else { return None };
    Some((package, binary))
}

/// Whether a word looks like a part of a lab, such as `2A` or `MR`.
pub(crate) fn is_part_tag(word: &str) -> bool {
    word.len() <= 2 && word.chars().all(|c| c.is_ascii_digit() || c.is_ascii_uppercase())
}

/// Returns the letter of the part in a filter such as `X_2B`.
pub(crate) fn torture_letter(filter: &str) -> Option<char> {
    let (first, tag) = filter.split_once('_')?;
    if first == name::TORTURE && is_part_tag(tag) { letter(tag) } else { None }
}

/// Returns the paths that a filter such as `X_2B` selects: the torture tests that need no later part.
pub(crate) fn torture_tests(filter: &str, paths: &[String]) -> Vec<String> {
    let mut tests = paths.to_vec();
    tests.retain(|path| name::tag(path) == Some(name::TORTURE));
    tests.retain(|path| Some(needed_part(&TestName::of("", path))) <= torture_letter(filter));
    tests
}

/// Returns the torture tests that need one of a lab's optional challenges.
pub(crate) fn optional_tests(package: &str) -> Vec<&'static str> {
    let lists = labs_named(package).filter_map(|lab| lab.get("optional"));
    lists.flat_map(|list| strings(list.get_ref())).collect()
}

/// Returns the labs whose package has this name in some year.
fn labs_named(package: &str) -> impl Iterator<Item = &'static DeValue<'static>> {
    let labs = COURSE.get_or_init(read_course).iter().flat_map(|course| entries(course, "labs"));
    labs.filter_map(move |(name, lab)| {
        let mut words = entries(lab, "words").filter_map(|(_, words)| words.get(name));
        (name == package || words.any(|it| it.get_ref().as_str() == Some(package))).then_some(lab)
    })
}

/// Returns the keys and values of the table `key`.
fn entries<'a>(
    value: &'a DeValue<'a>,
    key: &str,
) -> impl Iterator<Item = (&'a str, &'a DeValue<'a>)> + use<'a> {
    let table = value.get(key).and_then(|it| it.get_ref().as_table());
    table.into_iter().flatten().map(|(key, value)| (&**key.get_ref(), value.get_ref()))
}

fn strings<'a>(list: &'a DeValue<'a>) -> impl Iterator<Item = &'a str> {
    list.as_array().into_iter().flatten().filter_map(|item| item.get_ref().as_str())
}

/// Returns the letter of the last part that a test needs. If that is not known, the test counts as
/// one that needs the whole lab.
pub(crate) fn needed_part(test: &TestName) -> char {
    let part = match name::tag(&test.path) {
        Some(tag) if tag != name::TORTURE => letter(tag),
        _ => COURSE.get_or_init(read_course).as_ref().and_then(|course| {
            // A package such as `plain-tests` has one binary for each lab.
            let binary = tester_core::platform::self_path();
            let lab = lints::test_crate_name(&binary)?.replace('_', "-");
            find_part(course, &lab, test.short_name())
        }),
    };
    part.unwrap_or(WHOLE_LAB)
}

fn read_course() -> Option<DeValue<'static>> {
    let read = |root: &Path| {
        COURSE_FILES.iter().find_map(|file| std::fs::read_to_string(root.join(file)).ok())
    };
    let text = std::env::current_dir().ok()?.ancestors().find_map(read)?;
    Some(DeValue::Table(DeTable::parse(text.leak()).ok()?.into_inner()))
}

/// Returns the letter in a tag such as `2C`, or in a list's name such as `2C-2025`.
fn letter(tag: &str) -> Option<char> {
    tag.strip_prefix(|c: char| c.is_ascii_digit())?.chars().next().filter(char::is_ascii_uppercase)
}

/// Returns the part under which `course.toml` lists a torture test, or else the lab's last part.
fn find_part(course: &DeValue<'_>, lab: &str, test: &str) -> Option<char> {
    let lab = course.get("labs")?.get_ref().get(lab)?.get_ref();
    for (part, tests) in entries(lab, "torture") {
        if strings(tests).any(|listed| listed == test) {
            return letter(part);
        }
    }
    entries(lab, "lists").filter_map(|(list, _)| letter(list)).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_torture_test_needs_its_listed_part_or_the_last_one() {
        let course = read_course().unwrap();
        assert_eq!(find_part(&course, "raft", "split_vote_X"), Some('A'));
        assert_eq!(find_part(&course, "raft", "late_snapshot_X"), Some('D'));
        assert_eq!(find_part(&course, "shardkv1", "small_crashes_X"), Some('B'));
        assert_eq!(find_part(&course, "my-own-system", "walk_X"), None);
    }

    #[test]
    fn a_challenge_and_an_unlisted_test_have_no_credit() {
        let paths = ["moves::join_leave_5B", "challenges::challenge_1_delete_5B", "a::my_own_5B"];
        assert_eq!(paths.map(|path| has_credit("shardkv", path)), [true, false, false]);
    }

    #[test]
    fn a_course_test_has_a_listed_name_and_a_provided_file() {
        for (file, path, expected) in [
            ("raft/tests/raft/election.rs", "election::re_election_3A", true),
            (r"kvsrv\tests\memory\values.rs", "values::mem_get_2", true),
            ("shardmaster/tests/shardmaster/basic.rs", "basic::basic_4A", true),
            ("mapreduce/tests/mapreduce/twins.rs", "twins::simulated_wc_twin", true),
            ("raft/tests/raft/election.rs", "election::my_election_3A", false),
            ("raft/tests/raft/scenarios.rs", "scenarios::figure_8_X", false),
            ("raft/tests/raft/mine.rs", "mine::re_election_3A", false),
            ("raft/tests/copy/election.rs", "election::re_election_3A", false),
            ("raft/src/election.rs", "election::re_election_3A", false),
            ("mydb/tests/mydb/election.rs", "election::re_election_3A", false),
        ] {
            assert_eq!(is_in_course(&TestName::of("", path), file), expected, "{path} in {file}");
        }
    }
}
