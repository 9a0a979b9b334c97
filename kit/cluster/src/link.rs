//! The caller's side of the calls to a node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrpc_socket::Address;
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};

use crate::lab::Ends;
use crate::layout::Layout;
use crate::protocol::{Answer, Body, Call, NodeClient, PIECE, socket_options};

/// How a caller waits.
#[derive(Clone, Copy)]
struct Patience {
    /// The longest wait for a reply, for each piece of the request. A leader in a minority may
    /// never reply, and its caller must ask another server.
    limit: Duration,
    /// The shortest time that a failed call takes. As on the simulated network, a caller that
    /// retries at once must not spin, nor prefer a dead peer because it is never busy.
    failure: Duration,
}

const OF_CLERKS: Patience =
    Patience { limit: Duration::from_secs(1), failure: Duration::from_millis(5) };

const OF_NODES: Patience =
    Patience { limit: Duration::from_secs(3), failure: Duration::from_millis(50) };

/// The connection to one node. It connects when a call needs it.
pub(crate) struct Link {
    address: Address,
    token: Option<String>,
    /// What the node at the address must be. Two lists of peers may differ in their order.
    identity: String,
    state: Mutex<State>,
    /// Held while a long request travels. It has the number of the last one.
    long: Mutex<u64>,
}

enum State {
    New,
    Connected(Arc<NodeClient>),
    /// When the last try to connect has failed, and why.
    Failed(Instant, String),
}

impl Link {
    fn new(address: Address, token: Option<String>, identity: String) -> Self {
        Link { address, token, identity, state: Mutex::new(State::New), long: Mutex::new(0) }
    }

    pub(crate) fn to(layout: &Layout, node: usize) -> Self {
        Self::new(layout.addresses[node].clone(), layout.token.clone(), layout.identity(node))
    }

    /// Makes one call of the protocol, or says why there is no reply.
    pub(crate) fn ask<R>(
        &self,
        limit: Duration,
        call: impl FnOnce(NodeClient) -> Option<R>,
    ) -> Result<R, String> {
        let client = self.client()?;
        let begin = Instant::now();
        call(client.with_timeout(limit)).ok_or_else(|| {
            let mut state = self.state.lock();
            let is_current = matches!(&*state, State::Connected(it) if Arc::ptr_eq(it, &client));
            if is_current && begin.elapsed() < limit {
                *state = State::New;
            }
            format!("{} does not reply", self.address)
        })
    }

    fn client(&self) -> Result<Arc<NodeClient>, String> {
        let arrival = Instant::now();
        let mut state = self.state.lock();
        match &*state {
            State::Connected(client) => return Ok(Arc::clone(client)),
            // A try can take seconds. All callers that have waited for it share its result.
            State::Failed(when, reason) if *when > arrival => return Err(reason.clone()),
            State::Failed(..) | State::New => {}
        }
        let dialed = self.dial();
        *state =
            dialed.clone().map_or_else(|why| State::Failed(Instant::now(), why), State::Connected);
        dialed
    }

    fn dial(&self) -> Result<Arc<NodeClient>, String> {
        let (address, options) = (&self.address, socket_options(self.token.clone()));
        let limit = options.greeting_limit;
        let end = labrpc_socket::dial(address, options).map_err(|error| error.to_string())?;
        let client = NodeClient::new(end);
        match client.with_timeout(limit).identity(&()) {
            Some(found) if found == self.identity => Ok(Arc::new(client)),
            Some(found) => Err(format!("{address} is {found}, not {}", self.identity)),
            None => Err(format!("{address} does not reply")),
        }
    }

    /// Sends a request that is longer than a piece.
    fn call_in_pieces(&self, mut call: Call, bytes: Bytes, limit: Duration) -> Option<Answer> {
        let Some(mut number) = self.long.try_lock() else {
            // A leader sends its snapshot again with each heartbeat. The copies would slow the
            // first one down and fill the memory, so the network loses them.
            drop(bytes);
            drop(self.long.lock());
            return None;
        };
        *number += 1;
        for start in (0..bytes.len()).step_by(PIECE) {
            let piece = bytes.slice(start..bytes.len().min(start + PIECE));
            self.ask(limit, |node| node.push(&(*number, piece))).ok()?;
        }
        let size = bytes.len();
        drop(bytes);
        call.argument = Body::Pieces { number: *number, size };
        self.ask(limit * size.div_ceil(PIECE) as u32, |node| node.call(&call)).ok()
    }

    fn receive(&self, reply: Body, limit: Duration) -> Option<Vec<u8>> {
        match reply {
            Body::Whole(bytes) => Some(bytes.into()),
            Body::Pieces { number, size } => {
                let mut bytes = Vec::new();
                while bytes.len() < size {
                    let piece =
                        self.ask(limit, |node| node.pull(&(number, bytes.len()))).ok()??;
                    bytes.extend_from_slice(&piece);
                }
                Some(bytes)
            }
        }
    }
}

/// A node or a clerk, with its own connections to all nodes.
pub(crate) struct Caller {
    /// The node; `None` for a clerk.
    from: Option<usize>,
    /// Runs before a request leaves.
    gate: Box<dyn Fn() + Send + Sync>,
    links: Vec<Arc<Link>>,
    is_abandoned: AtomicBool,
}

impl Caller {
    pub(crate) fn node(
        layout: &Layout,
        node: usize,
        gate: impl Fn() + Send + Sync + 'static,
    ) -> Arc<Self> {
        let links = layout.nodes().map(|to| Link::to(layout, to));
        Self::new(Some(node), Box::new(gate), links)
    }

    pub(crate) fn clerk(layout: &Layout) -> Arc<Self> {
        Self::new(None, Box::new(|| ()), layout.nodes().map(|to| Link::to(layout, to)))
    }

    fn new(
        from: Option<usize>,
        gate: Box<dyn Fn() + Send + Sync>,
        links: impl Iterator<Item = Link>,
    ) -> Arc<Self> {
        let links = links.map(Arc::new).collect();
        Arc::new(Caller { from, gate, links, is_abandoned: AtomicBool::new(false) })
    }

    /// Ends each thread that makes a call from now on. A clerk never gives up by itself.
    pub(crate) fn abandon(&self) {
        self.is_abandoned.store(true, Relaxed);
    }

    pub(crate) fn end(self: &Arc<Self>, node: usize) -> ClientEnd {
        ClientEnd::new(End { caller: Arc::clone(self), link: Some(Arc::clone(&self.links[node])) })
    }

    pub(crate) fn ends(self: &Arc<Self>, layout: &Layout) -> Ends {
        let (caller, names) = (Arc::clone(self), layout.names(layout.nodes()));
        let by_name = move |name: &str| match names.iter().position(|known| known == name) {
            Some(node) => caller.end(node),
            None => ClientEnd::new(End { caller: Arc::clone(&caller), link: None }),
        };
        let first = layout.members(0).map(|node| self.end(node)).collect();
        Ends { first, by_name: Arc::new(by_name) }
    }
}

/// Returns ends for a clerk in your own program. `lab` is the name of a lab without shards, and
/// `peers` and `token` are those of its nodes. The ends connect when a call needs it.
pub fn connect(lab: &str, peers: &[Address], token: Option<&str>) -> Vec<ClientEnd> {
    let links = peers.iter().enumerate().map(|(node, address)| {
        let identity = crate::layout::identity(lab, &format!("s{node}"), peers.len());
        Link::new(address.clone(), token.map(str::to_owned), identity)
    });
    let caller = Caller::new(None, Box::new(|| ()), links);
    (0..peers.len()).map(|node| caller.end(node)).collect()
}

/// What the lab's code calls through.
struct End {
    caller: Arc<Caller>,
    /// `None` for a name that no node has.
    link: Option<Arc<Link>>,
}

impl End {
    /// Sends a request. `left` returns how much of a time the caller can still wait.
    fn send(
        &self,
        method: &str,
        bytes: Bytes,
        limit: Duration,
        left: impl Fn(Duration) -> Duration,
    ) -> Option<Answer> {
        let link = self.link.as_ref()?;
        let (from, method) = (self.caller.from, method.to_owned());
        let call = |bytes| Call { from, method, argument: Body::Whole(bytes) };
        if bytes.len() <= PIECE {
            return link.ask(left(limit), |node| node.call(&call(bytes))).ok();
        }
        // The request must arrive even if the caller stops waiting, as a short one does.
        let (link, call) = (Arc::clone(link), call(Bytes::new()));
        let (done, answer) = channel::bounded(1);
        thread::go("long request", move || _ = done.send(link.call_in_pieces(call, bytes, limit)));
        answer.recv_timeout(left(Duration::from_secs(3600))).ok()?
    }
}

impl Transport for End {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        if self.caller.is_abandoned.load(Relaxed) {
            thread::exit();
        }
        (self.caller.gate)();
        let Patience { limit, failure } = self.caller.from.map_or(OF_CLERKS, |_| OF_NODES);
        let left = |time: Duration| {
            deadline.map_or(time, |deadline| time.min(deadline.duration_since(Instant::now())))
        };
        let begin = Instant::now();
        let reply = match self.send(method.as_str(), argument.into_bytes().into(), limit, left) {
            Some(Answer::Reply(body)) => self.link.as_ref().and_then(|it| it.receive(body, limit)),
            Some(Answer::Mistake(text)) => return Err(CallError::Remote { text }),
            Some(Answer::Lost) | None => None,
        };
        if reply.is_none() {
            thread::sleep(left(failure.saturating_sub(begin.elapsed())));
        }
        Ok(reply.map(Payload::from_wire))
    }
}
