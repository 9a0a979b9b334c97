//! Annotates source locations in a report with the name of the enclosing function.

use std::collections::BTreeMap;

use slips::Functions;

use crate::run::locks::Shared;
use crate::run::steps::is_under_test;

/// The files that have been read, by their paths.
static FUNCTION_CACHE: Shared<BTreeMap<String, Functions>> = Shared::new(BTreeMap::new());

/// Appends the function name to each location. The line may name `files` without their folders.
pub(crate) fn with_functions(line: &str, files: &[String]) -> String {
    add_names(line, &|file, number| {
        let mut paths = files.iter().filter(|path| path.rsplit('/').next() == Some(file));
        let path = match (paths.next(), paths.next()) {
            (Some(only), None) => only,
            _ => file,
        };
        if !is_under_test(path) || !path.contains("src/") {
            return None;
        }
        FUNCTION_CACHE.with(|files| {
            let functions =
                files.entry(path.to_owned()).or_insert_with(|| Functions::of_file(path));
            functions.at(number).map(str::to_owned)
        })
    })
}

fn add_names(line: &str, function: &dyn Fn(&str, usize) -> Option<String>) -> String {
    let mut result = String::new();
    for word in line.split_inclusive([' ', '(']) {
        let text = word.trim_end_matches(|c: char| !c.is_alphanumeric());
        let mut parts = text.split(':');
        if let Some(file) = parts.next().filter(|file| file.ends_with(".rs"))
            && let Some(Ok(number)) = parts.next().map(str::parse)
            && let Some(name) = function(&printing::with_slashes(file), number)
        {
            let named = format!("{text} in `{name}`");
            result += &word.replacen(text, &named, 1);
        } else {
            result += word;
        }
    }
    result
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
        ] {
            assert_eq!(add_names(line, &function), expected);
        }
    }
}
