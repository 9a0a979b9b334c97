//! The state of one peer: its acceptors, its proposers, and what it may forget.
//!
//! The state is a pure state machine. It has no threads and no clock, and it
//! puts the messages to send into `outbox`.

use std::collections::BTreeMap;
use std::fmt;
use std::io;

use bytes::Bytes;

use crate::acceptor::Acceptor;
use crate::messages::{Answer, Ballot, Proposal, Reply, Request, Step};
use crate::proposer::Proposer;
use crate::storage::{Limits, Saved, Storage};
use crate::view::View;

/// What a peer knows about an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The peers have agreed on this value.
    Decided(Bytes),
    /// This peer does not know a decision yet.
    Pending,
    /// The instance is below [`Paxos::min`](crate::Paxos::min), so this peer
    /// has forgotten it.
    Forgotten,
}

/// An instance of Paxos, as one peer sees it.
#[derive(Debug, Default)]
struct Instance {
    acceptor: Acceptor,
    /// Exists while this peer proposes a value.
    proposer: Option<Proposer>,
}

/// Everything that a peer knows.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) me: usize,
    /// The lowest instance that each peer still needs: one more than the
    /// highest argument of `done`.
    needs: Vec<u64>,
    /// One more than the highest instance that this peer has seen.
    pub(crate) end: u64,
    /// The instances that are not forgotten. An instance without an entry has no
    /// votes.
    instances: BTreeMap<u64, Instance>,
    /// Messages to send, with their receivers.
    pub(crate) outbox: Vec<(usize, Request)>,
    /// The instances whose acceptors have changed since the last `save`.
    changed: Vec<u64>,
    /// The limits at the last `save`.
    saved_limits: Option<Limits>,
    /// The lowest instance in which this peer votes, see `rejoin.rs`.
    pub(crate) votes_from: Option<u64>,
    /// How many instances other peers have seen, while `votes_from` is `None`.
    pub(crate) recalled: BTreeMap<usize, u64>,
    /// Whether the peer was killed.
    pub(crate) killed: bool,
}

impl State {
    /// Creates the state of peer `me` of `peers`, with what it has saved.
    pub(crate) fn new(me: usize, peers: usize, saved: Saved) -> Self {
        let Saved { limits: Limits { min, votes_from }, instances } = saved;
        let last = instances.last_key_value().map_or(0, |(seq, _)| seq + 1);
        let end = last.max(min).max(votes_from.unwrap_or(0));
        let instance = |(seq, acceptor)| (seq, Instance { acceptor, proposer: None });
        State {
            me,
            needs: vec![min; peers],
            end,
            instances: instances.into_iter().map(instance).collect(),
            outbox: Vec::new(),
            changed: Vec::new(),
            saved_limits: None,
            votes_from,
            recalled: BTreeMap::new(),
            killed: false,
        }
    }

    /// The id of this peer in log lines. It differs from `me` if a test has several
    /// groups.
    fn id(&self) -> usize {
        labrt::thread::server().unwrap_or(self.me)
    }

    /// The number of peers.
    pub(crate) fn peers(&self) -> usize {
        self.needs.len()
    }

    /// The highest instance that this peer has seen.
    pub(crate) fn max(&self) -> Option<u64> {
        self.end.checked_sub(1)
    }

    /// The lowest instance that this peer has not forgotten.
    pub(crate) fn min(&self) -> u64 {
        self.needs.iter().copied().min().expect("there is at least one peer")
    }

    /// The views of all instances that are not forgotten.
    pub(crate) fn views(&self) -> Vec<View> {
        self.instances.iter().map(|(&seq, instance)| View::new(seq, &instance.acceptor)).collect()
    }

    /// What this peer knows about an instance.
    pub(crate) fn fate(&self, seq: u64) -> Fate {
        if seq < self.min() {
            return Fate::Forgotten;
        }
        let decision = self.instances.get(&seq).and_then(|instance| instance.acceptor.decision());
        decision.map_or(Fate::Pending, |decision| Fate::Decided(decision.value.clone()))
    }

    /// The service needs no instance up to `seq` any more.
    pub(crate) fn done(&mut self, seq: u64) {
        // No service is done with an instance that does not exist yet.
        self.learn_needs(self.me, seq.saturating_add(1).min(self.end));
    }

    /// Whether this peer's service no longer needs an instance.
    pub(crate) fn is_done(&self, seq: u64) -> bool {
        seq < self.needs[self.me]
    }

    /// Learns that a peer needs no instance below `needs`. Forgets the instances
    /// that no peer needs.
    fn learn_needs(&mut self, peer: usize, needs: u64) {
        self.needs[peer] = self.needs[peer].max(needs);
        let min = self.min();
        if self.instances.first_key_value().is_some_and(|(&first, _)| first < min) {
            self.instances = self.instances.split_off(&min);
        }
    }

    /// Returns an instance that is not forgotten.
    fn instance(&mut self, seq: u64) -> &mut Instance {
        assert!(seq >= self.min(), "instance {seq} is forgotten");
        self.end = self.end.max(seq + 1);
        self.instances.entry(seq).or_default()
    }

    /// Begins to propose a value. Returns whether [`begin_round`](Self::begin_round)
    /// must be called: not if the instance is forgotten or decided, or if this
    /// peer already proposes a value for it.
    pub(crate) fn propose(&mut self, seq: u64, value: Bytes) -> bool {
        if seq < self.min() {
            return false;
        }
        let instance = self.instance(seq);
        let is_new = !instance.acceptor.decided && instance.proposer.is_none();
        if is_new {
            instance.proposer = Some(Proposer::new(value));
        }
        is_new
    }

    /// Begins the next round of this peer's proposer. Returns whether there was
    /// one to begin: not if the instance is decided or forgotten.
    pub(crate) fn begin_round(&mut self, seq: u64) -> bool {
        let me = self.me as u64;
        let Some(instance) = self.instances.get_mut(&seq) else { return false };
        let Some(proposer) = &mut instance.proposer else { return false };
        let highest = instance.acceptor.promised.max(proposer.highest());
        let ballot = Ballot { round: highest.round + 1, proposer: me };
        let step = proposer.begin(ballot);
        log::debug!(target: "VOTE", "S{} prepares ballot {ballot} for #{seq}", self.id());
        self.broadcast(seq, step);
        true
    }

    /// Whether this peer proposes a value for an instance.
    pub(crate) fn is_proposing(&self, seq: u64) -> bool {
        self.instances.get(&seq).is_some_and(|instance| instance.proposer.is_some())
    }

    /// Whether a round is in progress.
    pub(crate) fn in_round(&self, seq: u64) -> bool {
        let proposer = self.instances.get(&seq).and_then(|instance| instance.proposer.as_ref());
        proposer.is_some_and(Proposer::is_active)
    }

    /// Sends a step to all acceptors. This peer's own acceptor gets the step
    /// directly, so it cannot get lost.
    fn broadcast(&mut self, seq: u64, step: Step) {
        let (from, needs, min) = (self.me as u64, self.needs[self.me], self.min());
        for peer in (0..self.peers()).filter(|&peer| peer != self.me) {
            self.outbox.push((peer, Request { seq, from, needs, min, step: step.clone() }));
        }
        let answer = self.vote(seq, step.clone());
        self.count(self.me, seq, &step, Some(answer));
    }

    /// Handles a message from a peer.
    pub(crate) fn handle(&mut self, request: Request) -> Reply {
        let Request { seq, from, needs, min, step } = request;
        self.learn_needs(from as usize, needs);
        let me = self.me;
        // Two peers that never propose anything exchange no messages. They learn from the
        // proposer what the other one needs.
        for peer in (0..self.peers()).filter(|&peer| peer != me) {
            self.learn_needs(peer, min);
        }
        let answer = match self.min() {
            min if seq < min => Answer::Forgotten(min),
            _ => self.vote(seq, step),
        };
        Reply { needs: self.needs[self.me], answer }
    }

    /// Passes a step to this peer's acceptor.
    fn vote(&mut self, seq: u64, step: Step) -> Answer {
        let abstains = !self.votes_in(seq);
        let acceptor = &mut self.instance(seq).acceptor;
        let answer = match step {
            Step::Prepare(_) | Step::Accept(_) if abstains && !acceptor.decided => {
                Answer::Abstained
            }
            Step::Prepare(ballot) => acceptor.prepare(ballot),
            Step::Accept(proposal) => acceptor.accept(proposal),
            Step::Decided(decision) => {
                self.decide(seq, decision);
                Answer::Accepted
            }
        };
        if matches!(answer, Answer::Promise(_) | Answer::Accepted) {
            self.changed.push(seq);
        }
        answer
    }

    /// Handles the reply to a request, or its loss.
    pub(crate) fn handle_reply(&mut self, from: usize, request: &Request, reply: Option<Reply>) {
        if let Some(reply) = &reply {
            self.learn_needs(from, reply.needs);
        }
        let answer = reply.map(|reply| reply.answer);
        if let Some(Answer::Forgotten(min)) = answer {
            // The acceptor has heard this from every peer.
            (0..self.peers()).for_each(|peer| self.learn_needs(peer, min));
        }
        if request.seq >= self.min() {
            self.count(from, request.seq, &request.step, answer);
        }
    }

    /// Passes an answer to this peer's proposer.
    fn count(&mut self, from: usize, seq: u64, step: &Step, answer: Option<Answer>) {
        if let Some(Answer::Decided(decision)) = answer {
            // The proposer of the decision may have gone, so pass the decision on.
            if self.is_proposing(seq) {
                self.broadcast(seq, Step::Decided(decision));
            }
            return;
        }
        let acceptors = self.peers();
        let Some(instance) = self.instances.get_mut(&seq) else { return };
        let Some(proposer) = &mut instance.proposer else { return };
        if let Some(next) = proposer.count(acceptors, from, step, answer) {
            self.broadcast(seq, next);
        }
    }

    /// Learns the decision of an instance.
    fn decide(&mut self, seq: u64, decision: Proposal) {
        log::debug!(target: "CMIT", "S{} learns #{seq}, ballot {}", self.id(), decision.ballot);
        let instance = self.instance(seq);
        instance.acceptor.decide(decision);
        instance.proposer = None;
    }

    /// Saves what has changed since the last call. After an error, this peer must not
    /// answer any more.
    pub(crate) fn save(&mut self, storage: &dyn Storage) -> io::Result<()> {
        for seq in self.changed.drain(..) {
            if let Some(instance) = self.instances.get(&seq) {
                storage.save(seq, &instance.acceptor)?;
            }
        }
        let limits = Limits { min: self.min(), votes_from: self.votes_from };
        if self.saved_limits != Some(limits) {
            self.saved_limits = Some(limits);
            storage.save_limits(limits)?;
        }
        Ok(())
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let undecided: Vec<u64> = (self.min()..self.end)
            .filter(|&seq| self.fate(seq) == Fate::Pending)
            .take(10)
            .collect();
        write!(
            f,
            "min={} end={} undecided={undecided:?} needs={:?}",
            self.min(),
            self.end,
            self.needs
        )?;
        match self.votes_from {
            Some(0) => Ok(()),
            Some(first) => write!(f, " votes_from={first}"),
            None => write!(f, " votes_from=?"),
        }
    }
}
