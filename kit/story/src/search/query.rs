//! Parses a `lab grep` query, and matches it against the formatted steps of a run.

use std::ops::RangeInclusive;

use printing::GAP;
use record::payload_text::contains;

use crate::text::payload;

/// A long line keeps this many bytes at each end, and this many on each side of a match.
const HEAD_TAIL_BYTES: usize = 200;
const CONTEXT_BYTES: usize = 80;

const MAX_MATCHES_PER_WORD: usize = 3;

/// The words and the period of a search.
#[derive(Clone, Debug)]
pub struct Query {
    pub(crate) spellings: Vec<Vec<String>>,
    range_millis: RangeInclusive<u64>,
    pub(crate) prints_all: bool,
}

impl Query {
    /// Splits `text` into words, at the spaces outside of double quotes. An unclosed quote is an
    /// ordinary character, as in `value="x`.
    pub fn new(text: &str, range_millis: Option<RangeInclusive<u64>>, prints_all: bool) -> Self {
        let mut is_quoted = false;
        let mut rest = text;
        let words = text.split(|c: char| {
            rest = &rest[c.len_utf8()..];
            if c == '"' {
                is_quoted = !is_quoted && has_closing_quote(rest);
            }
            c.is_whitespace() && !is_quoted
        });
        // A report has `..` for the fields that it leaves out.
        let words = words.filter(|word| !matches!(*word, "" | "..")).map(spellings).collect();
        Query { spellings: words, range_millis: range_millis.unwrap_or(0..=u64::MAX), prints_all }
    }

    /// Parses seconds such as `1.0..2.5`, `1..` or `..2` into milliseconds.
    pub fn period(text: &str) -> Option<RangeInclusive<u64>> {
        let (from, to) = text.split_once("..").filter(|_| !text.contains("..."))?;
        let period = parse_millis(from, 0)?..=parse_millis(to, u64::MAX)?;
        (!period.is_empty()).then_some(period)
    }

    /// Returns the period in nanoseconds. It has all times that are printed as one of its
    /// milliseconds, so that a time from a report finds its step.
    pub fn nanos(&self) -> RangeInclusive<u64> {
        let start = self.range_millis.start().saturating_mul(1_000_000);
        let end = self.range_millis.end().saturating_mul(1_000_000);
        start.saturating_sub(500_000)..=end.saturating_add(500_000)
    }

    pub(crate) fn covers(&self, nanos: u64) -> bool {
        self.nanos().contains(&nanos)
    }

    /// `method` is the line's RPC, or empty. `put` finds the RPC `Put`, but not the value `"Put"`.
    pub(crate) fn matches(&self, line: &str, method: &str) -> bool {
        let method = method.split_once('(').map_or(method, |(name, _variant)| name);
        let function = method.to_ascii_lowercase();
        self.spellings.iter().all(|spellings| {
            let typed = &spellings[0];
            let names_method = !method.is_empty() && contains(typed, &function);
            spellings.iter().any(|word| has_word(line, word))
                || names_method
                    && has_word(line, &to_unicode_arrows(typed).replace(&function, method))
        })
    }

    /// Leaves out the parts of a long line that are far from its ends and from the matches.
    pub(crate) fn shorten(&self, line: &str) -> String {
        let mut kept =
            vec![(0, HEAD_TAIL_BYTES), (line.len().saturating_sub(HEAD_TAIL_BYTES), line.len())];
        for word in self.spellings.iter().flatten() {
            for at in word_offsets(line, word).take(MAX_MATCHES_PER_WORD) {
                kept.push((at.saturating_sub(CONTEXT_BYTES), at + word.len() + CONTEXT_BYTES));
            }
        }
        let mut short = String::new();
        let mut gap = String::new();
        for (at, c) in line.char_indices() {
            if kept.iter().any(|&(from, to)| (from..to).contains(&at)) {
                short += if gap.len() > CONTEXT_BYTES { GAP } else { &gap };
                short.push(c);
                gap.clear();
            } else {
                gap.push(c);
            }
        }
        short
    }
}

/// Returns whether the next quote ends a phrase. One before a letter or digit begins a new string.
fn has_closing_quote(text: &str) -> bool {
    text.split_once('"').is_some_and(|(_, after)| !after.starts_with(char::is_alphanumeric))
}

fn parse_millis(seconds: &str, default: u64) -> Option<u64> {
    if seconds.is_empty() {
        return Some(default);
    }
    let seconds: f64 = seconds.parse().ok()?;
    (seconds >= 0.0).then(|| (seconds * 1e3).round() as u64)
}

/// Returns the forms that a typed or copied word may have in a step.
fn spellings(typed: &str) -> Vec<String> {
    let word = match typed.strip_circumfix('"', '"') {
        Some(phrase) if phrase.contains(' ') => phrase,
        _ => typed.trim_start_matches(['(', '…']).trim_end_matches([',', ';', ')']),
    };
    let word = if word.is_empty() { typed } else { word };
    let plain = to_unicode_arrows(&payload::plain(word));
    let mut all = vec![word.to_owned(), plain.clone()];
    all.push(Vec::from_iter(plain.split(' ').map(camel_case)).join(" "));
    all.dedup();
    all
}

fn to_unicode_arrows(word: &str) -> String {
    word.replace("->", "→").replace("=>", "⇒")
}

/// Converts `append_entries` to the name of its RPC. Returns other words unchanged.
fn camel_case(word: &str) -> String {
    // `vote_` is the start of a field's name, and must not find `RequestVote`.
    let has_parts = word.trim_end_matches('_').contains('_');
    if !has_parts || !word.starts_with(|c: char| c.is_ascii_lowercase()) {
        return word.to_owned();
    }
    let mut name = String::new();
    for mut part in word.split('_').map(str::chars) {
        name.extend(part.next().map(|first| first.to_ascii_uppercase()));
        name += part.as_str();
    }
    name
}

fn has_word(line: &str, word: &str) -> bool {
    // `contains` is much faster, and rejects most lines.
    contains(line, word) && word_offsets(line, word).next().is_some()
}

/// Returns the offsets of a word. It must not end inside a number: `S1` is not in `S12`.
fn word_offsets<'a>(line: &'a str, word: &'a str) -> impl Iterator<Item = usize> {
    let is_number = word.ends_with(|c: char| c.is_ascii_digit());
    // From the right, because `11` ends `111`.
    line.rmatch_indices(word).map(|(at, _)| at).filter(move |at| {
        !(is_number && line[at + word.len()..].starts_with(|c: char| c.is_ascii_digit()))
    })
}
