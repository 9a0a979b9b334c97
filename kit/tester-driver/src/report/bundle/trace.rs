//! Writes a failed run's trace file: one line of JSON for each event, sorted by time.

use std::io;
use std::path::Path;

use labrt::trace::{EventContext, Origin, Value};
use record::trace::{Outline, kind_of, time_of};
use serde::ser::{Serialize, SerializeMap, Serializer};

use super::tail::Tail;

/// The size limit for the part of a trace that has all events.
const MAX_TAIL_BYTES: usize = 20 << 20;

const MAX_MESSAGE_CHARS: usize = 400;

/// The events of a simulation: all of the last ones, and an outline of the others.
pub(super) struct TraceFile {
    tail: Tail,
    outline: Outline,
    outline_lines: Tail,
    /// The time of the latest event that was not offered to `tail`.
    last_skipped_nanos: Option<u64>,
}

impl TraceFile {
    /// Creates an empty trace, with temporary files in `folder`. `until` is the [`Tail`] cutoff.
    pub(super) fn new(folder: &Path, until: u64) -> io::Result<Self> {
        Ok(TraceFile {
            tail: Tail::new(folder.join("last"), MAX_TAIL_BYTES, until)?,
            outline: Outline::default(),
            outline_lines: Tail::new(folder.join("outline"), usize::MAX, u64::MAX)?,
            last_skipped_nanos: None,
        })
    }

    /// Adds an event; an early one only to the outline. Skips the scheduler's own choices, because
    /// there are many of them and they mean little without the rest of the simulator's state.
    pub(super) fn add(&mut self, moment: &EventContext<'_>, is_early: bool) {
        let kind = moment.event.kind.name();
        let t = moment.event.nanos;
        if moment.origin == Origin::Schedule || self.tail.has_ended() {
            return;
        }
        if is_early {
            self.last_skipped_nanos = Some(t);
        }
        if (is_early && !self.outline.has(kind, u64::MAX)) || is_summary_only(kind) {
            return;
        }
        let line = json_line(moment);
        if self.outline.add(kind, t, line.len()) {
            self.outline_lines.add(t, line.as_bytes());
        }
        if !is_early {
            self.tail.add(t, line.as_bytes());
        }
    }

    pub(super) fn finish(&mut self) -> io::Result<String> {
        let tail = self.tail.finish()?;
        let dropped = tail.lacks_beginning.then(|| time_of(&tail.lines).unwrap_or_default());
        let mut text = match dropped.or(self.last_skipped_nanos) {
            Some(t) => self.prepend_outline(&tail.lines, t + 1)?,
            None => tail.lines,
        };
        text.extend(tail.truncated_at.map(|t| omission_marker(t, "")));
        Ok(text)
    }

    /// Returns the outline before the time `until`, and the `tail` lines from then on.
    fn prepend_outline(&mut self, tail: &str, until: u64) -> io::Result<String> {
        let missing = self.outline.missing(until).join(" ");
        let mut text = omission_marker(0, &format!(r#","until":{until},"missing":"{missing}""#));
        for line in self.outline_lines.finish()?.lines.split_inclusive('\n') {
            let kind = kind_of(line).unwrap_or_default();
            if time_of(line) < Some(until) && self.outline.has(kind, until) {
                text += line;
            }
        }
        text.extend(tail.split_inclusive('\n').skip_while(|line| time_of(line) < Some(until)));
        Ok(text)
    }
}

fn is_summary_only(kind: &str) -> bool {
    story::Steps::OWN_EVENTS.contains(&kind)
        || matches!(
            kind,
            "access"
                | "act_on"
                | "caller"
                | "closed"
                | "detail"
                | "final_view"
                | "forward"
                | "enter"
                | "leave"
                | "rejected"
                | "rendezvous"
                | "shard"
                | "client"
                | "stopping"
        )
}

fn omission_marker(t: u64, fields: &str) -> String {
    format!(r#"{{"t":{t},"thread":0,"server":null,"kind":"cut"{fields}}}"#) + "\n"
}

fn json_line(moment: &EventContext<'_>) -> String {
    let kind = moment.event.kind.name();
    let text = moment.text.filter(|_| !matches!(kind, "call" | "return"));
    let limit = if kind == "state" { usize::MAX } else { MAX_MESSAGE_CHARS };
    let cut = text.and_then(|text| Some(&text[..text.char_indices().nth(limit)?.0]));
    let cut = cut.map(|begin| format!("{begin}..."));
    let fields = Fields(moment.event, cut.as_deref().or(text));
    let event = moment.event;
    record::trace::Event {
        t: event.nanos,
        thread: event.thread.into(),
        name: moment.name.to_owned(),
        server: moment.server.map(|server| server as u64),
        kind: kind.to_owned(),
        fields,
        site: event.site.map_or_default(labrt::file_and_line),
    }
    .line()
}

fn to_json(value: Value) -> serde_json::Value {
    match value {
        Value::Number(number) => number.into(),
        Value::None => serde_json::Value::Null,
        Value::Flag(flag) => flag.into(),
        Value::Word(word) => word.into(),
    }
}

/// The fields of an event in the order of their declaration, and then its text.
struct Fields<'a>(&'a labrt::trace::Event, Option<&'a str>);

impl Serialize for Fields<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        for (name, value) in self.0.fields() {
            map.serialize_entry(name, &to_json(value))?;
        }
        if let Some(text) = self.1 {
            map.serialize_entry("text", text)?;
        }
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrt::trace::{Declared, Encoding, Event, Traced};

    #[derive(Clone, Copy)]
    enum Colour {
        Red,
        Blue,
    }

    impl Traced for Colour {
        const FORM: Encoding = Encoding::Word(&["red", "blue"]);

        fn number(self) -> u64 {
            self as u64
        }
    }

    labrt::trace_events! {
        /// A car is painted.
        Paint = "paint" { car: u64, coats: usize, colour: Colour, by: Option<usize>, dry: bool }

        /// An event without fields.
        Rest = "rest" {}
    }

    fn line<E: Declared>(event: E, name: &str, server: Option<usize>) -> String {
        let numbers = event.numbers();
        let event = Event { nanos: 81, thread: 12, kind: E::KIND, numbers, site: None };
        let moment =
            EventContext { event: &event, origin: Origin::Event, name, server, text: None };
        json_line(&moment).trim_end().to_owned()
    }

    #[test]
    fn line_is_json_with_the_fields_of_its_kind() {
        let paint = Paint { car: 0, coats: 3, colour: Colour::Red, by: None, dry: false };
        let expected = concat!(
            r#"{"t":81,"thread":12,"name":"S1 \"x\"","server":1,"kind":"paint","#,
            r#""car":0,"coats":3,"colour":"red","by":null,"dry":false}"#
        );
        assert_eq!(line(paint, "S1 \"x\"", Some(1)), expected);
        let paint = Paint { car: 4, coats: 0, colour: Colour::Blue, by: Some(0), dry: true };
        let expected = concat!(
            r#"{"t":81,"thread":12,"server":null,"kind":"paint","#,
            r#""car":4,"coats":0,"colour":"blue","by":0,"dry":true}"#
        );
        assert_eq!(line(paint, "", None), expected);
        let expected = r#"{"t":81,"thread":12,"server":null,"kind":"rest"}"#;
        assert_eq!(line(Rest {}, "", None), expected);
    }
}
