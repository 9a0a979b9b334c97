//! Collects the events of one replicated log entry from a debug log and a bundle's trace.
//!
//! The trace has exact times, but only the steps that the code of the servers records. A
//! student's Raft may record none of them and describe its steps only in the log. So a
//! kind of step comes from the trace if the trace has it, and otherwise from the log.

use std::collections::BTreeSet;
use std::io::{self, BufRead};

use super::event::{Event, Mention};
use super::groups::Groups;
use super::input::Input;
use super::line::{DebugLine, Line};
use super::step::{self, Step, StepKind};
use super::trace;

/// The events of a run, each with its time in microseconds.
#[derive(Debug, Default)]
pub(crate) struct EventCollector {
    events: Vec<(u64, Event)>,
    traced_kinds: BTreeSet<StepKind>,
    /// Whether there is a trace. It has all actions of the test.
    has_trace: bool,
}

impl EventCollector {
    /// Reads the steps of servers and the actions of the test from a bundle's trace.
    pub(crate) fn read_trace(&mut self, trace: impl BufRead) -> io::Result<()> {
        self.has_trace = true;
        for event in trace::read(trace) {
            let (nanos, event) = event?;
            if let Event::Step(step) = &event {
                self.traced_kinds.insert(step.kind);
            }
            self.events.push((nanos / 1000, event));
        }
        Ok(())
    }

    /// Reads the events that the trace lacks from the debug log, and adds its servers to the
    /// groups. Returns the log's seed lines.
    pub(crate) fn read_log(&mut self, mut log: Input, groups: &mut Groups) -> io::Result<Vec<u8>> {
        let (mut text, mut seeds) = (Vec::new(), Vec::new());
        while log.read_line(&mut text)? {
            match Line::parse(&cli::undecorated(&text)) {
                Line::Debug(line) => self.read_line(&line, groups),
                Line::Seed(line) => seeds.extend_from_slice(line),
                Line::Other(_) => {}
            }
        }
        Ok(seeds)
    }

    fn read_line(&mut self, line: &DebugLine<'_>, groups: &mut Groups) {
        let event = if line.topic.is_test() {
            groups.read_boot_line(line.message);
            let action = || Event::TestAction(String::from_utf8_lossy(line.message).into_owned());
            (!self.has_trace).then(action)
        } else {
            line.peer.into_iter().for_each(|peer| groups.add_server(peer));
            match Step::parse(line.message) {
                Some(step) => {
                    (!self.traced_kinds.contains(&step.kind)).then_some(Event::Step(step))
                }
                None => parse_mention(line, groups.index()).map(Event::Mention),
            }
        };
        self.events.extend(event.map(|event| (line.time.as_micros(), event)));
    }

    /// Adds the events to the groups in chronological order.
    pub(crate) fn add_to(mut self, groups: &mut Groups) {
        self.events.sort_by_key(|(time, _)| *time);
        for (time, event) in self.events {
            match event {
                Event::Step(step) => groups.add_step(time, step),
                Event::Mention(mention) => groups.add_mention(time, mention),
                Event::TestAction(text) => groups.add_action(time, text),
            }
        }
    }
}

/// Parses a debug line that mentions the entry. Skips detail topics, because heartbeats
/// keep mentioning the last entry.
fn parse_mention(line: &DebugLine<'_>, index: u64) -> Option<Mention> {
    let text = std::str::from_utf8(line.message).ok()?;
    let is_mention = !line.topic.is_detail() && step::mentions(text, index);
    let (_, text) = text.split_once(' ').filter(|_| is_mention)?;
    Some(Mention { server: line.peer?, topic: line.topic, text: text.to_owned() })
}
