//! A register on TiKV's raft-rs. That library has no threads and no I/O: the server gives it ticks
//! and messages, and then saves, sends and applies what it returns.

#[macro_use]
extern crate labstd as std;

use std::collections::HashMap;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use labrpc::{ClientEnd, Service, codec};
use labrt::storage::Persister;
use parking_lot::Mutex;
use protobuf::CodedInputStream;
use raft::prelude::{Config, Entry, HardState, Message, RawNode};
use raft::storage::MemStorage;
use serde::{Deserialize, Serialize};

/// A leader sends a heartbeat every 2 ticks, and a follower waits for 20 to 40.
const TICK: Duration = Duration::from_millis(20);

/// How long a request waits for its reply.
const TIMEOUT: Duration = Duration::from_millis(200);

/// The value of the register; `None` before the first write.
pub type Value = Option<i64>;

/// A read or a write.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Request {
    /// A retry has the same id.
    id: u64,
    write: Option<i64>,
}

labrpc::service! {
    /// The calls of a server.
    pub service Replica {
        /// Delivers an encoded message of raft-rs.
        fn step(Vec<u8>) -> ();
        /// Returns the value after the request, or `None` if the client must try again.
        fn submit(Request) -> Option<Value>;
    }
}

/// One copy of the register.
pub struct Server {
    state: Mutex<State>,
    peers: Vec<ClientEnd>,
    disk: Arc<Persister>,
}

struct State {
    node: RawNode<MemStorage>,
    value: Value,
    /// The result of each applied request, so that a retry does not write twice.
    results: HashMap<u64, Value>,
    waiting: HashMap<u64, mpsc::Sender<Value>>,
    is_killed: bool,
}

impl Server {
    /// Starts a server with what it has saved. raft-rs counts servers from 1, and `me` from 0.
    pub fn start(peers: Vec<ClientEnd>, me: usize, disk: Arc<Persister>) -> Arc<Server> {
        let storage = MemStorage::new_with_conf_state((1..=peers.len() as u64, []));
        restore(&storage, &disk.raft_state()).expect("the server has saved these bytes");
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&Config::new(me as u64 + 1), storage, &logger);
        let state = Mutex::new(State {
            node: node.expect("the configuration is valid"),
            value: None,
            results: HashMap::new(),
            waiting: HashMap::new(),
            is_killed: false,
        });
        let server = Arc::new(Server { state, peers, disk });
        let ticker = Arc::clone(&server);
        thread::spawn(move || ticker.tick_until_killed());
        server
    }

    /// Returns what the network may call.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![replica_service(Arc::clone(self))]
    }

    /// Ends the server's thread.
    pub fn kill(&self) {
        self.state.lock().is_killed = true;
    }

    /// Whether the server believes that it leads.
    pub fn is_leader(&self) -> bool {
        self.state.lock().node.raft.state == raft::StateRole::Leader
    }

    fn tick_until_killed(&self) {
        loop {
            thread::sleep(TICK);
            let mut state = self.state.lock();
            if state.is_killed {
                return;
            }
            state.node.tick();
            self.advance(&mut state);
        }
    }

    /// Does what raft-rs asks for. The log is never trimmed, so there are no snapshots.
    fn advance(&self, state: &mut State) {
        while state.node.has_ready() {
            let mut ready = state.node.ready();
            self.send(ready.take_messages());
            if ready.must_sync() {
                self.save(&state.node.raft.hard_state(), ready.entries());
            }
            // This is a real lock, so its guard must be gone before another thread can run.
            state.node.store().wl().append(ready.entries()).expect("the log has no gap");
            self.send(ready.take_persisted_messages());
            state.apply(ready.take_committed_entries());
            let mut rest = state.node.advance(ready);
            self.send(rest.take_messages());
            state.apply(rest.take_committed_entries());
            state.node.advance_apply();
        }
    }

    /// Only appends to the saved log: on a restart, an entry replaces those from its index on.
    fn save(&self, hard_state: &HardState, entries: &[Entry]) {
        self.disk.save_delta(&encode(hard_state), self.disk.log_size(), None, |log| {
            log.extend(entries.iter().flat_map(encode));
        });
    }

    fn send(&self, messages: Vec<Message>) {
        for message in messages {
            let peer =
                ReplicaClient::new(self.peers[message.to as usize - 1].with_timeout(TIMEOUT));
            thread::spawn(move || peer.step(&encode(&message)));
        }
    }
}

impl State {
    fn apply(&mut self, entries: Vec<Entry>) {
        // A new leader appends an empty entry.
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            let request: Request = codec::decode(&entry.data).expect("an entry is a request");
            let result = *self.results.entry(request.id).or_insert_with(|| {
                self.value = request.write.or(self.value);
                self.value
            });
            if let Some(handler) = self.waiting.remove(&request.id) {
                // The handler may have timed out.
                let _ = handler.send(result);
            }
        }
    }
}

impl ReplicaService for Server {
    fn step(&self, bytes: Vec<u8>) {
        let message = CodedInputStream::from_bytes(&bytes).read_message();
        let mut state = self.state.lock();
        // raft-rs may refuse a message, which is the same as a loss.
        let _ = state.node.step(message.expect("a server has encoded the message"));
        self.advance(&mut state);
    }

    fn submit(&self, request: Request) -> Option<Value> {
        if !self.is_leader() {
            return None;
        }
        let mut state = self.state.lock();
        // A read goes through the log too, because a newer leader may exist.
        state.node.propose(Vec::new(), codec::encode(&request).to_vec()).ok()?;
        let (sender, result) = mpsc::channel();
        state.waiting.insert(request.id, sender);
        self.advance(&mut state);
        drop(state);
        result.recv_timeout(TIMEOUT).ok()
    }
}

fn encode(message: &impl protobuf::Message) -> Vec<u8> {
    message.write_length_delimited_to_bytes().expect("no field is required")
}

fn restore(storage: &MemStorage, saved: &[u8]) -> raft::Result<()> {
    let mut saved = CodedInputStream::from_bytes(saved);
    if !saved.eof()? {
        storage.wl().set_hardstate(saved.read_message()?);
    }
    while !saved.eof()? {
        storage.wl().append(&[saved.read_message()?])?;
    }
    Ok(())
}

/// A client. Its calls wait until a leader has replied.
pub struct Client {
    servers: Vec<ClientEnd>,
}

impl Client {
    /// Creates a client with one end to each server.
    pub fn new(servers: Vec<ClientEnd>) -> Client {
        Client { servers }
    }

    /// Returns the value.
    pub fn read(&self) -> Value {
        self.submit(None)
    }

    /// Replaces the value.
    pub fn write(&self, value: i64) {
        self.submit(Some(value));
    }

    fn submit(&self, write: Option<i64>) -> Value {
        let request = Request { id: labrt::rng().next_u64(), write };
        loop {
            for end in &self.servers {
                if let Some(Some(value)) =
                    ReplicaClient::new(end.with_timeout(TIMEOUT)).submit(&request)
                {
                    return value;
                }
            }
            thread::sleep(TICK);
        }
    }
}
