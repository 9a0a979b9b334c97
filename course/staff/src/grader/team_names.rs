//! Compares the names in a roster's column `Team`, and distinguishes them from placeholders.

use unicode_normalization::UnicodeNormalization;

use super::csv_table::{composed, normalize};

/// What instructors write for a student who has no team, in lower case.
const NO_TEAM_VALUES: &[&str] = &[
    "-",
    "--",
    "–",
    "—",
    "?",
    "na",
    "n/a",
    "#n/a",
    "tbd",
    "none",
    "no team",
    "unassigned",
    "solo",
    "individual",
];

/// Returns the same text for the spellings of one team, such as `Red` and `red.`, or `1` and `1.0`.
pub(super) fn key(name: &str) -> String {
    let name = name.trim_end_matches('.').trim_end_matches(".0");
    composed(&Vec::from_iter(name.split_whitespace()).join(" ").to_lowercase())
}

/// Returns the same text for [keys](key) that differ only in spaces, punctuation, accents or leading
/// zeros. Each number stays separate, because `1/12` and `11/2` are not similar.
pub(super) fn similarity_key(key: &str) -> String {
    let characters = Vec::from_iter(key.nfkd().map(base_letter));
    let mut result = String::new();
    for run in characters.chunk_by(|one, next| one.is_numeric() && next.is_numeric()) {
        if run[0].is_numeric() {
            result += &format!("({})", String::from_iter(run).trim_start_matches('0'));
        } else if is_letter_or_emoji(run[0]) {
            result.push(run[0]);
        }
    }
    result
}

/// Simplifies the letters that Unicode does not split into a base letter and an accent.
fn base_letter(letter: char) -> char {
    match letter {
        'đ' => 'd',
        'ı' => 'i',
        'ł' => 'l',
        'ø' => 'o',
        _ => letter,
    }
}

fn is_letter_or_emoji(character: char) -> bool {
    match character {
        // Unicode counts these apostrophes as letters.
        'ʻ' | 'ʼ' => false,
        '\u{2300}'..='\u{2bff}' | '\u{1f000}'..='\u{1faff}' => true,
        _ => character.is_alphabetic(),
    }
}

/// Returns whether a value means the same as an empty cell.
pub(super) fn means_no_team(value: &str) -> bool {
    NO_TEAM_VALUES.contains(&&*value.to_lowercase())
}

/// Returns whether a value may be either a placeholder or a name. For example, Excel's VLOOKUP
/// writes `0` for an empty cell, but a class may also count its teams from 0.
pub(super) fn is_doubtful(value: &str) -> bool {
    let lower = value.to_lowercase();
    let is_zero = value.replace(',', ".").parse() == Ok(0.0);
    let mut words = lower.split(|it: char| !it.is_alphabetic());
    // `No. 7` is a name.
    let is_negation = !value.contains(char::is_numeric)
        && words.any(|word| matches!(word, "no" | "not" | "unassigned"));
    // A known placeholder may have different punctuation, such as `N.A.` or `---`.
    let mut placeholders = NO_TEAM_VALUES.iter().chain(&["tba"]);
    let is_placeholder =
        value.is_ascii() && placeholders.any(|it| normalize(it) == normalize(value));
    is_zero || is_negation || is_placeholder || is_spreadsheet_error(value)
}

/// Recognizes `#REF!`, its translations such as `#BEZUG!` and `#NV`, and LibreOffice's `Err:502`.
fn is_spreadsheet_error(value: &str) -> bool {
    let Some(code) = value.strip_prefix('#') else { return value.starts_with("Err:") };
    let is_in_capitals = !code.contains(|it: char| it.is_lowercase() || it.is_numeric());
    code.ends_with(['!', '?']) || is_in_capitals && code.len() > 1
}
