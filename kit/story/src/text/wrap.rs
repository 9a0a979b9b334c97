//! Wraps text into the lines of a terminal.

use std::cmp::Reverse;

use printing::escaped;
use record::debug::string_at;

use crate::text::WIDTH;

/// Formats a heading and the sentences that follow it.
pub(crate) fn bullets(list: &[String]) -> Vec<String> {
    let Some((first, rest)) = list.split_first() else { return Vec::new() };
    let mut lines = paragraph("", first);
    for sentence in rest {
        lines.extend(paragraph("  - ", sentence));
    }
    lines
}

/// Wraps a text after an indent or a bullet. Its further lines hang by two columns.
pub(crate) fn paragraph(head: &str, text: &str) -> Vec<String> {
    wrap_after(head, &escaped(text), head.len() - head.trim_start().len() + 2, WIDTH)
}

/// Wraps a text that follows `head`, and indents the later lines by `margin`.
pub(crate) fn wrap_after(head: &str, mut text: &str, margin: usize, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    while lines.is_empty() || !text.is_empty() {
        let indent = if lines.is_empty() { head.to_owned() } else { " ".repeat(margin) };
        let (line, rest) = first_line(text, width.saturating_sub(indent.chars().count()));
        lines.push(indent + line);
        text = rest;
    }
    lines
}

/// Splits off the first line of a text. It ends before a reply or a remark, or else after a field,
/// unless that leaves half of it empty. A word or a source location may exceed the width.
fn first_line(text: &str, width: usize) -> (&str, &str) {
    let Some((limit, _)) = text.char_indices().nth(width) else { return (text, "") };
    let (mut string_end, mut depth, mut best) = (0, 0, None);
    for (at, character) in text.char_indices() {
        if at > limit && best.is_some() {
            break;
        }
        let (before, after) = text.split_at(at);
        let is_outside = at >= string_end;
        match character {
            '"' if is_outside => string_end = at + string_at(after).map_or(1, str::len),
            '[' | '{' | '(' if is_outside => depth += 1,
            ']' | '}' | ')' if is_outside => depth -= 1,
            ' ' if can_break(before, after) => {
                let starts_clause = before.ends_with(';') || after[1..].starts_with(['⇒', '(']);
                let ends_field = before.ends_with(',');
                let rank = (is_outside, 2 * at > limit, Reverse(depth), starts_clause, ends_field);
                best = best.max(Some((rank, at)));
            }
            _ => {}
        }
    }
    best.map_or((text, ""), |(_, at)| (text[..at].trim_end(), text[at..].trim_start()))
}

/// A location stays with its function, as in "raft.rs:12 in `start`", and an arrow with its value.
fn can_break(before: &str, after: &str) -> bool {
    let is_in_location =
        after.starts_with(" in `") || before.ends_with(" in") && after.starts_with(" `");
    !is_in_location && !before.trim().is_empty() && !before.ends_with(['⇒', '→'])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrap(text: &str, width: usize) -> Vec<String> {
        wrap_after("", text, 0, width)
    }

    #[test]
    fn a_line_breaks_outside_of_strings_if_it_can() {
        assert_eq!(wrap(r#"é é "a b c" d"#, 9), ["é é", r#""a b c" d"#]);
        assert_eq!(wrap("S0: abcd (x:1); S1: b (x:2)", 16), ["S0: abcd (x:1);", "S1: b (x:2)"]);
        assert_eq!(wrap("ééééé é", 2), ["ééééé", "é"]);
        assert_eq!(wrap("sent at a.rs:1 in `f`", 18), ["sent at", "a.rs:1 in `f`"]);
    }
}
