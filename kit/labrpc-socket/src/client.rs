//! The socket client: dials a server, and matches replies to the calls in flight.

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
use crate::frame_io::{self, FrameReceiver, FrameSender, SendError};
use crate::handshake::{self, HandshakeError};
use crate::options::Options;

/// Stands in for an infinite timeout.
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
    /// The handshake failed, because one side rejected the other.
    Refused {
        /// The address.
        address: Address,
        /// The reason.
        reason: String,
    },
}

impl DialError {
    /// Returns whether the server has a different token. A server that crashes at the end of the
    /// handshake looks the same, so retry before you rely on it.
    pub fn is_wrong_token(&self) -> bool {
        let wrong_token = HandshakeError::WrongToken.to_string();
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
/// If no server listens at the address, or if the server has a different protocol or token.
///
/// # Panics
///
/// If called under the virtual clock.
#[track_caller]
pub fn dial(address: &Address, options: Options) -> Result<ClientEnd, DialError> {
    assert_real_clock();
    let conn = Connection::dial(address, &options)?;
    Ok(ClientEnd::new(SocketEnd { address: address.clone(), options, conn: Mutex::new(conn) }))
}

/// A client end that calls through a socket.
struct SocketEnd {
    address: Address,
    options: Options,
    /// A call that finds the connection broken reconnects, while other calls wait for the lock.
    conn: Mutex<Arc<Connection>>,
}

impl Transport for SocketEnd {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let Some(conn) = self.connection() else { return Ok(None) };
        let left = deadline.map(|deadline| deadline - Instant::now());
        let limit = [self.options.call_limit, left].into_iter().flatten().min();
        match conn.call(method.as_str(), argument, limit)? {
            Some(Answer::Reply(reply)) => Ok(Some(Payload::from_wire(reply))),
            Some(Answer::Error(text)) => Err(CallError::Remote { text }),
            Some(Answer::NoReply) | None => Ok(None),
        }
    }
}

impl SocketEnd {
    /// Returns a connection that is not known to be broken. Returns `None` if a
    /// new connection is needed but cannot be made.
    fn connection(&self) -> Option<Arc<Connection>> {
        let mut conn = self.conn.lock();
        if conn.is_broken() {
            *conn = Connection::dial(&self.address, &self.options).ok()?;
        }
        Some(Arc::clone(&conn))
    }
}

impl Drop for SocketEnd {
    fn drop(&mut self) {
        self.conn.get_mut().sender.close();
    }
}

/// A connection to the server, and the calls in flight on it.
struct Connection {
    sender: FrameSender,
    calls: Mutex<InFlightCalls>,
}

#[derive(Default)]
struct InFlightCalls {
    /// Whether the connection is broken. If it is, no more answers will arrive.
    broken: bool,
    last_id: u64,
    /// Keyed by call ID.
    reply_senders: BTreeMap<u64, OneshotSender<Answer>>,
}

impl Connection {
    fn dial(address: &Address, options: &Options) -> Result<Arc<Connection>, DialError> {
        let unreachable = |error| DialError::Unreachable { address: address.clone(), error };
        let limit = options.handshake_timeout;
        let socket = connect(address, limit).map_err(unreachable)?;
        handshake::run_client(&socket, options).map_err(|error| match error {
            HandshakeError::Io(error) => unreachable(error),
            other => DialError::Refused { address: address.clone(), reason: other.to_string() },
        })?;
        let (sender, receiver) = frame_io::split(Arc::new(socket), options).map_err(unreachable)?;
        let conn = Arc::new(Connection { sender, calls: Mutex::default() });
        let (listener, period) = (Arc::clone(&conn), options.ping_period());
        thread::try_go("socket client", move || listener.receive_loop(receiver, period))
            .map_err(unreachable)?;
        Ok(conn)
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
        // runs `receive_loop` ends all calls, including this one.
        if let Err(SendError::TooLong { length, limit }) = self.sender.send(&frame) {
            self.calls.lock().reply_senders.remove(&call);
            return Err(CallError::TooLong { bytes: length, limit });
        }
        let received = answer.recv_timeout(limit.map_or(FOREVER, |limit| limit.min(FOREVER)));
        if received == Err(RecvTimeoutError::Timeout) {
            self.calls.lock().reply_senders.remove(&call);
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
        calls.last_id += 1;
        let call = calls.last_id;
        calls.reply_senders.insert(call, answer);
        Some(call)
    }

    /// Delivers answers until the connection breaks. Then all calls in flight fail
    /// immediately.
    fn receive_loop(&self, mut receiver: FrameReceiver, ping_period: Duration) {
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
        calls.reply_senders.clear();
    }

    /// Delivers an answer to the call that waits for it.
    fn deliver(
        &self,
        received: Result<Option<Frame>, ConnectionError>,
    ) -> Result<(), ConnectionError> {
        match received? {
            Some(Frame::Answer { call, answer }) => {
                // A call that has timed out is no longer waiting.
                if let Some(sender) = self.calls.lock().reply_senders.remove(&call) {
                    sender.send_after(Duration::ZERO, answer);
                }
                Ok(())
            }
            Some(Frame::Pong) | None => Ok(()),
            Some(Frame::Request { .. } | Frame::Ping) => Err(ConnectionError::Malformed),
        }
    }
}
