//! Strips the framework's unit tests from a student workspace.

use std::path::Path;

/// Marks an item that an editor must not offer to a student, although contributors need it.
const HIDDEN_IN_WORKSPACE_ATTR: &str = "#[cfg_attr(false, doc(hidden))]\n";

/// Hides an item from editors and from the compiler's suggestions, but not from `cargo doc`.
const HIDDEN_ATTR: &str = "#[cfg_attr(not(doc), doc(hidden))]\n";

/// Returns whether a file of the kit's packages has only tests, and is left out.
pub(crate) fn is_omitted(path: &Path) -> bool {
    path.with_extension("").iter().any(|name| name == "tests")
}

/// Strips a source file's unit tests. Their `mod` line goes too, because its missing file would
/// make `cargo fmt` fail. Hides the items that have [`HIDDEN_IN_WORKSPACE_ATTR`].
pub(crate) fn strip_source(text: &str) -> String {
    let mut kept = String::new();
    // The attributes and the documentation of the next item.
    let mut above = String::new();
    let mut follows_removal = false;
    for line in text.split_inclusive('\n') {
        if line.starts_with("#[") || line.starts_with("///") {
            above += if line == HIDDEN_IN_WORKSPACE_ATTR { HIDDEN_ATTR } else { line };
            continue;
        }
        let item = if line.starts_with("pub") { line.rsplit_once(" mod ") } else { None };
        let module = item.map(|(_, rest)| rest).or(line.strip_prefix("mod "));
        if module == Some("tests {\n") {
            // Clippy allows no item after this module.
            break;
        }
        let is_gone = module == Some("tests;\n");
        let is_second_blank = follows_removal && line == "\n" && kept.ends_with("\n\n");
        if !is_gone && !is_second_blank {
            kept += &above;
            kept += line;
        }
        above.clear();
        follows_removal = is_gone;
    }
    format!("{}\n", kept.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_tests_are_removed() {
        for (text, expected) in [
            ("fn f() {}\n\n/// B.\n#[cfg(test)]\nmod tests {\n}\n", "fn f() {}\n"),
            ("mod c;\n#[cfg(test)]\npub(in crate::b) mod tests {\n}\n", "mod c;\n"),
            ("mod c;\n\n#[cfg(test)]\nmod tests;\n\nmod d;\n", "mod c;\n\nmod d;\n"),
            ("#[a]\npub mod b;\n", "#[a]\npub mod b;\n"),
        ] {
            assert_eq!(strip_source(text), expected, "{text}");
        }
    }
}
