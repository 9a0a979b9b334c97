//! The inverted index of section 2.3 of the paper.

use std::collections::HashSet;

use crate::{App, Env, Sink, Values, words};

/// Lists, for each word, the number of files that contain the word, and the names
/// of these files in order.
pub(crate) struct Indexer;

impl App for Indexer {
    fn name(&self) -> &str {
        "indexer"
    }

    fn map(&self, _env: &dyn Env, file: &str, contents: &str, sink: &mut dyn Sink) {
        let mut seen = HashSet::new();
        for word in words(contents).filter(|word| seen.insert(*word)) {
            sink.emit(word, file);
        }
    }

    fn reduce(&self, _env: &dyn Env, _key: &str, values: Values<'_>) -> String {
        let mut files: Vec<&str> = values.collect();
        files.sort_unstable();
        format!("{} {}", files.len(), files.join(","))
    }
}
