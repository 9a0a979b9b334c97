//! The server, which is the primary or the backup.

use std::cmp::Ordering;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use parking_lot::Mutex;

use crate::messages::{
    ForwardArgs, LockServerClient, LockServerService, Replaced, Request, lock_server_service,
};
use crate::table::Table;

/// A server of the lock service.
pub struct LockServer {
    state: Mutex<State>,
}

struct State {
    table: Table,
    /// The connection to the backup, until the backup fails. The backup itself has none.
    backup: Option<LockServerClient>,
}

impl LockServer {
    /// Starts a server. The primary gets a connection to the backup, and the backup
    /// gets `None`.
    pub fn make(backup: Option<ClientEnd>) -> Arc<Self> {
        let state = State { table: Table::default(), backup: backup.map(LockServerClient::new) };
        Arc::new(LockServer { state: Mutex::new(state) })
    }

    /// Returns the services to add to the network: the lock service.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![lock_server_service(Arc::clone(self))]
    }
}

impl LockServerService for LockServer {
    fn execute(&self, request: Request) -> Result<bool, Replaced> {
        // Keep the state locked while the backup executes the request. So both servers
        // execute all requests in the same order. The backup calls nobody, so there is no
        // deadlock.
        let State { table, backup } = &mut *self.state.lock();
        if let Some(server) = backup {
            let args = ForwardArgs { version: table.version(), request: request.clone() };
            match server.forward(&args).map(|version| version.cmp(&args.version)) {
                Some(Ordering::Equal) => {}
                Some(Ordering::Greater) => return Err(Replaced),
                Some(Ordering::Less) | None => {
                    log::warn!(target: "WARN", "the backup has failed, the primary continues alone");
                    *backup = None;
                }
            }
        }
        Ok(table.execute(request))
    }

    fn forward(&self, args: ForwardArgs) -> u64 {
        let table = &mut self.state.lock().table;
        let version = table.version();
        if version == args.version {
            table.execute(args.request);
        }
        version
    }
}
