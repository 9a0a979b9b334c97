//! The calls and the other events of a trace.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use timeline::Event;

/// Kinds of events that the formats leave out: the wiring of the network, timers, and
/// details of calls that [`Call`] has.
const LEFT_OUT: [&str; 10] = [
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

/// A part of a run.
#[derive(Debug, Default)]
pub(crate) struct Excerpt {
    /// The steps in the order of time.
    pub(crate) steps: Vec<Moment>,
    /// The calls by their numbers.
    pub(crate) calls: BTreeMap<u64, Call>,
}

/// Something that happens at one moment, in a server, a client or the test.
#[derive(Debug)]
pub(crate) struct Moment {
    /// The time in nanoseconds.
    pub(crate) t: u64,
    /// Where it happens: `S1` for a server, otherwise the name of a thread.
    pub(crate) host: String,
    /// What happens.
    pub(crate) what: What,
}

/// What happens in a step.
#[derive(Debug)]
pub(crate) enum What {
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

/// A call of a server or a client.
#[derive(Debug, Default)]
pub(crate) struct Call {
    /// The host of the caller.
    pub(crate) from: String,
    /// The called server, if there is a route.
    pub(crate) to: Option<String>,
    /// The method, such as `Raft.RequestVote`.
    pub(crate) method: String,
    /// The arguments.
    pub(crate) request: String,
    /// The content of the reply.
    pub(crate) reply: String,
    /// When the request was sent, in nanoseconds.
    pub(crate) sent: u64,
    /// When the request arrived, and when the reply left; without a reply, the last event
    /// of the thread that handles the request.
    pub(crate) handled: Option<[u64; 2]>,
    /// When and how the call ended at its caller.
    pub(crate) end: Option<(u64, &'static str)>,
}

impl Call {
    /// The method, or `call` if the trace does not have it. Viewers need a name.
    pub(crate) fn name(&self) -> &str {
        if self.method.is_empty() { "call" } else { &self.method }
    }

    /// The time of the end, or the latest known time of an unfinished call.
    pub(crate) fn last(&self) -> u64 {
        let handled = self.handled.map(|[_, last]| last);
        self.end.map(|(t, _)| t).or(handled).unwrap_or(self.sent)
    }

    /// How the call ended.
    pub(crate) fn outcome(&self) -> &'static str {
        self.end.map_or("unfinished", |(_, outcome)| outcome)
    }
}

impl Excerpt {
    /// Reads the events that `wanted` accepts.
    pub(crate) fn read(trace: impl BufRead, wanted: impl Fn(u64) -> bool) -> io::Result<Excerpt> {
        let mut run = Excerpt::default();
        // The calls that threads handle.
        let mut handlers = BTreeMap::new();
        for event in timeline::events(trace, |kind| !LEFT_OUT.contains(&kind)) {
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
                call.handled.get_or_insert([event.t; 2])[1] = event.t;
            }
            run.add(&event);
        }
        Ok(run)
    }

    fn add(&mut self, event: &Event) {
        let (t, host) = (event.t, host(event));
        let number = event.number("call").unwrap_or_default();
        if event.kind == "send" {
            let to = event.number("to").map(|to| format!("S{to}"));
            let call = Call { from: host.clone(), to, sent: t, ..Call::default() };
            self.calls.insert(number, call);
            self.steps.push(Moment { t, host, what: What::Send(number) });
            return;
        }
        let call = self.calls.get_mut(&number);
        let text = || event.fields.get("text").and_then(|text| text.as_str()).unwrap_or_default();
        let what = match event.kind.as_str() {
            "request" => {
                if let Some(call) = call {
                    let (method, request) = text().split_once(' ').unwrap_or((text(), ""));
                    (call.method, call.request) = (method.to_owned(), request.to_owned());
                }
                return;
            }
            "response" => {
                let Some(call) = call else { return };
                call.reply = text().to_owned();
                // Older bundles have the content only after the reply has arrived.
                if call.outcome() == "answered" {
                    return;
                }
                What::Reply(number)
            }
            // A call that was sent before the wanted part has no sender.
            "deliver" if call.is_none() => return,
            "deliver" => What::Deliver(number),
            kind => match (outcome(kind), call) {
                (Some(outcome), Some(call)) => {
                    call.end = Some((t, outcome));
                    What::End(number)
                }
                (Some(_), None) => return,
                (None, _) => What::Other(describe(event)),
            },
        };
        self.steps.push(Moment { t, host, what });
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

/// Returns how a call ends with this kind of event.
fn outcome(kind: &str) -> Option<&'static str> {
    Some(match kind {
        "reply" => "answered",
        "drop_request" => "request lost",
        "drop_reply" => "reply lost",
        "give_up" => "no reply in time",
        "dead" => "server died",
        "unreachable" => "no server reachable",
        _ => return None,
    })
}

fn describe(event: &Event) -> String {
    let fields = event.fields.iter().map(|(name, value)| format!(" {name}={value}"));
    event.kind.clone() + &fields.collect::<String>().replace('"', "")
}
