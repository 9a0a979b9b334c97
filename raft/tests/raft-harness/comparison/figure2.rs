//! Figures 2 and 13 of the Raft paper, as functions from a server's view to its next view.

use crate::view::{Entry, View};

/// The result of a handler.
#[derive(Clone)]
pub(super) struct Outcome {
    pub(super) view: View,
    /// The reply's `voteGranted` or `success`. Its term is that of the view.
    pub(super) agrees: bool,
    pub(super) reason: &'static str,
    /// The chapter's rule that demands a rejection.
    pub(super) rule: Option<&'static str>,
}

fn accept(view: View, reason: &'static str) -> Outcome {
    Outcome { view, agrees: true, reason, rule: None }
}

fn reject(view: View, reason: &'static str, rule: &'static str) -> Outcome {
    Outcome { view, agrees: false, reason, rule: Some(rule) }
}

/// Rules for all servers: a later term in a request or a reply makes the server a follower.
pub(super) fn hear_term(view: &View, term: u64) -> View {
    if term > view.term {
        return View { term, voted_for: None, is_leader: false, ..view.clone() };
    }
    view.clone()
}

/// Rules for candidates: an election begins with the next term, and the candidate's own vote.
pub(super) fn start_election(view: &View, me: usize) -> View {
    View {
        term: view.term.saturating_add(1),
        voted_for: Some(me),
        is_leader: false,
        ..view.clone()
    }
}

/// Rules for leaders: returns the commit index, given the `matchIndex` of each other server.
pub(super) fn leader_commit(view: &View, mut match_index: Vec<u64>) -> u64 {
    let (last, _) = view.last();
    match_index.push(last);
    match_index.sort_unstable();
    let on_majority = match_index[(match_index.len() - 1) / 2].min(last);
    if on_majority > view.commit_index && view.term_at(on_majority) == Some(view.term) {
        return on_majority;
    }
    view.commit_index
}

/// The receiver of RequestVote.
pub(super) fn request_vote(view: &View, term: u64, candidate: usize, last_log: Entry) -> Outcome {
    let mut view = hear_term(view, term);
    // Step 1.
    if term < view.term {
        return reject(view, "the request's term is over", "raft-2a:5");
    }
    // Step 2.
    if view.voted_for.is_some_and(|server| server != candidate) {
        return reject(view, "it has voted for another server", "raft-2a:2");
    }
    let (last_log_index, last_log_term) = last_log;
    if (last_log_term, last_log_index) < view.recency() {
        return reject(view, "its own log is more up to date", "raft-2b:7");
    }
    view.voted_for = Some(candidate);
    accept(view, "it has voted for no other server, and the candidate's log is up to date")
}

/// The receiver of AppendEntries. `entries` has the terms of the entries.
pub(super) fn append_entries(
    view: &View,
    term: u64,
    (prev_log_index, prev_log_term): Entry,
    entries: &[u64],
    leader_commit: u64,
) -> Outcome {
    let mut view = hear_term(view, term);
    // Step 1.
    if term < view.term {
        return reject(view, "the request's term is over", "raft-2a:5");
    }
    view.is_leader = false;
    // Step 2.
    if !view.has((prev_log_index, prev_log_term)) {
        return reject(view, "its log lacks the request's previous entry", "raft-2b:2");
    }
    // Steps 3 and 4.
    for (index, &term) in (prev_log_index + 1..).zip(entries) {
        if !view.has((index, term)) && index > view.snapshot_index {
            view.terms.truncate((index - view.snapshot_index - 1) as usize);
            view.terms.push(term);
        }
    }
    // Step 5. A late request does not lower the commit index.
    let last_new = prev_log_index + entries.len() as u64;
    view.commit_index = view.commit_index.max(leader_commit.min(last_new));
    accept(view, "the request matches its log")
}

/// The receiver of InstallSnapshot (Figure 13), for a snapshot in one piece.
pub(super) fn install_snapshot(view: &View, term: u64, last_included: Entry) -> Outcome {
    let mut view = hear_term(view, term);
    // Step 1.
    if term < view.term {
        return reject(view, "the request's term is over", "raft-2a:5");
    }
    view.is_leader = false;
    let (index, _) = last_included;
    if index <= view.commit_index.max(view.snapshot_index) {
        return reject(view, "it has committed these entries", "raft-2d:5");
    }
    // Steps 5 to 8.
    accept(View { commit_index: index, ..compact(&view, last_included) }, "the snapshot is new")
}

/// Replaces the log up to an entry by a snapshot. Later entries stay if the log has this entry.
pub(super) fn compact(view: &View, (index, term): Entry) -> View {
    let mut terms = Vec::new();
    if view.term_at(index) == Some(term) {
        terms.extend(view.entries_from(index + 1).map(|(_, term)| term));
    }
    View { snapshot_index: index, snapshot_term: term, terms, ..view.clone() }
}
