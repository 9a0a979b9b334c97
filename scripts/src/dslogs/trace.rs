//! Extracts replication steps and injected faults from a bundle's trace (see [`record::trace`]).

use std::io::{self, BufRead};

use super::event::Event;
use super::step::{Step, StepKind};

/// The kinds of events that the test causes. The chart shows them between the steps.
const FAULT_KINDS: [&str; 4] = ["boot", "crash", "connect", "disconnect"];

/// Returns the steps and the actions of the test in a trace, each with its time in
/// nanoseconds.
pub(crate) fn read(trace: impl BufRead) -> impl Iterator<Item = io::Result<(u64, Event)>> {
    let is_shown = |kind: &str| StepKind::from_event(kind).is_some() || FAULT_KINDS.contains(&kind);
    record::trace::events(trace, is_shown)
        .filter_map(|event| event.map(|event| Some((event.t, convert_event(&event)?))).transpose())
}

/// Converts a trace event. Returns `None` for a message without entries.
fn convert_event(event: &record::trace::Event) -> Option<Event> {
    let server = |field| event.number(field).map(|server| server as usize);
    let Some(kind) = StepKind::from_event(&event.kind) else {
        return Some(Event::TestAction(format!("S{} {}", server("peer")?, event.kind)));
    };
    let entry = |field| event.number(field).or_else(|| event.number("index"));
    let (first, last) = (entry("first")?, entry("last")?);
    let (term, to) = (event.number("term"), server("to"));
    let step = Step { server: event.server? as usize, kind, first, last, term, to };
    (first <= last).then_some(Event::Step(step))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(kind: &str, rest: &str) -> Option<Event> {
        let line = format!(
            r#"{{"t":1500,"thread":3,"name":"S1 \"x\"","server":1,"kind":"{kind}"{rest},"site":"a"}}"#
        );
        first_event(&line).map(|(time, event)| {
            assert_eq!(time, 1500);
            event
        })
    }

    fn first_event(trace: &str) -> Option<(u64, Event)> {
        read(trace.as_bytes()).next().transpose().expect("the trace is in memory")
    }

    #[test]
    fn steps_and_faults_are_parsed() {
        let step =
            Step { server: 1, kind: StepKind::Send, first: 5, last: 7, term: None, to: Some(2) };
        let rest = r#","to":2,"prev":4,"first":5,"last":7,"commit":3"#;
        assert_eq!(parse("append", rest), Some(Event::Step(step)));
        let step =
            Step { server: 1, kind: StepKind::Apply, first: 7, last: 7, term: Some(3), to: None };
        assert_eq!(parse("apply", r#","index":7,"term":3"#), Some(Event::Step(step)));
        assert_eq!(parse("crash", r#","peer":2"#), Some(Event::TestAction("S2 crash".to_owned())));
    }

    /// `scripts/tests/dslogs/events.rs` checks the table in `record::trace` against the solutions.
    #[test]
    fn the_document_lists_all_kinds_and_fields_used() {
        let document = include_str!("../../../kit/record/src/trace.rs");
        let has = |kind: &str, names: &[&str]| {
            let row = document.lines().find(|line| line.contains(&format!("! | `{kind}` |")));
            let fields = row.and_then(|row| row.split('|').nth(2)).unwrap_or_default();
            names.iter().all(|name| fields.contains(&format!("`{name}`")))
        };
        for kind in StepKind::trace_event_kinds() {
            assert!(has(kind, &["index"]) || has(kind, &["first", "last"]), "{kind}");
        }
        assert!(has("append", &["to"]));
        let declarations = include_str!("../../../kit/tester-core/src/cluster/events.rs");
        for kind in FAULT_KINDS {
            assert!(declarations.contains(&format!("= \"{kind}\" {{ peer: ")), "{kind}");
        }
    }

    #[test]
    fn other_lines_are_skipped() {
        assert_eq!(parse("append", r#","to":2,"prev":4,"first":5,"last":4,"commit":3"#), None);
        assert_eq!(parse("send", r#","end":2,"to":null"#), None);
        assert_eq!(parse("of next year", ""), None);
        assert_eq!(first_event(r#"{"t":1500,"thread":3,"server":1,"kind":"start","ind"#), None);
        assert_eq!(first_event("no json"), None);
    }
}
