//! Rewrites command-line arguments so that keys and values may begin with `-`.
//!
//! clap treats `-h` as an option in any position, so we move the operands of `get`, `put` and
//! `append` after a `--`.

use std::ffi::OsString;

use clap::CommandFactory;

/// Reorders `words`, which exclude the binary's name, for the parser `P`. A word in the position of
/// a key or value is an operand, unless it is a long option of `P` with a value, or the `--help` of
/// a command without operands.
pub(crate) fn escape<P: CommandFactory>(
    words: impl IntoIterator<Item = OsString>,
) -> Vec<OsString> {
    let parser = P::command();
    let options = Vec::from_iter(parser.get_arguments().filter_map(clap::Arg::get_long));
    let mut words = words.into_iter().peekable();
    let (mut front, mut operands) = (Vec::new(), Vec::new());
    // The number of keys and values, once the command is known.
    let mut needed = None;
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        let (name, value) = text.split_once('=').unzip();
        let name = name.unwrap_or(&text).strip_prefix("--");
        let asks_for_help =
            |needed| operands.len() >= needed || (operands.is_empty() && words.peek().is_none());
        if name.is_some_and(|name| options.contains(&name)) {
            front.push(word);
            front.extend(words.next_if(|_| value.is_none()));
        } else if needed.is_none() {
            front.push(word);
            needed = match text.as_str() {
                "get" => Some(1),
                "put" | "append" => Some(2),
                _ => break,
            };
        } else if text == "--" {
            operands.extend(&mut words);
        } else if text == "--help" && needed.is_some_and(asks_for_help) {
            front.push(word);
        } else {
            operands.push(word);
        }
    }
    // `put -h` lacks a value, so it can only ask for help.
    if !operands.is_empty() && (needed == Some(1) || operands != ["-h"]) {
        front.push("--".into());
    }
    front.into_iter().chain(operands).chain(words).collect()
}
