//! Recognizes an event loop that replies or sends before it publishes its view.
//!
//! A wrong message also contradicts the view. So each check needs a further sign that it is the
//! view that is behind.

use labrt::forwarding;
use labrt::time::Duration;
use tester::rules::Request;
use tester::rules::comparison::Difference;

use super::handlers::Handler;
use super::message::{Message, Rpc, method, value};
use super::{Server, Step, Verdict};
use crate::view::View;

/// Something that a reply tells about its server.
#[derive(Clone, Copy, PartialEq)]
enum Claim {
    Term(u64),
    VoteFor(usize),
    Entry(u64),
}

/// A reply that an event loop has sent while its view lacked what the reply tells.
#[derive(Clone, Copy)]
pub(super) struct EarlyReply {
    claim: Claim,
    caller: usize,
    time: Duration,
}

impl Claim {
    fn is_shown(self, view: &View) -> bool {
        match self {
            Claim::Term(term) => view.term >= term,
            Claim::VoteFor(candidate) => view.voted_for == Some(candidate),
            Claim::Entry(index) => view.last().0 >= index,
        }
    }
}

impl EarlyReply {
    fn new(server: &Server, handler: &Handler, reply: &Message) -> Option<Self> {
        let time = forwarding::answer_time()?;
        let view = server.steps_since(time).first()?.after();
        let request = &handler.request;
        let caller = handler.call.sender;
        let term = value(&request.term).filter(|&term| value(&reply.term) == Some(term))?;
        let claim = match request.rpc? {
            _ if view.term < term => Claim::Term(term),
            _ if view.term > term || value(&reply.agrees) == Some(false) => return None,
            Rpc::Vote => Claim::VoteFor(caller),
            Rpc::Append | Rpc::Snapshot => Claim::Entry(request.last_index()?),
        };
        (!claim.is_shown(view)).then_some(EarlyReply { claim, caller, time })
    }

    fn difference(self, me: usize) -> Difference {
        let what = match self.claim {
            Claim::Term(term) => format!("term {term}"),
            Claim::VoteFor(_) => "its vote".to_owned(),
            Claim::Entry(index) => format!("entry {index}"),
        };
        let text = format!("replies to S{} before its view shows {what}", self.caller);
        Difference::stale_view(me, self.time, text)
    }

    /// Checks the step that has changed the view next.
    pub(super) fn check(self, step: &Step) -> Verdict {
        if self.claim.is_shown(step.after()) { Err(self.difference(step.server)) } else { Ok(()) }
    }
}

impl Server {
    /// Checks a handler's reply. Returns whether it is ahead of the view, and only the server's next
    /// step can show why.
    pub(super) fn check_early_reply(
        &mut self,
        me: usize,
        handler: &Handler,
        reply: &Message,
    ) -> Result<bool, Difference> {
        let Some(early) = EarlyReply::new(self, handler, reply) else { return Ok(false) };
        if let Some(step) = handler.changes.last().filter(|step| step.time() > early.time) {
            early.check(step)?;
        }
        if handler.first_lock.is_some_and(|time| time <= early.time) {
            return Ok(false);
        }
        // A loop may publish only changes. But a reply in a new term always follows a change.
        if matches!(early.claim, Claim::Term(_)) {
            return Err(early.difference(me));
        }
        self.early_reply = Some(early);
        Ok(true)
    }
}

/// Checks a request that fits no view of its sender. If the test holds the sender's loop in the
/// middle of an event, that loop has not been able to publish yet.
pub(super) fn check_early_request(call: &Request) -> Verdict {
    if !forwarding::is_loop_stalled(call.sender) {
        return Ok(());
    }
    let text = format!("sends {} before its view shows the state for it", method(call));
    Err(Difference::stale_view(call.sender, call.time(), text).at("sent at", call.line()))
}
