//! Reads and writes the events in a failure bundle's `trace.jsonl`.

mod calls;
mod outline;

use std::io::{self, BufRead};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use calls::{Call, Calls, End, Stage};
pub use outline::Outline;

/// The bit for the clients in the server bitmasks of fault events.
pub const CLIENTS_BIT: usize = 47;

/// An event of a run; `docs/bundle.md` lists the kinds of events. A program that writes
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
