//! Listens at an address and serves the calls of clients.

use std::io;
use std::sync::Arc;

use labrpc::Server;
use labrt::thread;
use labrt::time::Duration;

use crate::address::Address;
use crate::assert_real_clock;
use crate::bind::{self, BindError, BoundSocket};
use crate::connect::connect;
use crate::connection::serve_connection;
use crate::connections::Connections;
use crate::limits::Limits;
use crate::options::Options;
use crate::peer::Peer;
use crate::platform::SocketFile;

/// The timeout with which a closing server connects to itself, to wake its accept loop.
const WAKE_TIMEOUT: Duration = Duration::from_millis(100);

/// A bound address that is not yet served.
#[derive(Debug)]
#[must_use = "call `serve` to answer clients"]
pub struct Listener {
    bound: BoundSocket,
    options: Options,
    limits: Limits,
}

impl Listener {
    /// Binds an address. If the address is the path of a Unix socket whose
    /// server has crashed, replaces the socket's file.
    ///
    /// # Errors
    ///
    /// If the address is in use, if the system cannot bind it, or if other
    /// machines can reach the address and there is no token.
    ///
    /// # Panics
    ///
    /// If called under the virtual clock.
    #[track_caller]
    pub fn bind(address: &Address, options: Options) -> Result<Self, BindError> {
        assert_real_clock();
        let bound = bind::bind(address, &options)?;
        let limits = Limits::new(&options);
        Ok(Listener { bound, options, limits })
    }

    #[cfg(all(test, unix))]
    pub(crate) fn with_limits(mut self, limits: impl FnOnce(&mut Limits)) -> Self {
        limits(&mut self.limits);
        self
    }

    /// Answers calls on other threads until the returned handle is closed or
    /// dropped. Calls `make_server` once for each new connection. The server
    /// that `make_server` returns answers the calls of that connection, so
    /// connections may have different servers.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub fn serve(
        self,
        make_server: impl Fn(&Peer) -> Server + Send + Sync + 'static,
    ) -> io::Result<Serving> {
        let Listener { bound: BoundSocket { socket, address, file }, options, limits } = self;
        let connections = Arc::new(Connections::new(options, limits, Box::new(make_server)));
        let accepting = Arc::clone(&connections);
        thread::try_go("socket listener", move || {
            let serving = Arc::clone(&accepting);
            accepting
                .acceptor
                .accept_all(&socket, move |pending| serve_connection(&serving, pending));
        })?;
        Ok(Serving { address, connections, _file: file })
    }
}

/// An address that is being served.
#[derive(Debug)]
#[must_use = "dropping this closes the service"]
pub struct Serving {
    address: Address,
    connections: Arc<Connections>,
    /// Dropping this value removes the socket's file.
    _file: Option<SocketFile>,
}

impl Serving {
    /// Returns the address for clients, with the port that the system chose for
    /// port 0.
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// Waits for the running calls, for at most `grace`, and then closes the
    /// service.
    pub fn close(self, grace: Duration) {
        self.connections.wait_for_calls(grace);
    }
}

impl Drop for Serving {
    fn drop(&mut self) {
        self.connections.close();
        // Connect once more to wake the thread that accepts connections. The thread then sees that
        // the service is closed. If the connection fails, the next client's connection wakes the
        // thread.
        let _ = connect(&self.address, WAKE_TIMEOUT);
    }
}
