//! Abbreviates and compares long values for failure messages and log lines.

use std::fmt;
use std::ops::Range;

const MAX_SHOWN_CHARS: usize = 24;

/// Displays a value. Truncates a long one to its length and its end, which has the latest appends.
pub(crate) struct Elided<'a>(pub(crate) &'a str);

impl fmt::Display for Elided<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.char_indices().rev().nth(MAX_SHOWN_CHARS - 1) {
            Some((at, _)) if at > 0 => {
                write!(f, "..{:?} ({} bytes)", &self.0[at..], self.0.len())
            }
            _ => write!(f, "{:?}", self.0),
        }
    }
}

fn common_prefix_len(one: &str, other: &str) -> usize {
    one.chars().zip(other.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}

/// Returns the part of a value around its first difference from another one. A finding would keep
/// only the ends of a long value.
pub(crate) fn diff_excerpt<'a>(value: &'a str, other: &str) -> &'a str {
    const CONTEXT_CHARS: usize = 150;
    &value[around_difference(value, other, CONTEXT_CHARS)]
}

fn around_difference(value: &str, other: &str, chars: usize) -> Range<usize> {
    let at = common_prefix_len(value, other);
    let start = value[..at].char_indices().rev().nth(chars).map_or(0, |(start, _)| start);
    start..at + printing::prefix(&value[at..], chars).len()
}

fn are_short(one: &str, other: &str) -> bool {
    one.chars().count().max(other.chars().count()) <= MAX_SHOWN_CHARS
}

/// Like [`first_difference`], but adds a line for each value if they are long.
pub(crate) fn comparison(expected: &str, received: &str) -> String {
    let difference = first_difference(expected, received);
    if are_short(expected, received) {
        return difference;
    }
    let one = elide_against(expected, received);
    let other = elide_against(received, expected);
    format!("{difference}\n  expected {one}\n  received {other}")
}

/// Describes the first difference between two values, which is hard to see in long lines. Short
/// values appear whole.
pub(crate) fn first_difference(expected: &str, received: &str) -> String {
    if are_short(expected, received) {
        return format!("expected {expected:?}, received {received:?}");
    }
    let at = common_prefix_len(expected, received);
    let next = |value: &str| match printing::prefix(&value[at..], MAX_SHOWN_CHARS) {
        "" => "the end of the value".to_owned(),
        more if at + more.len() < value.len() => format!("{more:?}.."),
        end => format!("{end:?}"),
    };
    if at == received.len() {
        return format!("byte {at}: expected {}, but the value ends there", next(expected));
    }
    format!("byte {at}: expected {}, received {}", next(expected), next(received))
}

/// Like [`Elided`], but shows the first difference if the end of `other` would look the same.
fn elide_against(value: &str, other: &str) -> String {
    let ends = value.chars().rev().zip(other.chars().rev());
    if ends.take_while(|(a, b)| a == b).count() < MAX_SHOWN_CHARS {
        return Elided(value).to_string();
    }
    let part = around_difference(value, other, MAX_SHOWN_CHARS / 2);
    let before = if part.start > 0 { ".." } else { "" };
    let after = if part.end < value.len() { ".." } else { "" };
    format!("{before}{:?}{after} ({} bytes)", &value[part], value.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_value_shows_end_and_length() {
        let brief = |value: &str| Elided(value).to_string();
        assert_eq!(brief(""), r#""""#);
        assert_eq!(brief(&"a".repeat(24)), format!("{:?}", "a".repeat(24)));
        assert_eq!(brief(&"ä".repeat(25)), format!("..{:?} (50 bytes)", "ä".repeat(24)));
    }

    #[test]
    fn truncated_difference_ends_with_dots() {
        let shown = "a".repeat(24);
        let text = first_difference(&"a".repeat(25), "");
        assert_eq!(text, format!("byte 0: expected {shown:?}.., but the value ends there"));
    }

    #[test]
    fn values_with_the_same_end_show_their_difference() {
        let [value, other] = ["xy", "yx"].map(|it| format!("{it}{}", "a".repeat(24)));
        assert_eq!(elide_against(&value, &other), r#""xyaaaaaaaaaa".. (26 bytes)"#);
        assert_eq!(elide_against(&value, "b"), Elided(&value).to_string());
    }

    #[test]
    fn a_long_value_keeps_the_part_that_differs() {
        let [value, other] = ["x", "y"].map(|it| format!("{0}{it}{0}", "ä".repeat(1000)));
        let expected = format!("{}x{}", "ä".repeat(151), "ä".repeat(149));
        assert_eq!(diff_excerpt(&value, &other), expected);
        assert_eq!(diff_excerpt("ab", "abc"), "ab");
    }

    #[test]
    fn first_difference_is_a_whole_character() {
        let long = |end| format!("{}{end}", "x".repeat(24));
        let difference = |one, other| first_difference(&long(one), &long(other));
        assert_eq!(difference("b", ""), r#"byte 24: expected "b", but the value ends there"#);
        assert_eq!(difference("", "b"), r#"byte 24: expected the end of the value, received "b""#);
        assert_eq!(difference("äöx", "äüx"), r#"byte 26: expected "öx", received "üx""#);
    }

    #[test]
    fn short_values_appear_whole_and_once() {
        assert_eq!(comparison("15", "16"), r#"expected "15", received "16""#);
    }
}
