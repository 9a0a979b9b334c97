//! Word count (part 1B). In Go: `main/wc.go`.

use crate::protocol::KeyValue;

/// Returns a pair for each occurrence of a word. A word is a sequence of letters, and capital
/// letters differ from small ones. In Go: `mapF`.
pub(crate) fn map(_file: &str, contents: &str) -> Vec<KeyValue> {
    // The values are empty, because `reduce` only counts them.
    let pair = |word: &str| KeyValue { key: word.to_owned(), value: String::new() };
    mrapps::words(contents).map(pair).collect()
}

/// Returns how often a word occurs in all files, as a decimal number. In Go: `reduceF`.
pub(crate) fn reduce(_word: &str, values: &[String]) -> String {
    values.len().to_string()
}
