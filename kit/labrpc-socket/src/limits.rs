//! Limits on a socket server's connections and concurrent calls.

use labrt::thread;

use crate::acceptor::SpawnFn;
use crate::call_semaphore::CallLoad;
use crate::options::Options;

/// The limits of a service. The crate's documentation lists them.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// The maximum number of connections that have not completed the handshake.
    pub(crate) max_pending: usize,
    /// The maximum number of established connections.
    pub(crate) max_connections: usize,
    pub(crate) max_connection_load: CallLoad,
    /// Each connection gets this much even above `max_total_load`, so others cannot starve it.
    pub(crate) guaranteed_load: CallLoad,
    pub(crate) max_total_load: CallLoad,
    /// Starts the threads of connections and calls.
    pub(crate) spawn: SpawnFn,
}

impl Limits {
    pub(crate) fn new(options: &Options) -> Self {
        Limits {
            max_pending: 128,
            max_connections: 1024,
            max_connection_load: CallLoad { calls: 32, bytes: options.max_frame },
            guaranteed_load: CallLoad { calls: 2, bytes: 1 << 16 },
            max_total_load: CallLoad { calls: 4096, bytes: options.max_frame.saturating_mul(16) },
            spawn: |job| thread::try_go("socket", job),
        }
    }
}
