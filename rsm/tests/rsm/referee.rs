//! Checks that all servers execute the same operations, and each submission at most once.
//!
//! The servers keep no data: their state machines only count operations. They report each
//! operation to the test's one [`Referee`], which compares the servers and works out what
//! the clients must see. A real service cannot share memory in this way, so nothing here is
//! a model for the next parts of the lab.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use labrpc::{ClientEnd, Service, codec};
use labrt::sync::Mutex;
use labrt::thread::sleep;
use raft::{Raft, raft_service};
use rsm::{Rsm, StateMachine};
use serde::{Deserialize, Serialize};
use tester::faults::Machine;
use tester::unstable::processes::{Argument, Incoming, Outgoing};
use tester::{Node, Setup, ensure, ensure_eq};

use crate::harness::ms;

labrpc::service! {
    /// The calls from the test's clients to a server.
    service Probe {
        /// Submits a call. Returns what the referee says about it, or `None` if the
        /// submission has failed.
        fn submit(Call) -> Option<String>;
    }
}

/// A call of a client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Call {
    /// A random number, which all attempts of the call share.
    id: u64,
    key: String,
    /// Whether the key keeps its value, before `text` is added to it.
    keeps: bool,
    text: String,
}

/// The operation in the log: the number of the call of `submit`, and a client's call. A
/// client may repeat its call, so only this number shows an operation that the rsm itself
/// has repeated.
type Submission = (u64, Call);

/// Describes a submission for a report.
fn executed((number, Call { key, keeps, text, .. }): &Submission) -> String {
    match (keeps, text.is_empty()) {
        (true, true) => format!("get({key:?}), submission {number}"),
        (true, false) => format!("append({key:?}, {text:?}), submission {number}"),
        (false, _) => format!("put({key:?}, {text:?}), submission {number}"),
    }
}

/// Knows what all servers of a test have submitted and executed.
#[derive(Default)]
pub(crate) struct Referee {
    /// The number of calls of `submit`.
    submitted: AtomicU64,
    notes: Mutex<Notes>,
}

#[derive(Default)]
struct Notes {
    /// The operations that any server has executed, in order.
    order: Vec<Submission>,
    /// The numbers of these operations.
    numbers: BTreeSet<u64>,
    /// The value of each key after these operations.
    values: BTreeMap<String, String>,
    /// The value that the key of each call had before the call's first operation.
    seen: BTreeMap<u64, String>,
}

impl Referee {
    /// Compares an operation with the one that the first server executed at the same
    /// position.
    fn witness(&self, position: usize, submission: &Submission) {
        let Notes { order, numbers, values, seen } = &mut *self.notes.lock();
        if let Some(known) = order.get(position) {
            ensure!(
                known == submission,
                Disagreement { index: position, expected: known, found: submission },
                "two servers differ in operation {position}, counted from 0\n  \
                 this server    {}\n  another server {}\n\
                 Raft is a possible cause: it must apply the same commands on all servers. Else \
                 the rsm has skipped or repeated one",
                executed(submission),
                executed(known)
            );
            return;
        }
        let (number, call) = submission;
        ensure_eq!(
            order.len(),
            position,
            Violation { index: position },
            "the server has skipped operations; the position of its next operation"
        );
        ensure!(
            numbers.insert(*number),
            Violation { index: position, found: call },
            "one call of submit is executed twice: {}",
            executed(submission)
        );
        order.push(submission.clone());
        seen.entry(call.id).or_insert_with(|| {
            let old = values.get(&call.key).cloned().unwrap_or_default();
            let kept = if call.keeps { &old } else { "" };
            values.insert(call.key.clone(), format!("{kept}{}", call.text));
            old
        });
    }

    /// Returns the value that the operation at this position has read.
    fn seen_at(&self, position: usize) -> String {
        let notes = self.notes.lock();
        notes.seen[&notes.order[position].1.id].clone()
    }
}

/// The connection from one server to the referee.
#[derive(Clone)]
enum Line {
    /// The server runs on this machine, in the test's process.
    Direct(Arc<Machine>, Arc<Referee>),
    /// The server is a process of its own.
    Remote(ClientEnd),
}

impl Line {
    /// Reports an operation. Returns false, and reports nothing, if the machine has failed.
    fn witness(&self, position: usize, submission: &Submission) -> bool {
        match self {
            Line::Direct(machine, _) if machine.has_failed() => false,
            Line::Direct(_, referee) => {
                referee.witness(position, submission);
                true
            }
            Line::Remote(end) => end.call("Referee.Witness", &(position, submission)) == Some(true),
        }
    }

    /// Returns the number of a new submission.
    fn number(&self) -> Option<u64> {
        match self {
            Line::Direct(_, referee) => Some(referee.submitted.fetch_add(1, Ordering::Relaxed)),
            Line::Remote(end) => end.call("Referee.Number", &())?,
        }
    }

    fn seen_at(&self, position: usize) -> Option<String> {
        match self {
            Line::Direct(_, referee) => Some(referee.seen_at(position)),
            Line::Remote(end) => end.call("Referee.SeenAt", &position)?,
        }
    }
}

impl Argument for Line {
    fn send(self, to: &mut Outgoing) {
        let [witness, number] = [self.clone(), self.clone()];
        let service = Service::new("Referee")
            .method("Witness", move |(position, submission)| witness.witness(position, &submission))
            .method("Number", move |(): ()| number.number())
            .method("SeenAt", move |position| self.seen_at(position));
        to.service(service);
    }

    fn receive(from: &mut Incoming) -> Self {
        Line::Remote(ClientEnd::receive(from))
    }
}

/// The state machine of one server.
struct Witness {
    /// The number of executed operations.
    count: usize,
    /// The latest operation. It gives the snapshots different sizes and contents.
    latest: Option<Submission>,
    referee: Line,
}

// An `Rsm` with a state view may require `S: Debug` for all its methods.
impl fmt::Debug for Witness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Witness").field("count", &self.count).finish_non_exhaustive()
    }
}

impl StateMachine for Witness {
    type Op = Submission;
    /// The position of the operation, or `None` if the server's machine has failed.
    type Reply = Option<usize>;

    fn apply(&mut self, submission: Submission) -> Option<usize> {
        let position = self.referee.witness(self.count, &submission).then_some(self.count);
        (self.count, self.latest) = (self.count + 1, Some(submission));
        position
    }

    fn snapshot(&self) -> Vec<u8> {
        codec::encode(&(self.count, &self.latest))
    }

    fn restore(&mut self, snapshot: &[u8]) {
        (self.count, self.latest) = codec::decode(snapshot).expect("the snapshot is complete");
        if let Some(latest) = &self.latest {
            self.referee.witness(self.count - 1, latest);
        }
    }
}

/// A server of the cluster.
#[derive(Clone)]
pub(crate) struct WitnessNode {
    rsm: Arc<Rsm<Witness>>,
    referee: Line,
}

impl WitnessNode {
    /// Starts a server on `machine`.
    pub(crate) fn make(
        setup: Setup,
        max_raft_state: Option<usize>,
        machine: Arc<Machine>,
        referee: Arc<Referee>,
    ) -> Box<dyn Node> {
        server(setup, max_raft_state, Line::Direct(machine, referee))
    }
}

tester::portable! {
    fn server(setup: Setup, max_raft_state: Option<usize>, referee: Line) -> Box<dyn Node> {
        let Setup { ends, me, persister, .. } = setup;
        let witness = Witness { count: 0, latest: None, referee: referee.clone() };
        let rsm = Arc::new(Rsm::make(ends, me, persister, max_raft_state, witness));
        Box::new(WitnessNode { rsm, referee })
    }
}

impl Node for WitnessNode {
    fn services(&self) -> Vec<Service> {
        vec![probe_service(Arc::new(self.clone())), raft_service(Arc::clone(self.rsm.raft()))]
    }

    fn kill(&self) {
        self.rsm.raft().kill();
    }

    fn is_leader(&self) -> bool {
        self.rsm.raft().state().1
    }

    fn describe(&self) -> Option<String> {
        tester::unstable::optional!(describe, Raft, &self.rsm.raft().clone())
    }
}

impl ProbeService for WitnessNode {
    fn submit(&self, call: Call) -> Option<String> {
        let number = self.referee.number()?;
        let position = self.rsm.submit(&(number, call)).ok()??;
        self.referee.seen_at(position)
    }
}

/// A client of the test.
pub(crate) struct Caller {
    servers: Vec<ProbeClient>,
    /// The number of failed attempts so far, which chooses the server.
    failures: AtomicUsize,
}

impl Caller {
    /// Creates a client of the servers at these ends.
    pub(crate) fn new(ends: Vec<ClientEnd>) -> Self {
        let servers = ends.into_iter().map(ProbeClient::new).collect();
        Caller { servers, failures: AtomicUsize::new(0) }
    }

    fn call(&self, key: &str, keeps: bool, text: &str) -> String {
        let call = Call { id: labrt::rng().next_u64(), key: key.into(), keeps, text: text.into() };
        loop {
            let server = self.failures.load(Ordering::Relaxed) % self.servers.len();
            if let Some(seen) = self.servers[server].submit(&call).flatten() {
                return seen;
            }
            self.failures.fetch_add(1, Ordering::Relaxed);
            if server == 0 {
                sleep(ms(20));
            }
        }
    }
}

impl tester::kv::Clerk for Caller {
    fn get(&self, key: &str) -> String {
        self.call(key, true, "")
    }

    fn put(&self, key: &str, value: &str) {
        self.call(key, false, value);
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        Some(self.call(key, true, value))
    }
}
