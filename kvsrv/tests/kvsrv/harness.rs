//! The server and its clerks, with the traits that the tester needs.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! KvServer::make() -> Arc<KvServer>
//! server.services() -> Vec<Service>     the service that clerks call
//!
//! Clerk::new(server: ClientEnd) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str) -> String     the value before the append
//! ```

use std::sync::Arc;

use kvsrv::KvServer;
use labrpc::{ClientEnd, Service};
use tester::kv::{Clerk, Harness};
use tester::{Cluster, Columns, Context, Factory, Net, Node, Watch, watch};

/// Makes the server of a test.
pub(crate) type MakeServer = Factory<Box<dyn Node>>;

/// A factory of the lab's servers or of broken ones.
pub(crate) fn servers<S: Send + Sync + 'static>(
    make: impl Fn() -> Arc<S> + Send + Sync + 'static,
    services: fn(&Arc<S>) -> Vec<Service>,
) -> MakeServer {
    Factory::new(move |_, ()| -> Box<dyn Node> { Box::new(KvNode { server: make(), services }) })
}

/// The server of this crate.
pub(crate) fn reference() -> MakeServer {
    servers(KvServer::make, |server| server.services())
}

/// A server in a cluster of one.
struct KvNode<S> {
    server: Arc<S>,
    services: fn(&Arc<S>) -> Vec<Service>,
}

impl<S: Send + Sync + 'static> Node for KvNode<S> {
    fn services(&self) -> Vec<Service> {
        (self.services)(&self.server)
    }

    /// Does nothing: the server has no threads.
    fn kill(&self) {}

    /// Always true: the server is the only one.
    fn is_leader(&self) -> bool {
        true
    }

    fn describe(&self) -> Option<String> {
        let server: Arc<dyn std::any::Any + Send + Sync> = self.server.clone();
        tester::unstable::optional!(describe, KvServer, &server.downcast::<KvServer>().ok()?)
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(&self.server)]
    }
}

/// A clerk of this crate, with the tester's trait.
pub(crate) struct KvClerk(kvsrv::Clerk);

impl KvClerk {
    fn new(mut ends: Vec<ClientEnd>) -> Self {
        let server = ends.pop().expect("the clerk has an end to the only server");
        KvClerk(kvsrv::Clerk::new(server))
    }
}

impl Clerk for KvClerk {
    fn get(&self, key: &str) -> String {
        self.0.get(key)
    }

    fn put(&self, key: &str, value: &str) {
        self.0.put(key, value);
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        Some(self.0.append(key, value))
    }
}

/// One server and its clerks.
pub(crate) fn harness(
    ctx: &Context,
    make: MakeServer,
    net: Net,
) -> Harness<Box<dyn Node>, KvClerk> {
    ctx.set_columns(Columns::OneServer);
    let cluster = Cluster::new(ctx, 1, net, move |setup| make.make(setup, ()));
    Harness::new(cluster, KvClerk::new)
}
