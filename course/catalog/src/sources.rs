//! Finds the tests in source files, so that a tool knows their names before it builds them.

use std::fs;
use std::path::Path;

use crate::course::split;

/// Returns the tests in the Rust files below a folder, as [`tests_of`] does.
pub fn tests_in(folder: &Path) -> Vec<String> {
    let mut paths: Vec<_> =
        fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    paths.sort();
    let tests = paths.iter().flat_map(|path| match fs::read_to_string(path) {
        Ok(text) => tests_of(path, &text),
        Err(_) => tests_in(path),
    });
    tests.collect()
}

/// Returns the tests that a file defines, each with the file's name as its module: the
/// functions with `#[test]`, and the names in the calls of macros that define tests.
pub fn tests_of(file: &Path, text: &str) -> Vec<String> {
    if file.extension().is_none_or(|extension| extension != "rs") {
        return Vec::new();
    }
    let mut names = Vec::new();
    let mut rest = text;
    for line in text.split_inclusive('\n') {
        let code = line.trim();
        if code.strip_prefix("#[").is_some_and(is_test_attribute) {
            names.extend(rest.split_once("fn ").and_then(|(_, after)| first_ident(after)));
        } else if let Some((name, _)) = code.split_once("!(")
            && name.chars().all(|c| is_ident_char(c) || c == ':')
            && (line.starts_with(name) || name.ends_with("_test"))
        {
            let call = rest.split_once("!(").map_or("", |(_, call)| call);
            let arguments = call.split(");").next().unwrap_or(call);
            let first = first_ident(arguments);
            // Some macros define several years' variants of a test.
            let more = arguments.split(',').skip(1).filter_map(first_ident).filter(|name| {
                let last = split(name).1;
                name.starts_with(char::is_lowercase)
                    && (last.contains(char::is_uppercase) || last.len() == 4 && last < "3")
            });
            names.extend(first.into_iter().chain(more));
        }
        rest = &rest[line.len()..];
    }
    let module = file.file_stem().unwrap_or_default().to_string_lossy();
    names.iter().map(|name| format!("{module}::{name}")).collect()
}

/// Returns whether `text` starts with an attribute name such as `test` or `rstest`.
fn is_test_attribute(text: &str) -> bool {
    text.split(['(', '=', ']']).next().is_some_and(|name| name.contains("test"))
}

fn is_ident_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns the leading identifier, skipping an optional attribute.
fn first_ident(text: &str) -> Option<&str> {
    let after_attribute =
        text.trim_start().strip_prefix("#[").and_then(|text| text.split_once(']'));
    let text = after_attribute.map_or(text, |(_, rest)| rest);
    text.trim_start().split(|c| !is_ident_char(c)).next().filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_and_macros_define_tests() {
        let text = r#"
// lab_test!(comment_2A);
#[allow(dead_code, reason = "only some tests need it")]
fn persist_2() {
    assert!(ready_2A);
}
#[test]
#[should_panic]
fn mine() {}
tester::lab_test!(
    persist_2_2C,
    "Test (2C): a, b",
    persist_2,
    reference()
);
both!(basic_3B, basic_2013, Edition::Y2013);
macro_rules! both {
    ($name:ident) => {
        tester::lab_test!($name, "");
    };
}
"#;
        let found = tests_of(Path::new("tests/a.rs"), text);
        assert_eq!(found, ["a::mine", "a::persist_2_2C", "a::basic_3B", "a::basic_2013"]);
    }
}
