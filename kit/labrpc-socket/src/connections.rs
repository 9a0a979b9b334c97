//! Tracks a socket server's open connections, and enforces its connection limit.

use std::fmt;
use std::sync::Arc;

use labrpc::Server;
use labrt::sync::Mutex;
use labrt::time::Duration;

use crate::acceptor::Acceptor;
use crate::call_semaphore::CallSemaphore;
use crate::limits::Limits;
use crate::options::Options;
use crate::peer::Peer;

/// A function that returns the server for a new connection.
pub(crate) type MakeServer = dyn Fn(&Peer) -> Server + Send + Sync;

/// The connections of a service, and its running calls.
pub(crate) struct Connections {
    /// The limits and the token of each connection.
    pub(crate) options: Options,
    pub(crate) limits: Limits,
    pub(crate) acceptor: Arc<Acceptor>,
    /// Limits the running calls of all connections together.
    pub(crate) semaphore: Arc<CallSemaphore>,
    make_server: Box<MakeServer>,
    open: Mutex<OpenConnections>,
}

/// The connections whose clients have finished the handshake.
#[derive(Default)]
struct OpenConnections {
    /// Whether the service is closed. A closed service accepts no connections.
    closed: bool,
    /// The number of reserved slots: one per connection in `peers`, and one per
    /// client that has proved that it knows the token but is not in `peers` yet.
    reserved_slots: usize,
    peers: Vec<Arc<Peer>>,
}

/// One of a service's limited connection slots, released on drop.
pub(crate) struct ConnectionSlot(Arc<Connections>);

impl Connections {
    pub(crate) fn new(options: Options, limits: Limits, make_server: Box<MakeServer>) -> Self {
        Connections {
            acceptor: Acceptor::new(limits.max_pending, limits.spawn),
            semaphore: CallSemaphore::new(limits.max_total_load),
            options,
            limits,
            make_server,
            open: Mutex::default(),
        }
    }

    /// Reserves a slot for a client that has proved that it knows the token.
    /// Returns `None` if the service has reached its connection limit.
    pub(crate) fn reserve_slot(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let mut open = self.open.lock();
        let free = open.reserved_slots < self.limits.max_connections;
        open.reserved_slots += usize::from(free);
        free.then(|| ConnectionSlot(Arc::clone(self)))
    }

    /// Adds a client that has finished the handshake, and returns the server
    /// that answers its calls.
    pub(crate) fn accept(&self, peer: &Arc<Peer>) -> Server {
        let server = (self.make_server)(peer);
        let mut open = self.open.lock();
        open.peers.push(Arc::clone(peer));
        if open.closed {
            // `close` ran before this client was added, so it did not close
            // this connection. Close it now.
            peer.close();
        }
        server
    }

    pub(crate) fn remove(&self, peer: &Arc<Peer>) {
        self.open.lock().peers.retain(|open| !Arc::ptr_eq(open, peer));
    }

    /// Waits up to `grace` for all running calls to finish.
    pub(crate) fn wait_for_calls(&self, grace: Duration) {
        self.semaphore.wait_idle(grace);
    }

    /// Stops accepting connections, and closes the open connections.
    pub(crate) fn close(&self) {
        self.acceptor.close();
        let mut open = self.open.lock();
        open.closed = true;
        open.peers.iter().for_each(|peer| peer.close());
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.0.open.lock().reserved_slots -= 1;
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connections").field("options", &self.options).finish_non_exhaustive()
    }
}
