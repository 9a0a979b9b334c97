//! The coordinator role in two-phase commit: begins transactions, and commits or aborts them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rsm::RequestId;
use serde::{Deserialize, Serialize};
use shardctrler::Gid;
use shardkv::KvError;

use crate::events::show_phase;
use crate::keys::Keys;
use crate::locks::AttemptId;
use crate::peers::{Peers, owners, with_messages};
use crate::service::{Decision, FinishArgs, PrepareArgs, Vote};
use crate::store::Store;
use crate::transaction::{Functions, Outcome, Transaction, Values, Writes};

/// The attempts that a group coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Coordinator {
    /// This group.
    gid: Gid,
    /// The number of the latest attempt.
    latest: u64,
    /// The open attempts, by number. An attempt is open until all participants
    /// have executed the decision.
    attempts: BTreeMap<u64, Attempt>,
}

/// An attempt to execute a transaction together with other groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Attempt {
    request: RequestId,
    phase: Phase,
}

/// What the participants have to do next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Phase {
    /// They have to lock their keys and vote. This group has locked its own keys.
    Voting(Transaction, Peers<Keys>),
    /// They have to execute the decision. This group has executed it already.
    Decided(Peers<Decision>),
}

/// The reply to a step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The participants of the attempt with this number have to vote.
    Voting(u64),
    /// The transaction is over.
    Done(Outcome),
}

impl Coordinator {
    /// Creates a coordinator without transactions.
    pub(crate) fn new(gid: Gid) -> Self {
        Coordinator { gid, latest: 0, attempts: BTreeMap::new() }
    }

    /// Begins a transaction. If this group owns all keys, executes it at once.
    ///
    /// # Errors
    ///
    /// `WrongGroup` if the group does not serve the home shard, and `NotReady` if a lock or an
    /// earlier attempt conflicts with the transaction. In both cases nothing changes.
    pub(crate) fn begin(
        &mut self,
        store: &mut Store,
        functions: &Functions,
        request: RequestId,
        transaction: Transaction,
    ) -> Result<Progress, KvError> {
        let keys = match transaction.keys() {
            Ok(keys) => keys,
            Err(error) => return Ok(Progress::Done(Err(error))),
        };
        if let Some(outcome) = store.outcome(keys.home(), request)? {
            return Ok(Progress::Done(outcome));
        }
        // A transaction has one attempt at a time, so it cannot be committed twice. And as
        // long as a participant is unreachable, its clients cannot start more and more
        // attempts.
        if self.attempts.values().any(|attempt| attempt.request == request) {
            return Err(KvError::NotReady);
        }
        let mut peers = owners(keys, store.group().config());
        let own = peers.remove(&self.gid).expect("the group serves the home shard").message;
        if peers.is_empty() {
            store.check(&own)?;
            let values = store.read(&own);
            let (outcome, writes) = execute(&transaction, functions, values);
            store.record(own.home(), request, &outcome);
            store.write(writes);
            return Ok(Progress::Done(outcome));
        }
        let number = self.latest + 1;
        store.lock(self.attempt(number), own)?;
        self.latest = number;
        let phase = Phase::Voting(transaction, peers);
        self.attempts.insert(number, Attempt { request, phase });
        show_phase(self.attempt(number), "begins");
        Ok(Progress::Voting(number))
    }

    /// Decides an attempt: commits it if all participants have voted yes, and
    /// aborts it otherwise. Only the first decision counts.
    ///
    /// # Errors
    ///
    /// `NotReady` if the attempt is aborted, or if it was decided before.
    pub(crate) fn decide(
        &mut self,
        store: &mut Store,
        functions: &Functions,
        number: u64,
        mut votes: BTreeMap<Gid, Vote>,
    ) -> Result<Progress, KvError> {
        let id = self.attempt(number);
        let attempt = self.attempts.get_mut(&number).ok_or(KvError::NotReady)?;
        let Phase::Voting(transaction, peers) = &mut attempt.phase else {
            return Err(KvError::NotReady);
        };
        let mut peers = std::mem::take(peers);
        let result = match agreed(&peers, &votes) {
            Some(mut values) => {
                values.extend(store.locked_values(id).expect("the coordinator locks its keys"));
                let (outcome, mut writes) = execute(transaction, functions, values);
                let home = transaction.keys().expect("the keys are valid").home();
                store.record(home, attempt.request, &outcome);
                let commit = |_, keys: Keys| Decision::Commit(take(&mut writes, &keys.writes));
                attempt.phase = Phase::Decided(with_messages(peers, commit));
                // The other groups' writes are no longer in `writes`.
                store.release(id, writes);
                Ok(Progress::Done(outcome))
            }
            None => {
                // For a participant that has voted no, the attempt is over.
                peers.retain(|gid, _| votes.remove(gid) != Some(Vote::No));
                attempt.phase = Phase::Decided(with_messages(peers, |_, _| Decision::Abort));
                store.release(id, Writes::new());
                Err(KvError::NotReady)
            }
        };
        show_phase(id, if result.is_ok() { "decides to commit" } else { "decides to abort" });
        self.forget_if_over(number);
        result
    }

    /// Records that participants have executed decisions.
    pub(crate) fn acknowledge(&mut self, executed: BTreeSet<(u64, Gid)>) {
        for (number, gid) in executed {
            if let Some(Attempt { phase: Phase::Decided(peers), .. }) =
                self.attempts.get_mut(&number)
            {
                peers.remove(&gid);
                self.forget_if_over(number);
            }
        }
    }

    fn forget_if_over(&mut self, number: u64) {
        if matches!(&self.attempts[&number].phase, Phase::Decided(peers) if peers.is_empty()) {
            self.attempts.remove(&number);
        }
    }

    fn attempt(&self, number: u64) -> AttemptId {
        AttemptId { coordinator: self.gid, number }
    }

    /// Returns the numbers of the open attempts.
    pub(crate) fn open(&self) -> Vec<u64> {
        self.attempts.keys().copied().collect()
    }

    /// Returns the participants that have to vote on an attempt, or `None` if the
    /// attempt is decided.
    pub(crate) fn voters(&self, number: u64) -> Option<Peers<PrepareArgs>> {
        let Phase::Voting(_, peers) = &self.attempts.get(&number)?.phase else { return None };
        let (attempt, (&oldest, _)) = (self.attempt(number), self.attempts.first_key_value()?);
        Some(with_messages(peers.clone(), |_, keys| PrepareArgs { attempt, oldest, keys }))
    }

    /// Returns the participants that have to execute the decision on an attempt.
    pub(crate) fn uninformed(&self, number: u64) -> Peers<FinishArgs> {
        match self.attempts.get(&number) {
            Some(Attempt { phase: Phase::Decided(peers), .. }) => {
                let attempt = self.attempt(number);
                with_messages(peers.clone(), |_, decision| FinishArgs { attempt, decision })
            }
            _ => Peers::new(),
        }
    }
}

/// Returns the values that all participants have read, or `None` if one of them
/// has not voted yes.
fn agreed(peers: &Peers<Keys>, votes: &BTreeMap<Gid, Vote>) -> Option<Values> {
    let mut values = Values::new();
    for gid in peers.keys() {
        let Some(Vote::Yes(read)) = votes.get(gid) else { return None };
        values.extend(read.clone());
    }
    Some(values)
}

/// Executes a transaction on the values that it has read.
fn execute(transaction: &Transaction, functions: &Functions, values: Values) -> (Outcome, Writes) {
    match transaction.run(functions, &values) {
        Ok(writes) => (Ok(values), writes),
        Err(error) => (Err(error), Writes::new()),
    }
}

/// Removes the writes of these keys, and returns them.
fn take(writes: &mut Writes, keys: &BTreeSet<String>) -> Writes {
    keys.iter().filter_map(|key| writes.remove_entry(key)).collect()
}

/// The open attempts, and the groups that each of them waits for, such as
/// `#4(G101,G102),#7(G101)`, or `none`.
impl fmt::Display for Coordinator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let waits = |(number, attempt): (&u64, &Attempt)| {
            let gids: Vec<_> = match &attempt.phase {
                Phase::Voting(_, peers) => peers.keys().collect(),
                Phase::Decided(peers) => peers.keys().collect(),
            };
            let gids: Vec<_> = gids.into_iter().map(|gid| format!("G{gid}")).collect();
            format!("#{number}({})", gids.join(","))
        };
        match self.attempts.is_empty() {
            true => f.write_str("none"),
            false => f.write_str(&self.attempts.iter().map(waits).collect::<Vec<_>>().join(",")),
        }
    }
}
