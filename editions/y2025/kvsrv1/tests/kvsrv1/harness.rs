//! The server and its clerks, with the traits that the tester needs.
//!
//! This file names everything that the tests need of a student's crate:
//!
//! ```text
//! KvServer::make() -> Arc<KvServer>
//! server.services() -> Vec<Service>     the service that clerks call
//!
//! trait KvClerk {
//!     fn get(&self, key: &str) -> Result<(String, u64), KvError>;
//!     fn put(&self, key: &str, value: &str, version: u64) -> Result<(), KvError>;
//! }
//! Clerk::new(server: ClientEnd) -> Clerk, which implements KvClerk
//! KvError::{NoKey, WrongVersion, Maybe}
//!
//! lock::Lock::new(clerk: &dyn KvClerk, name: &str) -> Lock
//! lock.acquire()
//! lock.release()
//! ```

use kvsrv1::{KvClerk, KvServer};
use labrpc::ClientEnd;
use tester::versioned::Harness;
use tester::{Cluster, Columns, Context, Factory, Net, Node, Setup};

/// Makes the server of a test.
pub(crate) type MakeServer = Factory<Box<dyn Node>>;

/// The server of this crate.
pub(crate) fn reference() -> MakeServer {
    Factory::new(|_: Setup, ()| server())
}

tester::portable! {
    fn server() -> Box<dyn Node> {
        Box::new(KvNode(KvServer::make()))
    }
}

tester::node! {
    /// A server in a cluster of one.
    struct KvNode(KvServer) without kill, is_leader;
}

tester::versioned_clerk! {
    /// A clerk of this crate, with the tester's trait.
    struct OwnClerk(kvsrv1::Clerk) with kvsrv1::KvError;
}

/// A clerk, perhaps in another process.
pub(crate) type Clerk = Box<dyn tester::versioned::Clerk>;

tester::portable! {
    fn clerk(server: ClientEnd) -> Clerk {
        Box::new(OwnClerk(kvsrv1::Clerk::new(server)))
    }
}

/// One server and its clerks.
pub(crate) type OneServer = Harness<Box<dyn Node>, Clerk>;

/// Starts the server.
pub(crate) fn harness(ctx: &Context, make: MakeServer, net: Net) -> OneServer {
    ctx.set_columns(Columns::Operations);
    let cluster = Cluster::new(ctx, 1, net, move |setup| make.make(setup, ()));
    Harness::new(cluster, |mut ends| clerk(ends.pop().expect("there is one server")))
}
