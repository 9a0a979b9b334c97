//! The test harness: a shard controller, replica groups and clerks on one network.
//!
//! Ported from `shardkv/config.go` of MIT 6.824 and 6.5840, 2021 to 2024. What
//! differs:
//!
//! 1. There may be any number of groups. In Go there are always three.
//! 2. As in Go, the ends that a server has made with `make_end` stay connected
//!    after the server's crash. Here the server's ends to the controller stay
//!    connected too. So if a killed server still makes calls, these calls
//!    arrive, and the tests can detect the mistake.
//!
//! These tests need two crates of a student. From the crate `shardctrler`, they
//! need the same items as the tests of that crate. From the crate `shardkv`,
//! they need:
//!
//! ```text
//! ShardKv::make(ends: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!               max_raft_state: Option<usize>, gid: u64, ctrlers: Vec<ClientEnd>,
//!               make_end: MakeEnd) -> Arc<ShardKv>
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
//! ```
//!
//! `MakeEnd` is `Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>`. The server's
//! methods take `&self` or `self: &Arc<Self>`. The first byte of a key, modulo
//! `N_SHARDS`, is its shard, as in the course.

// The controller's clerk of a student may return nothing for a change. `let _` then binds the unit
// value.
#![allow(clippy::let_unit_value)]

mod load;
mod nodes;

use std::sync::Arc;

use labrt::sync::Mutex;
use labrt::time::Duration;
use shardctrler::{Clerk as Ctrler, Config, N_SHARDS};
use tester::kv::Client;
pub(crate) use tester::ms;
#[allow(unused_imports, reason = "only some tests use `Gid`")]
pub(crate) use tester::sharded::{Gid, MakeServer, gid};
use tester::sharded::{Groups, Member};
use tester::{Amount, Cluster, Columns, Context, Factory, Net, ensure, ensure_eq};

pub(crate) use load::{Appenders, Mix, Table, call_at_random, until_quiet};
pub(crate) use nodes::{CtrlerNode, KvClerk, reference};

/// How many keys most tests use: "0", "1", ... Each shard has one of them.
pub(crate) const KEYS: usize = 10;

/// The extra time for each earlier change that the groups may not have completed (rule 17).
pub(crate) const TIME_PER_CONFIG: Duration = Duration::from_secs(1);

/// How many groups the course's tests have.
const GROUPS: usize = 3;

/// Returns how many servers every group and every controller has.
pub(crate) fn servers() -> usize {
    Amount::Servers.up_to(3)
}

/// Returns the shard of a key.
pub(crate) fn shard_of(key: &str) -> usize {
    usize::from(key.bytes().next().unwrap_or(0)) % N_SHARDS
}

/// A controller, and the clerks that use the controller's configurations.
pub(crate) struct CtrlerHarness {
    clerks: tester::kv::Harness<CtrlerNode, KvClerk>,
    /// The clerk for joins, leaves and moves.
    admin: Arc<Ctrler>,
}

impl CtrlerHarness {
    /// Starts a controller whose servers are called `{name}0`, `{name}1`, ...
    fn new(groups: &Groups, name: &str) -> Self {
        let cluster = Cluster::on(groups.test_network(), name, servers(), nodes::ctrler_server);
        let links = groups.links();
        let admin = Arc::new(Ctrler::new(links.to_all(cluster.names())));
        let clerk = move |ends| nodes::clerk(ends, links.make_end());
        CtrlerHarness { admin, clerks: tester::kv::Harness::new(cluster, clerk) }
    }

    /// Creates a clerk that uses this controller's configurations.
    pub(crate) fn make_clerk(&self) -> Client<KvClerk> {
        self.clerks.make_clerk(self.clerks.all())
    }

    /// Returns the controller's servers.
    pub(crate) fn cluster(&self) -> &Cluster<CtrlerNode> {
        self.clerks.cluster()
    }

    /// Returns the harness of the controller's clerks.
    pub(crate) fn clerks(&self) -> &tester::kv::Harness<CtrlerNode, KvClerk> {
        &self.clerks
    }

    tester::controller_calls!();

    fn group_size(&self, _g: usize) -> usize {
        servers()
    }

    /// Makes a group join with a name that no server has.
    #[track_caller]
    pub(crate) fn join_with_wrong_name(&self, g: usize) {
        let groups = [(gid(g), vec!["nobody".to_owned()])].into_iter().collect();
        self.changer()(tester::sharded::Change::Join(groups));
    }

    /// Returns the newest configuration.
    pub(crate) fn config(&self) -> Config {
        tester::unstable::trace_call(|| "query(None)".to_owned(), || self.admin.query(None))
    }

    /// Returns the keys whose shards belong to group `g` now.
    pub(crate) fn keys_of(&self, g: usize) -> Vec<String> {
        let config = self.config();
        let owned = |key: &String| config.shards[shard_of(key)] == gid(g);
        (0..KEYS).map(|i| i.to_string()).filter(owned).collect()
    }
}

/// A controller and groups.
pub(crate) struct Harness {
    /// The largest size of the saved Raft state in bytes, for servers that
    /// start from now on.
    max_raft_state: Arc<Mutex<Option<usize>>>,
    groups: Groups,
    ctrler: CtrlerHarness,
}

impl Harness {
    /// Starts the course's three groups. No group joins yet.
    pub(crate) fn new(
        ctx: &Context,
        make: MakeServer,
        net: Net,
        max_raft_state: Option<usize>,
    ) -> Self {
        Self::with(ctx, make, net, max_raft_state, GROUPS)
    }

    /// Starts any number of groups. The network is reliable until all groups
    /// have started.
    pub(crate) fn with(
        ctx: &Context,
        make: MakeServer,
        net: Net,
        max_raft_state: Option<usize>,
        count: usize,
    ) -> Self {
        ctx.set_columns(Columns::None);
        ctx.report().set_shard_of(shard_of);
        let mut groups = Groups::new(ctx);
        let ctrler = CtrlerHarness::new(&groups, "ctlr-");
        let max_raft_state = Arc::new(Mutex::new(max_raft_state));
        let limit = Arc::clone(&max_raft_state);
        let make = Factory::new(move |setup, member| {
            let max_raft_state = *limit.lock();
            make.make(setup, Member { max_raft_state, ..member })
        });
        (0..count).for_each(|_| groups.add_group(&make, servers(), None, ctrler.cluster().names()));
        groups.network().set_reliable(net == Net::Reliable);
        Harness { max_raft_state, groups, ctrler }
    }

    /// Starts another controller, which knows no group.
    pub(crate) fn another_controller(&self) -> CtrlerHarness {
        CtrlerHarness::new(&self.groups, "other-ctlr-")
    }

    /// The controller.
    pub(crate) fn ctrler(&self) -> &CtrlerHarness {
        &self.ctrler
    }

    /// Crashes server `i` of group `g`.
    pub(crate) fn shutdown_server(&self, g: usize, i: usize) {
        self.group(g).crash(i);
    }

    /// Starts server `i` of group `g` again.
    pub(crate) fn start_server(&self, g: usize, i: usize) {
        self.group(g).restart(i);
    }

    /// Starts all servers of a group again.
    pub(crate) fn start_group(&self, g: usize) {
        (0..servers()).for_each(|i| self.start_server(g, i));
    }

    /// Crashes all servers of all groups, and starts them again immediately.
    pub(crate) fn restart_all(&self) {
        (0..self.groups().len()).for_each(|g| self.shutdown_group(g));
        (0..self.groups().len()).for_each(|g| self.start_group(g));
    }

    /// Changes the limit for servers that start from now on.
    pub(crate) fn set_max_raft_state(&self, limit: usize) {
        *self.max_raft_state.lock() = Some(limit);
    }

    /// Fails if a saved Raft state is larger than eight times the limit, or if
    /// a server without a limit has taken a snapshot.
    #[track_caller]
    pub(crate) fn check_logs(&self) {
        self.check_logs_within(8);
    }

    /// Like `check_logs`, but with `factor` instead of eight.
    #[track_caller]
    pub(crate) fn check_logs_within(&self, factor: usize) {
        let limit = *self.max_raft_state.lock();
        for (g, group) in self.groups().iter().enumerate() {
            match limit {
                Some(limit) => {
                    let size = group.log_size();
                    ensure!(
                        size <= factor * limit,
                        TooCostly { expected: factor * limit, found: size },
                        "a server of group {} has saved {size} bytes of Raft state, but the limit \
                         is {} bytes ({factor} times max_raft_state)",
                        gid(g),
                        factor * limit
                    );
                }
                None => {
                    let size = group.snapshot_size();
                    ensure_eq!(
                        size,
                        0,
                        Violation,
                        "group {} has taken a snapshot, although max_raft_state is None; its size \
                         in bytes",
                        gid(g)
                    );
                }
            }
        }
    }
}

impl std::ops::Deref for Harness {
    type Target = Groups;

    fn deref(&self) -> &Groups {
        &self.groups
    }
}
