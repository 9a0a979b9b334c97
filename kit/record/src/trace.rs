//! Reads and writes the events in a failure bundle's `trace.jsonl`.
//!
//! Each line is an [`Event`]. [`Event::step`] turns it into a typed [`Step`](crate::step::Step).
//!
//! # Kinds of events
//!
//! A crate declares its kinds with `labrt::trace_events!`, where a doc comment explains each kind
//! and its fields. For example, `git grep -B3 '= "deliver"'` finds the declaration of `deliver`.
//!
//! Some fields occur in many kinds. `call` numbers the network's calls from 1, and `end` numbers
//! the client ends from 0, in order of creation. `to` and `peer` are servers. `role` is `follower`,
//! `candidate` or `leader`. `fault` names a kind of fault, such as `one-way cut`.
//!
//! Only failure reports use `access`, `act_on`, `caller`, `change`, `closed`, `detail`,
//! `enter`, `final_view`, `forward`, `leads`, `leave`, `failure`, `panic`, `rejected`,
//! `rendezvous`, `shard`, `spawn`, `stopping` and `wrote`, so the file leaves them out. Where the
//! steps end, each readable server has a `state`, even without a change. `call` and `return` have no
//! `text` in the file, because `request` and `response` repeat it.
//!
//! # Events of a solution
//!
//! The reference solutions record the following kinds, and the framework records all others. Your
//! own code can declare these too, and record them with `labrt::trace::event`. Raft's tests record
//! `apply` for you.
//!
//! | kind | fields | what happens |
//! |---|---|---|
//! | `role` | `term`, `role`, `vote` | A server enters a term, changes its role or votes. `vote` is null until the server votes in that term. |
//! | `start` | `index`, `term` | A leader takes a command. |
//! | `append` | `to`, `prev`, `first`, `last`, `commit` | A leader sends AppendEntries with the entries `first` to `last`, or without entries if `last` is `prev`. |
//! | `save` | `first`, `last`, `term` | A server puts new entries of one term on stable storage. |
//! | `commit` | `index`, `term` | The commit index rises to `index`. `term` is the term of the entry at that index. |
//! | `apply` | `index`, `term` | The service applies a command. |
//! | `restore` | `index` | The service restores a snapshot of another server. |
//! | `snapshot` | `index`, `term`, `bytes` | The service hands Raft a snapshot. |
//! | `send_snapshot` | `to`, `index`, `term`, `bytes` | A leader sends InstallSnapshot to a peer. |
//! | `install` | `index`, `term`, `bytes` | A server puts the leader's snapshot on stable storage. |
//! | `lock` | `coordinator`, `number` | A server locks keys for an attempt to execute a transaction. `text` has the attempt and the keys. |
//! | `unlock` | `coordinator`, `number` | A server releases the locks of an attempt. |
//! | `phase` | `coordinator`, `number` | A server executes a step of two-phase commit. `text` has the attempt and the step. |
//! | `job` | `worker`, `step` | A step of a MapReduce job. `worker` is null if the step concerns the whole job. `text` has the task. |
//!
//! # Truncated traces
//!
//! If the beginning of a trace was cut off, its first line has the kind `cut` and the time 0. An
//! [`Outline`] of the earlier events follows, except in older traces. It ends at the time `until`,
//! and lacks the topics in the string `missing`. A `cut` in the last line marks a missing end.

mod calls;
mod outline;

use std::io::{self, BufRead};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use calls::{Call, Calls, End, Stage};
pub use outline::Outline;

/// The bit for the clients in the server bitmasks of fault events.
pub const CLIENTS_BIT: usize = 47;

/// An event of a run; the [module](self) describes the kinds of events. A program that writes
/// events chooses its own type `F` for their fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Event<F = Map<String, Value>> {
    /// Virtual time in nanoseconds.
    pub t: u64,
    /// The number of the thread.
    pub thread: u64,
    /// The name of the thread; empty if it has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The server that the thread works for.
    pub server: Option<u64>,
    /// The kind of event.
    pub kind: String,
    /// The fields of this kind of event.
    #[serde(flatten)]
    pub fields: F,
    /// The line of code; empty if it is unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub site: String,
}

impl<F: Serialize> Event<F> {
    /// Returns the line of the trace, with its line end.
    ///
    /// # Panics
    ///
    /// If the fields do not serialize to a JSON object.
    pub fn line(&self) -> String {
        // With a plain `Vec`, the tester would get the unoptimised serializer of the timeline.
        let mut line = std::io::Cursor::new(Vec::new());
        serde_json::to_writer(&mut line, self).expect("the fields are a JSON object");
        String::from_utf8(line.into_inner()).expect("JSON is UTF-8") + "\n"
    }
}

impl Event {
    /// Returns the number in a field.
    pub fn number(&self, field: &str) -> Option<u64> {
        self.fields.get(field)?.as_u64()
    }

    /// Returns the text in a field.
    pub fn text(&self, field: &str) -> Option<&str> {
        self.fields.get(field)?.as_str()
    }
}

/// Returns the events of a trace whose kinds `wanted` accepts. Skips malformed lines, because a
/// killed process may leave its last line incomplete.
pub fn events(
    trace: impl BufRead,
    wanted: impl Fn(&str) -> bool,
) -> impl Iterator<Item = io::Result<Event>> {
    trace.split(b'\n').filter_map(move |line| match line {
        Ok(line) => {
            // Check only the kind first, so that most lines need not be parsed.
            let line = std::str::from_utf8(&line).ok();
            let line = line.filter(|line| kind_of(line).is_some_and(&wanted))?;
            serde_json::from_str(line).ok().map(Ok)
        }
        Err(error) => Some(Err(error)),
    })
}

/// Returns the kind of event in a line, without parsing the rest of the line.
pub fn kind_of(line: &str) -> Option<&str> {
    // In a text, JSON escapes the quotes, so this is the field.
    let (_, rest) = line.split_once("\"kind\":\"")?;
    rest.split('"').next()
}

/// Returns the time of the event in a line, without parsing the rest of the line.
pub fn time_of(line: &str) -> Option<u64> {
    line.strip_prefix("{\"t\":")?.split(',').next()?.trim().parse().ok()
}
