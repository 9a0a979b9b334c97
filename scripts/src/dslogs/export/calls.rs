//! Extracts the RPCs and other events from a trace, for all export formats.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use record::trace::{self, Calls, End, Event, Stage};

/// Kinds of events that the formats leave out: the wiring of the network, timers, and
/// details of calls that [`Call`] has.
const SKIPPED_KINDS: [&str; 10] = [
    "timer",
    "cut",
    "make_end",
    "fault_connect",
    "fault_enable",
    "fault_delete_end",
    "fault_add_server",
    "fault_delete_server",
    "append",
    "cleanup",
];

/// The part of a trace that is exported.
#[derive(Debug, Default)]
pub(crate) struct SubTrace {
    /// In chronological order.
    pub(crate) steps: Vec<Step>,
    /// The calls by their numbers.
    pub(crate) calls: BTreeMap<u64, Call>,
}

/// An event in a server, a client or the test.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) nanos: u64,
    /// Where it happens: `S1` for a server, otherwise the name of a thread.
    pub(crate) host: String,
    pub(crate) kind: StepKind,
}

/// What happens in a step.
#[derive(Debug)]
pub(crate) enum StepKind {
    /// The host sends the request of this call.
    Send(u64),
    /// The request of this call arrives.
    Deliver(u64),
    /// The handler of this call returns, and the reply leaves.
    Reply(u64),
    /// The call ends at its caller.
    End(u64),
    /// Any other event: its kind, followed by its fields.
    Other(String),
}

/// A call, with the names of its hosts.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) recorded: trace::Call,
    /// The host of the caller.
    pub(crate) from: String,
    /// The called server, if there is a route.
    pub(crate) to: Option<String>,
    /// When the request arrived, and when the reply left; without a reply, the last event
    /// of the thread that handles the request.
    pub(crate) handler_times: Option<[u64; 2]>,
}

impl Call {
    /// The method, or `call` if the trace does not have it. Viewers need a name.
    pub(crate) fn name(&self) -> &str {
        if self.recorded.method.is_empty() { "call" } else { &self.recorded.method }
    }

    /// Returns the send time and the end time, or the last known time of an unfinished call.
    pub(crate) fn time_span(&self) -> [u64; 2] {
        let handler_times = self.handler_times.map(|[_, last]| last);
        [self.recorded.sent, self.recorded.ended.or(handler_times).unwrap_or(self.recorded.sent)]
    }

    /// How the call ended.
    pub(crate) fn outcome(&self) -> &'static str {
        self.recorded.end.map_or("unfinished", End::text)
    }
}

impl SubTrace {
    /// Reads the events that `wanted` accepts.
    pub(crate) fn read(trace: impl BufRead, wanted: impl Fn(u64) -> bool) -> io::Result<SubTrace> {
        let mut run = SubTrace::default();
        let mut calls = Calls::default();
        // Maps each handler thread to its call.
        let mut handlers = BTreeMap::new();
        // For each step of a call: its index, and that of the call.
        let mut steps_of_calls = Vec::new();
        for event in trace::events(trace, |kind| !SKIPPED_KINDS.contains(&kind)) {
            let event = event?;
            if !wanted(event.t) {
                continue;
            }
            if event.kind == "deliver" {
                handlers.insert(event.thread, event.number("call"));
            }
            if let Some(Some(call)) = handlers.get(&event.thread)
                && let Some(call) = run.calls.get_mut(call)
            {
                call.handler_times.get_or_insert([event.t; 2])[1] = event.t;
            }
            let kind = match calls.add(&event) {
                Some((index, stage)) => {
                    let kind = run.update(&calls.all()[index], stage, &event);
                    steps_of_calls.extend(kind.is_some().then_some((run.steps.len(), index)));
                    kind
                }
                // Skip a call that was sent before the exported range: its sender is unknown.
                None if Calls::knows(&event.kind) => None,
                None => Some(StepKind::Other(describe(&event))),
            };
            run.steps.extend(kind.map(|kind| Step { nanos: event.t, host: host(&event), kind }));
        }
        // A fault may delay a request before the network has it, or a reply afterwards.
        for (step, call) in steps_of_calls {
            let step = &mut run.steps[step];
            let call = &calls.all()[call];
            match step.kind {
                StepKind::Send(_) => step.nanos = call.sent,
                StepKind::End(_) => step.nanos = call.ended.unwrap_or(step.nanos),
                _ => {}
            }
        }
        run.steps.sort_by_key(|step| step.nanos);
        Ok(run)
    }

    /// Updates a call after one of its events. Returns the step to export, if any.
    fn update(&mut self, recorded: &trace::Call, stage: Stage, event: &Event) -> Option<StepKind> {
        let number = recorded.number;
        if stage == Stage::Sent {
            let to = recorded.to.map(|to| format!("S{to}"));
            let call =
                Call { recorded: recorded.clone(), from: host(event), to, handler_times: None };
            self.calls.insert(number, call);
            return Some(StepKind::Send(number));
        }
        self.calls.get_mut(&number)?.recorded.clone_from(recorded);
        match stage {
            Stage::Delivered => Some(StepKind::Deliver(number)),
            Stage::Answered => Some(StepKind::Reply(number)),
            Stage::Ended => Some(StepKind::End(number)),
            _ => None,
        }
    }
}

/// Returns the host of an event. The name has no spaces, because ShiViz allows none.
fn host(event: &Event) -> String {
    match (event.server.or(event.number("peer")), event.name.as_str()) {
        (Some(server), _) => format!("S{server}"),
        (None, "") => format!("thread-{}", event.thread),
        (None, name) => name.replace(char::is_whitespace, "-"),
    }
}

fn describe(event: &Event) -> String {
    let fields = event.fields.iter().map(|(name, value)| format!(" {name}={value}"));
    event.kind.clone() + &fields.collect::<String>().replace('"', "")
}
