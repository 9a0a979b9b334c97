//! Checks that the code which `ARCHITECTURE.md` quotes exists.
//!
//! A code block that names a language quotes consecutive lines of the file that the last link above
//! it leads to. Only the indentation may differ.

use std::path::Path;

use anyhow::{Context, Result};
use toolbox::files::error_context;

use super::code_blocks;
use super::links::MarkdownFile;

const PAGE: &str = "ARCHITECTURE.md";

/// Returns a message for each quote that its file does not contain.
pub(super) fn check(root: &Path) -> Result<Vec<String>> {
    let path = root.join(PAGE);
    let page = std::fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
    Ok(wrong_quotes(root, &page))
}

fn wrong_quotes(root: &Path, page: &str) -> Vec<String> {
    let links = MarkdownFile::new(page).links;
    let mut errors = Vec::new();
    for block in code_blocks::parse(page).iter().filter(|block| !block.info.is_empty()) {
        let Some((start, _)) = block.lines.first() else { continue };
        let Some((_, file)) = links.iter().rfind(|(line, _)| line < start) else {
            errors.push(format!("{PAGE}:{start}: link to the quoted file above these lines"));
            continue;
        };
        // The check of the links reports a missing file.
        let source = std::fs::read_to_string(root.join(file)).unwrap_or_default();
        let source = Vec::from_iter(source.lines().map(str::trim));
        let quote = Vec::from_iter(block.lines.iter().map(|(_, line)| line.trim()));
        if !source.windows(quote.len()).any(|lines| lines == quote) {
            errors
                .push(format!("{PAGE}:{start}: {file} does not have these lines: quote it again"));
        }
    }
    errors
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quoted_code_exists() {
        assert_eq!(check(&handout::kit().unwrap()).unwrap(), Vec::<String>::new());
    }

    #[test]
    fn a_quote_has_consecutive_lines_of_the_last_linked_file() {
        let root = tempfile::tempdir().unwrap();
        std::fs::write(root.path().join("a.rs"), "    one\n    two\n    three\n").unwrap();
        for (links, quote, errors) in [
            ("[b](b.rs) [a](a.rs)", "two\nthree", 0),
            ("[a](a.rs) [b](b.rs)", "two\nthree", 1),
            ("[a](a.rs)", "one\nthree", 1),
            ("", "one", 1),
        ] {
            let page = format!("{links}\n```rust\n{quote}\n```\n[a](a.rs)");
            assert_eq!(wrong_quotes(root.path(), &page).len(), errors, "{page}");
        }
    }
}
