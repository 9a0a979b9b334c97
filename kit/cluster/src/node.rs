//! Runs one lab server in this process, and serves the node protocol for it.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use anyhow::{Context, Error, Result};
use bytes::Bytes;
use labdisk::Disk;
use labrpc::{CallError, Payload};
use labrpc_socket::{Listener, Serving};
use labrt::storage::Persister;
use labrt::sync::{Mutex, RwLock};
use labrt::thread;
use labrt::time::Duration;

use crate::client::Caller;
use crate::identity::{Identity, NodeDir, Roster, RosterExchange, Stamp};
use crate::lab::Setup;
use crate::layout::require_token;
use crate::protocol::{
    Answer, Body, CHUNK_SIZE, Call, MAX_REQUEST_BYTES, NodeService, Sender, Status, VERSION,
    node_service, separates, socket_options,
};

/// The size of the Raft state above which servers take a snapshot, unless the user sets one.
const DEFAULT_MAX_RAFT_STATE: u32 = 1_000_000;

/// The maximum number of chunked replies that a connection keeps. Their callers may have given up.
const MAX_CHUNKED_REPLIES: usize = 4;

/// How long a node waits to resolve its own host name.
const SELF_LOOKUP_TIMEOUT: Duration = Duration::from_mins(1);

struct Node {
    number: usize,
    full_name: String,
    identity: Arc<Identity>,
    disk: Arc<Disk>,
    persister: Arc<Persister>,
    partition_side: RwLock<Vec<usize>>,
    /// `None` while the server starts. It may already call its peers then.
    server: RwLock<Option<Arc<RunningServer>>>,
}

struct RunningServer {
    services: labrpc::Server,
    inspect: Box<dyn Fn() -> (bool, String) + Send + Sync>,
}

/// Starts a node, and waits until it has joined its cluster. It serves until the result is dropped.
pub(crate) fn start(
    identity: &Arc<Identity>,
    persister: Persister,
    max_raft_state: Option<u32>,
    side: Vec<usize>,
) -> Result<Serving> {
    let NodeDir { ref layout, node: number, .. } = identity.node_dir;
    let full_name = layout.identity(number);
    let disk = Arc::clone(&identity.disk);
    let identity = Arc::clone(identity);
    let (persister, partition_side, server) =
        (Arc::new(persister), RwLock::new(side), RwLock::new(None));
    let node =
        Arc::new(Node { number, full_name, identity, disk, persister, partition_side, server });

    let address =
        layout.addresses[number].resolve_within(SELF_LOOKUP_TIMEOUT).map_err(Error::msg)?;
    require_token(&address, layout.token.as_deref()).map_err(Error::msg)?;
    let listener = Listener::bind(&address, socket_options(layout.token.clone()));
    let served = Arc::clone(&node);
    let serving = listener?.serve(move |_| {
        let connection = Connection { node: Arc::clone(&served), transfers: Mutex::default() };
        labrpc::Server::new().with_service(node_service(Arc::new(connection)))
    });
    let serving = serving.context("cannot start a thread")?;

    RosterExchange::new(&node.identity).join()?;
    let watched = Arc::clone(&node.identity);
    thread::go("survey", move || RosterExchange::new(&watched).watch());

    let group = layout.group_of(number);
    let caller = Caller::for_node(layout, Arc::clone(&node.identity));
    let max_raft_state = max_raft_state.unwrap_or(DEFAULT_MAX_RAFT_STATE) as usize;
    let setup = Setup {
        peers: layout.members(group).map(|peer| caller.client_end(peer)).collect(),
        me: number % layout.group_size,
        persister: Arc::clone(&node.persister),
        max_raft_state: Some(max_raft_state).filter(|&size| size > 0),
        gid: group as u64,
        ends: caller.client_ends(layout),
    };
    let controller = layout.lab.sharding.as_ref().filter(|_| group == 0);
    let server = controller.map_or(layout.lab.server, |controller| controller.server)(setup);
    let services =
        server.services.into_iter().fold(labrpc::Server::new(), labrpc::Server::with_service);
    *node.server.write() = Some(Arc::new(RunningServer { services, inspect: server.inspect }));
    Ok(serving)
}

/// Makes a panic in any thread exit the process, since a server that lost a thread would hang.
pub(crate) fn exit_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            printing::to_stderr(backtrace.to_string());
        }
        fatal(&panic.to_string().replace('\n', " "))
    }));
}

pub(crate) fn fatal(reason: &str) -> ! {
    fatal_with_code(1, reason)
}

/// Prints an error and exits. Only the first error is printed if several threads fail.
pub(crate) fn fatal_with_code(status: i32, reason: &str) -> ! {
    static IS_STOPPING: AtomicBool = AtomicBool::new(false);
    if !IS_STOPPING.swap(true, Relaxed) {
        printing::error_line!("error: {reason}");
        std::process::exit(status);
    }
    wait_forever()
}

pub(crate) fn wait_forever() -> ! {
    loop {
        thread::sleep(Duration::from_hours(1));
    }
}

/// Blocks until all earlier saves are durable. Called before sending any request or reply.
pub(crate) fn sync(disk: &Disk) {
    disk.sync().unwrap_or_else(|error| fatal(&error.to_string()));
}

/// The server's side of one connection.
struct Connection {
    node: Arc<Node>,
    transfers: Mutex<ChunkedTransfers>,
}

/// The chunked messages in flight on a connection.
#[derive(Default)]
struct ChunkedTransfers {
    /// The ID of the latest chunked request, and the bytes received so far.
    request: (u64, Vec<u8>),
    replies: BTreeMap<u64, Bytes>,
    last_reply_id: u64,
}

impl Connection {
    fn answer(&self, Call { from, method, argument }: Call) -> Option<Answer> {
        let node = &self.node;
        let peer = match from {
            Sender::Node(credentials) if !node.identity.admits(credentials) => {
                return Some(Answer::RosterMismatch);
            }
            Sender::Node(credentials) => Some(credentials.node),
            Sender::Clerk(Some(referrer)) if !node.identity.knows_boot(referrer) => return None,
            Sender::Clerk(_) => None,
        };
        let is_cut_off =
            || peer.is_some_and(|peer| separates(&node.partition_side.read(), peer, node.number));
        let size = match &argument {
            Body::Whole(bytes) => bytes.len(),
            Body::Chunked { size, .. } => *size,
        };
        if from.exceeds_limit(size) {
            let error = CallError::TooLong { bytes: size, limit: MAX_REQUEST_BYTES };
            return Some(Answer::CallerError(error.to_string()));
        }
        let argument = match argument {
            Body::Whole(bytes) => bytes.into(),
            Body::Chunked { number, size } => {
                let (found, bytes) = std::mem::take(&mut self.transfers.lock().request);
                // The first chunks are missing if the caller has reconnected meanwhile.
                (found == number && bytes.len() == size).then_some(bytes)?
            }
        };
        let server = node.server.read().clone().filter(|_| !is_cut_off())?;
        let reply = match server.services.answer(&method, Payload::from_wire(argument)) {
            Ok(reply) => Bytes::from(reply.into_bytes()),
            Err(error) => return Some(Answer::CallerError(error.to_string())),
        };
        // Read the credentials first, so that the sync covers the roster in them.
        let credentials = node.identity.credentials();
        sync(&node.disk);
        (!is_cut_off()).then(|| Answer::Reply(credentials, self.reply_body(reply)))
    }

    fn reply_body(&self, reply: Bytes) -> Body {
        if reply.len() <= CHUNK_SIZE {
            return Body::Whole(reply);
        }
        let mut transfers = self.transfers.lock();
        // Randomize the ID, so that a caller that reconnects does not pull a different reply.
        transfers.last_reply_id = labrt::rng().below(1 << 32) + transfers.last_reply_id + 1;
        let (number, size) = (transfers.last_reply_id, reply.len());
        transfers.replies.insert(number, reply);
        if transfers.replies.len() > MAX_CHUNKED_REPLIES {
            transfers.replies.pop_first();
        }
        Body::Chunked { number, size }
    }
}

impl NodeService for Connection {
    fn identity(&self, (): ()) -> String {
        format!("{VERSION}{}", self.node.full_name)
    }

    fn meet(&self, roster: Roster) -> Stamp {
        self.node.identity.merge_roster(&roster);
        self.node.identity.stamp()
    }

    fn check(&self, (): ()) {
        RosterExchange::new(&self.node.identity).check();
    }

    fn export(&self, (): ()) -> (Stamp, Body) {
        let state = self.node.disk.export();
        sync(&self.node.disk);
        (self.node.identity.stamp(), self.reply_body(state))
    }

    fn push(&self, (from, number, chunk): (Sender, u64, Bytes)) {
        let request = &mut self.transfers.lock().request;
        if number > request.0 {
            *request = (number, Vec::new());
        }
        if number == request.0 && !from.exceeds_limit(request.1.len() + chunk.len()) {
            request.1.extend_from_slice(&chunk);
        }
    }

    fn call(&self, call: Call) -> Answer {
        self.answer(call).unwrap_or(Answer::Lost)
    }

    fn pull(&self, (number, start): (u64, usize)) -> Option<Bytes> {
        let replies = &mut self.transfers.lock().replies;
        let reply = replies.get(&number).filter(|reply| start < reply.len())?;
        let end = reply.len().min(start + CHUNK_SIZE);
        let (chunk, is_last) = (reply.slice(start..end), end == reply.len());
        if is_last {
            replies.remove(&number);
        }
        Some(chunk)
    }

    fn status(&self, (): ()) -> Result<Status, Vec<usize>> {
        let node = &self.node;
        let server = node.server.read().clone().ok_or_else(|| node.identity.awaited_peers())?;
        let confirmed = node.identity.confirmed_digest();
        let (is_leader, description) = (server.inspect)();
        Ok(Status {
            process: std::process::id(),
            is_leader,
            description,
            raft_state: node.persister.raft_state_size(),
            snapshot: node.persister.snapshot_size(),
            syncs: node.disk.syncs(),
            heard: node.identity.replied_peers(),
            confirmed,
            side: node.partition_side.read().clone(),
        })
    }

    fn partition(&self, side: Vec<usize>) {
        *self.node.partition_side.write() = side;
    }
}
