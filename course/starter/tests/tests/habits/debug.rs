//! Every type of a skeleton has `Debug`. The compiler's lint sees only the public ones.

use std::fs;
use std::path::Path;

/// Checks the types in a file or folder, and returns their number.
fn check(path: &Path) -> usize {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().map(|entry| check(&entry.unwrap().path())).sum();
    }
    let text = fs::read_to_string(path).unwrap();
    let mut count = 0;
    let mut is_derived = false;
    for line in text.lines() {
        let item = line.trim_start_matches("pub ").trim_start_matches("pub(crate) ");
        if line.starts_with("#[derive(") {
            is_derived = line.contains("Debug");
        } else if item.starts_with("struct ") || item.starts_with("enum ") {
            let name = item.split([' ', '<', '(', ';']).nth(1).unwrap();
            let is_written = text.contains(&format!("Debug for {name}"));
            assert!(is_derived || is_written, "{name} in {} lacks Debug", path.display());
            is_derived = false;
            count += 1;
        }
    }
    count
}

/// A type with a field from another lab must not derive it: a student may have removed `Debug`
/// in that lab.
#[test]
fn every_type_of_a_skeleton_has_debug() {
    let mut count = 0;
    for lab in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).unwrap() {
        let sources = lab.unwrap().path().join("src");
        if sources.is_dir() {
            count += check(&sources);
        }
    }
    assert!(count > 100, "only {count} types were found");
}
