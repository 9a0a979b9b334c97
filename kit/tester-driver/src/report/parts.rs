//! Looks up the last part of its lab that a test needs.
//!
//! A part is known by its letter. The years number a lab differently, but keep its letters.

use std::path::Path;

use record::name;
use toml::de::{DeTable, DeValue};

use crate::program::test_name::TestName;
use tester_core::run::locks::Once;

/// Comes after each part.
const WHOLE_LAB: char = 'Z';

/// The paths of the course's table in the repository and in a student's workspace.
const COURSE_FILES: [&str; 2] = ["course/course.toml", "kit/course.toml"];

static COURSE: Once<Option<DeValue<'static>>> = Once::new();

/// Returns the letter of the last part that a test needs. If that is not known, the test counts as
/// one that needs the whole lab.
pub(crate) fn needed_part(test: &TestName) -> char {
    let part = match name::tag(&test.path) {
        Some(tag) if tag != name::TORTURE => letter(tag),
        _ => COURSE.get_or_init(read_course).as_ref().and_then(|course| {
            // A package such as `plain-tests` has one binary for each lab.
            let binary = tester_core::platform::self_path();
            let lab = slips::test_crate_name(&binary)?.replace('_', "-");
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
    let table = |key| lab.get(key).and_then(|it| it.get_ref().as_table()).into_iter().flatten();
    for (part, tests) in table("torture") {
        if tests.get_ref().as_array()?.iter().any(|it| it.get_ref().as_str() == Some(test)) {
            return letter(part.get_ref());
        }
    }
    table("lists").filter_map(|(list, _)| letter(list.get_ref())).max()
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
}
