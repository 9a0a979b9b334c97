//! Finds comments in the shell commands of a page. An interactive zsh, the default shell of macOS,
//! passes them to the command as arguments.

use std::path::Path;

use anyhow::{Context, Error, Result};
use toolbox::files::error_context;

use super::code_blocks;

/// Returns a message for each such comment in the Markdown files of the repository.
pub(super) fn check(root: &Path) -> Result<Vec<String>> {
    let mut pages = handout::git::files(root).map_err(Error::msg)?;
    pages.retain(|path| path.extension() == Some("md".as_ref()));
    let mut errors = Vec::new();
    for path in pages {
        let page = std::fs::read_to_string(root.join(&path));
        for line in comment_lines(&page.with_context(|| error_context("read", &path))?) {
            let advice = "zsh takes this comment for arguments: move it into the text";
            errors.push(format!("{}:{line}: {advice}", path.display()));
        }
    }
    Ok(errors)
}

/// Returns the numbers of the lines that have such a comment.
fn comment_lines(page: &str) -> Vec<usize> {
    let mut numbers = Vec::new();
    for block in code_blocks::parse(page) {
        let prompt = match block.info.split_whitespace().next() {
            Some("sh" | "bash" | "zsh" | "shell") => "",
            Some("console") => "$ ",
            _ => continue,
        };
        for (number, line) in block.lines {
            if line.trim_start().starts_with(prompt) && has_comment(&line) {
                numbers.push(number);
            }
        }
    }
    numbers
}

fn has_comment(command: &str) -> bool {
    let mut quote = None;
    let mut previous = ' ';
    for letter in command.chars() {
        match (quote, letter) {
            (None, '#') if previous.is_whitespace() => return true,
            (None, '"' | '\'') => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            _ => {}
        }
        previous = letter;
    }
    false
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_comments_in_commands_are_found() {
        let page = "```sh\nls # one\n# two\ngrep ' #' a#b\n```\n# Heading\n\
                    ```console skeleton\n$ echo \"it's\" # three\n# output\n```";
        assert_eq!(super::comment_lines(page), [2, 3, 8]);
    }
}
