//! Wraps and colours text for a terminal.

use std::env;

use crate::program::invocation::invocation;
use crate::report::function_names::with_functions;

const INDENT: &str = "    ";

/// Replaces the indent of the step that a check names.
const MARK: &str = "  > ";

/// The role of a line.
#[derive(Clone, Copy)]
pub(super) enum Style {
    Plain,
    Failure,
    Todo,
    /// What the reader should see first.
    Strong,
    Marked,
    Advice,
    Command,
}

impl Style {
    fn ansi_code(self) -> Option<&'static str> {
        match self {
            Style::Plain => None,
            Style::Failure => Some("1;31"),
            Style::Todo => Some("33"),
            Style::Strong => Some("1"),
            Style::Marked => Some("1;33"),
            Style::Advice => Some("2"),
            Style::Command => Some("36"),
        }
    }
}

/// Builds text line by line, and escapes all control characters in its input.
pub(super) struct Layout {
    text: String,
    /// The rows that the text takes on the narrowest terminal.
    rows: usize,
    width: usize,
    has_colours: bool,
    is_for_stderr: bool,
}

impl Layout {
    /// Creates a layout without colours.
    pub(super) fn plain() -> Self {
        let width = printing::columns();
        Layout { text: String::new(), rows: 0, width, has_colours: false, is_for_stderr: false }
    }

    /// Creates a layout whose rows do not depend on the terminal.
    pub(super) fn for_measuring() -> Self {
        Layout { width: printing::MIN_COLUMNS, ..Layout::plain() }
    }

    /// Creates a layout that uses colours if stderr supports them and the user allows them.
    pub(super) fn for_stderr() -> Self {
        let has_colours = invocation().stderr_is_terminal
            && wants_colours(&|name| env::var(name).unwrap_or_default())
            && invocation().value_of("--color") != Some("never");
        Layout { has_colours, is_for_stderr: true, ..Layout::plain() }
    }

    /// Creates an empty layout with the same width and colours.
    pub(super) fn empty_copy(&self) -> Self {
        Layout { text: String::new(), rows: 0, ..*self }
    }

    pub(super) fn append(&mut self, other: Layout) {
        self.rows += other.rows;
        self.text += &other.finish();
    }

    pub(super) fn rows(&self) -> usize {
        self.rows
    }

    pub(super) fn width(&self) -> usize {
        self.width
    }

    pub(super) fn is_for_stderr(&self) -> bool {
        self.is_for_stderr
    }

    /// Adds lines, and wraps them.
    pub(super) fn line(&mut self, style: Style, text: &str) {
        for row in printing::wrap(&printing::escaped_lines(&text), self.width).lines() {
            self.push(style, row);
        }
    }

    /// Adds indented lines, and appends the function name to each location in the code under test.
    pub(super) fn push_indented(&mut self, style: Style, text: &str) {
        for line in text.lines() {
            self.line(style, &format!("{INDENT}{}", with_functions(line, &[])));
        }
    }

    /// Adds the rows of a step or a table, which have their function names already.
    pub(super) fn push_block(&mut self, block: &story::Block) {
        let style = if block.is_marked { Style::Marked } else { Style::Plain };
        for (number, row) in block.rows.iter().enumerate() {
            let indent = if block.is_marked && number == 0 { MARK } else { INDENT };
            self.line(style, &format!("{indent}{row}"));
        }
    }

    /// Adds a command. It stays on one line, so that it can be copied.
    pub(super) fn command(&mut self, command: &str) {
        self.push(Style::Command, &format!("{INDENT}{}", printing::escaped_lines(&command)));
    }

    /// Adds whole lines that tools read, such as debug lines.
    pub(super) fn push_unwrapped(&mut self, lines: &str) {
        self.rows += lines.lines().count();
        self.text.push_str(&printing::escaped_lines(&lines));
    }

    pub(super) fn finish(self) -> String {
        self.text
    }

    fn push(&mut self, style: Style, line: &str) {
        self.rows += line.chars().count().div_ceil(printing::MIN_COLUMNS).max(1);
        match style.ansi_code() {
            Some(code) if self.has_colours => self.text += &format!("\x1b[{code}m{line}\x1b[0m"),
            _ => self.text += line,
        }
        self.text.push('\n');
    }
}

fn wants_colours(variable: &dyn Fn(&str) -> String) -> bool {
    let has_colours = match variable("TERM").as_str() {
        "dumb" => false,
        // The old console of Windows would print the escape sequences. Windows Terminal sets this.
        "" => !variable("WT_SESSION").is_empty(),
        _ => true,
    };
    has_colours && variable("NO_COLOR").is_empty() && variable("CARGO_TERM_COLOR") != "never"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escape_sequences_in_input_are_escaped() {
        let mut text = Layout { width: 10, has_colours: true, ..Layout::plain() };
        text.line(Style::Strong, "\x1b[2J");
        text.command("cargo test -p raft");
        assert_eq!(
            text.finish(),
            "\x1b[1m\\x1b[2J\x1b[0m\n\x1b[36m    cargo test -p raft\x1b[0m\n"
        );
    }

    #[test]
    fn variables_turn_colours_off() {
        for (name, value, expected) in [
            ("NO_COLOR", "", true),
            ("NO_COLOR", "1", false),
            ("TERM", "dumb", false),
            ("TERM", "", false),
            ("CARGO_TERM_COLOR", "never", false),
        ] {
            let found = wants_colours(&|asked| match asked {
                _ if asked == name => value.to_owned(),
                "TERM" => "xterm".to_owned(),
                _ => String::new(),
            });
            assert_eq!(found, expected, "{name}={value}");
        }
    }
}
