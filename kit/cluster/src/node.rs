//! A process with one server of the lab.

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

use crate::identity::{Identity, Place, Roster, Stamp, Survey};
use crate::lab::Setup;
use crate::layout::require_token;
use crate::link::Caller;
use crate::protocol::{
    Answer, Body, Call, MAX_REQUEST, NodeService, PIECE, Sender, Status, VERSION, node_service,
    separates, socket_options,
};

/// The size of the Raft state above which servers take a snapshot, unless the user sets one.
const MAX_RAFT_STATE: u32 = 1_000_000;

/// How many long replies a connection keeps for callers that may have given up.
const LONG_REPLIES: usize = 4;

/// How long a node waits for the address of its own name.
const OWN_LOOKUP: Duration = Duration::from_secs(60);

struct Node {
    number: usize,
    title: String,
    identity: Arc<Identity>,
    disk: Arc<Disk>,
    persister: Arc<Persister>,
    /// The nodes on one side of the partition.
    side: RwLock<Vec<usize>>,
    /// `None` while the server starts. It may already call its peers then.
    server: RwLock<Option<Arc<Started>>>,
}

struct Started {
    services: labrpc::Server,
    look: Box<dyn Fn() -> (bool, String) + Send + Sync>,
}

/// Starts a node, and waits until it has joined its cluster. It serves until the result is dropped.
pub(crate) fn start(
    identity: &Arc<Identity>,
    persister: Persister,
    max_raft_state: Option<u32>,
    side: Vec<usize>,
) -> Result<Serving> {
    let Place { ref layout, node: number, .. } = identity.place;
    let title = layout.identity(number);
    let disk = Arc::clone(&identity.disk);
    let identity = Arc::clone(identity);
    let (persister, side, server) = (Arc::new(persister), RwLock::new(side), RwLock::new(None));
    let node = Arc::new(Node { number, title, identity, disk, persister, side, server });

    let address = layout.addresses[number].resolve_within(OWN_LOOKUP).map_err(Error::msg)?;
    require_token(&address, layout.token.as_deref()).map_err(Error::msg)?;
    let listener = Listener::bind(&address, socket_options(layout.token.clone()));
    let served = Arc::clone(&node);
    let serving = listener?.serve(move |_| {
        let connection = Connection { node: Arc::clone(&served), long: Mutex::default() };
        labrpc::Server::new().with_service(node_service(Arc::new(connection)))
    });
    let serving = serving.context("cannot start a thread")?;

    Survey::new(&node.identity).join()?;
    let watched = Arc::clone(&node.identity);
    thread::go("survey", move || Survey::new(&watched).watch());

    let group = layout.group_of(number);
    let caller = Caller::node(layout, Arc::clone(&node.identity));
    let max_raft_state = max_raft_state.unwrap_or(MAX_RAFT_STATE) as usize;
    let setup = Setup {
        peers: layout.members(group).map(|peer| caller.end(peer)).collect(),
        me: number % layout.servers,
        persister: Arc::clone(&node.persister),
        max_raft_state: Some(max_raft_state).filter(|&size| size > 0),
        gid: group as u64,
        ends: caller.ends(layout),
    };
    let controller = layout.lab.sharding.as_ref().filter(|_| group == 0);
    let server = controller.map_or(layout.lab.server, |controller| controller.server)(setup);
    let services =
        server.services.into_iter().fold(labrpc::Server::new(), labrpc::Server::with_service);
    *node.server.write() = Some(Arc::new(Started { services, look: server.look }));
    Ok(serving)
}

/// Makes a panic in any thread end the process. A server without one of its threads would hang.
pub(crate) fn stop_at_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            printing::to_stderr(backtrace.to_string());
        }
        stop(&panic.to_string().replace('\n', " "))
    }));
}

pub(crate) fn stop(reason: &str) -> ! {
    stop_with(1, reason)
}

/// Ends the process with one line, even if several threads find the same failure.
pub(crate) fn stop_with(status: i32, reason: &str) -> ! {
    static IS_STOPPING: AtomicBool = AtomicBool::new(false);
    if !IS_STOPPING.swap(true, Relaxed) {
        printing::error_line!("error: {reason}");
        std::process::exit(status);
    }
    wait_forever()
}

pub(crate) fn wait_forever() -> ! {
    loop {
        thread::sleep(Duration::from_secs(3600));
    }
}

/// Waits until all earlier saves are on the disk. Every request and every reply passes here.
pub(crate) fn sync(disk: &Disk) {
    disk.sync().unwrap_or_else(|error| stop(&error.to_string()));
}

/// The server's side of one connection.
struct Connection {
    node: Arc<Node>,
    long: Mutex<Long>,
}

/// The long messages that travel on a connection.
#[derive(Default)]
struct Long {
    /// The number and the first pieces of the newest long request.
    request: (u64, Vec<u8>),
    replies: BTreeMap<u64, Bytes>,
    /// The number of the newest long reply.
    last_reply: u64,
}

impl Connection {
    fn answer(&self, Call { from, method, argument }: Call) -> Option<Answer> {
        let node = &self.node;
        let peer = match from {
            Sender::Node(voucher) if !node.identity.admits(voucher) => {
                return Some(Answer::Stranger);
            }
            Sender::Node(voucher) => Some(voucher.node),
            Sender::Clerk(Some(referrer)) if !node.identity.knows(referrer) => return None,
            Sender::Clerk(_) => None,
        };
        let is_cut = || peer.is_some_and(|peer| separates(&node.side.read(), peer, node.number));
        let size = match &argument {
            Body::Whole(bytes) => bytes.len(),
            Body::Pieces { size, .. } => *size,
        };
        if from.exceeds_limit(size) {
            let mistake = CallError::TooLong { bytes: size, limit: MAX_REQUEST };
            return Some(Answer::Mistake(mistake.to_string()));
        }
        let argument = match argument {
            Body::Whole(bytes) => bytes.into(),
            Body::Pieces { number, size } => {
                let (found, bytes) = std::mem::take(&mut self.long.lock().request);
                // The first pieces are missing if the caller has connected again meanwhile.
                (found == number && bytes.len() == size).then_some(bytes)?
            }
        };
        let server = node.server.read().clone().filter(|_| !is_cut())?;
        let reply = match server.services.answer(&method, Payload::from_wire(argument)) {
            Ok(reply) => Bytes::from(reply.into_bytes()),
            Err(mistake) => return Some(Answer::Mistake(mistake.to_string())),
        };
        // The sync must cover the roster that the reply vouches for.
        let voucher = node.identity.voucher();
        sync(&node.disk);
        (!is_cut()).then(|| Answer::Reply(voucher, self.body_of(reply)))
    }

    fn body_of(&self, reply: Bytes) -> Body {
        if reply.len() <= PIECE {
            return Body::Whole(reply);
        }
        let mut long = self.long.lock();
        // The caller may pull through a new connection. It must not get another reply there.
        long.last_reply = labrt::rng().below(1 << 32) + long.last_reply + 1;
        let (number, size) = (long.last_reply, reply.len());
        long.replies.insert(number, reply);
        if long.replies.len() > LONG_REPLIES {
            long.replies.pop_first();
        }
        Body::Pieces { number, size }
    }
}

impl NodeService for Connection {
    fn identity(&self, (): ()) -> String {
        format!("{VERSION}{}", self.node.title)
    }

    fn meet(&self, roster: Roster) -> Stamp {
        self.node.identity.meet(&roster);
        self.node.identity.stamp()
    }

    fn check(&self, (): ()) {
        Survey::new(&self.node.identity).check();
    }

    fn export(&self, (): ()) -> (Stamp, Body) {
        let state = self.node.disk.export();
        sync(&self.node.disk);
        (self.node.identity.stamp(), self.body_of(state))
    }

    fn push(&self, (from, number, piece): (Sender, u64, Bytes)) {
        let request = &mut self.long.lock().request;
        if number > request.0 {
            *request = (number, Vec::new());
        }
        if number == request.0 && !from.exceeds_limit(request.1.len() + piece.len()) {
            request.1.extend_from_slice(&piece);
        }
    }

    fn call(&self, call: Call) -> Answer {
        self.answer(call).unwrap_or(Answer::Lost)
    }

    fn pull(&self, (number, start): (u64, usize)) -> Option<Bytes> {
        let replies = &mut self.long.lock().replies;
        let reply = replies.get(&number).filter(|reply| start < reply.len())?;
        let end = reply.len().min(start + PIECE);
        let (piece, is_last) = (reply.slice(start..end), end == reply.len());
        if is_last {
            replies.remove(&number);
        }
        Some(piece)
    }

    fn status(&self, (): ()) -> Result<Status, Vec<usize>> {
        let node = &self.node;
        let server = node.server.read().clone().ok_or_else(|| node.identity.awaited())?;
        let confirmed = node.identity.confirmed();
        let (is_leader, description) = (server.look)();
        Ok(Status {
            process: std::process::id(),
            is_leader,
            description,
            raft_state: node.persister.raft_state_size(),
            snapshot: node.persister.snapshot_size(),
            syncs: node.disk.syncs(),
            heard: node.identity.heard(),
            confirmed,
            side: node.side.read().clone(),
        })
    }

    fn partition(&self, side: Vec<usize>) {
        *self.node.side.write() = side;
    }
}
