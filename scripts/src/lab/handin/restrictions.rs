//! Restricts student code to safe Rust and the allowed crates, for `lab grade` and `lab submit`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Error, Result};

use super::submission::Submission;
use handout::contents::Item;
use handout::{manifest, originals, sync};

/// Prepended to each crate root of a student. Without unsafe code, it cannot read the tester's
/// memory or run before the tests. There is no newline, so line numbers stay the same.
const FORBID_UNSAFE: &str = "#![forbid(unsafe_code)] ";

const UNKNOWN_CRATE_MESSAGES: [&str; 3] =
    ["unlinked crate", "can't find crate", "no external crate"];

/// Writes a workspace with the files of a handout and a student's code for these labs. A lab
/// without code keeps its skeleton. Returns the files.
pub fn write_workspace(
    folder: &Path,
    handout: &[Item],
    code: &Submission,
    labs: &[String],
) -> Result<Vec<Item>> {
    let source = |path: &Path| path.iter().take(2).collect::<PathBuf>();
    let own = || code.files.iter().filter(|(path, _)| labs.iter().any(|lab| path.starts_with(lab)));
    let replaced: BTreeSet<PathBuf> = own().map(|(path, _)| source(path)).collect();
    let is_kept = |item: &&Item| !item.is_students || !replaced.contains(&source(&item.path));
    let kept: Vec<&Item> = handout.iter().filter(is_kept).collect();
    // A student cannot replace a file or a folder of the kit.
    let clashes = |path: &Path| {
        kept.iter().any(|kit| kit.path.starts_with(path) || path.starts_with(&kit.path))
    };
    let own = own().filter(|(path, _)| !clashes(path)).map(|(path, text)| Item {
        contents: forbid_unsafe(path, text),
        path: path.clone(),
        is_students: true,
        is_program: false,
    });
    let items: Vec<Item> = own.chain(kept.iter().copied().cloned()).collect();
    sync::write(folder, &items.iter().collect::<Vec<_>>()).map_err(Error::msg)?;
    Ok(items)
}

/// Returns the dependencies that the handout gives to a lab.
pub fn allowed_crates(handout: &[Item], lab: &str) -> Vec<String> {
    let path = Path::new(lab).join("Cargo.toml");
    let manifest = handout.iter().find(|item| item.path == path);
    manifest.map_or_default(|item| manifest::crates(&item.contents))
}

/// Describes each crate that a student has added to a lab, and that its code names.
pub(crate) fn forbidden_crates(root: &Path, code: &Submission, lab: &str) -> Vec<String> {
    // Cargo reports a missing manifest.
    let crates =
        |path: &Path| manifest::crates(&std::fs::read(root.join(path)).unwrap_or_default());
    let allowed = crates(&originals::of_manifest(lab));
    let mut messages = Vec::new();
    for name in crates(&Path::new(lab).join("Cargo.toml")) {
        let is_same = |other: &str| other.replace('-', "_") == name.replace('-', "_");
        if allowed.is_empty() || allowed.iter().any(|it| is_same(it)) {
            continue;
        }
        let mut sources = code.files.iter().filter(|(path, _)| path.starts_with(lab));
        let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
        if sources.any(|(_, text)| String::from_utf8_lossy(text).split(is_separator).any(is_same)) {
            let name = printing::escaped(&name);
            messages.push(format!(
                "{lab} depends on the crate {name}, which the grader does not allow: do without \
                 it, and run `cargo remove -p {lab} {name}`"
            ));
        }
    }
    messages
}

/// Returns the first line of the report about a lab that does not compile. It names the rule that
/// the code may have broken.
pub fn error_headline(handout: &[Item], lab: &str, messages: &str) -> String {
    let rule = if messages.contains("forbid(unsafe_code)") && messages.contains("`unsafe") {
        "; the code must not be unsafe".to_owned()
    } else if UNKNOWN_CRATE_MESSAGES.iter().any(|text| messages.contains(text)) {
        format!("; it may use only the crates {}", allowed_crates(handout, lab).join(", "))
    } else {
        String::new()
    };
    format!("{lab} does not compile{rule}")
}

fn forbid_unsafe(path: &Path, text: &[u8]) -> Vec<u8> {
    let names: Vec<_> = path.iter().skip(2).map(|name| name.to_string_lossy()).collect();
    let names: Vec<&str> = names.iter().map(|name| &**name).collect();
    if !matches!(names[..], ["lib.rs" | "main.rs"] | ["bin", _] | ["bin", _, "main.rs"]) {
        return text.to_vec();
    }
    // A byte order mark is valid only at the start of a file.
    [FORBID_UNSAFE.as_bytes(), text.trim_prefix("\u{feff}".as_bytes())].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_files_forbid_unsafe_code() {
        let text = |path: &str| {
            String::from_utf8(forbid_unsafe(path.as_ref(), "\u{feff}mod a;".as_bytes())).unwrap()
        };
        assert_eq!(text("raft/src/lib.rs"), "#![forbid(unsafe_code)] mod a;");
        assert_eq!(text("mapreduce/src/bin/x.rs"), "#![forbid(unsafe_code)] mod a;");
        assert_eq!(text("raft/src/log.rs"), "\u{feff}mod a;");
    }
}
