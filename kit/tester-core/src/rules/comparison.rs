//! Compares the replay of a failure with a lab's usual algorithm, such as Raft's Figure 2.
//!
//! A rule must hold for every safe design, so it is broken long after the mistake, or never. A
//! comparison expects the usual design, and finds the first step that differs. That step may be
//! harmless, so it fails no test: the report of a failure only shows it.

use std::any::Any;

use labrt::steps::ActionKind;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};
pub use serde_json::Value as Json;

use super::step::{Blame, Violation};
use super::{Request, Rules, Servers, Step};
use crate::run::handbook;

/// A long message keeps this many characters at each end, so that the block fits on a screen.
const HEAD_TAIL_CHARS: usize = 50;

/// Compares an observation of the server with this index.
pub(super) type Compare<V> = Box<
    dyn FnMut(usize, Observation<'_, V>, &Servers<'_, V>) -> Result<(), Difference> + Send + Sync,
>;

/// What has happened on a server. Each `u32` is the number of a thread. The step for a
/// [forwarded](labrt::forwarding) message has that of the thread that has forwarded it.
#[derive(Debug)]
pub enum Observation<'a, V> {
    /// A start, or a step that may have changed nothing. If it [follows a gap](Step::follows_gap),
    /// it may include the changes of other threads.
    Step(u32, Step<V>),
    /// A handler gets a request.
    Request(u32, Request),
    /// A handler returns this reply.
    Reply(u32, Json),
    /// A call returns the reply of a peer.
    #[expect(missing_docs, reason = "the variant explains its fields")]
    Answer { thread: u32, peer: usize, request: Request, reply: Json },
    /// The argument of [`note_for_comparison`](crate::run::context::RunState::note_for_comparison).
    Note(&'a dyn Any),
}

/// A step that differs from the usual algorithm.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Difference {
    /// The server that made the step.
    pub server: usize,
    /// The time of the step.
    pub time: Duration,
    /// Whether it shows that the view lags behind the server. No verdict on the views is safe then.
    pub is_view_stale: bool,
    text: String,
    /// Further lines of the report.
    facts: Vec<String>,
    wanted: Option<Box<Candidates>>,
}

/// The source lines that a report lists as candidates.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Wanted {
    /// The lines that write one of these fields of the view.
    Writers(Vec<String>),
    /// The lines that fill a field of the message that has exactly these fields.
    #[expect(missing_docs, reason = "the variant explains its fields")]
    Fillers { field: String, fields: Vec<String> },
    /// The first line of this function.
    Function(String),
}

/// Where a search for source lines begins.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SearchStart {
    /// The line of a lock or a call.
    pub line: String,
    /// The message of the step under that lock, if it has come through a channel.
    pub message: Option<ForwardedMessage>,
}

/// A request or a reply that an event loop has got through a channel.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForwardedMessage {
    /// Its type, as the compiler names it.
    pub type_name: String,
    /// The source line of the call.
    pub call: String,
    /// Whether it is the reply of that call.
    pub is_reply: bool,
}

impl From<String> for SearchStart {
    fn from(line: String) -> Self {
        SearchStart { line, message: None }
    }
}

/// The wanted lines, and where their search begins. Only a report searches, because parsing the
/// sources takes as long as a short run.
pub type Candidates = (SearchStart, Wanted);

/// The result of a run's comparison.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Compared {
    /// What the steps are compared with. `None` if the lab has no comparison.
    pub reference: Option<String>,
    /// The number of observations that were compared.
    pub observations: u64,
    /// The earliest difference.
    pub first: Option<Difference>,
}

impl<V, M> Rules<V, M> {
    /// Sets the comparison with a `reference`, such as "Figure 2". Only a replay calls `compare`,
    /// until it returns a difference or the checks of the rules end. It sees a step before the rules.
    pub fn compare(
        self,
        reference: &'static str,
        compare: impl FnMut(usize, Observation<'_, V>, &Servers<'_, V>) -> Result<(), Difference>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let compare = labrt::trace::is_recorded().then(|| Box::new(compare) as Compare<V>);
        Rules { compare, reference: Some(reference), ..self }
    }
}

impl<V> Observation<'_, V> {
    /// Describes the message that the calling thread has just received or sent, if it is between
    /// two servers. `first_id` is the id of server 0.
    pub(super) fn of_message(thread: u32, what: ActionKind, first_id: usize) -> Option<Self> {
        let parse = |reply: labrpc::Payload| reply.content()?.parse().ok();
        Some(match what {
            ActionKind::GetRequest => {
                Self::Request(thread, Request::new(&labrpc::handled_request()?, first_id, None)?)
            }
            ActionKind::Reply => {
                Self::Reply(thread, parse(labrpc::sent_reply()?).unwrap_or_default())
            }
            _ => {
                let (peer, request, reply) = labrpc::take_answered_call()?;
                Self::Answer {
                    thread,
                    peer: peer.checked_sub(first_id)?,
                    request: Request::new(&request, first_id, None)?,
                    reply: parse(reply).unwrap_or_default(),
                }
            }
        })
    }
}

impl Difference {
    /// Says what a server has done at a time. The text follows the server's name.
    pub fn new(server: usize, time: Duration, text: String) -> Self {
        Difference { server, time, is_view_stale: false, text, facts: Vec::new(), wanted: None }
    }

    /// Like [`new`](Self::new), for something that a server has done before its view has shown it.
    pub fn stale_view(server: usize, time: Duration, text: String) -> Self {
        Difference { is_view_stale: true, ..Self::new(server, time, text) }
    }

    /// Cites a rule such as `raft-2a:4`, if there is one.
    #[must_use]
    pub fn citing(mut self, rule: Option<&str>) -> Self {
        if let Some(rule) = rule.and_then(handbook::parse_rule) {
            self.text += &format!(" (rule {} of {}.md)", rule.number, rule.chapter);
        }
        self
    }

    /// Adds a source line after a label, such as "sent at".
    #[must_use]
    pub fn at(mut self, label: &str, line: Option<String>) -> Self {
        self.facts.extend(line.map(|line| format!("{label} {line}")));
        self
    }

    /// Adds the request and the reply of the handler that has just returned on this thread.
    #[must_use]
    pub fn with_messages(mut self) -> Self {
        let [request, reply] = [labrpc::handled_request(), labrpc::sent_reply()].map(|payload| {
            let json = payload.as_ref().and_then(labrpc::Payload::content).unwrap_or_default();
            record::debug::without_middle(&story::message(json), HEAD_TAIL_CHARS)
        });
        self.facts.push(format!("{request} ⇒ {reply}"));
        self
    }

    /// Adds candidates from the crate of `start`. Writers must be reachable from it.
    #[must_use]
    pub fn with_candidates(self, start: Option<impl Into<SearchStart>>, wanted: Wanted) -> Self {
        Difference { wanted: start.map(|start| Box::new((start.into(), wanted))), ..self }
    }

    /// Returns the sentence, and then the further facts.
    pub fn lines(&self) -> Vec<String> {
        let seconds = self.time.as_secs_f64();
        let mut lines = vec![format!("at {seconds:.3} s, S{} {}", self.server, self.text)];
        lines.extend_from_slice(&self.facts);
        lines
    }

    /// Returns the source lines that may have caused the difference.
    pub fn candidates(&self) -> Option<&Candidates> {
        self.wanted.as_deref()
    }
}

impl Compared {
    /// Adds the result for an observation, if there was one. Returns whether to go on.
    pub(super) fn add(&mut self, result: Option<Result<(), Difference>>, first_id: usize) -> bool {
        self.observations += u64::from(result.is_some());
        if let Some(Err(difference)) = result {
            let server = first_id + difference.server;
            self.first.get_or_insert(Difference { server, ..difference });
        }
        self.first.is_none()
    }
}

/// Returns the writers of a violation's field, unless its step is only a symptom.
pub(super) fn candidates_of(broken: &Violation) -> Option<Candidates> {
    let field =
        broken.field.filter(|_| !matches!(broken.blame, Blame::RuleOnly | Blame::Unknown))?;
    Some((broken.origin.search_start()?, Wanted::Writers(vec![field.to_owned()])))
}
