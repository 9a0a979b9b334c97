//! The test harness: a shard controller, replica groups and clerks on one network.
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

mod calls;
mod nodes;
mod writes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use shardctrler::{Clerk as Ctrler, Config, N_SHARDS};
use shardtxn::Clerk;
use tester::faults::CALL_TIMEOUT;
pub(crate) use tester::ms;
use tester::sharded::Groups;
pub(crate) use tester::sharded::{MakeServer, gid};
use tester::{Amount, Cluster, Columns, Context, Helper, Net, ensure, wait_for};

pub(crate) use calls::{Call, Calls, Client, TxnCalls, functions, number};
use nodes::CtrlerNode;
pub(crate) use nodes::reference;

/// How long the groups may take for each configuration that they are behind (rule 8).
const TIME_PER_CONFIG: Duration = Duration::from_secs(1);

/// Returns a key of this shard. Keys with different names are different.
pub(crate) fn key(shard: usize, name: &str) -> String {
    let first = (b'0'..=b'9').find(|byte| usize::from(*byte) % N_SHARDS == shard);
    format!("{}-{name}", char::from(first.expect("ten digits are in ten shards")))
}

/// The size of a system.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    /// The number of groups.
    pub(crate) groups: usize,
    /// The number of servers of each group, and of the controller.
    pub(crate) servers: usize,
    /// The size in bytes above which a server trims its log.
    pub(crate) max_raft_state: Option<usize>,
}

impl Shape {
    /// Returns a number of groups of three servers, which take snapshots.
    pub(crate) fn groups(groups: usize) -> Self {
        Shape { groups, servers: Amount::Servers.up_to(3), max_raft_state: Some(1000) }
    }
}

/// A controller, groups, and clerks.
pub(crate) struct Harness {
    groups: Groups,
    clerks: tester::clients::Harness<CtrlerNode, Clerk, TxnCalls>,
    /// The clerk for joins, leaves and moves.
    admin: Arc<Ctrler>,
    /// The number of the last configuration for which the groups have had their time.
    awaited_config: AtomicU64,
}

impl Harness {
    /// Starts a system. No group joins yet. The network is reliable until all
    /// servers have started.
    pub(crate) fn new(ctx: &Context, make: MakeServer, net: Net, shape: Shape) -> Self {
        ctx.report().in_extra_lab();
        ctx.set_columns(Columns::None);
        let mut groups = Groups::new(ctx);
        let ctrler = Cluster::on(groups.test_network(), "ctlr-", shape.servers, CtrlerNode::make);
        let links = groups.links();
        let admin = Arc::new(Ctrler::new(links.to_all(ctrler.names())));
        for _ in 0..shape.groups {
            groups.add_group(&make, shape.servers, shape.max_raft_state, ctrler.names());
        }
        let clerk = move |ends| Clerk::new(ends, links.make_end());
        let clerks = tester::clients::Harness::new(ctrler, clerk);
        groups.network().set_reliable(net == Net::Reliable);
        Harness { groups, clerks, admin, awaited_config: AtomicU64::new(0) }
    }

    /// Starts a system as [`new`](Self::new) does, and makes all groups join.
    pub(crate) fn joined(ctx: &Context, make: MakeServer, net: Net, shape: Shape) -> Self {
        let h = Self::new(ctx, make, net, shape);
        h.join(&Vec::from_iter(0..shape.groups));
        h
    }

    /// The number of groups.
    pub(crate) fn count(&self) -> usize {
        self.groups().len()
    }

    /// The servers of the controller.
    pub(crate) fn ctrler(&self) -> &Cluster<CtrlerNode> {
        self.clerks.cluster()
    }

    /// The harness of the clerks.
    #[allow(dead_code, reason = "only the tests of the feature `fixtures` use it")]
    pub(crate) fn clerks(&self) -> &tester::clients::Harness<CtrlerNode, Clerk, TxnCalls> {
        &self.clerks
    }

    /// Creates a client.
    pub(crate) fn client(&self) -> Client {
        self.clerks.make_clerk(self.clerks.all())
    }

    /// Starts `n` threads, each with a client.
    #[track_caller]
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        n: usize,
        work: impl Fn(usize, &mut Client) -> T + Send + Sync + 'static,
    ) -> Vec<Helper<T>> {
        self.clerks.spawn_clients(n, work)
    }

    tester::controller_calls!();

    fn group_size(&self, g: usize) -> usize {
        self.group(g).n()
    }

    /// Returns the newest configuration.
    pub(crate) fn config(&self) -> Config {
        tester::unstable::trace_call(|| "query(None)".to_owned(), || self.admin.query(None))
    }

    /// Returns one shard of each group that has a shard.
    pub(crate) fn shards_of_all_groups(&self) -> Vec<usize> {
        let (config, mut seen) = (self.config(), BTreeSet::new());
        (0..N_SHARDS).filter(|&shard| seen.insert(config.shards[shard])).collect()
    }

    /// Returns one shard of each group of a system with two groups.
    #[track_caller]
    pub(crate) fn shards_of_two_groups(&self) -> [usize; 2] {
        self.shards_of_all_groups()
            .try_into()
            .expect("the controller should give shards to both groups")
    }

    /// Starts all servers of a group that are down.
    pub(crate) fn start_group(&self, g: usize) {
        let group = self.group(g);
        (0..group.n()).filter(|&i| !group.is_alive(i)).for_each(|i| group.start(i));
        group.connect_living();
    }

    /// Fails, or never returns, if a lock is left. All groups must be healthy, and no
    /// client may make calls.
    #[track_caller]
    pub(crate) fn check_no_locks(&self) {
        let client = Arc::new(self.client());
        for shard in 0..N_SHARDS {
            client.append(&key(shard, "account"), "!");
        }
        // A group cannot hand over a shard with a locked key. So each group leaves once, and
        // is then down.
        self.join_all();
        for g in 0..self.count() {
            self.let_groups_catch_up();
            self.check_leave(g, ms(2000), &client);
            self.start_group(g);
            self.join(&[g]);
        }
        #[cfg(feature = "fixtures")]
        crate::state::check_quiet(self);
    }

    /// Gives the groups time for each configuration that they may not have executed yet. Call this
    /// after the faults have ended, and before a change that has a deadline.
    ///
    /// A successful call does not prove that a group has caught up, because the group may have
    /// owned the same shard in an older configuration.
    #[track_caller]
    pub(crate) fn let_groups_catch_up(&self) {
        let newest = self.config().num;
        let pending = newest - self.awaited_config.swap(newest, Relaxed);
        let pause = TIME_PER_CONFIG * pending as u32;
        let ctx = self.ctrler().context();
        let needed = Duration::from_secs(ctx.elapsed().as_secs()) + pause + 2 * CALL_TIMEOUT;
        ctx.set_limit(ctx.progress().limit().max(needed));
        for group in self.groups() {
            wait_for("a leader", CALL_TIMEOUT, || group.leader());
        }
        sleep(pause);
    }

    /// Makes group `g` leave, and shuts it down after `time`. Fails unless `client` can then read
    /// all shards. The groups must have [caught up](Self::let_groups_catch_up).
    #[track_caller]
    pub(crate) fn check_leave(&self, g: usize, time: Duration, client: &Arc<Client>) {
        self.leave(&[g]);
        sleep(time);
        self.shutdown_group(g);
        let client = Arc::clone(client);
        let keys = Vec::from_iter((0..N_SHARDS).map(|shard| key(shard, "account")));
        let read = move || client.make(Call::MultiGet(keys));
        let reader = self.ctrler().context().spawn("reader", read);
        let deadline = Instant::now() + CALL_TIMEOUT;
        while !reader.is_finished() {
            ensure!(
                Instant::now() < deadline,
                NoProgress,
                "rule 8: group {} had {time:?} after its leave to hand over its shards, and then \
                 the test shut it down. A read of all shards has since waited {CALL_TIMEOUT:?}",
                gid(g)
            );
            sleep(ms(10));
        }
        reader.join();
    }

    /// Makes all groups join that are not present.
    fn join_all(&self) {
        let present = self.config().groups;
        let absent: Vec<_> =
            (0..self.count()).filter(|&g| !present.contains_key(&gid(g))).collect();
        if !absent.is_empty() {
            self.join(&absent);
        }
    }

    /// Opens or cuts the connections of a group to the controller and to all other
    /// groups. Clients still reach the group.
    pub(crate) fn open_links(&self, g: usize, open: bool) {
        (0..self.group(g).n()).for_each(|i| self.groups.open_links(g, i, open));
    }
}

impl std::ops::Deref for Harness {
    type Target = Groups;

    fn deref(&self) -> &Groups {
        &self.groups
    }
}
