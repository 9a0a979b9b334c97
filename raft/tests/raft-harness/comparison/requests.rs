//! Checks that a request describes one view of its sender.
//!
//! Any view of its term will do, because a thread may send long after it has built the request.

use tester::rules::Request;
use tester::rules::comparison::Difference;

use super::message::{Field, Message, Rpc, method, value};
use super::{Comparison, MAX_DELAY, Verdict, stale_view};
use crate::view::View;

/// The first field of a request that contradicts a view. The fields are checked in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mismatch {
    Term,
    Index,
    EntryTerm,
    Entries,
    Commit,
}

impl Comparison {
    pub(super) fn check_request(&mut self, call: &Request, request: &Message) -> Verdict {
        let sender = &self.servers[call.sender];
        let Some((rpc, term)) = request.rpc.zip(value(&request.term)) else { return Ok(()) };
        let at_sending = sender.steps.iter().rfind(|step| step.time() <= call.time());
        let Some(at_sending) = at_sending.filter(|_| term >= sender.seen_from_term) else {
            return Ok(());
        };
        let mut closest = (Mismatch::Term, at_sending.after());
        for step in sender.steps.iter().rev().take_while(|step| step.after().term >= term) {
            let view = step.after();
            match mismatch(view, call.sender, request) {
                None => return self.check_commit_is_sent(call, request),
                // The report states the time of sending, so it must not quote a later view.
                Some(mismatch) if mismatch > closest.0 && step.time() <= call.time() => {
                    closest = (mismatch, view);
                }
                Some(_) => {}
            }
        }
        stale_view::check_early_request(call)?;
        let (mismatch, view) = closest;
        let previous = value(&request.index).unwrap_or(0);
        let (field, fact) = match (mismatch, rpc) {
            (Mismatch::Term, _) => {
                let role = if rpc == Rpc::Vote { "voted for itself in" } else { "led" };
                (&request.term, format!("it has not {role} this term; it is in term {}", view.term))
            }
            (Mismatch::Commit, _) => {
                (&request.commit, format!("its commit index is {}", view.commit_index))
            }
            (Mismatch::Entries, _) => {
                let name = request.entries.as_ref().map_or("", |entries| &entries.name);
                let text = format!("entries that do not follow entry {previous} in its log");
                return Err(difference(call, request, name, &text));
            }
            (Mismatch::EntryTerm, Rpc::Append) => {
                let own = view.term_at(previous).unwrap_or(0);
                (&request.entry_term, format!("its entry {previous} has term {own}"))
            }
            (Mismatch::Index, _) => (&request.index, describe_end(view, rpc)),
            (Mismatch::EntryTerm, _) => (&request.entry_term, describe_end(view, rpc)),
        };
        let Some(Field { name, value }) = field else { return Ok(()) };
        let rule = (mismatch == Mismatch::Term && rpc != Rpc::Vote).then_some("raft-2a:19");
        Err(difference(call, request, name, &format!("{name}={value}, but {fact}")).citing(rule))
    }

    /// One request may have an old commit index, and a leader may limit it to the request's entries.
    fn check_commit_is_sent(&mut self, call: &Request, request: &Message) -> Verdict {
        let sender = &mut self.servers[call.sender];
        let Some(((commit, last), step)) = request
            .commit
            .as_ref()
            .zip(request.last_index())
            .zip(sender.steps_since(call.time()).first())
        else {
            return Ok(());
        };
        let View { is_leader, term, commit_index, .. } = *step.after();
        if !is_leader
            || value(&request.term) != Some(term)
            || commit.value >= commit_index.min(last)
        {
            sender.omits_commit_since = None;
            return Ok(());
        }
        let since = *sender.omits_commit_since.get_or_insert(call.time());
        if call.time() <= since + MAX_DELAY || self.has_delays() {
            return Ok(());
        }
        let Field { name, value } = commit;
        let text = format!("{name}={value}, but its commit index is {commit_index}");
        Err(difference(call, request, name, &text))
    }
}

fn mismatch(view: &View, me: usize, request: &Message) -> Option<Mismatch> {
    let rpc = request.rpc?;
    let has_role = if rpc == Rpc::Vote { view.voted_for == Some(me) } else { view.is_leader };
    if value(&request.term) != Some(view.term) || !has_role {
        return Some(Mismatch::Term);
    }
    // A leader may keep entries that its snapshot includes, and the view does not show them.
    let index = value(&request.index).filter(|&it| rpc != Rpc::Append || it >= view.snapshot_index);
    if let Some(index) = index {
        let own_term = match rpc {
            Rpc::Vote if index != view.last().0 => None,
            Rpc::Snapshot if index != view.snapshot_index => None,
            _ => view.term_at(index),
        };
        let Some(own_term) = own_term else { return Some(Mismatch::Index) };
        if value(&request.entry_term).is_some_and(|term| term != own_term) {
            return Some(Mismatch::EntryTerm);
        }
        if let Some(entries) = request.entries.as_ref().filter(|_| rpc == Rpc::Append)
            && !view.terms[(index - view.snapshot_index) as usize..].starts_with(&entries.value)
        {
            return Some(Mismatch::Entries);
        }
    }
    (value(&request.commit) > Some(view.commit_index)).then_some(Mismatch::Commit)
}

fn describe_end(view: &View, rpc: Rpc) -> String {
    let (what, (index, term)) = match rpc {
        Rpc::Snapshot => ("snapshot", (view.snapshot_index, view.snapshot_term)),
        _ => ("log", view.last()),
    };
    format!("its {what} ends with entry {index} of term {term}")
}

fn difference(call: &Request, request: &Message, field: &str, text: &str) -> Difference {
    Difference::new(call.sender, call.time(), format!("sends {} with {text}", method(call)))
        .at("sent at", call.line())
        .with_candidates(call.line(), request.fillers(field))
}
