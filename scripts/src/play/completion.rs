//! Implements tab completion for `lab play`. The test binary supplies the commands and servers.

use rustyline::completion::{Completer, Pair};
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::validate::Validator;

use super::player::Player;
use super::worker::Worker;

pub(super) struct Completion<'a> {
    pub(super) player: &'a Player,
    /// The lines so far.
    pub(super) scenario: String,
    /// The commands that only the prompt has.
    pub(super) builtins: Vec<&'static str>,
}

impl Completer for Completion<'_> {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let before = line[..cursor].trim_end_matches(|c: char| !c.is_whitespace());
        let begun = line[before.len()..cursor].to_lowercase();
        let words = Vec::from_iter(before.split_whitespace().map(str::to_owned));
        // If the binary cannot run, the next command will report why.
        let mut choices =
            Worker::new(self.player).completions(&self.scenario, &words).unwrap_or_default();
        if words.is_empty() {
            choices.extend(self.builtins.iter().map(|&word| word.to_owned()));
        }
        let mut pairs = Vec::new();
        for choice in choices {
            if choice.to_lowercase().starts_with(&begun) {
                pairs.push(Pair { replacement: format!("{choice} "), display: choice });
            }
        }
        Ok((before.len(), pairs))
    }
}

impl Hinter for Completion<'_> {
    type Hint = String;
}

impl Highlighter for Completion<'_> {}

impl Validator for Completion<'_> {}

impl rustyline::Helper for Completion<'_> {}
