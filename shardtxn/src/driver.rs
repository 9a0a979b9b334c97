//! The threads that drive a group's transactions through two-phase commit.
//!
//! They make no decisions: they read the state machine, make the calls that are
//! due, and submit the results to the log. So if a leader crashes in the middle
//! of a transaction, the next leader continues from the log alone.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use rsm::NotLeader;
use shardctrler::Gid;
use shardkv::{KvError, ShardKv};

use crate::coordinator::Progress;
use crate::group::{Machine, Op, Reply, TxnGroup};
use crate::links::Links;
use crate::service::{ExecuteArgs, ShardTxnClient, Vote};
use crate::transaction::Outcome;

/// How often a leader looks for transactions that an earlier leader has left.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Drives the group's transactions to completion while this server is the leader.
pub(crate) struct Driver<M: Machine> {
    kv: Arc<ShardKv<M>>,
    links: Arc<Links>,
    /// The attempts whose votes are being collected.
    voting: Mutex<BTreeSet<u64>>,
    /// The participants to which a decision is being sent, by attempt.
    telling: Mutex<BTreeSet<(u64, Gid)>>,
    /// The participants that have executed a decision, by attempt. Not yet recorded in the log.
    executed: Mutex<BTreeSet<(u64, Gid)>>,
    is_killed: AtomicBool,
}

impl<M: Machine> Driver<M> {
    /// Creates the driver of a server.
    pub(crate) fn new(kv: Arc<ShardKv<M>>, links: Arc<Links>) -> Arc<Self> {
        Arc::new(Driver {
            kv,
            links,
            voting: Mutex::default(),
            telling: Mutex::default(),
            executed: Mutex::default(),
            is_killed: AtomicBool::new(false),
        })
    }

    /// Continues the transactions of earlier leaders, until the server is killed.
    pub(crate) fn run(self: &Arc<Self>) {
        while !self.is_killed.load(Relaxed) {
            if self.kv.is_leader() {
                self.continue_transactions();
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Makes the threads end soon.
    pub(crate) fn kill(&self) {
        self.is_killed.store(true, Relaxed);
    }

    /// Executes a transaction.
    ///
    /// # Errors
    ///
    /// `NotReady` after a conflict with another transaction.
    pub(crate) fn execute(self: &Arc<Self>, args: ExecuteArgs) -> Result<Outcome, KvError> {
        let ExecuteArgs { request, transaction } = args;
        let executed = std::mem::take(&mut *self.executed.lock());
        let mut progress = self.step(&Op::Begin { request, transaction, executed })?;
        loop {
            progress = match progress {
                Progress::Voting(number) => self.complete(number)?,
                Progress::Done(outcome) => return Ok(outcome),
            };
        }
    }

    /// Collects the votes on an attempt and decides it. Does not wait until the
    /// participants have executed the decision: their keys are locked until then.
    fn complete(self: &Arc<Self>, number: u64) -> Result<Progress, KvError> {
        self.voting.lock().insert(number);
        let voters = self.query(|group| group.coordinator().voters(number)).unwrap_or_default();
        // After one no, the other votes do not matter.
        let is_no = |vote: &Vote| *vote == Vote::No;
        let votes = self.links.call_all(voters, ShardTxnClient::prepare, is_no);
        let decided = self.step(&Op::Decide { number, votes });
        self.voting.lock().remove(&number);
        self.tell(number);
        decided
    }

    /// Sends the decision on an attempt to its participants. Each participant has its own thread,
    /// because one that is down must not delay the others.
    fn tell(self: &Arc<Self>, number: u64) {
        for (gid, peer) in self.query(|group| group.coordinator().uninformed(number)) {
            if self.telling.lock().insert((number, gid)) {
                let driver = Arc::clone(self);
                thread::spawn(move || {
                    // If this server no longer leads, the next leader tells the participant.
                    let is_leader = || driver.kv.is_leader();
                    if driver.links.call(&peer, ShardTxnClient::finish, is_leader).is_some() {
                        driver.executed.lock().insert((number, gid));
                    }
                    driver.telling.lock().remove(&(number, gid));
                });
            }
        }
    }

    /// Records which decisions are executed. Then continues the transactions that
    /// no thread of this server takes care of.
    fn continue_transactions(self: &Arc<Self>) {
        let executed = std::mem::take(&mut *self.executed.lock());
        if !executed.is_empty() && self.submit(&Op::Acknowledge(executed)).is_err() {
            return;
        }
        for number in self.query(|group| group.coordinator().open()) {
            if self.query(|group| group.coordinator().voters(number)).is_none() {
                self.tell(number);
            } else if !self.voting.lock().contains(&number) {
                let driver = Arc::clone(self);
                thread::spawn(move || {
                    // Ignore the outcome: the clerk asks for it again.
                    let _ = driver.complete(number);
                });
            }
        }
    }

    /// Submits a step of a transaction to the log.
    fn step(&self, op: &Op) -> Result<Progress, KvError> {
        match self.submit(op)? {
            Reply::Progress(progress) => progress,
            other => panic!("{op:?} cannot have the reply {other:?}"),
        }
    }

    fn submit(&self, op: &Op) -> Result<Reply, NotLeader> {
        self.kv.rsm().submit(op)
    }

    fn query<T>(&self, look: impl FnOnce(&TxnGroup) -> T) -> T {
        self.kv.rsm().query(|machine| look(machine.as_ref()))
    }
}
