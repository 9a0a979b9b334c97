//! Finds the fields of Figure 2 in a student's message, by the words in their names.

use tester::rules::Request;
use tester::rules::comparison::{Json, Wanted};

use crate::view::Entry;

/// A name with one of these words is about an entry, and not about the sender's state.
const ENTRY_WORDS: [&str; 5] = ["prev", "last", "log", "snapshot", "included"];

/// A reply's term with one of these words only helps the leader to backtrack.
const HINT_WORDS: [&str; 4] = ["conflict", "hint", "xterm", "x_term"];

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Rpc {
    Vote,
    Append,
    Snapshot,
}

pub(super) struct Field<T> {
    /// The path of the field, such as `prev_log.index`.
    pub(super) name: String,
    pub(super) value: T,
}

/// A request or a reply. A field is `None` unless exactly one field of the message fits.
pub(super) struct Message {
    /// `None` for a reply, and for a request that is not in the paper, such as a pre-vote.
    pub(super) rpc: Option<Rpc>,
    pub(super) term: Option<Field<u64>>,
    /// The index and the term of the previous entry, the last entry or the snapshot.
    pub(super) index: Option<Field<u64>>,
    pub(super) entry_term: Option<Field<u64>>,
    pub(super) commit: Option<Field<u64>>,
    /// The terms of the entries.
    pub(super) entries: Option<Field<Vec<u64>>>,
    pub(super) agrees: Option<Field<bool>>,
    /// Whether it has only a term and perhaps a sender, as in the first part of the lab.
    pub(super) is_bare: bool,
    /// Whether an index is negative or absent. Such a Raft counts its entries from 0.
    pub(super) counts_from_zero: bool,
    top_names: Vec<String>,
}

impl Message {
    pub(super) fn of_request(request: &Request) -> Self {
        let fields = flatten("", request.argument());
        Message { rpc: rpc_of(request, &fields), ..Self::new(request.argument(), &fields) }
    }

    pub(super) fn of_reply(reply: &Json) -> Self {
        Self::new(reply, &flatten("", reply))
    }

    fn new(json: &Json, fields: &[(String, &Json)]) -> Self {
        let commit = only(fields, |name| name.contains("commit"), Json::as_u64);
        let has_only_numbers = fields.iter().all(|(_, value)| value.is_u64());
        let has_entry = fields.iter().any(|(name, _)| has_any(name, &ENTRY_WORDS));
        let agreement = ["success", "grant", "accept", "ok"];
        Message {
            rpc: None,
            term: only(fields, is_own_term, Json::as_u64),
            index: only(fields, is_entry_index, Json::as_u64),
            entry_term: only(fields, is_entry_term, Json::as_u64),
            entries: only(fields, |_| true, entry_terms),
            agrees: only(fields, |name| has_any(name, &agreement), Json::as_bool),
            is_bare: fields.len() <= 2 && has_only_numbers && !has_entry && commit.is_none(),
            counts_from_zero: fields.iter().any(|(name, it)| is_entry_index(name) && !it.is_u64()),
            top_names: json.as_object().into_iter().flatten().map(|it| it.0.clone()).collect(),
            commit,
        }
    }

    pub(super) fn entry(&self) -> Option<Entry> {
        value(&self.index).zip(value(&self.entry_term))
    }

    /// Returns the last index that a peer confirms if it agrees to this request.
    pub(super) fn last_index(&self) -> Option<u64> {
        match self.rpc? {
            Rpc::Vote => Some(0),
            Rpc::Append => {
                value(&self.index)?.checked_add(self.entries.as_ref()?.value.len() as u64)
            }
            Rpc::Snapshot => value(&self.index),
        }
    }

    /// Asks for the source lines that fill a field of this message.
    pub(super) fn fillers(&self, name: &str) -> Wanted {
        let field = name.split('.').next().unwrap_or_default().to_owned();
        Wanted::Fillers { field, fields: self.top_names.clone() }
    }
}

pub(super) fn value<T: Copy>(field: &Option<Field<T>>) -> Option<T> {
    Some(field.as_ref()?.value)
}

/// Returns a request's method without its service.
pub(super) fn method(request: &Request) -> &str {
    request.method.rsplit('.').next().unwrap_or_default()
}

fn rpc_of(request: &Request, fields: &[(String, &Json)]) -> Option<Rpc> {
    let method = method(request).to_lowercase().replace('_', "");
    // A flag or a variant may mark a pre-vote, and an offset a piece of a snapshot.
    let is_marked = fields.iter().any(|(name, value)| match value {
        _ if name.contains('.') && name.starts_with(char::is_uppercase) => true,
        Json::Bool(is_set) => *is_set || !name.contains("pre"),
        Json::String(_) => method.contains("vote"),
        _ => name.contains("offset"),
    });
    match &*method {
        _ if is_marked => None,
        "requestvote" | "vote" => Some(Rpc::Vote),
        "appendentries" | "appendentry" | "append" | "heartbeat" => Some(Rpc::Append),
        "installsnapshot" | "snapshot" => Some(Rpc::Snapshot),
        _ => None,
    }
}

/// A message that is only a number has no name.
fn is_own_term(name: &str) -> bool {
    let is_other = has_any(name, &ENTRY_WORDS) || has_any(name, &HINT_WORDS);
    name.is_empty() || name.ends_with("term") && !is_other
}

fn is_entry_term(name: &str) -> bool {
    name.ends_with("term") && has_any(name, &ENTRY_WORDS)
}

fn is_entry_index(name: &str) -> bool {
    let is_index = name.ends_with("index") || name.ends_with("idx");
    is_index && has_any(name, &ENTRY_WORDS) && !name.contains("commit")
}

fn has_any(name: &str, words: &[&str]) -> bool {
    words.iter().any(|word| name.contains(word))
}

fn entry_terms(entries: &Json) -> Option<Vec<u64>> {
    entries.as_array()?.iter().map(|entry| entry["term"].as_u64()).collect()
}

fn flatten<'a>(path: &str, json: &'a Json) -> Vec<(String, &'a Json)> {
    let Some(fields) = json.as_object() else { return vec![(path.to_owned(), json)] };
    let dot = if path.is_empty() { "" } else { "." };
    fields.iter().flat_map(|(name, json)| flatten(&format!("{path}{dot}{name}"), json)).collect()
}

fn only<T>(
    fields: &[(String, &Json)],
    fits: impl Fn(&str) -> bool,
    read: fn(&Json) -> Option<T>,
) -> Option<Field<T>> {
    let named = fields.iter().filter(|(name, _)| fits(name));
    let mut all =
        named.filter_map(|(name, it)| Some(Field { value: read(it)?, name: name.clone() }));
    all.next().filter(|_| all.next().is_none())
}
