//! Multiplexes concurrent calls in both directions over the socket to a server process.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport, codec};
use labrt::channel::{OneshotSender, oneshot};
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::{Duration, Instant};
use serde::{Deserialize, Serialize};

/// The timeout of a call that waits as long as the other process lives.
const NO_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);

/// A reply, no reply, or the message of a programming error.
type Reply = Result<Option<Bytes>, String>;

/// The target of a call in the other process.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Address {
    ChildServices,
    /// The end with this number among the child's arguments.
    EndByIndex(usize),
    /// The end that `make_end` returns for this name.
    EndByName(String),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Call {
    id: u64,
    pub(super) to: Address,
    method: String,
    argument: Bytes,
    /// The time until the caller's deadline. The two processes have different clocks.
    timeout_nanos: Option<u64>,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Message {
    Call(Call),
    Reply(u64, Reply),
    /// The head, the kept bytes, the appended bytes and the snapshot of a save.
    Save(Bytes, usize, Bytes, Option<Bytes>),
    /// The level, the target, the module, the source file and the text of a debug line.
    Log(String, String, Option<String>, Option<String>, String),
    /// The message, source location and thread of a panic.
    Panic(String, Option<String>, String),
}

pub(super) struct Connection {
    socket: File,
    write_lock: Mutex<()>,
    calls: Mutex<PendingCalls>,
}

#[derive(Default)]
struct PendingCalls {
    last_id: u64,
    reply_senders: BTreeMap<u64, OneshotSender<Reply>>,
    is_closed: bool,
}

impl Connection {
    pub(super) fn new(socket: File) -> Arc<Self> {
        Arc::new(Connection { socket, write_lock: Mutex::new(()), calls: Mutex::default() })
    }

    pub(super) fn client_end(self: &Arc<Self>, to: Address) -> ClientEnd {
        self.end_with_timeout(to, NO_TIMEOUT)
    }

    /// Returns an end whose calls give up after some time, even if the other process hangs.
    pub(super) fn end_with_timeout(self: &Arc<Self>, to: Address, timeout: Duration) -> ClientEnd {
        ClientEnd::new(RemoteEnd { link: Arc::clone(self), to, timeout })
    }

    pub(super) fn send(&self, message: &Message) {
        let mut frame = vec![0; size_of::<u64>()];
        codec::encode_onto(&mut frame, message);
        let (length, body) = frame.split_at_mut(size_of::<u64>());
        length.copy_from_slice(&(body.len() as u64).to_le_bytes());
        let _writing = self.write_lock.lock();
        // An error means that the other process has ended, which `receive` notices.
        let _ = (&self.socket).write_all(&frame);
    }

    /// Gives each reply to its caller, and all other messages to `take`, in the order in which
    /// they were sent. Returns when the other process has ended.
    pub(super) fn receive(&self, take: &mut dyn FnMut(Message)) {
        let mut socket = BufReader::new(&self.socket);
        let mut next = || {
            let (mut length, mut body) = ([0; size_of::<u64>()], Vec::new());
            socket.read_exact(&mut length).ok()?;
            socket.by_ref().take(u64::from_le_bytes(length)).read_to_end(&mut body).ok()?;
            // A process that is killed may leave half a message.
            codec::decode(&body).ok()
        };
        while let Some(message) = next() {
            match message {
                Message::Reply(id, reply) => {
                    if let Some(caller) = self.calls.lock().reply_senders.remove(&id) {
                        caller.send_after(Duration::ZERO, reply);
                    }
                }
                other => take(other),
            }
        }
    }

    /// Serves a call from the other process on a new thread, and sends the reply back.
    pub(super) fn serve_call(self: &Arc<Self>, call: Call, end: ClientEnd) {
        let Call { id, method, argument, timeout_nanos, .. } = call;
        let deadline =
            timeout_nanos.map(|timeout_nanos| Instant::now() + Duration::from_nanos(timeout_nanos));
        // A call may wait forever, and must not keep the socket open meanwhile.
        let link = Arc::downgrade(self);
        thread::go(method.clone(), move || {
            let argument = Payload::from_wire(argument.into());
            let reply = MethodName::parse(&method)
                .and_then(|method| end.transport().call(method, argument, deadline))
                .map(|reply| reply.map(|payload| payload.into_bytes().into()))
                .map_err(|error| error.to_string());
            link.upgrade().inspect(|link| link.send(&Message::Reply(id, reply)));
        });
    }

    /// Ends all calls without a reply, including later ones.
    pub(super) fn close(&self) {
        *self.calls.lock() = PendingCalls { is_closed: true, ..PendingCalls::default() };
    }
}

/// A client end in the other process.
struct RemoteEnd {
    link: Arc<Connection>,
    to: Address,
    timeout: Duration,
}

impl Transport for RemoteEnd {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let (caller, reply) = oneshot();
        let mut calls = self.link.calls.lock();
        if calls.is_closed {
            return Ok(None);
        }
        calls.last_id += 1;
        let id = calls.last_id;
        calls.reply_senders.insert(id, caller);
        drop(calls);
        let timeout_nanos = deadline.map(|deadline| (deadline - Instant::now()).as_nanos() as u64);
        let (to, method, argument) =
            (self.to.clone(), method.to_string(), argument.into_bytes().into());
        self.link.send(&Message::Call(Call { id, to, method, argument, timeout_nanos }));
        match reply.recv_timeout(self.timeout).unwrap_or(Ok(None)) {
            Ok(reply) => Ok(reply.map(|bytes| Payload::from_wire(bytes.into()))),
            Err(text) => Err(CallError::Remote { text }),
        }
    }
}

/// Returns a client end that calls these services directly, without a network.
pub(super) fn direct_end(services: Vec<labrpc::Service>) -> ClientEnd {
    struct DirectTransport(labrpc::Server);

    impl Transport for DirectTransport {
        fn call(
            &self,
            method: MethodName<'_>,
            argument: Payload,
            _: Option<Instant>,
        ) -> Result<Option<Payload>, CallError> {
            self.0.answer(method.as_str(), argument).map(Some)
        }
    }

    let server = services.into_iter().fold(labrpc::Server::new(), labrpc::Server::with_service);
    ClientEnd::new(DirectTransport(server))
}
