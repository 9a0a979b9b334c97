//! An application in its own binary. It finds the longest word for each first letter. With
//! `--local` it runs without a coordinator, for debugging.
//!
//! ```console
//! $ cargo build --release -p mapreduce --bins --examples
//! $ target/release/mrcoordinator pg-*.txt &
//! $ target/release/examples/longest_words
//! $ sort mr-out-*
//! $ target/release/examples/longest_words --local pg-*.txt
//! ```

use std::process::ExitCode;

use mrapps::{App, Env, Sink, Values, words};

/// Finds the longest word for each first letter. If several words have the same
/// length, the result is the first of them in alphabetical order.
struct LongestWords;

impl App for LongestWords {
    fn name(&self) -> &str {
        "longest_words"
    }

    fn map(&self, _env: &dyn Env, _file: &str, contents: &str, sink: &mut dyn Sink) {
        for word in words(contents) {
            let end = word.char_indices().nth(1).map_or(word.len(), |(end, _)| end);
            sink.emit(&word[..end], word);
        }
    }

    fn reduce(&self, _env: &dyn Env, _key: &str, values: Values<'_>) -> String {
        let longest = values.max_by_key(|word| (word.chars().count(), std::cmp::Reverse(*word)));
        longest.unwrap_or_default().to_owned()
    }
}

fn main() -> ExitCode {
    mapreduce::worker_main(&LongestWords)
}
