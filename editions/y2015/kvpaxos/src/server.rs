//! The key/value server, which orders every request through Paxos.

use std::fmt;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use paxos::Replica;

use crate::messages::{GetArgs, KvError, KvPaxosService, PutAppendArgs, Value, kv_paxos_service};
use crate::store::{Op, Store};

/// A key/value server. See the [crate documentation](crate).
pub struct KvPaxos {
    replica: Arc<Replica<Store>>,
}

impl KvPaxos {
    /// Starts a server (the course's `StartServer`). `servers[me]` is this
    /// server; the order of the servers must be the same everywhere. A server that
    /// has stopped must not start again, because it has saved nothing.
    ///
    /// # Panics
    ///
    /// If `servers` has no server `me`.
    pub fn make(servers: Vec<ClientEnd>, me: usize) -> Arc<Self> {
        Arc::new(KvPaxos { replica: Replica::make(servers, me, Store::default()) })
    }

    /// Returns the services to add to the network: the key/value service and its Paxos.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![kv_paxos_service(Arc::clone(self)), self.replica.paxos_service()]
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.replica.kill();
    }

    /// Describes this server's Paxos in one line, for failure reports. Never waits.
    pub fn describe(&self) -> String {
        self.replica.paxos().describe()
    }

    /// Lets a test compare the replicas, see [`Replica::show_replica`].
    pub fn show_replica(&self, show: impl FnOnce(u64, &dyn fmt::Debug)) {
        self.replica.show_replica(|next, store| show(next, store));
    }
}

impl KvPaxosService for KvPaxos {
    fn get(&self, args: GetArgs) -> Result<Value, KvError> {
        self.replica.submit(Op::Get(args)).ok_or(KvError::Killed)?.ok_or(KvError::NoKey)
    }

    fn put_append(&self, args: PutAppendArgs) -> Result<Value, KvError> {
        let before = self.replica.submit(Op::PutAppend(args)).ok_or(KvError::Killed)?;
        Ok(before.unwrap_or_default())
    }
}
