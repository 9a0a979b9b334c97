//! The history of votes, leaders and commits that the checks of Raft's invariants need.

use std::collections::BTreeMap;

use labrt::time::Duration;
use tester::rules::Kind;

use super::Step;
use crate::view::{Entry, View};

/// The history of a cluster.
pub struct Memory {
    pub(super) servers: Vec<Past>,
    /// The leader of each term.
    pub(super) leaders: BTreeMap<u64, Leader>,
    /// The terms of the committed entries, from index 1. A term that no view has shown is 0.
    pub(super) committed: Vec<u64>,
    /// The steps that were the first to commit entries, by the last of these indexes.
    pub(super) commit_steps: BTreeMap<u64, Step>,
    /// In a replay: the restarts and changes in which a server has lost its last entry.
    pub(super) losses: Vec<Step>,
    /// In a replay: the steps in which a server [`follows_leader`].
    pub(super) follower_steps: Vec<Step>,
}

/// The history of one server.
#[derive(Default)]
pub(super) struct Past {
    pub(super) highest_term: u64,
    /// For each term, the servers for which it has voted.
    pub(super) votes: BTreeMap<u64, Vec<usize>>,
    /// For each term, the step at which it has become a candidate.
    pub(super) candidacies: BTreeMap<u64, Step>,
    /// For each term in which it has been a candidate, the highest [`View::recency`] since then.
    pub(super) newest_logs: BTreeMap<u64, (u64, u64)>,
    /// The steps in which it has stopped leading, by their times.
    pub(super) deposals: BTreeMap<Duration, Step>,
    /// The latest vote on which an election may depend.
    pub(super) vote: Option<Vote>,
    /// The latest step that has voted for a candidate of a later term than its own.
    pub(super) early_vote: Option<Step>,
    /// The latest step whose new entries it has confirmed in a reply, while it has them.
    pub(super) confirmed: Option<Step>,
    /// The latest step in which it has saved its state.
    last_save: Option<Step>,
}

impl Past {
    /// Returns the step to blame if a restart loses what `change` has written. Each save replaces
    /// the earlier ones, so only the last one can have lost it.
    pub(super) fn last_save_since<'a>(&'a self, change: &'a Step) -> &'a Step {
        self.last_save.as_ref().filter(|save| save.time() > change.time()).unwrap_or(change)
    }
}

pub(super) struct Vote {
    pub(super) term: u64,
    pub(super) candidate: usize,
    pub(super) given: Step,
    /// Whether another server may know of it.
    pub(super) is_told: bool,
    /// The step that cleared the vote.
    pub(super) cleared: Option<Step>,
}

pub(super) struct Leader {
    pub(super) server: usize,
    /// Its latest step as the leader.
    pub(super) latest: Step,
    /// The last entry of earlier terms in its log.
    pub(super) inherited: Entry,
    /// The highest index that it has given to an entry. `None` after its restart, because a crash
    /// can hide a step.
    pub(super) end: Option<u64>,
}

/// Returns the other server for which a step votes.
pub(super) fn new_vote(step: &Step) -> Option<usize> {
    let (before, after) = (step.before()?, step.after());
    let is_new = (before.term, before.voted_for) != (after.term, after.voted_for);
    after.voted_for.filter(|&candidate| is_new && candidate != step.server)
}

/// Returns whether a step makes its server the leader of a term.
pub(super) fn is_election(step: &Step) -> bool {
    step.change().is_some_and(|(before, after)| after.is_leader && !leads(before, after.term))
}

/// Returns whether a step changes a follower's last entry or its commit index.
pub(super) fn follows_leader(step: &Step) -> bool {
    let Some((before, after)) = step.change() else { return false };
    !after.is_leader && (before.last() != after.last() || before.commit_index != after.commit_index)
}

pub(super) fn leads(view: &View, term: u64) -> bool {
    view.is_leader && view.term == term
}

impl Memory {
    pub(super) fn new(servers: usize) -> Self {
        let servers = (0..servers).map(|_| Past::default()).collect();
        Memory {
            servers,
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            commit_steps: BTreeMap::new(),
            losses: Vec::new(),
            follower_steps: Vec::new(),
        }
    }

    /// Returns whether a server is known as the leader of a term.
    pub(super) fn has_led(&self, server: usize, term: u64) -> bool {
        self.leaders.get(&term).is_some_and(|leader| leader.server == server)
    }

    /// Returns whether a step votes for a server that is known as a candidate of a later term, and
    /// not of the voter's term.
    pub(super) fn is_early_vote(&self, step: &Step) -> bool {
        let Some((_, candidate)) = step.change().zip(new_vote(step)) else { return false };
        let term = step.after().term;
        let next = self.servers[candidate].candidacies.range(term..).next();
        next.is_some_and(|(&its, _)| its > term)
    }

    /// Returns the term of the committed entry at an index.
    pub(super) fn committed_at(&self, index: u64) -> Option<u64> {
        self.committed.get(index.checked_sub(1)? as usize).copied().filter(|&term| term > 0)
    }

    /// Returns whether a leader has had an entry in its log or in its snapshot.
    pub(super) fn has(&self, leader: &Leader, (index, term): Entry) -> bool {
        let view = leader.latest.after();
        let covered = self.committed_at(index).filter(|_| index < view.snapshot_index);
        view.term_at(index).or(covered) == Some(term)
    }

    pub(super) fn remember(&mut self, step: &Step) {
        if step.kind == Kind::Reply {
            return self.remember_reply(step);
        }
        if self.is_early_vote(step) {
            self.servers[step.server].early_vote = Some(step.clone());
        }
        if labrt::trace::is_recorded() && follows_leader(step) {
            self.follower_steps.push(step.clone());
        }
        if labrt::trace::is_recorded()
            && step.before().is_some_and(|it| !step.after().has(it.last()))
        {
            self.losses.push(step.clone());
        }
        if step.kind == Kind::Change && step.has_saved() {
            self.servers[step.server].last_save = Some(step.clone());
        }
        self.remember_vote(step);
        self.remember_log(step);
        self.remember_leader(step);
        let after = step.after();
        let confirmed = &mut self.servers[step.server].confirmed;
        confirmed.take_if(|confirmed| !after.has(confirmed.after().last()));
        let newly_committed =
            self.committed.len() as u64 + 1..=after.commit_index.min(after.last().0);
        if !newly_committed.is_empty() {
            self.commit_steps.insert(*newly_committed.end(), step.clone());
        }
        self.committed.extend(newly_committed.map(|index| after.term_at(index).unwrap_or(0)));
    }

    fn remember_reply(&mut self, step: &Step) {
        let (past, after) = (&mut self.servers[step.server], step.after());
        if let Some(vote) = &mut past.vote {
            vote.is_told |= vote.term == after.term && new_vote(step) == Some(vote.candidate);
        }
        let is_new = step.before().is_some_and(|before| !before.has(after.last()));
        // Replies can leave in a different order than their steps.
        let is_newest = past.confirmed.as_ref().is_none_or(|it| it.after().last() < after.last());
        if is_new && is_newest && !after.is_leader {
            past.confirmed = Some(step.clone());
        }
    }

    fn remember_vote(&mut self, step: &Step) {
        let (me, View { term, voted_for, .. }) = (step.server, step.after());
        let open = new_vote(step).filter(|&candidate| {
            self.servers[candidate].candidacies.contains_key(term)
                && !self.leaders.contains_key(term)
        });
        let has_peers = self.servers.len() > 1;
        let past = &mut self.servers[me];
        past.highest_term = past.highest_term.max(*term);
        if let Some(candidate) = *voted_for {
            let votes = past.votes.entry(*term).or_default();
            votes.extend((!votes.contains(&candidate)).then_some(candidate));
            if candidate == me && step.kind == Kind::Change {
                past.candidacies.entry(*term).or_insert_with(|| step.clone());
            }
        }
        if step.kind == Kind::Start {
            past.vote.take_if(|vote| !vote.is_told);
            // A restart may undo a candidacy, and the server may run again with a different log.
            past.candidacies.split_off(&(term + 1));
        } else if let Some(candidate) = open {
            let given = step.clone();
            past.vote = Some(Vote { term: *term, candidate, given, is_told: false, cleared: None });
        } else if let Some(given) = past.candidacies.get(term).filter(|_| is_election(step)) {
            let (given, is_told) = (given.clone(), has_peers);
            past.vote = Some(Vote { term: *term, candidate: me, given, is_told, cleared: None });
        } else if let Some(vote) = &mut past.vote
            && vote.term == *term
            && Some(vote.candidate) != *voted_for
        {
            vote.cleared.get_or_insert_with(|| step.clone());
        }
    }

    fn remember_log(&mut self, step: &Step) {
        let (past, after) = (&mut self.servers[step.server], step.after());
        if past.candidacies.contains_key(&after.term) {
            past.newest_logs.entry(after.term).or_default();
        }
        // A step may change both the log and the term, in either order.
        let before = step.before().unwrap_or(after);
        for (_, newest) in past.newest_logs.range_mut(before.term.min(after.term)..=after.term) {
            *newest = before.recency().max(after.recency()).max(*newest);
        }
    }

    fn remember_leader(&mut self, step: &Step) {
        let (server, after) = (step.server, step.after());
        if step.kind == Kind::Start {
            let own = self.leaders.values_mut().filter(|leader| leader.server == server);
            return own.for_each(|leader| leader.end = None);
        }
        if is_election(step) {
            let earlier = after.entries_from(0).take_while(|&(_, term)| term < after.term);
            let inherited = earlier.last().unwrap_or((after.snapshot_index, after.snapshot_term));
            let leader = Leader { server, latest: step.clone(), inherited, end: Some(0) };
            self.leaders.insert(after.term, leader);
        }
        // One step may add entries and then step down.
        for view in step.before().into_iter().chain([after]).filter(|view| view.is_leader) {
            let Some(leader) = self.leaders.get_mut(&view.term) else { continue };
            leader.end = leader.end.map(|end| end.max(after.last().0));
            if leads(after, view.term) {
                leader.latest = step.clone();
            } else {
                self.servers[server].deposals.insert(step.time(), step.clone());
            }
        }
    }
}
