//! Compares a handler's change of the view, and its reply, with those of Figure 2.

use labrt::clocks;
use labrt::time::{self, Duration};
use tester::rules::Request;
use tester::rules::comparison::{Difference, Json, Wanted};

use super::figure2::{self, Outcome};
use super::message::{Field, Message, Rpc, method, value};
use super::steps::compare_views;
use super::{Comparison, Step};
use crate::view::View;

/// With leases, a server ignores candidates for at most this long after it has heard from a leader.
const MAX_LEASE: Duration = Duration::from_secs(1);

/// A handler that has not replied.
pub(super) struct Handler {
    pub(super) call: Request,
    pub(super) request: Message,
    began: Duration,
    /// The time of the first lock of any thread of its server since then, except for a save.
    pub(super) first_lock: Option<Duration>,
    /// Its steps that have changed the view. An event loop may make them for it.
    pub(super) changes: Vec<Step>,
    last_step: Option<Step>,
}

impl Handler {
    pub(super) fn new(call: Request, request: Message) -> Self {
        let began = time::peek();
        Handler { call, request, began, first_lock: None, changes: Vec::new(), last_step: None }
    }

    pub(super) fn add(&mut self, step: &Step) {
        if step.before() != Some(step.after()) {
            self.changes.push(step.clone());
        }
        self.last_step = Some(step.clone());
    }

    /// A handler that only reads makes no step.
    fn step(&self) -> Option<&Step> {
        self.changes.last().or(self.last_step.as_ref())
    }

    fn function(&self) -> Wanted {
        Wanted::Function(method(&self.call).to_owned())
    }

    fn blame(&self, me: usize, text: &str) -> Option<Difference> {
        let method = method(&self.call);
        let term = value(&self.request.term)?;
        let text =
            format!("handles {method} with term={term} from S{}, and {text}", self.call.sender);
        let difference = Difference::new(me, self.step().map_or(self.began, Step::time), text);
        Some(difference.with_messages().at("under the lock at", self.step().and_then(Step::line)))
    }
}

impl Comparison {
    pub(super) fn check_handler(
        &mut self,
        me: usize,
        thread: u32,
        reply: &Json,
    ) -> Option<Difference> {
        let handler = self.servers[me].handlers.remove(&thread)?;
        let Handler { call, request, changes, .. } = &handler;
        let reply = Message::of_reply(reply);
        match self.servers[me].check_early_reply(me, &handler, &reply) {
            Ok(false) => {}
            Ok(true) => return None,
            Err(difference) => return Some(difference),
        }
        let server = &self.servers[me];
        let mut steps = server.steps_since(handler.began);
        // The handler may have waited for the lock while other threads made their steps.
        if let Some(first) = changes.first() {
            let earlier = steps.partition_point(|step| step.time() < first.time());
            steps = &steps[earlier.saturating_sub(1)..];
        }
        let before = steps.first()?.after();
        let after = steps.last()?.after();
        let may_have_lease = request.rpc == Some(Rpc::Vote)
            && (before.is_leader
                || clocks::peek_of(me) < server.leader_contact + MAX_LEASE
                || self.has_delays());
        let mut allowed = outcomes(before, call.sender, request, may_have_lease)?;
        let agrees = value(&reply.agrees).filter(|_| request.rpc != Some(Rpc::Snapshot));
        if steps.len() == changes.len() + 1 {
            // Another design explains the step only if it gives the same reply. For example, a
            // server with a lease changes nothing, but it does not grant its vote either.
            let others = allowed.split_off(1);
            let usual = allowed[0].agrees;
            let fits = |it: &Outcome| it.agrees == usual || agrees != Some(usual);
            allowed.extend(others.into_iter().filter(fits));
            let views = Vec::from_iter(allowed.iter().map(|outcome| &outcome.view));
            if let Some(wrong) = compare_views(before, after, &views) {
                let figure = if request.rpc == Some(Rpc::Snapshot) { 13 } else { 2 };
                let text = format!("{}; Figure {figure} gives {}", wrong.change, wrong.usual);
                let (start, wanted) = match handler.step() {
                    Some(step) => (step.search_start(), wrong.writers),
                    None => (call.line().map(Into::into), handler.function()),
                };
                // A server that has rejected the request has kept the rule which demands that.
                let rule = wrong.rule.or(allowed[0].rule.filter(|_| agrees != Some(false)));
                let difference = handler.blame(me, &text)?.citing(rule);
                return Some(difference.with_candidates(start, wanted));
            }
            allowed.retain(|outcome| outcome.view == *after);
        } else {
            // Other steps came in between, or one step has handled a batch of messages. So only the
            // reply is compared, and it may come from any of the views.
            for step in &steps[1..] {
                allowed.extend(outcomes(step.after(), call.sender, request, may_have_lease)?);
            }
        }
        let (name, text, rule) = wrong_reply(request, &reply, before, &allowed)?;
        let wanted = if name.is_empty() { handler.function() } else { reply.fillers(name) };
        Some(handler.blame(me, &text)?.citing(rule).with_candidates(call.line(), wanted))
    }
}

/// Returns the name of a wrong field of the reply, the words for it, and the rule about it.
fn wrong_reply<'a>(
    request: &Message,
    reply: &'a Message,
    before: &View,
    allowed: &[Outcome],
) -> Option<(&'a str, String, Option<&'static str>)> {
    let usual = allowed.first()?;
    if let Some(Field { name, value: term }) = &reply.term {
        // Only a caller of an earlier term learns anything from the reply's term.
        let is_stale = value(&request.term)? < before.term;
        if is_stale && *term < before.term || allowed.iter().all(|it| *term > it.view.term) {
            let text = format!("its reply has term {term}, but it is in term {}", usual.view.term);
            return Some((name, text, is_stale.then_some("raft-2a:5")));
        }
    }
    let Field { name, value } = reply.agrees.as_ref()?;
    if request.rpc == Some(Rpc::Snapshot) || allowed.iter().any(|it| it.agrees == *value) {
        return None;
    }
    Some((name, format!("its reply has {name}={value}, although {}", usual.reason), usual.rule))
}

/// Returns the outcome of Figure 2, and then those of other usual designs. Returns `None` if a field
/// is unclear.
fn outcomes(
    view: &View,
    sender: usize,
    request: &Message,
    may_have_lease: bool,
) -> Option<Vec<Outcome>> {
    let rpc = request.rpc?;
    let term = value(&request.term)?;
    // A request without a log counts as one with an empty log, while the receiver's is empty too.
    let is_bare = request.is_bare && view.last().0 == 0;
    let entry @ (index, _) = if is_bare { (0, 0) } else { request.entry()? };
    let usual = match rpc {
        Rpc::Vote => figure2::request_vote(view, term, sender, entry),
        Rpc::Append if is_bare => figure2::append_entries(view, term, entry, &[], 0),
        Rpc::Append => {
            // A wrong index may be so large that the sum overflows.
            request.last_index()?.checked_add(1)?;
            let entries = &request.entries.as_ref()?.value;
            figure2::append_entries(view, term, entry, entries, value(&request.commit)?)
        }
        Rpc::Snapshot => {
            index.checked_add(1)?;
            figure2::install_snapshot(view, term, entry)
        }
    };
    let follower = View { is_leader: false, ..figure2::hear_term(view, term) };
    let mut others = Vec::new();
    match rpc {
        _ if term < view.term => return Some(vec![usual]),
        Rpc::Vote if may_have_lease => others.push((view.clone(), false)),
        Rpc::Vote => {}
        // In the first part of the lab, nobody reads `success`.
        Rpc::Append if is_bare => others.push((follower, false)),
        // A follower may skip a request that begins before its commit index.
        Rpc::Append if index < view.commit_index.max(view.snapshot_index) => {
            others.push((follower.clone(), false));
            if request.last_index()? <= view.commit_index.max(view.snapshot_index) {
                others.push((follower, true));
            }
        }
        // It may remove a contradicting entry at once.
        Rpc::Append if !usual.agrees && index > view.snapshot_index => {
            let mut shorter = follower;
            shorter.terms.truncate((index - view.snapshot_index - 1) as usize);
            others.push((shorter, false));
        }
        Rpc::Append => {}
        // It may install a snapshot of committed entries, or raise its commit index only later.
        // If it has the snapshot's last entry, it may keep its log.
        Rpc::Snapshot if index >= view.snapshot_index => {
            others.push((figure2::compact(&follower, entry), true));
            if view.has(entry) {
                others.push((View { commit_index: usual.view.commit_index, ..follower }, true));
            }
        }
        Rpc::Snapshot => {}
    }
    // Read literally, step 5 lets a late request lower the commit index.
    if rpc == Rpc::Append && usual.agrees && value(&request.commit) > Some(view.commit_index) {
        let commit_index = usual.view.commit_index.min(request.last_index()?);
        others.push((View { commit_index, ..usual.view.clone() }, true));
    }
    let mut all = vec![usual.clone()];
    all.extend(others.into_iter().map(|(view, agrees)| Outcome { view, agrees, ..usual.clone() }));
    // A follower may give its vote to the leader of the term.
    if rpc != Rpc::Vote {
        for mut outcome in all.clone() {
            outcome.view.voted_for = Some(sender);
            all.push(outcome);
        }
    }
    Some(all)
}
