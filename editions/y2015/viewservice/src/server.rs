//! The view server, which feeds pings and timer ticks to the view change logic.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use labrpc::Service;
use parking_lot::Mutex;

use crate::PING_INTERVAL;
use crate::messages::{PingArgs, View, ViewServerService, view_server_service};
use crate::succession::Succession;

/// The view server.
#[derive(Default)]
pub struct ViewServer {
    succession: Mutex<Succession>,
    is_killed: AtomicBool,
}

impl ViewServer {
    /// Starts the server, in view 0.
    pub fn make() -> Arc<Self> {
        let server = Arc::<Self>::default();
        let ticker = Arc::clone(&server);
        thread::spawn(move || {
            while !ticker.is_killed.load(Ordering::Relaxed) {
                ticker.succession.lock().tick();
                thread::sleep(PING_INTERVAL);
            }
        });
        server
    }

    /// Returns the services to add to the network: the view service.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![view_server_service(Arc::clone(self))]
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.is_killed.store(true, Ordering::Relaxed);
    }
}

impl ViewServerService for ViewServer {
    fn ping(&self, args: PingArgs) -> View {
        let mut succession = self.succession.lock();
        succession.ping(args);
        succession.view().clone()
    }

    fn get(&self, (): ()) -> View {
        self.succession.lock().view().clone()
    }
}
