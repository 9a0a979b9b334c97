//! A Raft as a server of the cluster, and the thread that receives its
//! messages.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use labrpc::Service;
use labrt::{thread, time, trace};
use serde::{Deserialize, Serialize};
use tester::faults::Machine;
use tester::{Factory, Node, Setup, Watch};

use super::comparison::Note;
use super::mistake::Mistake;
use super::valve::{Intake, Valve};
use super::view::View;
use super::{Ledger, Life};

labrt::trace_events! {
    /// The service applies a command.
    Apply = "apply" { index: u64, term: Option<u64> }

    /// The service restores a snapshot of another server.
    Restore = "restore" { index: u64 }
}

/// The interface of a Raft under test: the crate's Raft, or a wrapper around
/// it.
pub trait Peer: Send + Sync + 'static {
    /// Offers a command. If this server leads, returns the command's index and
    /// term.
    fn start(&self, command: Bytes) -> Option<(u64, u64)>;
    /// Returns the current term, and whether this server leads.
    fn state(&self) -> (u64, bool);
    /// Takes the service's snapshot of everything up to and including `index`.
    fn snapshot(&self, index: u64, snapshot: Bytes);
    /// Stops the server.
    fn kill(&self);
    /// Returns a line about the Raft's state for reports. Must never wait.
    fn describe(&self) -> Option<String>;
    /// Returns the Raft's view, if it has one. Must never wait.
    fn view(&self) -> Option<View> {
        None
    }
    /// The service that other Rafts call.
    fn service(&self) -> Service;
    /// Lets the harness check that the Raft is freed after `kill`.
    fn watch(&self) -> Watch;
    /// Returns the messages of a Raft in another process, which cannot use the test's channel.
    fn messages(&self) -> Option<Messages> {
        None
    }
}

/// Waits for the next message of a Raft. Returns `None` after the last one.
pub type Messages = Box<dyn Fn() -> Option<Message> + Send + Sync>;

/// What the tests need of an `ApplyMsg`.
#[derive(Serialize, Deserialize)]
pub enum Message {
    /// A command with its index.
    Command(u64, Bytes),
    /// A snapshot with the last index that it covers.
    Snapshot(u64, Bytes),
    /// A message that the tests ignore.
    Other,
}

/// A Raft, and the messages that it sends to its service.
pub type Started = (Arc<dyn Peer>, Messages);

/// Makes the Rafts of a test. In a scenario, their messages must pass the valve.
pub type MakeRaft = Factory<Started, Option<Arc<Valve>>>;

/// One incarnation of a server. It checks what its Raft reports against all earlier
/// reports.
pub struct RaftNode {
    raft: Arc<dyn Peer>,
    life: Life,
    ledger: Arc<Ledger>,
    killed: AtomicBool,
    /// Only a test with faults has one.
    machine: Option<Arc<Machine>>,
    /// Only a scenario has one.
    valve: Option<Arc<Valve>>,
}

impl RaftNode {
    /// Returns the server's number and its incarnation.
    pub fn life(&self) -> Life {
        self.life
    }

    /// Offers a command. If this server leads, returns the command's index and
    /// term.
    #[track_caller]
    pub fn start(&self, command: Bytes) -> Option<(u64, u64)> {
        let began = time::peek();
        let started = thread::on_behalf_of(Some(self.life.server), || {
            tester::note_action(|| format!("start({command:?})"));
            self.raft.start(command.clone())
        });
        tester::note_result(|| match started {
            Some((index, term)) => format!("index={index}, term={term}"),
            None => "not the leader".to_owned(),
        });
        self.note(&Note::Start(began, started));
        let (index, term) = started?;
        if !tester::unstable::lab_logs("LOG1") {
            log::debug!(target: "LOG1", "S{} starts #{index} in T{term}", self.life.server);
        }
        if !self.has_crashed() {
            self.ledger.takes(self.life, index, term, command);
        }
        Some((index, term))
    }

    /// Returns the current term, and whether this server leads.
    #[track_caller]
    pub fn state(&self) -> (u64, bool) {
        let earliest = self.ledger.earliest_term(self.life);
        let began = time::peek();
        let (term, leads) = self.raft.state();
        self.note(&Note::State(began, (term, leads)));
        if !self.has_crashed() {
            self.ledger.reports(self.life, term, earliest);
        }
        (term, leads)
    }

    /// Returns the [`state`](Self::state), and checks that the term has no other leader.
    #[track_caller]
    pub(crate) fn claim(&self) -> (u64, bool) {
        let (term, leads) = self.state();
        if leads && !self.has_crashed() {
            self.ledger.leads(self.life, term);
        }
        (term, leads)
    }

    /// Passes a snapshot of the service to the Raft.
    pub fn snapshot(&self, index: u64, snapshot: Bytes) {
        take_snapshot(&*self.raft, &self.ledger, self.life, index, snapshot);
    }

    /// Passes a result to the comparison with Figure 2. After a crash, any result is right.
    fn note(&self, note: &Note) {
        if trace::is_recorded() && !self.has_crashed() {
            self.ledger.note(self.life, note);
        }
    }

    /// Returns the valve that pauses the service.
    pub(crate) fn valve(&self) -> &Valve {
        self.valve.as_ref().expect("only a scenario pauses a service")
    }

    /// Returns the Raft's view, if it has one and it is not locked.
    pub(crate) fn view(&self) -> Option<View> {
        self.raft.view()
    }

    /// Describes the end of the log, unless the view already serves as the description.
    pub(crate) fn log_by_terms(&self) -> Option<String> {
        self.raft.describe()?;
        Some(self.view()?.log(super::rules::SHOWN_TERMS))
    }

    /// Returns whether this server was killed, or its machine has failed. Its code may still run,
    /// but its saves are lost, so its answers count for nothing.
    pub(crate) fn has_crashed(&self) -> bool {
        self.killed.load(Ordering::Relaxed)
            || self.machine.as_ref().is_some_and(|it| it.has_failed())
    }
}

impl Node for RaftNode {
    fn services(&self) -> Vec<Service> {
        vec![self.raft.service()]
    }

    fn kill(&self) {
        self.killed.store(true, Ordering::Relaxed);
        // `kill` may wait for the applier, whose send must therefore return.
        if let Some(valve) = self.valve.as_ref().filter(|valve| valve.is_paused()) {
            valve.set(Intake::Discard);
        }
        self.raft.kill();
    }

    fn is_leader(&self) -> bool {
        self.claim().1
    }

    fn describe(&self) -> Option<String> {
        self.raft.describe().or_else(|| Some(format!("{:?}", self.view()?)))
    }

    fn watch(&self) -> Vec<Watch> {
        vec![self.raft.watch()]
    }
}

/// Starts a server: a Raft, and an applier that writes into the ledger.
pub(crate) fn start(make: &MakeRaft, ledger: &Arc<Ledger>, setup: Setup) -> RaftNode {
    let life = Life { server: setup.me, incarnation: setup.incarnation };
    let machine = ledger.booting_machine();
    ledger.begin(life, &setup.persister, machine.clone());
    let valve = ledger.is_scripted().then(|| Arc::new(Valve::new()));
    let (raft, applied) = make.make(setup, valve.clone());
    let ledger = Arc::clone(ledger);
    let applier =
        Applier { life, applied, raft: Arc::downgrade(&raft), ledger: Arc::clone(&ledger) };
    thread::go(format!("applier {}", life.server), move || applier.run());
    RaftNode { raft, life, ledger, killed: AtomicBool::new(false), machine, valve }
}

fn take_snapshot(raft: &dyn Peer, ledger: &Ledger, life: Life, index: u64, snapshot: Bytes) {
    ledger.note(life, &Note::Snapshot(Some(index)));
    raft.snapshot(index, snapshot);
    ledger.note(life, &Note::Snapshot(None));
}

/// The service above one incarnation of a Raft.
struct Applier {
    life: Life,
    applied: Messages,
    /// A weak reference, because Raft holds the channel that keeps the applier
    /// alive. With a strong reference, neither Raft nor the applier would ever
    /// be freed.
    raft: Weak<dyn Peer>,
    ledger: Arc<Ledger>,
}

impl Applier {
    /// Handles messages until Raft drops its side of the channel. After an
    /// error, the applier still receives messages but ignores them, so that
    /// Raft does not hang.
    fn run(self) {
        let mut healthy = true;
        while let Some(message) = (self.applied)() {
            if healthy && let Err(error) = self.take(message) {
                self.ledger.fail(error);
                healthy = false;
            }
        }
    }

    fn take(&self, message: Message) -> Result<(), Mistake> {
        match message {
            Message::Command(index, command) => {
                let term = self.ledger.term_of(index, &command);
                log::debug!(
                    target: "CMIT", "S{} applies #{index}{}", self.life.server,
                    term.map(|term| format!(" of T{term}")).unwrap_or_default()
                );
                trace::event(Apply { index, term });
                tester::note_action(|| format!("the service gets #{index}: {command:?}"));
                if let Some(snapshot) = self.ledger.apply(self.life, index, command)? {
                    self.ledger.finish_snapshot();
                    if let Some(raft) = self.raft.upgrade() {
                        take_snapshot(&*raft, &self.ledger, self.life, index, snapshot);
                    }
                }
                Ok(())
            }
            Message::Snapshot(index, bytes) => {
                let server = self.life.server;
                log::debug!(target: "SNAP", "S{server} restores the snapshot up to #{index}");
                trace::event(Restore { index });
                tester::note_action(|| format!("the service gets a snapshot up to #{index}"));
                self.ledger.ingest(self.life, index, bytes)
            }
            Message::Other => Ok(()),
        }
    }
}
