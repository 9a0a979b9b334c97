//! One Raft server: its methods, its RPC handlers and its threads.
//!
//! Every call to a peer runs in its own job, so that a slow peer does not delay
//! the calls to other peers. A call to an unreachable peer takes up to seven
//! seconds. The job holds only a weak reference to Raft meanwhile, so it does
//! not keep a killed Raft alive.

use std::sync::{Arc, Weak};
use std::thread;
use std::time::Instant;

use bytes::Bytes;
use crossbeam_channel::{Receiver, Sender, TrySendError};
use labrpc::ClientEnd;
use labrt::storage::Persister;
use parking_lot::{Condvar, Mutex};

use crate::apply_msg::{ApplyMsg, Command};
use crate::calls::Request;
use crate::messages::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RaftClient,
    RaftService, RequestVoteArgs, RequestVoteReply,
};
use crate::persist::Durable;
use crate::state::State;

/// One server of a Raft cluster. See the [crate documentation](crate).
pub struct Raft {
    /// The client ends to all servers of the cluster, including this server.
    peers: Vec<ClientEnd>,
    /// Where the persistent state is saved.
    persister: Arc<Persister>,
    /// Everything that changes. The lock is never held during a call, a send or
    /// a callback.
    pub(crate) state: Mutex<State>,
    /// Wakes the ticker when its deadline has moved to an earlier time.
    ticker: Condvar,
    /// Wakes the applier when there is something to send to the service.
    applier: Condvar,
    /// Interrupts the applier while it waits for the service to receive a
    /// message.
    stop: Sender<()>,
    /// A reference to this Raft, for jobs that must not keep it alive.
    weak: Weak<Raft>,
}

/// The methods for the service.
impl Raft {
    /// Starts a server from the state that `persister` holds. `peers[me]` is
    /// this server. The server sends committed commands and snapshots to
    /// `apply_tx` in order. This function returns immediately.
    pub fn make(
        peers: Vec<ClientEnd>,
        me: usize,
        persister: Arc<Persister>,
        apply_tx: Sender<ApplyMsg>,
    ) -> Arc<Raft> {
        let durable = Durable::restore(&persister);
        let state = State::new(me, peers.len(), durable, Instant::now());
        let (id, term, last) = (state.my_id(), state.term(), state.log().last());
        log::debug!(target: "PERS", "S{id} begins in T{term} with the log up to {last}");
        // `kill` sends one message to stop the applier. The channel has room for this
        // message, so `kill` never waits.
        let (stop, stopped) = crossbeam_channel::bounded(1);
        let raft = Arc::new_cyclic(|weak| Raft {
            peers,
            persister,
            state: Mutex::new(state),
            ticker: Condvar::new(),
            applier: Condvar::new(),
            stop,
            weak: Weak::clone(weak),
        });
        let (ticker, applier) = (Arc::clone(&raft), Arc::clone(&raft));
        spawn(format!("S{id} ticker"), move || ticker.run_ticker());
        spawn(format!("S{id} applier"), move || applier.run_applier(&apply_tx, &stopped));
        raft
    }

    /// Proposes a command, without waiting for its replication. The leader
    /// returns two numbers: the index that the command will have if it is ever
    /// committed, and the leader's term. Every other server returns `None`.
    pub fn start(&self, command: impl Into<Command>) -> Option<(u64, u64)> {
        let command = command.into();
        self.step(|state| state.propose(command)).flatten()
    }

    /// Returns the current term, and whether this server believes that it is
    /// the leader.
    pub fn state(&self) -> (u64, bool) {
        let state = self.state.lock();
        (state.term(), state.is_leader() && !state.killed)
    }

    /// Accepts a snapshot of the service's state after the command at `index`,
    /// and drops the log entries up to that index.
    ///
    /// # Panics
    ///
    /// If the service has not received the command at `index` yet.
    pub fn snapshot(&self, index: u64, bytes: impl Into<Bytes>) {
        self.step(|state| state.take_snapshot(index, bytes.into()));
    }

    /// Returns the size of the saved state in bytes, without the snapshot. In Go:
    /// `PersistBytes`.
    pub fn persist_bytes(&self) -> usize {
        self.persister.raft_state_size()
    }

    /// Stops this server. Returns immediately. The server's threads end soon
    /// after.
    pub fn kill(&self) {
        let mut state = self.state.lock();
        state.killed = true;
        log::debug!(target: "DROP", "S{} is killed", state.my_id());
        drop(state);
        self.ticker.notify_all();
        self.applier.notify_all();
        // This fails if the message of an earlier `kill` is still in the channel. One
        // message is enough.
        let _ = self.stop.try_send(());
    }

    /// Returns the state as one line of `key=value` pairs, for reports. This
    /// method never waits, so it works even after a simulation has failed. If
    /// the lock is held, the line says only that it is held.
    pub fn describe(&self) -> String {
        let line = self.state.try_lock().map(|state| state.to_string());
        let line = line.as_deref().and_then(|line| line.split_once(' '));
        line.map_or("(its lock is held)", |(_, state)| state).to_owned()
    }
}

/// The RPC handlers for the peers. A killed server rejects every request. Its
/// replies have term 0, so callers ignore them.
impl RaftService for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.step(|state| state.handle_request_vote(&args)).unwrap_or_default()
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.step(|state| state.handle_append_entries(args)).unwrap_or_default()
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.step(|state| state.handle_snapshot(args)).unwrap_or_default()
    }
}

/// Steps and threads.
impl Raft {
    /// Runs one rule on the state. Then saves what changed, wakes the threads
    /// that have something to do, releases the lock and makes the calls. Does
    /// nothing after `kill`.
    #[track_caller]
    fn step<R>(&self, rule: impl FnOnce(&mut State) -> R) -> Option<R> {
        let mut state = self.state.lock();
        if state.killed {
            return None;
        }
        state.now = Instant::now();
        let result = rule(&mut state);
        state.send_due();
        state.durable.save(&self.persister);
        // Under load, the deadline moves many times while the ticker sleeps. Notify the
        // ticker only if it would wake too late. If it wakes too early, it sleeps again.
        if state.deadline() < state.ticker_wakes {
            self.ticker.notify_one();
        }
        if state.has_messages() {
            self.applier.notify_one();
        }
        let outbox = std::mem::take(&mut state.outbox);
        for (peer, request) in &outbox {
            request.trace(state.my_id(), state.server_id(*peer));
        }
        drop(state);
        for (peer, request) in outbox {
            let (end, raft) = (self.peers[peer].clone(), Weak::clone(&self.weak));
            thread::spawn(move || run_call(end, &raft, peer, request));
        }
        Some(result)
    }

    /// Runs the ticker: sleeps until the deadline, then calls `State::tick`.
    /// The deadline may move meanwhile.
    fn run_ticker(&self) {
        let mut state = self.state.lock();
        while !state.killed {
            let (now, deadline) = (Instant::now(), state.deadline());
            if now < deadline {
                state.ticker_wakes = deadline;
                self.ticker.wait_for(&mut state, deadline - now);
                continue;
            }
            drop(state);
            self.step(State::tick);
            state = self.state.lock();
        }
    }

    /// Runs the applier: sends committed commands and snapshots to the service,
    /// until Raft is killed or the service stops receiving. When the applier
    /// ends, `apply_tx` is dropped, which closes the channel to the service.
    fn run_applier(&self, apply_tx: &Sender<ApplyMsg>, stop: &Receiver<()>) {
        let mut messages = Vec::new();
        let mut state = self.state.lock();
        while !state.killed {
            if !state.has_messages() {
                self.applier.wait(&mut state);
                continue;
            }
            state.take_messages(&mut messages);
            drop(state);
            for message in messages.drain(..) {
                if !send(apply_tx, message, stop) {
                    return self.kill();
                }
            }
            state = self.state.lock();
        }
    }
}

/// Makes a call and passes the reply to Raft, if Raft still exists.
fn run_call(end: ClientEnd, raft: &Weak<Raft>, peer: usize, request: Request) {
    let client = RaftClient::new(end);
    match request {
        Request::Vote(args) => {
            if let Some(reply) = client.request_vote(&args) {
                with(raft, |state| state.handle_vote_reply(peer, args.term, &reply));
            }
        }
        Request::Append(args, call) => {
            let reply = client.append_entries(&args);
            with(raft, |state| state.end_append(&call, reply));
        }
        Request::Snapshot(args, call) => {
            let reply = client.install_snapshot(&args);
            with(raft, |state| state.end_snapshot(&call, reply));
        }
    }
}

/// Runs a step, unless Raft is gone.
#[track_caller]
fn with(raft: &Weak<Raft>, rule: impl FnOnce(&mut State)) {
    if let Some(raft) = raft.upgrade() {
        raft.step(rule);
    }
}

/// Waits until the service has received the message. Returns false if the
/// service no longer receives messages, or if Raft has been killed.
fn send(apply_tx: &Sender<ApplyMsg>, message: ApplyMsg, stop: &Receiver<()>) -> bool {
    // Usually the channel has room. Then `try_send` succeeds, and no costly
    // `select` is needed.
    match apply_tx.try_send(message) {
        Ok(()) => true,
        Err(TrySendError::Disconnected(_)) => false,
        Err(TrySendError::Full(message)) => crossbeam_channel::select! {
            send(apply_tx, message) -> sent => sent.is_ok(),
            recv(stop) -> _ => false,
        },
    }
}

/// Starts a named thread of this server.
fn spawn(name: String, body: impl FnOnce() + Send + 'static) {
    thread::Builder::new().name(name).spawn(body).expect("the system can start a thread");
}
