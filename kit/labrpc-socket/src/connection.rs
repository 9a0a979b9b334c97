//! Serves one connection: performs the handshake, then handles calls until it breaks.
//!
//! A connection runs a bounded number of concurrent calls. While a call waits for its turn, the
//! server reads no further requests, which applies backpressure to the client. It keeps sending
//! pongs, or else the client would consider it crashed.

use std::sync::Arc;

use labrpc::{Payload, Server};
use labrt::sync::Mutex;
use labrt::time::Instant;

use crate::acceptor::Pending;
use crate::call_semaphore::{CallSemaphore, Permit};
use crate::connection_error::ConnectionError;
use crate::connections::Connections;
use crate::frame::{Answer, Frame};
use crate::frame_io::{self, FrameReceiver, SendError};
use crate::handshake;
use crate::peer::Peer;

/// Performs the handshake, then handles calls until the connection breaks.
pub(crate) fn serve_connection(connections: &Arc<Connections>, pending: &Pending) {
    let options = &connections.options;
    let mut slot = None;
    let result = handshake::run_server(pending.socket(), options, || {
        slot = connections.reserve_slot();
        slot.is_some()
    });
    // If the handshake fails, close the connection without a reply.
    let Ok(()) = result else { return };
    let Ok((sender, mut receiver)) = frame_io::split(pending.admit(), options) else { return };
    let peer = Arc::new(Peer::new(sender));
    let server = Arc::new(connections.accept(&peer));
    let connection = Connection {
        connections,
        semaphore: CallSemaphore::new(connections.limits.max_connection_load),
        peer: Arc::clone(&peer),
        server,
    };
    let error = connection.answer_calls(&mut receiver);
    peer.close();
    connections.remove(&peer);
    peer.run_close_callbacks(&error);
}

/// A connection whose client has finished the handshake.
struct Connection<'a> {
    connections: &'a Connections,
    /// Limits the calls of this connection.
    semaphore: Arc<CallSemaphore>,
    peer: Arc<Peer>,
    server: Arc<Server>,
}

impl Connection<'_> {
    /// Starts a handler for each call, until the connection breaks.
    fn answer_calls(&self, receiver: &mut FrameReceiver) -> ConnectionError {
        loop {
            match receiver.receive() {
                Ok(None) => {}
                // Ignore an error here: it breaks the connection, so the next `receive`
                // also fails.
                Ok(Some(Frame::Ping)) => _ = self.peer.send(&Frame::Pong),
                Ok(Some(Frame::Request { call, method, argument })) => {
                    // `None` means that the connection broke while the call
                    // waited.
                    let Some(permits) = self.acquire_permits(method.len() + argument.len()) else {
                        return ConnectionError::Closed;
                    };
                    let (peer, server) = (Arc::clone(&self.peer), Arc::clone(&self.server));
                    let reply =
                        ReplyGuard { peer, call, answer: Answer::NoReply, _permits: permits };
                    self.spawn_handler(Call { server, method, argument, reply });
                }
                Ok(Some(Frame::Answer { .. } | Frame::Pong)) => return ConnectionError::Malformed,
                Err(error) => return error,
            }
        }
    }

    /// Waits until a call with a request of `bytes` bytes may start. Returns
    /// `None` if the connection breaks. Calls of other connections may run for
    /// a long time, so the first small calls of this connection do not wait for
    /// them.
    fn acquire_permits(&self, bytes: usize) -> Option<[Permit; 2]> {
        let timeout = self.connections.options.ping_period();
        let acquire = |semaphore: &Arc<CallSemaphore>| {
            loop {
                match semaphore.acquire(bytes, timeout) {
                    Some(permit) => return Some(permit),
                    None => self.peer.send(&Frame::Pong).ok()?,
                }
            }
        };
        let own = acquire(&self.semaphore)?;
        let is_reserved = self.semaphore.load().fits_in(self.connections.limits.guaranteed_load);
        let all = &self.connections.semaphore;
        Some([own, if is_reserved { all.force_acquire(bytes) } else { acquire(all)? }])
    }

    /// Runs a call on its own thread. While the system cannot start a thread,
    /// closes pending connections and tries again. If no thread starts for some
    /// time, the call ends without a reply.
    fn spawn_handler(&self, call: Call) {
        let timeout = self.connections.options.ping_period();
        let started = Instant::now();
        let call = Arc::new(Mutex::new(Some(call)));
        loop {
            let call = Arc::clone(&call);
            let job = Box::new(move || {
                let call = call.lock().take();
                call.into_iter().for_each(Call::run);
            });
            if (self.connections.limits.spawn)(job).is_ok() || started.elapsed() >= timeout {
                return;
            }
            self.connections.acceptor.evict_oldest(None);
        }
    }
}

/// A call that holds its permits and can start.
struct Call {
    server: Arc<Server>,
    method: String,
    argument: Vec<u8>,
    reply: ReplyGuard,
}

impl Call {
    /// Runs the handler, and replies.
    fn run(self) {
        let Call { server, method, argument, mut reply } = self;
        reply.answer = match server.answer(&method, Payload::from_wire(argument)) {
            Ok(reply) => Answer::Reply(reply.into_bytes()),
            Err(error) => Answer::Error(error.to_string()),
        };
    }
}

/// The answer to a call. Dropping this value sends the answer, so that the
/// caller gets an answer even if the handler panics.
struct ReplyGuard {
    peer: Arc<Peer>,
    call: u64,
    answer: Answer,
    /// The call holds its permits until its answer is sent.
    _permits: [Permit; 2],
}

impl Drop for ReplyGuard {
    fn drop(&mut self) {
        let answer = std::mem::replace(&mut self.answer, Answer::NoReply);
        let send = |answer| self.peer.send(&Frame::Answer { call: self.call, answer });
        // Ignore all other errors: they mean that the connection is broken, and
        // the connection's own thread handles that.
        if let Err(SendError::TooLong { length, limit }) = send(answer) {
            let text = format!("a reply of {length} bytes is longer than the limit of {limit}");
            let _ = send(Answer::Error(text));
        }
    }
}
