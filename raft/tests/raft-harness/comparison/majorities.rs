//! Checks that a server leads and commits once a majority has agreed, and only then.
//!
//! A view has no `match_index`, so this module counts the replies itself.

use std::collections::BTreeMap;

use labrt::clocks;
use labrt::time::{self, Duration};
use tester::rules::Servers;
use tester::rules::comparison::{Difference, SearchStart, Wanted};

use super::message::{Rpc, value};
use super::steps::in_step;
use super::{Answer, Comparison, MAX_DELAY, Server, Step, Verdict, figure2};
use crate::view::View;

/// What each peer has agreed to, by the term of the request and the peer.
type Agreements = BTreeMap<(u64, usize), Agreement>;

#[derive(Clone, Copy, Default)]
struct Agreement {
    has_voted: bool,
    match_index: u64,
}

/// The replies that one server has received.
#[derive(Default)]
pub(super) struct Majorities {
    certain: Agreements,
    /// Also has the replies whose meaning is unclear.
    possible: Agreements,
    /// The term of a request that has got a reply with a later term, and that later term.
    deposed: Option<(u64, u64)>,
    /// The latest term that the server has led. It may step down without a new term.
    led_term: u64,
    deadline: Option<Deadline>,
}

/// A change of the view that the replies so far demand.
#[derive(Clone, Copy)]
enum Goal {
    Enter(u64),
    Lead,
    Commit(u64),
}

struct Deadline {
    goal: Goal,
    term: u64,
    since: Duration,
    /// On the server's own clock, which a scenario may stop.
    until: Duration,
    /// The thread that has got the last reply, until it takes a lock.
    thread: Option<u32>,
    /// That thread's call, or else a lock.
    start: Option<SearchStart>,
}

impl Majorities {
    /// Keeps the possible agreements, because a reply may arrive before the first view.
    pub(super) fn restart(&mut self) {
        *self = Majorities { possible: std::mem::take(&mut self.possible), ..Self::default() };
    }

    /// A lock after a reply is a better place for a missing change than the call before it.
    pub(super) fn note_lock(&mut self, thread: u32, step: &Step) {
        if let Some(deadline) = self.deadline.as_mut().filter(|it| it.thread == Some(thread)) {
            deadline.start = step.search_start();
            deadline.thread = None;
        }
    }
}

impl Server {
    pub(super) fn count(&mut self, Answer { peer, request, reply, .. }: &Answer) {
        let Some((rpc, sent)) = request.rpc.zip(value(&request.term)) else {
            return self.count_unknown(*peer);
        };
        let agrees = value(&reply.agrees);
        let has_voted = rpc == Rpc::Vote;
        // A leader may ignore the last replies of its election.
        let is_awaited = self.view().is_some_and(|view| view.is_leader != has_voted);
        let Majorities { certain, possible, deposed, .. } = &mut self.majorities;
        if agrees != Some(false) {
            let match_index = request.last_index().unwrap_or(u64::MAX);
            add(possible, (sent, *peer), Agreement { has_voted, match_index });
        }
        match (value(&reply.term), request.last_index()) {
            (Some(term), _) if term > sent && is_awaited => *deposed = Some((sent, term)),
            (Some(term), Some(match_index))
                if term == sent && agrees.unwrap_or(rpc == Rpc::Snapshot) =>
            {
                add(certain, (sent, *peer), Agreement { has_voted, match_index });
            }
            _ => {}
        }
    }

    /// An unclear message may confirm anything, even for an election whose step has not ended.
    pub(super) fn count_unknown(&mut self, peer: usize) {
        let term = self.view().map_or(0, |view| view.term);
        for term in [term, term.saturating_add(1)] {
            let everything = Agreement { has_voted: true, match_index: u64::MAX };
            add(&mut self.majorities.possible, (term, peer), everything);
        }
    }
}

fn add(all: &mut Agreements, key: (u64, usize), new: Agreement) {
    let known = all.entry(key).or_default();
    known.has_voted |= new.has_voted;
    known.match_index = known.match_index.max(new.match_index);
}

impl Comparison {
    /// Returns the number of peers that have voted for a server, and the match index of each peer.
    fn tally(&self, me: usize, term: u64, all: &Agreements) -> (usize, Vec<u64>) {
        let peers = (0..self.servers.len()).filter(|&peer| peer != me);
        let peers = peers.map(|peer| all.get(&(term, peer)).copied().unwrap_or_default());
        (peers.clone().filter(|it| it.has_voted).count(), peers.map(|it| it.match_index).collect())
    }

    pub(super) fn check_majority(&mut self, step: &Step) -> Verdict {
        let Some((before, after)) = step.change().filter(|(_, after)| after.is_leader) else {
            return Ok(());
        };
        let (me, &View { term, commit_index, .. }) = (step.server, after);
        self.servers[me].majorities.led_term = term;
        let (votes, match_index) = self.tally(me, term, &self.servers[me].majorities.possible);
        let writers = |field: &str| Wanted::Writers(vec![field.to_owned()]);
        if !before.is_leader && votes < self.servers.len() / 2 {
            let peers = match_index.len();
            let text = format!("leads term {term}, with the votes of {votes} of its {peers} peers");
            return Err(in_step(step, text, writers("is_leader")).citing(Some("raft-2a:3")));
        }
        if !before.is_leader || before.term != term || commit_index == before.commit_index {
            return Ok(());
        }
        let uncommitted = View { commit_index: before.commit_index, ..after.clone() };
        let limit = figure2::leader_commit(&uncommitted, match_index);
        if (before.commit_index..=limit).contains(&commit_index) {
            return Ok(());
        }
        let text = format!(
            "leads term {term}, and its commit index goes from {} to {commit_index}; with its \
             replies, Figure 2 gives {limit}",
            before.commit_index
        );
        Err(in_step(step, text, writers("commit_index")).citing(Some("raft-2b:5")))
    }

    /// Starts to wait for what the replies demand, unless an earlier goal is still open.
    pub(super) fn set_deadline(
        &mut self,
        me: usize,
        thread: Option<u32>,
        start: Option<SearchStart>,
    ) {
        let server = &self.servers[me];
        let Majorities { certain, deposed, led_term, deadline, .. } = &server.majorities;
        let Some(view) = server.view().filter(|_| deadline.is_none()) else { return };
        let (term, (votes, match_index)) = (view.term, self.tally(me, view.term, certain));
        let commit_index = figure2::leader_commit(view, match_index);
        let is_candidate = *led_term < term && view.voted_for == Some(me);
        let goal = match *deposed {
            Some((sent, later)) if sent == term => Goal::Enter(later),
            _ if view.is_leader && commit_index > view.commit_index => Goal::Commit(commit_index),
            _ if is_candidate && votes >= self.servers.len() / 2 => Goal::Lead,
            _ => return,
        };
        let since = time::peek();
        let until = clocks::peek_of(me) + MAX_DELAY;
        let deadline = Deadline { goal, term, since, until, thread, start };
        self.servers[me].majorities.deadline = Some(deadline);
    }

    pub(super) fn check_deadline(&mut self, me: usize, servers: &Servers<'_, View>) -> Verdict {
        let server = &mut self.servers[me];
        let Some(deadline) = server.majorities.deadline.take() else { return Ok(()) };
        let Some(view) = server.view() else { return Ok(()) };
        let term = deadline.term;
        let (is_met, is_moot) = match deadline.goal {
            Goal::Enter(later) => (view.term >= later, false),
            Goal::Lead => (server.majorities.led_term >= term, view.term != term),
            Goal::Commit(index) => (view.commit_index >= index, !view.is_leader),
        };
        if is_met || clocks::peek_of(me) <= deadline.until {
            server.majorities.deadline = (!is_met && !is_moot).then_some(deadline);
            return Ok(());
        }
        if self.has_delays()
            || self.servers[me].steps_since(deadline.since).is_empty()
            || !servers.is_current(me)
        {
            return Ok(());
        }
        let (field, text, rule) = match deadline.goal {
            Goal::Enter(later) => (
                "term",
                format!("gets a reply of term {later}, but does not enter it"),
                Some("raft-2a:4"),
            ),
            Goal::Lead => (
                "is_leader",
                format!("has the votes of a majority in term {term}, but does not lead"),
                None,
            ),
            Goal::Commit(index) => {
                let text = format!(
                    "knows that a majority has entry {index} of its term, but does not commit it"
                );
                ("commit_index", text, Some("raft-2b:5"))
            }
        };
        let text = format!("{text} within {} ms", MAX_DELAY.as_millis());
        let label = if deadline.thread.is_some() { "the call is at" } else { "under the lock at" };
        Err(Difference::new(me, deadline.since, text)
            .citing(rule)
            .at(label, deadline.start.as_ref().map(|start| start.line.clone()))
            .with_candidates(deadline.start, Wanted::Writers(vec![field.to_owned()])))
    }
}
