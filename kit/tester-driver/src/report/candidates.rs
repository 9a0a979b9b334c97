//! Finds the source lines that may have caused a difference or a violation.

use std::collections::BTreeMap;

use lints::Mentions;

use tester_core::rules::comparison::{Candidates, ForwardedMessage, Wanted};
use tester_core::run::locks::Shared;

const MAX_CANDIDATES: usize = 3;

/// The crates that have been read, by their folders.
static MENTION_CACHE: Shared<BTreeMap<String, Mentions>> = Shared::new(BTreeMap::new());

/// A source line, and what it does.
pub(super) struct Candidate {
    pub(super) line: String,
    action: String,
}

impl Candidate {
    pub(super) fn text(&self) -> String {
        format!("candidate: {} {}", self.line, self.action).trim_end().to_owned()
    }
}

/// Returns the likeliest lines, in this order.
pub(super) fn search(candidates: Option<&Candidates>) -> Vec<Candidate> {
    let Some((start, wanted)) = candidates else { return Vec::new() };
    let found = with_mentions(&start.line, |mentions| match wanted {
        Wanted::Writers(fields) => writers(mentions, fields, &start.line, start.message.as_ref()),
        Wanted::Fillers { field, fields } => with_verb("fills", mentions.fillers(field, fields)),
        Wanted::Function(name) => {
            let lines = mentions.function(name).into_iter();
            lines.map(|(line, _)| Candidate { line, action: String::new() }).collect()
        }
    });
    found.into_iter().flatten().take(MAX_CANDIDATES).collect()
}

/// Returns whether the function that takes the lock, or one that it calls, writes a wanted field.
pub(super) fn is_written_under_lock(candidates: &Candidates) -> bool {
    let (start, Wanted::Writers(fields)) = candidates else { return false };
    with_mentions(&start.line, |it| !it.writers(fields, &start.line).is_empty()) == Some(true)
}

/// Returns whether the code under the lock at a line only publishes a view.
pub(super) fn only_publishes(lock: &str) -> bool {
    with_mentions(lock, |mentions| mentions.only_publishes(lock)) == Some(true)
}

/// Calls `read` for the crate that has a source line.
fn with_mentions<R>(line: &str, read: impl FnOnce(&Mentions) -> R) -> Option<R> {
    let (package, _) = line.rsplit_once("/src/")?;
    MENTION_CACHE.with(|cache| {
        Some(read(cache.entry(package.to_owned()).or_insert_with(|| Mentions::read(package))))
    })
}

/// An event loop changes its state before it locks. So the search for its writers begins at the
/// functions that handle the step's message.
fn writers(
    mentions: &Mentions,
    fields: &[String],
    lock: &str,
    message: Option<&ForwardedMessage>,
) -> Vec<Candidate> {
    let mut handlers = Vec::new();
    if let Some(ForwardedMessage { type_name, call, is_reply }) = message {
        handlers = with_verb("takes the", mentions.handlers(type_name, call));
        // A caller may forward its reply inside a closure.
        if handlers.is_empty()
            && *is_reply
            && mentions.only_publishes(lock)
            && mentions.writes(call)
        {
            handlers.push(Candidate { line: call.clone(), action: "gets the reply".to_owned() });
        }
    }
    let Some(first) = handlers.first() else {
        if !mentions.only_publishes(lock) {
            return with_verb("writes", mentions.writers(fields, lock));
        }
        // Nothing ranks these lines, so a part of them would mislead.
        let all = mentions.all_writers(fields);
        return if all.len() <= MAX_CANDIDATES { with_verb("writes", all) } else { Vec::new() };
    };
    let mut found = with_verb("writes", mentions.writers(fields, &first.line));
    // A missing write or a wrong argument is in a handler, so one of them must be in the list.
    handlers.retain(|handler| {
        let mut first_writers = found.iter().take(MAX_CANDIDATES - 1);
        !first_writers
            .any(|it| mentions.function_at(&it.line) == mentions.function_at(&handler.line))
    });
    if !handlers.is_empty() {
        found.truncate(MAX_CANDIDATES - 1);
    }
    found.extend(handlers);
    found
}

fn with_verb(verb: &str, found: Vec<(String, String)>) -> Vec<Candidate> {
    let lines = found.into_iter();
    lines.map(|(line, name)| Candidate { line, action: format!("{verb} `{name}`") }).collect()
}
