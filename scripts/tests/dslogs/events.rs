//! Checks the declarations of trace events. Students do not get the reference solutions, so the
//! documentation of `record::trace` repeats the events of those in a table.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::common::repo_root;

/// Each event as a row of a table, with the files that declare it.
type Rows = BTreeMap<String, Vec<PathBuf>>;

/// Collects the Rust files of the workspace that may declare events, as paths relative
/// to the root. Skips labrt's tests, because the events that they declare are in no
/// bundle.
fn collect_sources(folder: &Path, files: &mut Vec<PathBuf>) {
    let path = repo_root().join(folder);
    for entry in fs::read_dir(&path).unwrap_or_else(|error| panic!("{path:?}: {error}")) {
        let entry = entry.expect("the entry is readable");
        let name = entry.file_name().into_string().expect("the name is UTF-8");
        let file = folder.join(&name);
        let is_folder = entry.file_type().expect("the entry has a type").is_dir();
        if is_folder
            && !name.starts_with('.')
            && name != "target"
            && file != Path::new("kit/labrt/tests")
        {
            collect_sources(&file, files);
        } else if name.ends_with(".rs") {
            files.push(file);
        }
    }
}

/// Adds the rows for the events that a file declares outside its unit tests.
fn read_declarations(file: &Path, rows: &mut Rows) {
    let text = fs::read_to_string(repo_root().join(file)).expect("the source file is readable");
    let text = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.ends_with("trace_events! {") && !line.trim_start().starts_with("//") {
            let indent = &line[..line.len() - line.trim_start().len()];
            let end = format!("{indent}}}");
            let block: Vec<&str> = lines.by_ref().take_while(|line| *line != end).collect();
            let rows_of_block = parse_block(&block)
                .unwrap_or_else(|text| panic!("{file:?}: cannot parse the declaration {text:?}"));
            for row in rows_of_block {
                rows.entry(row).or_default().push(file.to_owned());
            }
        }
    }
}

/// Returns the rows for the declarations in one block. The error is the part of the code
/// that cannot be parsed.
fn parse_block(block: &[&str]) -> Result<Vec<String>, String> {
    let (mut rows, mut comment, mut code) = (Vec::new(), Vec::new(), String::new());
    for line in block.iter().map(|line| line.trim()).filter(|line| !line.is_empty()) {
        if let Some(text) = line.strip_prefix("///") {
            comment.push(text.trim());
            continue;
        }
        code.push_str(line);
        if let Some(declaration) = code.strip_suffix('}') {
            let row = table_row(&comment.join(" "), declaration).ok_or_else(|| code.clone())?;
            rows.push(row);
            comment.clear();
            code.clear();
        }
    }
    if code.is_empty() && comment.is_empty() { Ok(rows) } else { Err(code) }
}

/// Returns the table row for a declaration and its doc comment. An example of a
/// declaration is `Commit = "commit" { index: u64, term: u64 `, without the closing
/// brace.
fn table_row(comment: &str, declaration: &str) -> Option<String> {
    let (head, fields) = declaration.split_once('{')?;
    let (_, name) = head.split_once('=')?;
    let name = name.trim().strip_prefix('"')?.strip_suffix('"')?;
    let mut row = format!("| `{name}` |");
    for (index, field) in fields.split(',').filter(|field| !field.trim().is_empty()).enumerate() {
        let (field, _type) = field.split_once(':')?;
        row += &format!("{} `{}`", if index == 0 { "" } else { "," }, field.trim());
    }
    Some(format!("{row} | {comment} |"))
}

fn is_in_solution(file: &Path) -> bool {
    let is_test = file.iter().any(|folder| folder == "tests");
    !is_test && !file.starts_with("kit") && !file.starts_with("labrpc")
}

#[test]
fn the_table_has_the_events_of_the_solutions_and_each_kind_has_one_meaning() {
    let (mut files, mut declared) = (Vec::new(), Rows::new());
    collect_sources(Path::new(""), &mut files);
    files.iter().for_each(|file| read_declarations(file, &mut declared));
    for package in ["kit/labrt", "labrpc", "raft", "rsm", "kit/tester-core"] {
        let of_package = |file: &PathBuf| file.starts_with(package);
        let found = declared.values().flatten().any(of_package);
        assert!(found, "no declaration found in {package}");
    }

    let mut expected = Vec::new();
    for (row, files) in &declared {
        if files.iter().any(|file| is_in_solution(file)) {
            expected.push(row.as_str());
        }
    }
    let document = include_str!("../../../kit/record/src/trace.rs");
    let lines = document.lines().filter_map(|line| line.strip_prefix("//! "));
    let mut documented = Vec::from_iter(lines.filter(|line| line.starts_with("| `")));
    documented.sort_unstable();
    assert_eq!(documented, expected, "the table in kit/record/src/trace.rs is out of date");

    let kinds = declared.keys().map(|row| row.split(' ').nth(1));
    let mut kinds: Vec<_> = kinds.collect();
    kinds.dedup();
    assert_eq!(kinds.len(), declared.len(), "a kind has two different declarations");
}

#[test]
fn declarations_of_several_lines_are_parsed() {
    let block = [
        "    /// A server saves `first`",
        "    /// to `last`.",
        r#"    Save = "save" {"#,
        "        first: u64,",
        "        last: Option<u64>,",
        "    }",
        "",
        "    /// The end.",
        r#"    End = "end" {}"#,
    ];
    let rows = [
        "| `save` | `first`, `last` | A server saves `first` to `last`. |",
        "| `end` | | The end. |",
    ];
    assert_eq!(parse_block(&block).expect("the declarations are valid"), rows);
    for wrong in ["/// Without an event.", r#"End = end {}"#, r#"End = "end" { first }"#, "End"] {
        parse_block(&[wrong]).expect_err(wrong);
    }
}
