//! The inverted index (optional, since 2016). In Go: `main/ii.go`.

use std::collections::BTreeSet;

use crate::protocol::KeyValue;

/// Returns a pair of a word and the file's name for each distinct word of the file. The words
/// are the same as in `wc.rs`. In Go: `mapF`.
pub(crate) fn map(file: &str, contents: &str) -> Vec<KeyValue> {
    let words: BTreeSet<&str> = mrapps::words(contents).collect();
    let pair = |word: &str| KeyValue { key: word.to_owned(), value: file.to_owned() };
    words.into_iter().map(pair).collect()
}

/// Returns the number of files that contain a word, and their names in ascending order:
/// `2 a.txt,b.txt`. In Go: `reduceF`.
pub(crate) fn reduce(_word: &str, values: &[String]) -> String {
    let mut files = values.to_vec();
    files.sort_unstable();
    format!("{} {}", files.len(), files.join(","))
}
