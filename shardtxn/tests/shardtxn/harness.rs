//! The harness library in `tests/shardtxn-harness`, with the servers and clerks of this package.
//!
//! These tests need two crates of a student. From the crate `shardctrler`, they
//! need the same items as the tests of that crate. From the crate `shardtxn`, they
//! need:
//!
//! ```text
//! ShardTxn::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!                max_raft_state: Option<usize>, gid: u64, ctrlers: Vec<ClientEnd>,
//!                make_end: MakeEnd, functions: Functions) -> Arc<ShardTxn>
//! server.services() -> Vec<Service>     the services that clerks, peers and other
//!                                       groups call
//! server.is_leader() -> bool
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! Clerk::new(ctrlers: Vec<ClientEnd>, make_end: MakeEnd) -> Clerk
//! clerk.get(key: &str) -> String
//! clerk.put(key: &str, value: &str)
//! clerk.append(key: &str, value: &str)
//! clerk.multi_get(keys: &[&str]) -> Result<Values, TxnError>
//! clerk.multi_put(pairs: &[(&str, &str)]) -> Result<(), TxnError>
//! clerk.swap(a: &str, b: &str) -> Result<(), TxnError>
//! clerk.call(function: &str, argument: &str, reads: &[&str], writes: &[&str])
//!     -> Result<Values, TxnError>
//!
//! type Values = BTreeMap<String, String>
//! type Functions = BTreeMap<&'static str, Function>
//! type Function = fn(&str, &Values) -> Writes
//! type Writes = BTreeMap<String, Option<String>>
//! MAX_KEYS: usize
//! TxnError                              with the variants of this repository's crate
//! ```
//!
//! `MakeEnd` is `Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>`. The first byte of a
//! key, modulo `N_SHARDS`, is its shard, as in `shardkv`.

#![allow(dead_code, unused_imports, reason = "only some tests need each item")]

mod nodes;

use std::any::Any;

use shardctrler::Config;
use shardtxn_harness as library;
pub(crate) use shardtxn_harness::{Call, Calls, Shape, TxnCalls, functions, key, number};
pub(crate) use tester::ms;
pub(crate) use tester::sharded::{MakeServer, gid};
use tester::{Context, Net};

use nodes::{OwnAdmin, with_own_clerks};
pub(crate) use nodes::{OwnClerk, reference, solution};

/// A client of the service.
pub(crate) type Client = library::Client<OwnClerk>;

/// A controller, groups, and clerks. It dereferences to the library's harness, which has all other
/// methods.
pub(crate) struct Harness(library::Harness<OwnClerk>);

impl Harness {
    /// Starts a system. No group joins yet.
    pub(crate) fn new(ctx: &Context, make: MakeServer, net: Net, shape: Shape) -> Self {
        Harness(library::Harness::new(ctx, with_own_clerks(make), net, shape))
    }

    /// Starts a system, and makes all groups join.
    pub(crate) fn joined(ctx: &Context, make: MakeServer, net: Net, shape: Shape) -> Self {
        Harness(library::Harness::joined(ctx, with_own_clerks(make), net, shape))
    }

    /// Returns the newest configuration.
    pub(crate) fn config(&self) -> Config {
        let admin: &dyn Any = &*self.admin;
        let OwnAdmin(admin) = admin.downcast_ref().expect("`new` has made this clerk");
        tester::unstable::trace_call(|| "query(None)".to_owned(), || admin.query(None))
    }
}

impl std::ops::Deref for Harness {
    type Target = library::Harness<OwnClerk>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}
