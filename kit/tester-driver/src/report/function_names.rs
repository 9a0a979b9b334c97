//! Annotates source locations in a report with the name of the enclosing function.

use std::collections::BTreeMap;

use lints::Functions;

use crate::program::invocation::invocation;
use tester_core::replay::steps::is_under_test;
use tester_core::run::locks::Shared;

/// The files that have been read, by their paths.
static FUNCTION_CACHE: Shared<BTreeMap<String, Functions>> = Shared::new(BTreeMap::new());

/// Names a folder that locations omit. With `course/plain/`, bughunt gets a student's paths.
const HIDDEN_FOLDER_VAR: &str = "TESTER_HIDDEN_FOLDER";

/// Simplifies the path of each location, and appends the function name unless it is there already.
/// The line may name `files` without their folders.
pub(crate) fn with_functions(line: &str, files: &[String]) -> String {
    if !line.contains(".rs:") || invocation().is_count_only {
        return line.to_owned();
    }
    let hidden = std::env::var(HIDDEN_FOLDER_VAR).unwrap_or_default();
    add_names(line, &hidden, &|file, number| {
        let mut paths = files.iter().filter(|path| path.rsplit('/').next() == Some(file));
        let path = match (paths.next(), paths.next()) {
            (Some(only), None) => only,
            _ => file,
        };
        if !is_under_test(path) || !path.contains("src/") {
            return None;
        }
        let path = format!("{hidden}{}", path.trim_prefix(&hidden));
        FUNCTION_CACHE.with(|files| {
            let functions = files.entry(path).or_insert_with_key(|path| Functions::of_file(path));
            functions.at(number).map(str::to_owned)
        })
    })
}

fn add_names(line: &str, hidden: &str, function: &dyn Fn(&str, usize) -> Option<String>) -> String {
    let mut result = String::new();
    let mut rest = line;
    for word in line.split_inclusive([' ', '(']) {
        rest = &rest[word.len()..];
        let text = word.trim_end_matches(|c: char| !c.is_alphanumeric());
        let mut parts = text.split(':');
        if let Some(file) = parts.next().filter(|file| file.ends_with(".rs"))
            && let Some(Ok(number)) = parts.next().map(str::parse)
        {
            let path = without_parent_steps(file);
            let mut named = text.replacen(file, path.trim_prefix(hidden), 1);
            if !rest.starts_with("in `")
                && let Some(name) = function(&printing::with_slashes(&path), number)
            {
                // `printing` and `story` look for " in `", and do not wrap a line there.
                named += &format!(" in `{name}`");
            }
            result += &word.replacen(text, &named, 1);
        } else {
            result += word;
        }
    }
    result
}

/// Writes `a/b/../c.rs` as `a/c.rs`. Such paths come from packages that share a source file.
fn without_parent_steps(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split('/') {
        if name == ".." && names.last().is_some_and(|&last| last != "..") {
            names.pop();
        } else {
            names.push(name);
        }
    }
    names.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_source_locations_are_annotated() {
        let function = |file: &str, line| (file == "a.rs" && line == 3).then(|| "f".to_owned());
        for (line, expected) in [
            ("at a.rs:3:9, called at a.rs:4", "at a.rs:3:9 in `f`, called at a.rs:4"),
            ("é (a.rs:3)  a.rs:3: é", "é (a.rs:3 in `f`)  a.rs:3 in `f`: é"),
            ("ba.rs:3 a.rs:33 a.rs:3x a.rs", "ba.rs:3 a.rs:33 a.rs:3x a.rs"),
            ("a.rs:3 in `f`", "a.rs:3 in `f`"),
            ("plain/b.rs:1 (x/y/../../a.rs:3) ../../b.rs:1", "b.rs:1 (a.rs:3 in `f`) ../../b.rs:1"),
        ] {
            assert_eq!(add_names(line, "plain/", &function), expected);
        }
    }
}
