//! Accepts connections, even if clients are slow or the system lacks resources.
//!
//! A connection is *pending* until its client completes the handshake. At the limit of pending
//! connections, the acceptor closes the oldest one to accept a new one. It also closes the oldest,
//! and pauses briefly, when the OS runs out of file descriptors, memory or threads. The acceptor
//! stops only when it is closed.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::Shutdown;
use std::sync::Arc;

use labrt::sync::{Condvar, Mutex};
use labrt::thread;
use labrt::time::Duration;
use socket2::Socket;

/// Runs a job on a new thread, or fails if the OS cannot spawn one.
pub(crate) type SpawnFn = fn(Box<dyn FnOnce() + Send>) -> io::Result<()>;

/// The pause after the OS runs out of resources for a connection.
const RETRY_DELAY: Duration = Duration::from_millis(10);

const MAX_SPAWN_ATTEMPTS: u32 = 20;

/// Accepts connections, and keeps a bounded number of them pending.
#[derive(Debug)]
pub(crate) struct Acceptor {
    max_pending: usize,
    spawn: SpawnFn,
    state: Mutex<State>,
    slot_freed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    closed: bool,
    accepted_count: u64,
    /// The pending connections by number, the oldest first.
    pending: BTreeMap<u64, Arc<Socket>>,
}

/// A connection that has not completed the handshake. Dropping this value closes the connection if
/// it is still pending.
#[derive(Debug)]
pub(crate) struct Pending {
    acceptor: Arc<Acceptor>,
    number: u64,
    socket: Arc<Socket>,
}

type ConnectionHandler = dyn Fn(&Pending) + Send + Sync;

impl Acceptor {
    /// Returns an acceptor that keeps at most `max_pending` connections pending.
    pub(crate) fn new(max_pending: usize, spawn: SpawnFn) -> Arc<Self> {
        assert!(max_pending > 0, "an acceptor needs room for one pending connection");
        Arc::new(Acceptor {
            max_pending,
            spawn,
            state: Mutex::default(),
            slot_freed: Condvar::new(),
        })
    }

    /// Accepts connections until the acceptor is closed, and calls `serve` for
    /// each connection on its own thread.
    pub(crate) fn accept_all(
        self: &Arc<Self>,
        listener: &Socket,
        serve: impl Fn(&Pending) + Send + Sync + 'static,
    ) {
        let serve: Arc<ConnectionHandler> = Arc::new(serve);
        loop {
            let accepted = listener.accept();
            if self.state.lock().closed {
                return;
            }
            match accepted {
                Ok((socket, _)) => self.spawn_handler(socket, &serve),
                // The client closed its connection before the acceptor could accept it. Continue
                // immediately, because another client may already be waiting.
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                Err(_) => self.evict_oldest(None),
            }
        }
    }

    /// Stops accepting connections, and closes the pending connections.
    pub(crate) fn close(&self) {
        let mut state = self.state.lock();
        state.closed = true;
        state.pending.values().for_each(|socket| shut_down(socket));
        self.slot_freed.notify_all();
    }

    /// Starts the thread of a connection, or closes the connection if the
    /// system cannot start a thread.
    fn spawn_handler(self: &Arc<Self>, socket: Socket, serve: &Arc<ConnectionHandler>) {
        let Some(pending) = self.add_pending(socket) else { return };
        for _ in 0..MAX_SPAWN_ATTEMPTS {
            let (serve, pending) = (Arc::clone(serve), Arc::clone(&pending));
            let number = pending.number;
            match (self.spawn)(Box::new(move || serve(&pending))) {
                Ok(()) => return,
                Err(_) => self.evict_oldest(Some(number)),
            }
        }
    }

    /// Adds a pending connection. If there are too many pending connections,
    /// first closes the oldest. Returns `None` when the acceptor is closed.
    fn add_pending(self: &Arc<Self>, socket: Socket) -> Option<Arc<Pending>> {
        let socket = Arc::new(socket);
        let mut state = self.state.lock();
        while state.pending.len() >= self.max_pending && !state.closed {
            state.pending.values().next().into_iter().for_each(|oldest| shut_down(oldest));
            // The shutdown wakes the thread of the oldest connection. That thread
            // removes the connection from `pending`.
            self.slot_freed.wait(&mut state);
        }
        if state.closed {
            return None;
        }
        state.accepted_count += 1;
        let number = state.accepted_count;
        state.pending.insert(number, Arc::clone(&socket));
        Some(Arc::new(Pending { acceptor: Arc::clone(self), number, socket }))
    }

    /// Frees OS resources by closing the oldest pending connection, and pauses briefly. Spares the
    /// connection `newest`, for which the caller needs the resources.
    pub(crate) fn evict_oldest(&self, newest: Option<u64>) {
        let state = self.state.lock();
        let oldest = state.pending.iter().find(|(number, _)| Some(**number) != newest);
        oldest.into_iter().for_each(|(_, socket)| shut_down(socket));
        drop(state);
        thread::sleep(RETRY_DELAY);
    }
}

impl Pending {
    /// Returns the connection.
    pub(crate) fn socket(&self) -> &Socket {
        &self.socket
    }

    /// Marks the connection as no longer pending, and returns it.
    pub(crate) fn admit(&self) -> Arc<Socket> {
        self.remove();
        Arc::clone(&self.socket)
    }

    fn remove(&self) {
        self.acceptor.state.lock().pending.remove(&self.number);
        self.acceptor.slot_freed.notify_all();
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Closes a connection. This wakes the thread that reads from the connection.
fn shut_down(socket: &Socket) {
    // Ignore an error here: the other side may have closed the connection already.
    let _ = socket.shutdown(Shutdown::Both);
}
