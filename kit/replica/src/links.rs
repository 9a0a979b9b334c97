//! Delivers messages between servers, as datagrams or in ordered sessions. Messages stay in memory,
//! so they need no encoding; only their indices pass through the simulated network.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::channel::{self, Receiver, Sender};
use labrt::thread;
use labrt::time::{self, Duration};
use real_parking_lot::Mutex;
use tester::{FailureKind, Finding, ms};

use crate::io::CallSite;
use crate::message_format::MessageId;

pub(crate) const RPC_TIMEOUT: Duration = ms(200);

/// The average time per message that a link sustains, which is about a round trip.
const SEND_INTERVAL: Duration = ms(1);

/// A link that exceeds its rate by this many messages has a message storm. A run has fewer
/// commands, so a server may catch up with one message per command.
const MAX_BURST: u32 = 10_000;

/// What the library expects of the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// Messages get lost, overtake each other, and arrive twice.
    Datagrams,
    /// As over one TCP connection for each pair of nodes, messages arrive once and in order. A loss
    /// or a crash ends the session. Both nodes [learn](crate::Replica::reconnected) of the next one
    /// before its first message.
    Sessions,
}

/// The messages and sessions of a run.
pub(crate) struct Transport<M> {
    links: Links,
    message_kinds: &'static [&'static str],
    /// A duplicate may arrive at any later time, so all messages are kept.
    envelopes: Mutex<Vec<Envelope<M>>>,
    sessions: Mutex<BTreeMap<ServerPair, Session>>,
    /// The send time of the newest message that has arrived twice.
    newest_duplicate: Mutex<Option<Duration>>,
}

/// Two servers, the lower one first.
type ServerPair = (usize, usize);

fn server_pair(one: usize, other: usize) -> ServerPair {
    (one.min(other), one.max(other))
}

/// With datagrams, the first session never ends.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Session {
    number: u64,
    connecting: bool,
}

#[derive(Clone)]
struct Envelope<M> {
    from: usize,
    session: Session,
    message: M,
    sent_at: Duration,
    has_arrived: bool,
}

/// The work for the thread of an ordered link.
enum LinkJob<M> {
    Connect(Session),
    Deliver(Envelope<M>),
}

/// The links of one incarnation of a server.
pub(crate) struct Endpoint<M> {
    me: usize,
    transport: Arc<Transport<M>>,
    peers: Vec<Peer<M>>,
    /// The node's messages to itself, which need no network.
    loopback: VecDeque<M>,
}

struct Peer<M> {
    end: ClientEnd,
    /// Only ordered links have a queue. Its thread exits when the endpoint is dropped.
    queue: Option<Sender<LinkJob<M>>>,
    /// The latest session that the node knows of.
    session: Session,
    /// The index of the latest message from the peer.
    last_seq: Option<usize>,
    /// When the link would be free, if each message took [`SEND_INTERVAL`].
    busy_until: Duration,
}

impl<M: Clone + Debug + Send + 'static> Transport<M> {
    pub(crate) fn new(links: Links, message_kinds: &'static [&'static str]) -> Self {
        Transport {
            links,
            message_kinds,
            envelopes: Mutex::default(),
            sessions: Mutex::default(),
            newest_duplicate: Mutex::default(),
        }
    }

    pub(crate) fn newest_duplicate(&self) -> Option<Duration> {
        *self.newest_duplicate.lock()
    }

    /// Looks up an arriving message, and records whether it is a duplicate.
    fn receive(&self, id: &MessageId) -> Envelope<M> {
        let envelope = &mut self.envelopes.lock()[id.number];
        if envelope.has_arrived && self.links == Links::Datagrams {
            let mut newest = self.newest_duplicate.lock();
            *newest = newest.max(Some(envelope.sent_at));
        }
        envelope.has_arrived = true;
        envelope.clone()
    }

    fn session(&self, pair: ServerPair) -> Session {
        self.sessions.lock().get(&pair).copied().unwrap_or_default()
    }

    /// Replaces the session of a pair only if it still equals `old`.
    fn set_session(&self, pair: ServerPair, old: Session, new: Session) {
        let mut sessions = self.sessions.lock();
        let session = sessions.entry(pair).or_default();
        if *session == old {
            *session = new;
        }
    }

    fn end_session(&self, pair: ServerPair, session: Session) {
        self.set_session(pair, session, Session { number: session.number + 1, connecting: true });
    }

    /// Sends a message, and returns whether the peer acknowledged it.
    fn deliver(&self, end: &ClientEnd, envelope: Envelope<M>) -> bool {
        let mut text = String::new();
        if labrt::trace::is_recorded() {
            let shown = labrt::sync::peek_at(time::peek(), || format!("{:?}", envelope.message));
            text = shown.unwrap_or_default();
        }
        let mut envelopes = self.envelopes.lock();
        let id = MessageId::new(envelopes.len(), text, self.message_kinds);
        envelopes.push(envelope);
        drop(envelopes);
        end.call::<_, ()>("Peer.Send", &id).is_some()
    }

    /// Runs one direction of an ordered link, with one message in flight at a time.
    fn run_link(&self, pair: ServerPair, end: &ClientEnd, jobs: &Receiver<LinkJob<M>>) {
        for job in jobs {
            match job {
                LinkJob::Connect(session) if session == self.session(pair) => {
                    if end.call::<_, ()>("Peer.Connect", &()).is_some() {
                        self.set_session(pair, session, Session { connecting: false, ..session });
                    }
                }
                LinkJob::Deliver(envelope) if envelope.session == self.session(pair) => {
                    let session = envelope.session;
                    if !self.deliver(end, envelope) {
                        self.end_session(pair, session);
                    }
                }
                LinkJob::Connect(_) | LinkJob::Deliver(_) => {}
            }
        }
    }
}

impl<M: Clone + Debug + Send + 'static> Endpoint<M> {
    pub(crate) fn open(transport: &Arc<Transport<M>>, setup: &tester::Setup) -> Self {
        let mut peers = Vec::new();
        for (to, end) in setup.ends.iter().enumerate() {
            let end = end.with_timeout(RPC_TIMEOUT);
            let mut queue = None;
            if transport.links == Links::Sessions && to != setup.me {
                let pair = server_pair(setup.me, to);
                if setup.incarnation > 1 {
                    transport.end_session(pair, transport.session(pair));
                }
                let (sender, jobs) = channel::unbounded();
                let transport = Arc::clone(transport);
                let end = end.clone();
                thread::go(format!("link to S{to}"), move || transport.run_link(pair, &end, &jobs));
                queue = Some(sender);
            }
            let session = Session::default();
            peers.push(Peer { end, queue, session, last_seq: None, busy_until: Duration::ZERO });
        }
        Endpoint {
            me: setup.me,
            transport: Arc::clone(transport),
            peers,
            loopback: VecDeque::new(),
        }
    }

    pub(crate) fn send(&mut self, to: usize, message: &M, site: CallSite) {
        let me = self.me;
        let peer = &mut self.peers[to];
        let now = time::peek();
        peer.busy_until = peer.busy_until.max(now) + SEND_INTERVAL;
        if peer.busy_until > now + MAX_BURST * SEND_INTERVAL {
            let message = format!(
                "a storm of messages: S{me} sends to S{to} at {site}, and is {MAX_BURST} messages ahead \
                 of one per {SEND_INTERVAL:?}"
            );
            site.fail(Finding::new(FailureKind::TooCostly).servers([me, to]), message);
        }
        // Cloning drops the spare capacity of vectors, which matters because all messages are kept.
        let message = message.clone();
        if to == me {
            return self.loopback.push_back(message);
        }
        let envelope =
            Envelope { from: me, session: peer.session, message, sent_at: now, has_arrived: false };
        if let Some(queue) = &peer.queue {
            // Sending fails only after the run has ended.
            let _ = queue.send(LinkJob::Deliver(envelope));
        } else {
            let transport = Arc::clone(&self.transport);
            let end = peer.end.clone();
            thread::go("send", move || _ = transport.deliver(&end, envelope));
        }
    }

    /// Returns the sender and the message, unless its session is over or it is out of order.
    pub(crate) fn accept(&mut self, id: &MessageId) -> Option<(usize, M)> {
        let Envelope { from, session, message, .. } = self.transport.receive(id);
        if self.transport.links == Links::Sessions {
            let peer = &mut self.peers[from];
            let is_current = session == self.transport.session(server_pair(self.me, from));
            if !is_current || Some(id.number) <= peer.last_seq {
                return None;
            }
            peer.last_seq = Some(id.number);
        }
        Some((from, message))
    }

    pub(crate) fn next_loopback(&mut self) -> Option<M> {
        self.loopback.pop_front()
    }

    /// Tries to connect pending sessions. The server with the lower id initiates the connection.
    pub(crate) fn connect(&self) {
        for (to, peer) in self.peers.iter().enumerate().skip(self.me) {
            let Some(queue) = &peer.queue else { continue };
            let session = self.transport.session(server_pair(self.me, to));
            if session.connecting && queue.is_empty() {
                let _ = queue.send(LinkJob::Connect(session));
            }
        }
    }

    /// Returns a peer with a session that the node does not know of yet.
    pub(crate) fn next_reconnected(&mut self) -> Option<usize> {
        for (to, peer) in self.peers.iter_mut().enumerate() {
            let session = self.transport.session(server_pair(self.me, to));
            if !session.connecting && session != peer.session {
                peer.session = session;
                return Some(to);
            }
        }
        None
    }
}
