//! Limits on a socket server's connections and concurrent calls.

use labrt::thread;

use crate::acceptor::Spawn;
use crate::call_semaphore::Load;
use crate::options::Options;

/// The limits of a service. The crate's documentation lists them.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// The maximum number of connections that have not completed the handshake.
    pub(crate) pending: usize,
    /// The maximum number of connections that have completed it.
    pub(crate) connections: usize,
    /// The maximum load of the running calls of one connection.
    pub(crate) per_connection: Load,
    /// The load that each connection may always have, even if all connections
    /// together have reached their limit. So a connection with few running
    /// calls never waits for other connections.
    pub(crate) reserved: Load,
    /// The maximum load of the running calls of all connections together.
    pub(crate) in_all: Load,
    /// Starts the threads of connections and calls.
    pub(crate) spawn: Spawn,
}

impl Limits {
    pub(crate) fn new(options: &Options) -> Self {
        Limits {
            pending: 128,
            connections: 1024,
            per_connection: Load { calls: 32, bytes: options.max_frame },
            reserved: Load { calls: 2, bytes: 1 << 16 },
            in_all: Load { calls: 4096, bytes: options.max_frame.saturating_mul(16) },
            spawn: |job| thread::try_go("socket", job),
        }
    }
}
