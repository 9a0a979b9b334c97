//! Finds the shell examples in a handbook chapter, and replaces their expected output.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use toolbox::files::error_context;

use super::code_blocks;

const PROMPT: &str = "$ ";

/// Where a command runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WorkspaceKind {
    /// A student's workspace.
    Skeleton,
    /// The repository.
    Reference,
    /// The repository with a seeded bug.
    Bug(String),
}

/// A command and the output that the text shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Example {
    /// The chapter's path, relative to the repository root.
    pub(crate) chapter: PathBuf,
    /// The command's 1-based line number.
    pub(crate) line: usize,
    pub(crate) workspace: WorkspaceKind,
    pub(crate) command: String,
    pub(crate) output: String,
}

#[derive(Debug)]
pub(crate) struct Chapter {
    /// Relative to the repository root.
    pub(crate) path: PathBuf,
    lines: Vec<String>,
    /// New outputs: the lines that they replace, and their text.
    replacements: Vec<(Range<usize>, String)>,
}

impl Chapter {
    pub(crate) fn read(root: &Path, path: PathBuf) -> Result<Self> {
        let text = fs::read_to_string(root.join(&path));
        let text = text.with_context(|| error_context("read", &path))?;
        Ok(Chapter::new(path, &text))
    }

    fn new(path: PathBuf, text: &str) -> Self {
        let lines = text.lines().map(str::to_owned).collect();
        Chapter { path, lines, replacements: Vec::new() }
    }

    pub(crate) fn examples(&self) -> Vec<Example> {
        let mut examples: Vec<Example> = Vec::new();
        for block in code_blocks::parse(&self.lines.join("\n")) {
            let workspace = match block.info.strip_prefix("console").map(str::trim) {
                None => continue,
                Some("") => WorkspaceKind::Reference,
                Some("skeleton") => WorkspaceKind::Skeleton,
                Some(bug) => WorkspaceKind::Bug(bug.to_owned()),
            };
            for (number, line) in &block.lines {
                if let Some(command) = line.strip_prefix(PROMPT) {
                    examples.push(Example {
                        chapter: self.path.clone(),
                        line: *number,
                        workspace: workspace.clone(),
                        command: command.to_owned(),
                        output: String::new(),
                    });
                } else if let Some(example) = examples.last_mut() {
                    example.output += line;
                    example.output.push('\n');
                }
            }
        }
        examples
    }

    pub(crate) fn replace_output(&mut self, example: &Example, output: String) {
        let old = example.line..example.line + example.output.lines().count();
        self.replacements.push((old, output));
    }

    /// Writes the file with the new outputs.
    pub(crate) fn write(&self, root: &Path) -> Result<()> {
        let path = root.join(&self.path);
        fs::write(&path, self.text()).with_context(|| error_context("write", &path))
    }

    /// Returns the text with the new outputs.
    fn text(&self) -> String {
        let mut lines = self.lines.clone();
        let mut replacements = self.replacements.clone();
        // Begin at the end, so that the numbers of the other lines stay right.
        replacements.sort_by_key(|(old, _)| std::cmp::Reverse(old.start));
        for (old, output) in replacements {
            lines.splice(old, output.lines().map(str::to_owned));
        }
        lines.join("\n") + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE_CHAPTER: &str = "\
Text.
```console
$ one
1
1
$ two
```
```text
$ no command
```
```console raft/slow
$ three
3
```
";

    #[test]
    fn commands_are_found_and_their_output_is_replaced() {
        let mut chapter = Chapter::new("a.md".into(), SAMPLE_CHAPTER);
        let examples = chapter.examples();
        let found: Vec<_> =
            examples.iter().map(|found| (found.line, &*found.command, &*found.output)).collect();
        assert_eq!(found, [(3, "one", "1\n1\n"), (6, "two", ""), (12, "three", "3\n")]);
        assert_eq!(examples[0].workspace, WorkspaceKind::Reference);
        assert_eq!(examples[2].workspace, WorkspaceKind::Bug("raft/slow".to_owned()));
        chapter.replace_output(&examples[0], "new\n".to_owned());
        chapter.replace_output(&examples[1], "2\n2\n".to_owned());
        let new = SAMPLE_CHAPTER.replace("1\n1\n", "new\n").replace("$ two\n", "$ two\n2\n2\n");
        assert_eq!(chapter.text(), new);
    }
}
