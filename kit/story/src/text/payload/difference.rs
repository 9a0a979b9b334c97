//! Shortens values so that different ones still look different.

use std::collections::BTreeMap;

use printing::{prefix, short_hash};
use record::debug::canonical;
use record::description::children;

use super::hide_binary;

/// The length of an excerpt, and the number of its characters before the first difference.
const EXCERPT_CHARS: usize = 24;
const CONTEXT_CHARS: usize = 8;

const MAX_DEPTH: usize = 8;

/// Applies `shorten` to each value. Different values that would then look equal show the first part
/// in which they differ, as in `[2 items] with [1].term=3`, and a hash if that is not enough.
pub(crate) fn shorten_apart(values: &[&str], shorten: &dyn Fn(&str) -> String) -> Vec<String> {
    let mut texts = Vec::from_iter(values.iter().map(|value| shorten(value)));
    for (indexes, values) in collisions(values, &texts) {
        let (path, parts) = first_difference(values.iter().map(String::as_str).collect());
        for (at, part) in indexes.into_iter().zip(excerpts(&parts)) {
            texts[at] = match path.trim_start_matches('.') {
                "" if texts[at].starts_with('"') => part,
                "" => format!("{} with {part}", texts[at]),
                path => format!("{} with {path}={part}", texts[at]),
            };
        }
    }
    for (indexes, values) in collisions(values, &texts) {
        for (at, value) in indexes.into_iter().zip(values) {
            texts[at] += &format!(" {}", short_hash(value.as_bytes()));
        }
    }
    texts
}

/// For each text that stands for different values, returns its indexes and the canonical values.
fn collisions(values: &[&str], texts: &[String]) -> Vec<(Vec<usize>, Vec<String>)> {
    let mut all = Vec::new();
    for (first, text) in texts.iter().enumerate() {
        let indexes = Vec::from_iter((0..texts.len()).filter(|&at| texts[at] == *text));
        if indexes[0] == first && indexes.iter().any(|&at| values[at] != values[first]) {
            let whole = indexes.iter().map(|&at| canonical(&hide_binary(values[at], &[])));
            let whole = Vec::from_iter(whole);
            if whole.iter().any(|value| *value != whole[0]) {
                all.push((indexes, whole));
            }
        }
    }
    all
}

/// Returns the path of the first part that is not equal in all values, and this part of each.
fn first_difference(mut values: Vec<&str>) -> (String, Vec<&str>) {
    let mut path = String::new();
    for _ in 0..MAX_DEPTH {
        let all = Vec::from_iter(values.iter().map(|value| children(value)));
        let maps = Vec::from_iter(all.iter().map(|it| BTreeMap::from_iter(it.iter().cloned())));
        let mut keys = all.iter().flatten().map(|(key, _)| key);
        let key = keys.find(|&key| maps.iter().any(|map| map.get(key) != maps[0].get(key)));
        let Some(key) = key.filter(|_| !all.iter().any(Vec::is_empty)) else { break };
        path += &printing::without_middle(key, EXCERPT_CHARS / 2);
        values = maps.iter().map(|map| map.get(key).copied().unwrap_or("absent")).collect();
    }
    (path, values)
}

/// Cuts long texts down to the region in which they first differ. A string keeps its quotes.
fn excerpts(texts: &[&str]) -> Vec<String> {
    let common =
        |text: &&str| text.chars().zip(texts[0].chars()).take_while(|(a, b)| a == b).count();
    let skipped = texts.iter().map(common).min().unwrap_or_default().saturating_sub(CONTEXT_CHARS);
    let mut all = Vec::new();
    for text in texts {
        let start = if text.len() > EXCERPT_CHARS { prefix(text, skipped).len() } else { 0 };
        let part = prefix(&text[start..], EXCERPT_CHARS);
        let (open, close) = if text.starts_with('"') { ("..\"", "\"..") } else { ("..", "..") };
        let before = if start > 0 { open } else { "" };
        let after = if start + part.len() < text.len() { close } else { "" };
        all.push(format!("{before}{part}{after}"));
    }
    all
}
