//! The key/value server, which executes each request under one lock.

use std::sync::Arc;

use labrpc::Service;
use parking_lot::Mutex;

use crate::rpc::{GetArgs, KvError, KvService, PutArgs, Version, kv_service};
use crate::store::Store;

/// The key/value server.
#[derive(Default)]
pub struct KvServer(Mutex<Store>);

impl KvServer {
    /// Creates a server without keys.
    pub fn make() -> Arc<Self> {
        Arc::default()
    }

    /// Returns the services to add to the network: the key/value service.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![kv_service(Arc::clone(self))]
    }
}

impl KvService for KvServer {
    fn get(&self, args: GetArgs) -> Result<(String, Version), KvError> {
        self.0.lock().get(&args)
    }

    fn put(&self, args: PutArgs) -> Result<(), KvError> {
        self.0.lock().put(args)
    }
}
