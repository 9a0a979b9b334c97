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
use crate::options::TOKEN;
use crate::protocol::{
    Answer, Body, Call, MAX_REQUEST, NodeClient, PIECE, Sender, VERSION, Voucher, socket_options,
};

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
    /// Whether the node has replied to a call of the lab.
    has_replied: AtomicBool,
}

enum State {
    New,
    Connected(Arc<NodeClient>),
    /// When the last try to connect has failed, and why.
    Failed(Instant, String),
}

impl Link {
    fn new(address: Address, token: Option<String>, identity: String) -> Self {
        Link {
            address,
            token,
            identity,
            state: Mutex::new(State::New),
            long: Mutex::new(0),
            has_replied: AtomicBool::new(false),
        }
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

    /// Returns whether the node has another token. One refusal could also be a crash.
    pub(crate) fn refuses_token(&self) -> bool {
        let dial = || labrpc_socket::dial(&self.address, socket_options(self.token.clone()));
        (0..2).all(|_| dial().is_err_and(|error| error.is_wrong_token()))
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
        let found = client.with_timeout(limit).identity(&());
        match found.ok_or_else(|| format!("{address} does not reply"))?.strip_prefix(VERSION) {
            Some(found) if found == self.identity => Ok(Arc::new(client)),
            Some(found) => Err(format!("{address} is {found}, not {}", self.identity)),
            None => Err(format!("{address} runs another release of the kit")),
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
            self.ask(limit, |node| node.push(&(call.from, *number, piece))).ok()?;
        }
        let size = bytes.len();
        drop(bytes);
        call.argument = Body::Pieces { number: *number, size };
        self.ask(limit * size.div_ceil(PIECE) as u32, |node| node.call(&call)).ok()
    }

    pub(crate) fn receive(&self, reply: Body, limit: Duration) -> Option<Vec<u8>> {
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

/// Fails if nodes refuse the token, and none accepts it. A clerk would try them forever.
pub(crate) fn check_token(layout: &Layout) -> anyhow::Result<()> {
    let (done, results) = channel::unbounded();
    for node in layout.nodes() {
        let (link, done) = (Link::to(layout, node), done.clone());
        thread::go("token", move || {
            let accepts = link.client().is_ok();
            let _ = done.send((node, accepts, !accepts && link.refuses_token()));
        });
    }
    drop(done);
    let mut refusing = Vec::new();
    while !layout.is_majority(0, &refusing)
        && let Ok((node, accepts, refuses)) = results.recv()
    {
        if accepts {
            return Ok(());
        }
        refusing.extend(refuses.then_some(node));
    }
    refusing.sort_unstable();
    anyhow::ensure!(refusing.is_empty(), wrong_token(layout, &refusing));
    Ok(())
}

/// Returns the line for nodes that refuse the token.
pub(crate) fn wrong_token(layout: &Layout, nodes: &[usize]) -> String {
    let names = layout.names(nodes.iter().copied()).join(" ");
    let token = if layout.token.is_some() { "this token" } else { "a call without a token" };
    format!("{token} is refused by {names}: set {TOKEN} as it was at their start")
}

/// A node or a clerk, with its own connections to all nodes.
pub(crate) struct Caller {
    /// The node; `None` for a clerk.
    from: Option<Voucher>,
    /// The number of nodes in group 0, which is the controller if there are others.
    first_group: usize,
    /// The node of group 0 that has replied last.
    referrer: Mutex<Option<Voucher>>,
    /// Runs before a request leaves.
    gate: Box<dyn Fn() + Send + Sync>,
    links: Vec<Arc<Link>>,
    is_abandoned: AtomicBool,
}

impl Caller {
    pub(crate) fn node(
        layout: &Layout,
        node: Voucher,
        gate: impl Fn() + Send + Sync + 'static,
    ) -> Arc<Self> {
        let links = layout.nodes().map(|to| Link::to(layout, to));
        Self::new(Some(node), layout.servers, Box::new(gate), links)
    }

    pub(crate) fn clerk(layout: &Layout) -> Arc<Self> {
        Self::new(
            None,
            layout.servers,
            Box::new(|| ()),
            layout.nodes().map(|to| Link::to(layout, to)),
        )
    }

    fn new(
        from: Option<Voucher>,
        first_group: usize,
        gate: Box<dyn Fn() + Send + Sync>,
        links: impl Iterator<Item = Link>,
    ) -> Arc<Self> {
        let links = links.map(Arc::new).collect();
        let referrer = Mutex::new(None);
        let is_abandoned = AtomicBool::new(false);
        Arc::new(Caller { from, first_group, referrer, gate, links, is_abandoned })
    }

    /// Returns the nodes that have replied to a call of the lab.
    pub(crate) fn heard(&self) -> Vec<usize> {
        (0..self.links.len()).filter(|&node| self.links[node].has_replied.load(Relaxed)).collect()
    }

    fn sender_to(&self, node: usize) -> Sender {
        let clerk = || Sender::Clerk(self.referrer.lock().filter(|_| node >= self.first_group));
        self.from.map_or_else(clerk, Sender::Node)
    }

    fn note_reply(&self, node: usize, voucher: Voucher) {
        self.links[node].has_replied.store(true, Relaxed);
        if node < self.first_group {
            *self.referrer.lock() = Some(voucher);
        }
    }

    /// Ends each thread that makes a call from now on. A clerk never gives up by itself.
    pub(crate) fn abandon(&self) {
        self.is_abandoned.store(true, Relaxed);
    }

    pub(crate) fn end(self: &Arc<Self>, node: usize) -> ClientEnd {
        ClientEnd::new(End { caller: Arc::clone(self), node: Some(node) })
    }

    pub(crate) fn ends(self: &Arc<Self>, layout: &Layout) -> Ends {
        let (caller, names) = (Arc::clone(self), layout.names(layout.nodes()));
        let by_name = move |name: &str| match names.iter().position(|known| known == name) {
            Some(node) => caller.end(node),
            None => ClientEnd::new(End { caller: Arc::clone(&caller), node: None }),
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
    let caller = Caller::new(None, peers.len(), Box::new(|| ()), links);
    (0..peers.len()).map(|node| caller.end(node)).collect()
}

/// What the lab's code calls through.
struct End {
    caller: Arc<Caller>,
    /// `None` for a name that no node has.
    node: Option<usize>,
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
        let link = &self.caller.links[self.node?];
        let (from, method) = (self.caller.sender_to(self.node?), method.to_owned());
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
        let bytes = Bytes::from(argument.into_bytes());
        if self.caller.from.is_none() && bytes.len() > MAX_REQUEST {
            return Err(CallError::TooLong { bytes: bytes.len(), limit: MAX_REQUEST });
        }
        let reply = match self.send(method.as_str(), bytes, limit, left) {
            Some(Answer::Reply(voucher, body)) => self.node.and_then(|node| {
                self.caller.note_reply(node, voucher);
                self.caller.links[node].receive(body, limit)
            }),
            Some(Answer::Mistake(text)) => return Err(CallError::Remote { text }),
            Some(Answer::Lost) | None => None,
        };
        if reply.is_none() {
            thread::sleep(left(failure.saturating_sub(begin.elapsed())));
        }
        Ok(reply.map(Payload::from_wire))
    }
}
