//! The client's side of a connection.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::Arc;

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::channel::{self, OneshotSender, RecvTimeoutError};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::address::Address;
use crate::assert_real_clock;
use crate::connect::connect;
use crate::connection_error::ConnectionError;
use crate::frame::{Answer, Frame};
use crate::handshake::{self, GreetingError};
use crate::options::Options;
use crate::wire::{self, FrameReceiver, FrameSender, SendError};

/// The wait of a call without a limit: a hundred years.
const FOREVER: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// The reason why [`dial`] could not connect.
#[derive(Debug)]
pub enum DialError {
    /// No connection to the address is possible. For example, no server listens
    /// there, or the file permissions forbid the connection.
    Unreachable {
        /// The address.
        address: Address,
        /// The system's error.
        error: io::Error,
    },
    /// The greeting failed, because the server refuses this client, or because the
    /// client refuses the server.
    Refused {
        /// The address.
        address: Address,
        /// The reason.
        reason: String,
    },
}

impl DialError {
    /// Returns whether the server has another token. A server that crashes at the end of the
    /// greeting looks the same, so try again before you rely on it.
    pub fn is_wrong_token(&self) -> bool {
        let wrong_token = GreetingError::WrongToken.to_string();
        matches!(self, DialError::Refused { reason, .. } if *reason == wrong_token)
    }
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DialError::Unreachable { address, error } => {
                write!(f, "cannot reach {address}: {error}")
            }
            DialError::Refused { address, reason } => write!(f, "{address}: {reason}"),
        }
    }
}

impl std::error::Error for DialError {}

/// Connects to a server. When the connection breaks, the next call connects
/// again.
///
/// # Errors
///
/// If no server listens at the address, or if the server speaks another
/// protocol or has another token.
///
/// # Panics
///
/// If called under the virtual clock.
#[track_caller]
pub fn dial(address: &Address, options: Options) -> Result<ClientEnd, DialError> {
    assert_real_clock();
    let link = Link::dial(address, &options)?;
    Ok(ClientEnd::new(SocketEnd { address: address.clone(), options, link: Mutex::new(link) }))
}

/// A client end that calls through a socket.
struct SocketEnd {
    address: Address,
    options: Options,
    /// The newest connection. If a call finds that this connection is broken,
    /// the call makes a new connection. Other calls wait meanwhile.
    link: Mutex<Arc<Link>>,
}

impl Transport for SocketEnd {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let Some(link) = self.link() else { return Ok(None) };
        let left = deadline.map(|deadline| deadline - Instant::now());
        let limit = [self.options.call_limit, left].into_iter().flatten().min();
        match link.call(method.as_str(), argument, limit)? {
            Some(Answer::Reply(reply)) => Ok(Some(Payload::from_wire(reply))),
            Some(Answer::Mistake(text)) => Err(CallError::Remote { text }),
            Some(Answer::NoReply) | None => Ok(None),
        }
    }
}

impl SocketEnd {
    /// Returns a connection that is not known to be broken. Returns `None` if a
    /// new connection is needed but cannot be made.
    fn link(&self) -> Option<Arc<Link>> {
        let mut link = self.link.lock();
        if link.is_broken() {
            *link = Link::dial(&self.address, &self.options).ok()?;
        }
        Some(Arc::clone(&link))
    }
}

impl Drop for SocketEnd {
    fn drop(&mut self) {
        self.link.get_mut().sender.close();
    }
}

/// A connection to the server, and the calls in flight on it.
struct Link {
    sender: FrameSender,
    calls: Mutex<Calls>,
}

/// The calls in flight.
#[derive(Default)]
struct Calls {
    /// Whether the connection is broken. If it is, no more answers will arrive.
    broken: bool,
    /// The number of the last call.
    last: u64,
    /// The channel to each waiting call, by the number of the call.
    waiting: BTreeMap<u64, OneshotSender<Answer>>,
}

impl Link {
    fn dial(address: &Address, options: &Options) -> Result<Arc<Link>, DialError> {
        let unreachable = |error| DialError::Unreachable { address: address.clone(), error };
        let limit = options.greeting_limit;
        let socket = connect(address, limit).map_err(unreachable)?;
        handshake::greet_server(&socket, options).map_err(|error| match error {
            GreetingError::Io(error) => unreachable(error),
            other => DialError::Refused { address: address.clone(), reason: other.to_string() },
        })?;
        let (sender, receiver) = wire::split(Arc::new(socket), options).map_err(unreachable)?;
        let link = Arc::new(Link { sender, calls: Mutex::default() });
        let (listener, period) = (Arc::clone(&link), options.ping_period());
        thread::try_go("socket client", move || listener.listen(receiver, period))
            .map_err(unreachable)?;
        Ok(link)
    }

    fn is_broken(&self) -> bool {
        self.calls.lock().broken
    }

    /// Sends a request, and waits for the answer, for at most `limit`.
    ///
    /// # Errors
    /// If the request is too long.
    fn call(
        &self,
        method: &str,
        argument: Payload,
        limit: Option<Duration>,
    ) -> Result<Option<Answer>, CallError> {
        // Other channels spin before they sleep, which wastes CPU time on a socket's slow reply.
        let (sender, answer) = channel::oneshot();
        let Some(call) = self.register(sender) else { return Ok(None) };
        let frame =
            Frame::Request { call, method: method.to_owned(), argument: argument.into_bytes() };
        // If the connection is broken, ignore the error here: the thread that
        // runs `listen` ends all calls, including this one.
        if let Err(SendError::TooLong { length, limit }) = self.sender.send(&frame) {
            self.calls.lock().waiting.remove(&call);
            return Err(CallError::TooLong { bytes: length, limit });
        }
        let received = answer.recv_timeout(limit.map_or(FOREVER, |limit| limit.min(FOREVER)));
        if received == Err(RecvTimeoutError::Timeout) {
            self.calls.lock().waiting.remove(&call);
        }
        Ok(received.ok())
    }

    /// Registers a call, and returns its number. Returns `None` if the connection is
    /// broken.
    fn register(&self, answer: OneshotSender<Answer>) -> Option<u64> {
        let mut calls = self.calls.lock();
        if calls.broken {
            return None;
        }
        calls.last += 1;
        let call = calls.last;
        calls.waiting.insert(call, answer);
        Some(call)
    }

    /// Delivers answers until the connection breaks. Then all calls in flight fail
    /// immediately.
    fn listen(&self, mut receiver: FrameReceiver, ping_period: Duration) {
        let mut pinged = Instant::now();
        while self.deliver(receiver.receive()).is_ok() {
            if pinged.elapsed() >= ping_period {
                pinged = Instant::now();
                // Ignore an error here: it breaks the connection, so the next `receive`
                // also fails.
                let _ = self.sender.send(&Frame::Ping);
            }
        }
        self.sender.close();
        let mut calls = self.calls.lock();
        calls.broken = true;
        calls.waiting.clear();
    }

    /// Delivers an answer to the call that waits for it.
    fn deliver(
        &self,
        received: Result<Option<Frame>, ConnectionError>,
    ) -> Result<(), ConnectionError> {
        match received? {
            Some(Frame::Answer { call, answer }) => {
                // If the time limit of the call has passed, the call does not wait
                // any more.
                if let Some(waiting) = self.calls.lock().waiting.remove(&call) {
                    waiting.send_after(Duration::ZERO, answer);
                }
                Ok(())
            }
            Some(Frame::Pong) | None => Ok(()),
            Some(Frame::Request { .. } | Frame::Ping) => Err(ConnectionError::Malformed),
        }
    }
}
