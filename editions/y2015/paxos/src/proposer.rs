//! The proposer of one instance: counts the answers of the acceptors.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::messages::{Answer, Ballot, Proposal, Step};

/// Runs rounds for one instance until it is decided.
#[derive(Debug)]
pub(crate) struct Proposer {
    /// The value to propose if the acceptors have not accepted another one.
    own: Bytes,
    /// The step whose answers count now. `None` between two rounds.
    step: Option<Step>,
    /// The highest ballot that any acceptor has reported.
    highest: Ballot,
    /// The latest proposal that the promises of this round report.
    latest: Option<Proposal>,
    /// The peers that have agreed to `step`.
    yes: BTreeSet<usize>,
    /// The peers that have refused `step`, or whose answer was lost.
    no: BTreeSet<usize>,
}

impl Proposer {
    /// Creates a proposer of this value, before its first round.
    pub(crate) fn new(own: Bytes) -> Self {
        Proposer {
            own,
            step: None,
            highest: Ballot::default(),
            latest: None,
            yes: BTreeSet::new(),
            no: BTreeSet::new(),
        }
    }

    /// Whether the proposer waits for answers.
    pub(crate) fn is_active(&self) -> bool {
        self.step.is_some()
    }

    /// The highest ballot that any acceptor has reported.
    pub(crate) fn highest(&self) -> Ballot {
        self.highest
    }

    /// Phase 1a: begins a round. Returns the step to send to all acceptors.
    pub(crate) fn begin(&mut self, ballot: Ballot) -> Step {
        assert!(ballot > self.highest, "{ballot:?} is not above {:?}", self.highest);
        self.highest = ballot;
        self.latest = None;
        self.next(Step::Prepare(ballot))
    }

    /// Counts the answer of one acceptor to a step. `None` means that the
    /// answer was lost. Returns the next step to send to all acceptors, if
    /// there is one.
    pub(crate) fn count(
        &mut self,
        acceptors: usize,
        from: usize,
        step: &Step,
        answer: Option<Answer>,
    ) -> Option<Step> {
        if let Some(Answer::Refused(promised)) = answer {
            self.highest = self.highest.max(promised);
        }
        if self.step.as_ref().map(position) != Some(position(step)) {
            return None;
        }
        match answer {
            Some(Answer::Promise(accepted)) => {
                let later = |latest: &Proposal| latest.ballot;
                self.latest = self.latest.take().into_iter().chain(accepted).max_by_key(later);
                self.yes.insert(from);
            }
            Some(Answer::Accepted) => _ = self.yes.insert(from),
            _ => _ = self.no.insert(from),
        }
        let majority = acceptors / 2 + 1;
        if self.yes.len() >= majority {
            return self.advance();
        }
        if acceptors - self.no.len() < majority {
            self.step = None;
        }
        None
    }

    /// A majority has agreed to the step.
    fn advance(&mut self) -> Option<Step> {
        match self.step.take()? {
            // Phase 2a: propose the latest accepted value. It may be decided already.
            Step::Prepare(ballot) => {
                let latest = self.latest.take().map(|latest| latest.value);
                let value = latest.unwrap_or_else(|| self.own.clone());
                Some(self.next(Step::Accept(Proposal { ballot, value })))
            }
            Step::Accept(proposal) => Some(Step::Decided(proposal)),
            Step::Decided(_) => None,
        }
    }

    /// Begins to count the answers to a new step.
    fn next(&mut self, step: Step) -> Step {
        self.yes.clear();
        self.no.clear();
        self.step = Some(step.clone());
        step
    }
}

/// Identifies a step of a proposer: the ballot and the phase.
fn position(step: &Step) -> (Ballot, u8) {
    match step {
        Step::Prepare(ballot) => (*ballot, 1),
        Step::Accept(proposal) => (proposal.ballot, 2),
        Step::Decided(proposal) => (proposal.ballot, 3),
    }
}
