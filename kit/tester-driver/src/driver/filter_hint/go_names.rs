//! Maps a `go test -run` filter from MIT's handouts to the corresponding Rust tests.
//!
//! A test's name in Go has the same words as its name here: `TestFigure82C` is
//! `figure_8_2C`. A filter is a part of such a name, and may have the tag of any year.

use super::{PATTERN_SIGNS, TORTURE, leaf, part_tag};

/// Whether a filter is written like a name in Go: `Partition`, `Wc`, `Test4`.
pub(super) fn is_go_name(filter: &str) -> bool {
    let mut pairs = filter.as_bytes().array_windows();
    pairs.any(|[first, next]| first.is_ascii_uppercase() && next.is_ascii_lowercase())
}

/// Returns the alternatives of a simple regular expression: `3[AB]$` gives `3A` and `3B`. Of a text
/// with a wildcard, such as `Test.*3A`, only the last word remains. Other patterns give nothing.
pub(super) fn expand(pattern: &str) -> Vec<String> {
    // Each bracket multiplies the alternatives.
    if pattern.contains("[^") || pattern.matches(['[', '(']).count() > 2 {
        return Vec::new();
    }
    if let Some((before, rest)) = pattern.split_once(['[', '('])
        && let Some((inner, after)) = rest.split_once([']', ')'])
        && !before.contains('|')
    {
        let choices = match (pattern[before.len()..].starts_with('['), inner.as_bytes()) {
            (true, &[first, b'-', last]) => {
                Vec::from_iter((first..=last).map(|it| char::from(it).into()))
            }
            (true, _) if inner.contains('-') => Vec::new(),
            (true, _) => Vec::from_iter(inner.chars().map(String::from)),
            (false, _) => Vec::from_iter(inner.split('|').map(String::from)),
        };
        let mut all =
            Vec::from_iter(choices.iter().flat_map(|it| expand(&format!("{before}{it}{after}"))));
        all.sort();
        all.dedup();
        return all;
    }
    if let Some((first, rest)) = pattern.split_once('|') {
        return [expand(first), expand(rest)].concat();
    }
    let last_word =
        pattern.rsplit(|c| c == '.' || PATTERN_SIGNS.contains(&c)).find(|word| !word.is_empty());
    Vec::from_iter(last_word.map(str::to_owned))
}

/// Reduces the path of a test to the form that Go and Rust share: `figure82c`.
pub(super) fn normalize(name: &str) -> String {
    record::name::normalize(leaf(name))
}

pub(super) fn matching_tests<'a>(filter: &str, tests: &'a [String]) -> Vec<&'a str> {
    let wanted = normalize(filter);
    let is_whole_name = filter.contains("Test") || filter.contains("::");
    // Matches begin at a word: Go's filters are case-sensitive, so `Reliable` skips `Unreliable`.
    let endings = |test: &str| -> Vec<String> {
        let words: Vec<&str> = leaf(test).split('_').collect();
        let starts = if is_whole_name { 1 } else { words.len() };
        (0..starts).map(|start| normalize(&words[start..].concat())).collect()
    };
    let select = |matches: &dyn Fn(&str, &str) -> bool| -> Vec<&str> {
        let is_selected = |test: &&str| {
            let tag = part_tag(test).filter(|tag| *tag != TORTURE).map(str::to_lowercase);
            tag.is_some_and(|tag| endings(test).iter().any(|ending| matches(ending, &tag)))
        };
        tests.iter().map(String::as_str).filter(is_selected).collect()
    };
    let in_this_year = select(&|ending, _| ending.starts_with(&wanted));
    let Some((words, letter)) = split_part_tag(&wanted).filter(|_| in_this_year.is_empty()) else {
        return in_this_year;
    };
    // Most lab parts kept their letter when the labs were renumbered.
    let has_words = |ending: &str, tag: &str| ending.strip_suffix(tag) == Some(words);
    let same_letter = select(&|ending, tag| has_words(ending, tag) && tag.ends_with(letter));
    if same_letter.is_empty() { select(&has_words) } else { same_letter }
}

/// Splits `figure83c` into `figure8` and the letter of the tag.
fn split_part_tag(name: &str) -> Option<(&str, char)> {
    let letter = name.chars().next_back().filter(char::is_ascii_lowercase)?;
    let words = name.strip_suffix(letter)?.strip_suffix(|c: char| c.is_ascii_digit())?;
    Some((words, letter))
}

/// Returns the arguments of `cargo test` that select these tests, and no other test of the
/// course: one name, the words that all names have, or a list.
pub(super) fn cargo_filter(meant: &[&str], tests: &[String]) -> String {
    let [first, _, ..] = meant else { return meant.concat() };
    let selects_them = |filter: &String| {
        let is_right = |test: &String| {
            test.contains(filter) == meant.contains(&test.as_str())
                || part_tag(test) == Some(TORTURE)
        };
        tests.iter().all(is_right)
    };
    let words: Vec<&str> = leaf(first).split('_').collect();
    let runs = (1..=words.len()).flat_map(|length| words.windows(length));
    let shared = runs.map(|run| run.join("_")).filter(selects_them).max_by_key(String::len);
    shared.unwrap_or_else(|| format!("the filters -- {}", meant.join(" ")))
}
