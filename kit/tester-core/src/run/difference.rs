//! Describes how two values differ, based on their `Debug` output. Reports truncate long values, so
//! the description must make sense on its own.

use std::fmt::{Arguments, Debug};

use printing::without_middle;
use record::debug::canonical;
use record::description::{self, Change};

/// Values of at most this many characters are shown whole.
const MAX_EXCERPT_CHARS: usize = 60;

/// The number of equal characters before a difference in longer values.
const CONTEXT_CHARS: usize = 20;

/// After the difference, each value keeps this many characters at each end.
const HEAD_TAIL_CHARS: usize = 85;

/// Formats the message of a failed equality check.
pub fn unequal(what: Arguments<'_>, expected: &dyn Debug, found: &dyn Debug) -> String {
    let [expected, found] = [expected, found].map(|value| format!("{value:?}"));
    if is_short([&expected, &found]) {
        return format!("{what}: expected {expected}, found {found}");
    }
    let changes = changed_fields(&expected, &found);
    let mut difference = match changes.first() {
        Some(Change { path, old, new, .. }) => {
            let [old, new] = excerpts([old, new]).map(placeholder_if_empty);
            // `changed_fields` calls a value without fields "state", which is wrong here.
            let path =
                path.strip_prefix("state").filter(|_| !found.contains("state")).unwrap_or(path);
            format!("expected {}, found {new}", format!("{path} {old}").trim_start())
        }
        None => {
            let [old, new] = excerpts([&expected, &found]);
            format!("expected {old}, found {new}")
        }
    };
    if changes.len() > 1 {
        difference += &format!(" (the first of {} differences)", changes.len());
    }
    let [expected, found] = [expected, found].map(|text| without_middle(&text, HEAD_TAIL_CHARS));
    format!("{what}: {difference}\n  expected {expected}\n  found    {found}")
}

/// Returns the fields that differ, whatever the order of maps and sets.
pub(crate) fn changed_fields(one: &str, other: &str) -> Vec<Change> {
    description::changes(&canonical(one), &canonical(other))
}

/// Truncates long texts to the region where they first differ.
pub(crate) fn excerpts(texts @ [one, other]: [&String; 2]) -> [String; 2] {
    let equal = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
    let skipped = if is_short(texts) { 0 } else { equal.saturating_sub(CONTEXT_CHARS) };
    texts.map(|text| {
        let part = String::from_iter(text.chars().skip(skipped).take(MAX_EXCERPT_CHARS));
        let before = if skipped > 0 { "…" } else { "" };
        let after = if text.chars().count() > skipped + MAX_EXCERPT_CHARS { "…" } else { "" };
        format!("{before}{part}{after}")
    })
}

fn is_short(texts: [&String; 2]) -> bool {
    texts.iter().all(|text| text.chars().count() <= MAX_EXCERPT_CHARS)
}

fn placeholder_if_empty(text: String) -> String {
    if text.is_empty() { "(nothing)".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_line(expected: &dyn Debug, found: &dyn Debug) -> String {
        unequal(format_args!("it"), expected, found).lines().next().unwrap().to_owned()
    }

    #[test]
    fn the_first_line_has_the_difference_however_long_the_values_are() {
        assert_eq!(first_line(&[1, 2], &[1, 3]), "it: expected [1, 2], found [1, 3]");
        let long = "x".repeat(500);
        let config = |num| format!("Config {{ a: {long:?}, num: {num}, b: {long:?} }}");
        let line = first_line(&format_args!("{}", config(11)), &format_args!("{}", config(8)));
        assert_eq!(line, "it: expected num 11, found 8");
        let line = first_line(&[7; 99], &[&[7; 50][..], &[8, 9], &[7; 47]].concat());
        assert_eq!(line, "it: expected [50] 7, found 8 (the first of 2 differences)");
        let line = first_line(&format!("{long}é{long}"), &format!("{long}ü{long}"));
        assert!(line.contains("xéx") && line.contains("xüx") && line.len() < 200, "{line}");
    }
}
