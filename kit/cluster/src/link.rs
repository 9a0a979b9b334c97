//! The caller's side of the calls to a node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrpc_socket::Address;
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};

use crate::host::Host;
use crate::identity::{Identity, Voucher};
use crate::lab::Ends;
use crate::layout::Layout;
use crate::node::sync;
use crate::options::TOKEN;
use crate::protocol::{
    Answer, Body, Call, MAX_REQUEST, NodeClient, PIECE, Sender, VERSION, socket_options,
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
    host: Host,
    token: Option<String>,
    /// What the node at the address must be. Two lists of peers may differ in their order.
    identity: String,
    state: Mutex<State>,
    /// Held while a long request travels. It has the number of the last one.
    long: Mutex<u64>,
}

enum State {
    New,
    Connected(Arc<Connection>),
    /// When the last try to connect has failed, and why.
    Failed(Instant, String),
}

struct Connection {
    address: Address,
    client: NodeClient,
}

impl Link {
    fn new(host: Host, token: Option<String>, identity: String) -> Self {
        Link { host, token, identity, state: Mutex::new(State::New), long: Mutex::new(0) }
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
        let connection = self.connection()?;
        let begin = Instant::now();
        if let Some(reply) = call(connection.client.with_timeout(limit)) {
            return Ok(reply);
        }
        // After a timeout, the node is slow, or it has moved and its old address is silent.
        if begin.elapsed() < limit || self.has_left(&connection.address) {
            let mut state = self.state.lock();
            if matches!(&*state, State::Connected(it) if Arc::ptr_eq(it, &connection)) {
                *state = State::New;
            }
        }
        Err(format!("{} does not reply", self.host))
    }

    /// The caller has no time left, so only the next call sees the result of this lookup.
    fn has_left(&self, address: &Address) -> bool {
        self.host.resolve_within(Duration::ZERO).is_ok_and(|found| found != *address)
    }

    /// Returns whether the node has another token. One refusal could also be a crash.
    pub(crate) fn refuses_token(&self) -> bool {
        let Ok(address) = self.host.resolve() else { return false };
        let dial = || labrpc_socket::dial(&address, socket_options(self.token.clone()));
        (0..2).all(|_| dial().is_err_and(|error| error.is_wrong_token()))
    }

    fn connection(&self) -> Result<Arc<Connection>, String> {
        let arrival = Instant::now();
        let mut state = self.state.lock();
        match &*state {
            State::Connected(connection) => return Ok(Arc::clone(connection)),
            // A try can take seconds. All callers that have waited for it share its result.
            State::Failed(when, reason) if *when > arrival => return Err(reason.clone()),
            State::Failed(..) | State::New => {}
        }
        let dialed = self.dial();
        *state =
            dialed.clone().map_or_else(|why| State::Failed(Instant::now(), why), State::Connected);
        dialed
    }

    fn dial(&self) -> Result<Arc<Connection>, String> {
        let (address, options) = (self.host.resolve()?, socket_options(self.token.clone()));
        let limit = options.greeting_limit;
        let end = labrpc_socket::dial(&address, options).map_err(|error| error.to_string())?;
        let client = NodeClient::new(end);
        let found = client.with_timeout(limit).identity(&());
        match found.ok_or_else(|| format!("{address} does not reply"))?.strip_prefix(VERSION) {
            Some(found) if found == self.identity => Ok(Arc::new(Connection { address, client })),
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
            let accepts = link.connection().is_ok();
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
    from: Option<Arc<Identity>>,
    /// The number of nodes in group 0, which is the controller if there are others.
    first_group: usize,
    /// The node of group 0 that has replied last.
    referrer: Mutex<Option<Voucher>>,
    links: Vec<Arc<Link>>,
    is_abandoned: AtomicBool,
}

impl Caller {
    pub(crate) fn node(layout: &Layout, node: Arc<Identity>) -> Arc<Self> {
        Self::new(Some(node), layout.servers, layout.nodes().map(|to| Link::to(layout, to)))
    }

    pub(crate) fn clerk(layout: &Layout) -> Arc<Self> {
        Self::new(None, layout.servers, layout.nodes().map(|to| Link::to(layout, to)))
    }

    fn new(
        from: Option<Arc<Identity>>,
        first_group: usize,
        links: impl Iterator<Item = Link>,
    ) -> Arc<Self> {
        let links = links.map(Arc::new).collect();
        let referrer = Mutex::new(None);
        let is_abandoned = AtomicBool::new(false);
        Arc::new(Caller { from, first_group, referrer, links, is_abandoned })
    }

    fn sender_to(&self, node: usize) -> Sender {
        match &self.from {
            Some(identity) => Sender::Node(identity.voucher()),
            None => Sender::Clerk(self.referrer.lock().filter(|_| node >= self.first_group)),
        }
    }

    /// Returns whether the lab may see a reply.
    fn take_reply(&self, from: Voucher) -> bool {
        if from.node < self.first_group {
            *self.referrer.lock() = Some(from);
        }
        self.from.as_ref().is_none_or(|identity| identity.take_reply(from))
    }

    /// Exchanges rosters with a node, so that it admits the next request.
    fn meet(&self, node: usize, limit: Duration) {
        if let Some(identity) = &self.from
            && let Ok(theirs) = self.links[node].ask(limit, |it| it.meet(&identity.stamp().roster))
        {
            identity.meet(&theirs.roster);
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
        Link::new(Host::Fixed(address.clone()), token.map(str::to_owned), identity)
    });
    let caller = Caller::new(None, peers.len(), links);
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
        if let Some(identity) = &self.caller.from {
            sync(&identity.disk);
        }
        let Patience { limit, failure } = self.caller.from.as_ref().map_or(OF_CLERKS, |_| OF_NODES);
        let left = |time: Duration| {
            deadline.map_or(time, |deadline| time.min(deadline.duration_since(Instant::now())))
        };
        let begin = Instant::now();
        let bytes = Bytes::from(argument.into_bytes());
        if self.caller.from.is_none() && bytes.len() > MAX_REQUEST {
            return Err(CallError::TooLong { bytes: bytes.len(), limit: MAX_REQUEST });
        }
        let reply = match self.node.zip(self.send(method.as_str(), bytes, limit, left)) {
            Some((node, Answer::Reply(voucher, body))) if self.caller.take_reply(voucher) => {
                self.caller.links[node].receive(body, limit)
            }
            Some((node, Answer::Stranger)) => {
                self.caller.meet(node, left(limit));
                None
            }
            Some((_, Answer::Mistake(text))) => return Err(CallError::Remote { text }),
            Some((_, Answer::Reply(..) | Answer::Lost)) | None => None,
        };
        if reply.is_none() {
            thread::sleep(left(failure.saturating_sub(begin.elapsed())));
        }
        Ok(reply.map(Payload::from_wire))
    }
}
