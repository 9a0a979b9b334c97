//! Compares each step in the replay of a failure with Figure 2, to find the first that differs.
//!
//! | module | checks that |
//! |---|---|
//! | `requests` | a request fits one view that its sender has had |
//! | `handlers` | a handler's step and reply are those of `figure2` |
//! | `steps` | so are the steps for a reply, an election and a snapshot, and `state` and `start` agree with the view |
//! | `stale_view` | an event loop publishes its view before it replies or sends |
//! | `majorities` | a server leads and commits only after the replies of a majority, and soon after them |
//!
//! A difference must be true, and a usual design must have none: a harmless one would hide the real
//! one. So a check says nothing if a field's meaning is unclear, or if a step may be hidden.
//!
//! The comparison leaves out:
//!
//! * timers, next indexes, saves and the applier;
//! * very long messages, and fields whose names are unlike the paper's;
//! * a step in which an event loop handles several messages;
//! * whether a server is too slow, once messages or threads have been delayed;
//! * all steps after a broken rule, or after the checks of a long run have ended.

mod figure2;
mod handlers;
mod majorities;
mod message;
mod requests;
mod stale_view;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labrt::clocks;
use labrt::time::{self, Duration};
use tester::rules::comparison::{Difference, Observation};
use tester::rules::{Kind, Request, Servers};
use tester::unstable::{Incident, IncidentKind, Shared};
use tester::{Context, ms};

use super::view::View;
use message::{Message, Rpc, value};
pub(crate) use steps::Note;

type Step = tester::rules::Step<View>;
type Verdict = Result<(), Difference>;

/// A server may act this much later on what it has learned, for example at its next tick.
const MAX_DELAY: Duration = ms(250);

/// A server may ignore a reply that takes longer, because it has sent the request again.
const MAX_ROUND_TRIP: Duration = ms(100);

pub(crate) struct Comparison {
    servers: Vec<Server>,
    fault_log: Arc<Shared<Vec<Incident>>>,
    has_late_replies: bool,
    /// Whether the indexes in messages mean something else than those in the views.
    counts_from_zero: bool,
}

/// What the comparison knows of one server.
#[derive(Default)]
struct Server {
    /// Its starts, and the steps that have changed its view.
    steps: Vec<Step>,
    /// The time of the first view since its latest start.
    started: Duration,
    /// It may have had views that nobody has seen, but only in the terms before this one.
    seen_from_term: u64,
    /// The latest term in the messages that it has received.
    heard_term: u64,
    /// On its own clock: when it has last started, led or heard from a leader.
    leader_contact: Duration,
    /// The line of its latest lock.
    last_line: Option<String>,
    /// The handlers that have not replied, by their threads.
    handlers: BTreeMap<u32, handlers::Handler>,
    /// The replies on which their threads may be about to act.
    answers: BTreeMap<u32, Answer>,
    /// The index in the service's running call of `snapshot`.
    snapshot_call: Option<u64>,
    /// The indexes in all its calls.
    snapshot_indexes: BTreeSet<u64>,
    /// The time of its first request that has omitted a commit, if all later ones have too.
    omits_commit_since: Option<Duration>,
    /// A reply that its next change of the view may explain.
    early_reply: Option<stale_view::EarlyReply>,
    majorities: majorities::Majorities,
}

/// A call that has returned a reply.
struct Answer {
    time: Duration,
    peer: usize,
    call: Request,
    request: Message,
    reply: Message,
}

impl Server {
    fn view(&self) -> Option<&View> {
        Some(self.steps.last()?.after())
    }

    /// Returns the step that has made the view at a time, and all later ones. Returns none if a
    /// restart or a hidden step has come since.
    fn steps_since(&self, time: Duration) -> &[Step] {
        let later = self.steps.partition_point(|step| step.time() <= time);
        if later == 0 || self.steps[later..].iter().any(is_discontinuous) {
            return &[];
        }
        &self.steps[later - 1..]
    }

    /// Notes a message that the server receives. An unknown term may be any.
    fn hear(&mut self, message: &Message) {
        self.heard_term = self.heard_term.max(value(&message.term).unwrap_or(u64::MAX));
    }
}

fn is_discontinuous(step: &Step) -> bool {
    step.kind == Kind::Start || step.follows_gap
}

impl Comparison {
    pub(crate) fn new(context: &Context, servers: usize) -> Self {
        Comparison {
            servers: (0..servers).map(|_| Server::default()).collect(),
            fault_log: context.state().incidents(),
            has_late_replies: false,
            counts_from_zero: false,
        }
    }

    pub(crate) fn observe(
        &mut self,
        me: usize,
        observation: Observation<'_, View>,
        servers: &Servers<'_, View>,
    ) -> Verdict {
        if self.counts_from_zero {
            return Ok(());
        }
        match observation {
            Observation::Step(thread, step) => self.on_step(thread, &step)?,
            Observation::Request(thread, call) => self.on_request(me, thread, call, servers)?,
            Observation::Reply(thread, reply) => {
                if let Some(difference) = self.check_handler(me, thread, &reply)
                    && servers.is_current(me)
                {
                    return Err(difference);
                }
            }
            Observation::Answer { thread, peer, request: call, reply } => {
                let request = Message::of_request(&call);
                let reply = Message::of_reply(&reply);
                self.on_answer(
                    me,
                    thread,
                    Answer { time: time::peek(), peer, call, request, reply },
                );
            }
            Observation::Note(note) => {
                let note = note.downcast_ref().expect("the harness passes only its own notes");
                self.check_note(me, note, servers)?;
            }
        }
        self.check_deadline(me, servers)
    }

    fn on_step(&mut self, thread: u32, step: &Step) -> Verdict {
        let server = &mut self.servers[step.server];
        let after = step.after();
        server.last_line = step.line().or(server.last_line.take());
        if !step.is_save() {
            for handler in server.handlers.values_mut() {
                handler.first_lock.get_or_insert(step.time());
            }
        }
        // No request starts an election, but an event loop may check its timer right after one.
        let is_candidacy = step.change().is_some_and(|(before, after)| {
            after.term > before.term && after.voted_for == Some(step.server)
        });
        let is_forwarded = labrt::forwarding::forwarded().is_some();
        let is_for_timer = is_candidacy && is_forwarded;
        if let Some(handler) = server.handlers.get_mut(&thread).filter(|_| !is_for_timer) {
            handler.add(step);
        }
        server.majorities.note_lock(thread, step);
        if step.kind == Kind::Start || step.before().is_some_and(|before| before.is_leader) {
            server.leader_contact = clocks::peek_of(step.server);
        }
        if step.kind == Kind::Start {
            server.started = step.time();
            server.majorities.restart();
            server.handlers.clear();
            server.snapshot_call = None;
        }
        if is_discontinuous(step) {
            // A crash may undo an election whose requests have left already.
            if let Some(before) = step.before() {
                server.seen_from_term = before.term.max(after.term).saturating_add(2);
            }
            server.steps.push(step.clone());
            server.early_reply = None;
        } else if step.before() != Some(after) {
            server.steps.push(step.clone());
            // A step for a later message explains nothing.
            if let Some(early_reply) = server.early_reply.take()
                && !is_forwarded
            {
                early_reply.check(step)?;
            }
            if !server.handlers.contains_key(&thread)
                && let Some(difference) = self.check_step(thread, step)
            {
                return Err(difference);
            }
            self.check_majority(step)?;
            self.set_deadline(step.server, None, step.search_start());
        }
        Ok(())
    }

    /// Checks a request before its handler runs, because a wrong one may make the handler panic.
    fn on_request(
        &mut self,
        me: usize,
        thread: u32,
        call: Request,
        servers: &Servers<'_, View>,
    ) -> Verdict {
        let request = Message::of_request(&call);
        self.counts_from_zero = request.counts_from_zero;
        if !self.counts_from_zero
            && call.sender < self.servers.len()
            && servers.is_current(call.sender)
        {
            self.check_request(&call, &request)?;
        }
        let server = &mut self.servers[me];
        server.hear(&request);
        match request.rpc {
            Some(Rpc::Vote) => {}
            Some(_) => server.leader_contact = clocks::peek_of(me),
            // In some designs the answer to a request is a call of its own.
            None => server.count_unknown(call.sender),
        }
        server.handlers.insert(thread, handlers::Handler::new(call, request));
        Ok(())
    }

    fn on_answer(&mut self, me: usize, thread: u32, answer: Answer) {
        self.has_late_replies |= answer.time > answer.call.time() + MAX_ROUND_TRIP;
        let server = &mut self.servers[me];
        server.hear(&answer.reply);
        // The caller may belong to a crashed incarnation, or to one whose first view came late.
        if answer.call.time() < server.started {
            return server.count_unknown(answer.peer);
        }
        server.count(&answer);
        let start = answer.call.line().map(Into::into);
        server.answers.retain(|_, earlier| earlier.is_fresh());
        server.answers.insert(thread, answer);
        self.set_deadline(me, Some(thread), start);
    }

    /// Returns whether the run has had a fault that may delay a correct server, such as a stall.
    fn has_delays(&self) -> bool {
        use IncidentKind::{Inject, Sweep};
        let is_fault = |it: &Incident| matches!(it.kind, Inject(_) | Sweep { .. });
        self.has_late_replies || self.fault_log.with(|log| log.iter().any(is_fault))
    }
}
