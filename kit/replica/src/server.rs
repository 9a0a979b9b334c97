//! Wraps a consensus library's node in a simulated server that drives it and performs its effects.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use labrpc::Service;
use labrt::channel::{self, Sender};
use labrt::storage::Persister;
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{self, Duration};
use tester::faults::{Faults, Machine};
use tester::{Setup, ms};

use crate::clerk::{DECISION_TIMEOUT, Read, Reply};
use crate::decision_log::{ApplySite, CrashHint, DecisionLog, VisibleWrite};
use crate::disks::Disks;
use crate::io::{CallSite, Effect};
use crate::links::{Endpoint, Transport};
use crate::message_format::MessageId;
use crate::targeted_crashes::{CrashInjector, Trigger};
use crate::{Command, Io, Links, Replica};

pub(crate) const TICK_INTERVAL: Duration = ms(20);

/// How long a message takes to leave its server.
const SEND_DELAY: Duration = ms(1);

/// The state that all servers of a run share. It survives their crashes.
pub(crate) struct RunState<R: Replica> {
    pub(crate) log: real_parking_lot::Mutex<DecisionLog>,
    pub(crate) crashes: CrashInjector,
    faults: Faults,
    transport: Arc<Transport<R::Message>>,
    disks: Disks<R::Record>,
}

/// A server, as the cluster sees it.
pub(crate) struct Node<R: Replica>(Arc<Server<R>>);

struct Server<R: Replica> {
    state: Mutex<State<R>>,
    io: Io<R>,
    run: Arc<RunState<R>>,
    machine: Arc<Machine>,
    storage: Arc<Persister>,
    incarnation: u64,
    /// Atomic, so that the test can read them while a stalled thread holds the lock.
    is_killed: AtomicBool,
    is_leader: AtomicBool,
    applied: AtomicUsize,
}

struct State<R: Replica> {
    replica: R,
    endpoint: Endpoint<R::Message>,
    /// The call site that restored a snapshot, if no command has followed it yet.
    restore_site: Option<CallSite>,
    /// The handlers that wait for a command.
    proposals: BTreeMap<Command, Sender<Reply>>,
    /// The handlers that wait for a read, each with the write that it must see.
    reads: BTreeMap<u64, (Sender<Reply>, Option<VisibleWrite>)>,
}

impl<R: Replica> RunState<R> {
    pub(crate) fn new(faults: Faults, nodes: usize, links: Links) -> Self {
        RunState {
            log: Default::default(),
            crashes: CrashInjector::new(faults.clone()),
            faults,
            transport: Arc::new(Transport::new(links, R::KINDS)),
            disks: Disks::new(nodes),
        }
    }
}

impl<R: Replica> Node<R> {
    pub(crate) fn start(setup: Setup, run: &Arc<RunState<R>>) -> Self {
        let io = Io::new(setup.me, setup.ends.len());
        let (saved, hint) = run.disks.load(&setup);
        run.log.lock().crash_hints.extend(hint);
        let state = Mutex::new(State {
            replica: R::start(io.clone(), saved),
            endpoint: Endpoint::open(&run.transport, &setup),
            restore_site: None,
            proposals: BTreeMap::new(),
            reads: BTreeMap::new(),
        });
        let server = Arc::new(Server {
            state,
            io,
            run: Arc::clone(run),
            machine: run.faults.booting().expect("the cluster has made a machine"),
            storage: setup.persister,
            incarnation: setup.incarnation,
            is_killed: AtomicBool::new(false),
            is_leader: AtomicBool::new(false),
            applied: AtomicUsize::new(0),
        });
        // Perform the effects that `Replica::start` queued.
        server.call(&mut server.state.lock(), |_| ());
        let ticker = Arc::clone(&server);
        thread::go("ticker", move || ticker.tick_until_down());
        Node(server)
    }

    pub(crate) fn applied_count(&self) -> usize {
        self.0.applied.load(Relaxed)
    }
}

impl<R: Replica> tester::Node for Node<R> {
    fn services(&self) -> Vec<Service> {
        let [receiver, reader, writer] = [(); 3].map(|()| Arc::clone(&self.0));
        vec![
            Service::new("Peer")
                .method("Send", move |id| receiver.receive(&id))
                .method("Connect", |(): ()| ()),
            Service::new("Register")
                .method("Read", move |Read {}| reader.submit(None))
                .method("Write", move |value| writer.submit(Some(value))),
        ]
    }

    fn kill(&self) {
        self.0.is_killed.store(true, Relaxed);
    }

    fn is_leader(&self) -> bool {
        self.0.is_leader.load(Relaxed)
    }

    fn describe(&self) -> Option<String> {
        let own = self.0.state.try_lock()?.replica.describe();
        Some(format!("{own} commands={}", self.applied_count()).trim_start().to_owned())
    }
}

impl<R: Replica> Server<R> {
    fn is_down(&self) -> bool {
        self.is_killed.load(Relaxed) || self.machine.has_failed()
    }

    fn tick_until_down(&self) {
        while !self.is_down() {
            thread::sleep(TICK_INTERVAL);
            self.step(|state| {
                state.endpoint.connect();
                state.replica.tick();
            });
        }
    }

    fn receive(&self, id: &MessageId) {
        self.step(|state| {
            if let Some((from, message)) = state.endpoint.accept(id) {
                state.replica.receive(from, message);
            }
        });
    }

    /// Handles a client request: a write of the value, or a read for `None`.
    fn submit(&self, write: Option<i64>) -> Reply {
        let (handler, reply) = channel::bounded(1);
        self.step(|state| {
            if !state.replica.is_leader() {
                return send_reply(Some(handler), Reply::NotLeader);
            }
            let command = self.run.log.lock().propose(write);
            if write.is_none() && state.replica.read(command) {
                let write_to_see = self.run.log.lock().begin_read();
                state.reads.insert(command, (handler, write_to_see));
            } else {
                state.replica.propose(command);
                state.proposals.insert(command, handler);
            }
        });
        // Reply before the client times out.
        reply.recv_timeout(DECISION_TIMEOUT - TICK_INTERVAL).unwrap_or(Reply::Timeout)
    }

    /// Calls the node. Delivers reconnections before the call, and loopback messages after it.
    fn step(&self, call: impl FnOnce(&mut State<R>)) {
        let mut state = self.state.lock();
        while let Some(peer) = state.endpoint.next_reconnected() {
            self.call(&mut state, |state| state.replica.reconnected(peer));
        }
        self.call(&mut state, call);
        while let Some(message) = state.endpoint.next_loopback() {
            self.call(&mut state, |state| state.replica.receive(self.io.me, message));
        }
        drop(state);
        tester::note_change();
    }

    /// Calls the node once and performs its effects, stopping if the server crashes.
    fn call(&self, state: &mut State<R>, call: impl FnOnce(&mut State<R>)) {
        let me = self.io.me;
        if self.is_down() {
            return;
        }
        call(state);
        state.replica.flush();
        let hint = self.run.crashes.record_state(me, || state.replica.describe());
        self.run.log.lock().crash_hints.extend(hint);
        let is_leader = state.replica.is_leader();
        if !self.is_leader.swap(is_leader, Relaxed) && is_leader {
            self.run.crashes.on_event(Trigger::Election, me);
        }
        let mut sent = None;
        for (effect, site) in self.io.take() {
            if self.is_down() {
                return;
            }
            match effect {
                Effect::Save(record) => self.save(record, site, sent.take()),
                Effect::Send(to, message) => {
                    state.endpoint.send(to, &message, site);
                    sent = Some(site);
                }
                Effect::Decide(command) => {
                    self.apply(state, command, site);
                    state.restore_site = None;
                }
                Effect::Restore(commands) => self.restore(state, commands, site),
                Effect::AllowRead(read) => self.allow_read(state, read, site),
            }
        }
    }

    /// `sent` is the call site of a message that precedes this save.
    fn save(&self, record: R::Record, site: CallSite, sent: Option<CallSite>) {
        let me = self.io.me;
        if sent.is_some() {
            thread::sleep(SEND_DELAY);
        }
        self.run.crashes.on_event(Trigger::Save, me);
        // A leader may send its entries while it saves them.
        let loss_hint = sent.filter(|_| !self.is_leader.load(Relaxed)).map(|sent| CrashHint {
            time: time::peek(),
            text: format!("S{me} has sent a message at {sent}, and then lost its save at {site}"),
        });
        self.run.disks.append((me, self.incarnation), &self.storage, record, loss_hint);
    }

    fn apply(&self, state: &mut State<R>, command: Command, site: CallSite) {
        let server = self.io.me;
        let applied = self.applied.load(Relaxed);
        let handler = state.proposals.remove(&command);
        let mut log = self.run.log.lock();
        let is_new = applied == log.len();
        log.decide(ApplySite { server, site, restore_site: state.restore_site }, applied, command);
        if is_new && R::DECIDES_ONCE {
            log.check_decided_once(self.run.transport.newest_duplicate());
        }
        let value = handler.as_ref().and_then(|_| log.value_for_client(server, applied + 1));
        drop(log);
        self.applied.store(applied + 1, Relaxed);
        if is_new {
            self.run.crashes.on_event(Trigger::Decision, server);
        }
        send_reply(handler, Reply::Value(value));
    }

    fn restore(&self, state: &mut State<R>, commands: Vec<Command>, site: CallSite) {
        // Many adapters restore an empty list at each start.
        if !commands.is_empty() {
            tester::note_action(|| format!("restores {} commands at {site}", commands.len()));
            state.restore_site = Some(site);
        }
        self.applied.store(0, Relaxed);
        for command in commands {
            self.apply(state, command, site);
        }
    }

    fn allow_read(&self, state: &mut State<R>, read: u64, site: CallSite) {
        // A library may confirm a read twice, or one from before a crash.
        let Some((handler, write_to_see)) = state.reads.remove(&read) else { return };
        let applied = self.applied.load(Relaxed);
        self.run.log.lock().has_allowed_read = true;
        if let Some(write_to_see) = write_to_see {
            write_to_see.check_read(self.io.me, applied, site);
        }
        let value = self.run.log.lock().value_for_client(self.io.me, applied);
        send_reply(Some(handler), Reply::Value(value));
    }
}

fn send_reply(handler: Option<Sender<Reply>>, reply: Reply) {
    if let Some(handler) = handler {
        // The handler may have timed out.
        let _ = handler.send(reply);
    }
}
