//! The client side of the node protocol: connections, timeouts and chunked transfers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrpc_socket::Address;
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{channel, thread};

use crate::host::Host;
use crate::identity::{Credentials, Identity};
use crate::lab::Ends;
use crate::layout::Layout;
use crate::node::sync;
use crate::options::TOKEN_VAR;
use crate::protocol::{
    Answer, Body, CHUNK_SIZE, Call, MAX_REQUEST_BYTES, NodeClient, Sender, VERSION, socket_options,
};

#[derive(Clone, Copy)]
struct CallTiming {
    /// The reply timeout, per chunk of the request. A leader in a minority may never reply, and its
    /// caller must then try a different server.
    timeout: Duration,
    /// The shortest time that a failed call takes. As on the simulated network, a caller that
    /// retries at once must not spin, nor prefer a dead peer because it is never busy.
    fail_delay: Duration,
}

const CLERK_TIMING: CallTiming =
    CallTiming { timeout: Duration::from_secs(1), fail_delay: Duration::from_millis(5) };

const NODE_TIMING: CallTiming =
    CallTiming { timeout: Duration::from_secs(3), fail_delay: Duration::from_millis(50) };

/// A lazily established connection to one node.
pub(crate) struct NodeLink {
    host: Host,
    token: Option<String>,
    /// The identity that the node must report. Detects `--peers` lists that differ in order.
    identity: String,
    state: Mutex<State>,
    /// The ID of the last chunked request. Locked while one is in flight.
    upload_id: Mutex<u64>,
}

enum State {
    New,
    Connected(Arc<Connection>),
    /// The time and cause of the last failed connection attempt.
    Failed(Instant, String),
}

struct Connection {
    address: Address,
    client: NodeClient,
}

impl NodeLink {
    fn new(host: Host, token: Option<String>, identity: String) -> Self {
        NodeLink { host, token, identity, state: Mutex::new(State::New), upload_id: Mutex::new(0) }
    }

    pub(crate) fn to_node(layout: &Layout, node: usize) -> Self {
        Self::new(layout.addresses[node].clone(), layout.token.clone(), layout.identity(node))
    }

    /// Makes one RPC. The error explains why there was no reply.
    pub(crate) fn rpc<R>(
        &self,
        timeout: Duration,
        call: impl FnOnce(NodeClient) -> Option<R>,
    ) -> Result<R, String> {
        let connection = self.connection()?;
        let started = Instant::now();
        if let Some(reply) = call(connection.client.with_timeout(timeout)) {
            return Ok(reply);
        }
        // After a timeout, the node is slow, or it has moved and its old address is silent.
        if started.elapsed() < timeout || self.address_changed(&connection.address) {
            let mut state = self.state.lock();
            if matches!(&*state, State::Connected(it) if Arc::ptr_eq(it, &connection)) {
                *state = State::New;
            }
        }
        Err(format!("{} does not reply", self.host))
    }

    /// Does not wait for DNS, as the call has timed out. The next call sees the lookup's result.
    fn address_changed(&self, address: &Address) -> bool {
        self.host.resolve_within(Duration::ZERO).is_ok_and(|found| found != *address)
    }

    /// Returns whether the node has a different token. Tries twice, as a crash looks the same.
    pub(crate) fn rejects_token(&self) -> bool {
        let Ok(address) = self.host.resolve() else { return false };
        let dial = || labrpc_socket::dial(&address, socket_options(self.token.clone()));
        (0..2).all(|_| dial().is_err_and(|error| error.is_wrong_token()))
    }

    fn connection(&self) -> Result<Arc<Connection>, String> {
        let arrival = Instant::now();
        let mut state = self.state.lock();
        match &*state {
            State::Connected(connection) => return Ok(Arc::clone(connection)),
            // Dialing can take seconds, so all callers that waited for it share its result.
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
        let timeout = options.handshake_timeout;
        let end = labrpc_socket::dial(&address, options).map_err(|error| error.to_string())?;
        let client = NodeClient::new(end);
        let found = client.with_timeout(timeout).identity(&());
        match found.ok_or_else(|| format!("{address} does not reply"))?.strip_prefix(VERSION) {
            Some(found) if found == self.identity => Ok(Arc::new(Connection { address, client })),
            Some(found) => Err(format!("{address} is {found}, not {}", self.identity)),
            None => Err(format!("{address} runs another release of the kit")),
        }
    }

    fn call_chunked(&self, mut call: Call, bytes: Bytes, timeout: Duration) -> Option<Answer> {
        let Some(mut number) = self.upload_id.try_lock() else {
            // A leader resends its snapshot with each heartbeat. Drop the duplicates, which would
            // slow down the first transfer and exhaust memory.
            drop(bytes);
            drop(self.upload_id.lock());
            return None;
        };
        *number += 1;
        for start in (0..bytes.len()).step_by(CHUNK_SIZE) {
            let chunk = bytes.slice(start..bytes.len().min(start + CHUNK_SIZE));
            self.rpc(timeout, |node| node.push(&(call.from, *number, chunk))).ok()?;
        }
        let size = bytes.len();
        drop(bytes);
        call.argument = Body::Chunked { number: *number, size };
        self.rpc(timeout * size.div_ceil(CHUNK_SIZE) as u32, |node| node.call(&call)).ok()
    }

    pub(crate) fn fetch_reply(&self, reply: Body, timeout: Duration) -> Option<Vec<u8>> {
        match reply {
            Body::Whole(bytes) => Some(bytes.into()),
            Body::Chunked { number, size } => {
                let mut bytes = Vec::new();
                while bytes.len() < size {
                    let chunk =
                        self.rpc(timeout, |node| node.pull(&(number, bytes.len()))).ok()??;
                    bytes.extend_from_slice(&chunk);
                }
                Some(bytes)
            }
        }
    }
}

/// Fails if some nodes reject the token and none accepts it. A clerk would retry forever.
pub(crate) fn check_token(layout: &Layout) -> anyhow::Result<()> {
    let (done, results) = channel::unbounded();
    for node in layout.nodes() {
        let (link, done) = (NodeLink::to_node(layout, node), done.clone());
        thread::go("token", move || {
            let accepts = link.connection().is_ok();
            let _ = done.send((node, accepts, !accepts && link.rejects_token()));
        });
    }
    drop(done);
    let mut rejecting = Vec::new();
    while !layout.is_majority(0, &rejecting)
        && let Ok((node, accepts, rejects)) = results.recv()
    {
        if accepts {
            return Ok(());
        }
        rejecting.extend(rejects.then_some(node));
    }
    rejecting.sort_unstable();
    anyhow::ensure!(rejecting.is_empty(), wrong_token_message(layout, &rejecting));
    Ok(())
}

pub(crate) fn wrong_token_message(layout: &Layout, nodes: &[usize]) -> String {
    let names = layout.names(nodes.iter().copied()).join(" ");
    let token = if layout.token.is_some() { "this token" } else { "a call without a token" };
    format!("{token} is refused by {names}: set {TOKEN_VAR} as it was at their start")
}

/// A node or a clerk, with its own connections to all nodes.
pub(crate) struct Caller {
    /// The calling node's identity; `None` for a clerk.
    identity: Option<Arc<Identity>>,
    /// The number of nodes in group 0, which is the controller if there are others.
    first_group_size: usize,
    /// The credentials of the group 0 node that replied most recently.
    referring_node: Mutex<Option<Credentials>>,
    links: Vec<Arc<NodeLink>>,
    is_cancelled: AtomicBool,
}

impl Caller {
    pub(crate) fn for_node(layout: &Layout, node: Arc<Identity>) -> Arc<Self> {
        let links = layout.nodes().map(|to| NodeLink::to_node(layout, to));
        Self::new(Some(node), layout.group_size, links)
    }

    pub(crate) fn for_clerk(layout: &Layout) -> Arc<Self> {
        Self::new(None, layout.group_size, layout.nodes().map(|to| NodeLink::to_node(layout, to)))
    }

    fn new(
        identity: Option<Arc<Identity>>,
        first_group_size: usize,
        links: impl Iterator<Item = NodeLink>,
    ) -> Arc<Self> {
        let links = links.map(Arc::new).collect();
        let referring_node = Mutex::new(None);
        let is_cancelled = AtomicBool::new(false);
        Arc::new(Caller { identity, first_group_size, referring_node, links, is_cancelled })
    }

    fn sender_credentials(&self, node: usize) -> Sender {
        match &self.identity {
            Some(identity) => Sender::Node(identity.credentials()),
            None => {
                Sender::Clerk(self.referring_node.lock().filter(|_| node >= self.first_group_size))
            }
        }
    }

    /// Returns whether the lab may see a reply.
    fn accept_reply(&self, from: Credentials) -> bool {
        if from.node < self.first_group_size {
            *self.referring_node.lock() = Some(from);
        }
        self.identity.as_ref().is_none_or(|identity| identity.accept_reply(from))
    }

    /// Exchanges rosters with a node, so that it admits the next request.
    fn sync_roster(&self, node: usize, timeout: Duration) {
        if let Some(identity) = &self.identity
            && let Ok(theirs) =
                self.links[node].rpc(timeout, |it| it.meet(&identity.stamp().roster))
        {
            identity.merge_roster(&theirs.roster);
        }
    }

    /// Makes each later call exit its thread, since a clerk never gives up on its own.
    pub(crate) fn cancel(&self) {
        self.is_cancelled.store(true, Relaxed);
    }

    pub(crate) fn client_end(self: &Arc<Self>, node: usize) -> ClientEnd {
        ClientEnd::new(NodeTransport { caller: Arc::clone(self), node: Some(node) })
    }

    pub(crate) fn client_ends(self: &Arc<Self>, layout: &Layout) -> Ends {
        let (caller, names) = (Arc::clone(self), layout.names(layout.nodes()));
        let by_name = move |name: &str| match names.iter().position(|known| known == name) {
            Some(node) => caller.client_end(node),
            None => ClientEnd::new(NodeTransport { caller: Arc::clone(&caller), node: None }),
        };
        let first = layout.members(0).map(|node| self.client_end(node)).collect();
        Ends { first, by_name: Arc::new(by_name) }
    }
}

/// Returns RPC endpoints for a clerk in your own program. `lab` names an unsharded lab, and `peers`
/// and `token` must match its nodes' settings. The endpoints connect lazily.
pub fn connect(lab: &str, peers: &[Address], token: Option<&str>) -> Vec<ClientEnd> {
    let links = peers.iter().enumerate().map(|(node, address)| {
        let identity = crate::layout::identity(lab, &format!("s{node}"), peers.len());
        NodeLink::new(Host::Fixed(address.clone()), token.map(str::to_owned), identity)
    });
    let caller = Caller::new(None, peers.len(), links);
    (0..peers.len()).map(|node| caller.client_end(node)).collect()
}

/// The transport behind the `ClientEnd`s that lab code uses.
struct NodeTransport {
    caller: Arc<Caller>,
    /// `None` for an unknown server name.
    node: Option<usize>,
}

impl NodeTransport {
    /// Sends a request. `cap` limits a duration to the time until the caller's deadline.
    fn send(
        &self,
        method: &str,
        bytes: Bytes,
        timeout: Duration,
        cap: impl Fn(Duration) -> Duration,
    ) -> Option<Answer> {
        let link = &self.caller.links[self.node?];
        let (from, method) = (self.caller.sender_credentials(self.node?), method.to_owned());
        let call = |bytes| Call { from, method, argument: Body::Whole(bytes) };
        if bytes.len() <= CHUNK_SIZE {
            return link.rpc(cap(timeout), |node| node.call(&call(bytes))).ok();
        }
        // Like an unchunked request, this one must arrive even if the caller stops waiting.
        let (link, call) = (Arc::clone(link), call(Bytes::new()));
        let (done, answer) = channel::bounded(1);
        thread::go("long request", move || _ = done.send(link.call_chunked(call, bytes, timeout)));
        answer.recv_timeout(cap(Duration::from_hours(1))).ok()?
    }
}

impl Transport for NodeTransport {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        if self.caller.is_cancelled.load(Relaxed) {
            thread::exit();
        }
        if let Some(identity) = &self.caller.identity {
            sync(&identity.disk);
        }
        let CallTiming { timeout, fail_delay } =
            self.caller.identity.as_ref().map_or(CLERK_TIMING, |_| NODE_TIMING);
        let cap = |time: Duration| {
            deadline.map_or(time, |deadline| time.min(deadline.duration_since(Instant::now())))
        };
        let started = Instant::now();
        let bytes = Bytes::from(argument.into_bytes());
        if self.caller.identity.is_none() && bytes.len() > MAX_REQUEST_BYTES {
            return Err(CallError::TooLong { bytes: bytes.len(), limit: MAX_REQUEST_BYTES });
        }
        let reply = match self.node.zip(self.send(method.as_str(), bytes, timeout, cap)) {
            Some((node, Answer::Reply(from, body))) if self.caller.accept_reply(from) => {
                self.caller.links[node].fetch_reply(body, timeout)
            }
            Some((node, Answer::RosterMismatch)) => {
                self.caller.sync_roster(node, cap(timeout));
                None
            }
            Some((_, Answer::CallerError(text))) => return Err(CallError::Remote { text }),
            Some((_, Answer::Reply(..) | Answer::Lost)) | None => None,
        };
        if reply.is_none() {
            thread::sleep(cap(fail_delay.saturating_sub(started.elapsed())));
        }
        Ok(reply.map(Payload::from_wire))
    }
}
