//! The test harness: a shard controller, replica groups and clerks on one network.
//!
//! This library does not depend on the labs, so an edit of a lab does not compile it again.
//! `tests/shardtxn/harness.rs` connects the two.

pub mod bank;
mod calls;
pub mod torture;
mod writes;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrpc::ClientEnd;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::faults::CALL_TIMEOUT;
use tester::sharded::{Groups, MakeServer, gid};
use tester::{Amount, Cluster, Columns, Context, Helper, Net, Node, Setup, ensure, ms, wait_for};

pub use calls::{Call, Calls, Clerk, Client, TxnCalls, functions, number};

/// The number of shards, as in the crate `shardctrler`.
const N_SHARDS: usize = 10;

/// How long the groups may take for each configuration that they are behind (rule 8).
const TIME_PER_CONFIG: Duration = Duration::from_secs(1);

/// Returns a key of this shard. Keys with different names are different.
pub fn key(shard: usize, name: &str) -> String {
    let first = (b'0'..=b'9').find(|byte| usize::from(*byte) % N_SHARDS == shard);
    format!("{}-{name}", char::from(first.expect("ten digits are in ten shards")))
}

/// The size of a system.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// The number of groups.
    pub groups: usize,
    /// The number of servers of each group, and of the controller.
    pub servers: usize,
    /// The size in bytes above which a server trims its log.
    pub max_raft_state: Option<usize>,
}

impl Shape {
    /// Returns a number of groups of three servers, which take snapshots.
    pub fn groups(groups: usize) -> Self {
        Shape { groups, servers: Amount::Servers.up_to(3), max_raft_state: Some(1000) }
    }
}

/// Returns the end to the server with this name.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// Makes the servers and clerks under test. The tests of this library use the default clerk, so
/// that they are not generic.
pub struct Solution<C = Box<dyn Clerk>> {
    /// Makes the servers of the groups.
    pub servers: MakeServer,
    /// Makes a server of the controller.
    pub ctrler: fn(Setup) -> Box<dyn Node>,
    /// Makes a clerk of the controller.
    pub admin: fn(Vec<ClientEnd>) -> Arc<dyn Admin>,
    /// Makes a clerk. The ends lead to the controller.
    pub clerk: fn(Vec<ClientEnd>, MakeEnd) -> C,
    /// Fails if the private state of the servers has a lock.
    pub check_quiet: fn(&System),
}

/// A clerk of the controller.
pub trait Admin: Any + Send + Sync {
    /// Adds groups, each with the names of its servers.
    fn join(&self, groups: &BTreeMap<u64, Vec<String>>);
    /// Removes groups.
    fn leave(&self, gids: &[u64]);
    /// Gives a shard to a group.
    fn move_shard(&self, shard: usize, gid: u64);
    /// Returns the newest configuration.
    fn query(&self) -> Config;
}

/// A configuration, as in the crate `shardctrler`.
#[derive(Debug)]
pub struct Config {
    /// Its number.
    pub num: u64,
    /// The gid of each shard's group.
    pub shards: [u64; N_SHARDS],
    /// The groups that are present.
    pub groups: BTreeMap<u64, Vec<String>>,
}

/// The groups, and the clerk that changes their configuration.
pub struct System {
    groups: Groups,
    /// The clerk for joins, leaves and moves.
    pub admin: Arc<dyn Admin>,
}

impl System {
    /// The number of groups.
    pub fn count(&self) -> usize {
        self.groups().len()
    }

    tester::controller_calls!();

    fn group_size(&self, g: usize) -> usize {
        self.group(g).n()
    }

    /// Returns the newest configuration.
    fn config(&self) -> Config {
        tester::unstable::trace_call(|| "query(None)".to_owned(), || self.admin.query())
    }

    /// Returns one shard of each group that has a shard.
    pub fn shards_of_all_groups(&self) -> Vec<usize> {
        let (config, mut seen) = (self.config(), BTreeSet::new());
        (0..N_SHARDS).filter(|&shard| seen.insert(config.shards[shard])).collect()
    }

    /// Returns one shard of each group of a system with two groups.
    #[track_caller]
    pub fn shards_of_two_groups(&self) -> [usize; 2] {
        self.shards_of_all_groups()
            .try_into()
            .expect("the controller should give shards to both groups")
    }

    /// Starts all servers of a group that are down.
    pub fn start_group(&self, g: usize) {
        let group = self.group(g);
        (0..group.n()).filter(|&i| !group.is_alive(i)).for_each(|i| group.start(i));
        group.connect_living();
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
    pub fn open_links(&self, g: usize, open: bool) {
        (0..self.group(g).n()).for_each(|i| self.groups.open_links(g, i, open));
    }
}

/// A controller, groups, and clerks.
pub struct Harness<C = Box<dyn Clerk>> {
    system: System,
    clerks: tester::clients::Harness<Box<dyn Node>, C, TxnCalls>,
    check_quiet: fn(&System),
    /// The number of the last configuration for which the groups have had their time.
    awaited_config: AtomicU64,
}

impl<C: Clerk> Harness<C> {
    /// Starts a system. No group joins yet. The network is reliable until all
    /// servers have started.
    pub fn new(ctx: &Context, solution: Solution<C>, net: Net, shape: Shape) -> Self {
        let Solution { servers, ctrler, admin, clerk, check_quiet } = solution;
        ctx.report().in_extra_lab();
        ctx.set_columns(Columns::None);
        let mut groups = Groups::new(ctx);
        let ctrler = Cluster::on(groups.test_network(), "ctlr-", shape.servers, ctrler);
        let links = groups.links();
        let admin = admin(links.to_all(ctrler.names()));
        for _ in 0..shape.groups {
            groups.add_group(&servers, shape.servers, shape.max_raft_state, ctrler.names());
        }
        let clerk = move |ends| clerk(ends, links.make_end());
        let clerks = tester::clients::Harness::new(ctrler, clerk);
        groups.network().set_reliable(net == Net::Reliable);
        Harness {
            system: System { groups, admin },
            clerks,
            check_quiet,
            awaited_config: AtomicU64::new(0),
        }
    }

    /// Starts a system as [`new`](Self::new) does, and makes all groups join.
    pub fn joined(ctx: &Context, solution: Solution<C>, net: Net, shape: Shape) -> Self {
        let h = Self::new(ctx, solution, net, shape);
        h.join(&Vec::from_iter(0..shape.groups));
        h
    }

    /// The servers of the controller.
    pub fn ctrler(&self) -> &Cluster<Box<dyn Node>> {
        self.clerks.cluster()
    }

    /// The harness of the clerks.
    pub fn clerks(&self) -> &tester::clients::Harness<Box<dyn Node>, C, TxnCalls> {
        &self.clerks
    }

    /// Creates a client.
    pub fn client(&self) -> Client<C> {
        self.clerks.make_clerk(self.clerks.all())
    }

    /// Starts `n` threads, each with a client.
    #[track_caller]
    pub fn spawn<T: Send + 'static>(
        &self,
        n: usize,
        work: impl Fn(usize, &mut Client<C>) -> T + Send + Sync + 'static,
    ) -> Vec<Helper<T>> {
        self.clerks.spawn_clients(n, work)
    }

    /// Fails, or never returns, if a lock is left. All groups must be healthy, and no
    /// client may make calls.
    #[track_caller]
    pub fn check_no_locks(&self) {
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
        (self.check_quiet)(self);
    }

    /// Gives the groups time for each configuration that they may not have executed yet. Call this
    /// after the faults have ended, and before a change that has a deadline.
    ///
    /// A successful call does not prove that a group has caught up, because the group may have
    /// owned the same shard in an older configuration.
    #[track_caller]
    pub fn let_groups_catch_up(&self) {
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
    pub fn check_leave(&self, g: usize, time: Duration, client: &Arc<Client<C>>) {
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
}

impl<C> Deref for Harness<C> {
    type Target = System;

    fn deref(&self) -> &System {
        &self.system
    }
}

impl Deref for System {
    type Target = Groups;

    fn deref(&self) -> &Groups {
        &self.groups
    }
}
