//! The test harness: replica groups, the configuration store and clerks on one network.
//!
//! Ported from `shardkv1/test.go` of MIT 6.5840, 2025 and 2026.
//!
//! This library does not depend on the labs, so an edit of a lab does not compile it again.
//! `tests/shardkv1/harness.rs` connects the two.

mod breakpoint;
mod controller;
mod load;
mod puts;
#[path = "../../src/shardcfg.rs"]
pub mod shardcfg;
pub mod small;
mod solution;
mod table;
pub mod torture;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrt::sync::Mutex;
use labrt::thread;
use tester::faults::LateRequests;
pub use tester::ms;
use tester::unstable::{Links, Shared};
use tester::versioned::{self, Client};
use tester::{Amount, Cluster, Columns, Context, Helper, Net, Node, TestNetwork, ensure};

pub use controller::{Controller, PAUSE, Stopped, join_or_leave};
pub use load::Load;
use shardcfg::{GID_1, ShardConfig, key2shard};
pub use solution::{Ctrler, KvClerk, MakeEnd, MakeServer, Member, Solution};
pub use table::Table;

/// The id of a group.
pub type Gid = u64;

/// How many groups join in the larger tests.
pub const GROUPS: u64 = 8;

/// The group with the server that stores the configurations.
const STORE: Gid = 0;

/// Returns how many servers a group has.
fn servers() -> usize {
    Amount::Servers.up_to(3)
}

/// Returns the start of the names of a group's servers.
fn prefix(gid: Gid) -> String {
    if gid == STORE { "config-store-".to_owned() } else { format!("server-{gid}-") }
}

/// Returns the group of a server.
fn gid_of(server: &str) -> Option<Gid> {
    server.split('-').nth(1)?.parse().ok()
}

/// Returns the names of a group's servers.
pub fn names(gid: Gid) -> Vec<String> {
    (0..servers()).map(|i| format!("{}{i}", prefix(gid))).collect()
}

/// The servers of a group.
type Group = Arc<Cluster<Box<dyn Node>>>;

/// The network with its groups. The threads of a test share it.
pub struct World {
    context: Context,
    test_network: TestNetwork,
    late: LateRequests,
    solution: Solution,
    max_raft_state: Option<usize>,
    /// The groups that have servers, or `None` at the end of the test.
    groups: Mutex<Option<BTreeMap<Gid, Group>>>,
    /// The highest gid so far.
    last_gid: AtomicU64,
    /// The number of controllers so far.
    controllers: AtomicU64,
    /// The configurations whose newest group a controller has called, with evidence for reports.
    carried_out: Shared<Vec<(String, ShardConfig)>>,
}

impl World {
    /// The test.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Returns a gid that no group has had.
    pub fn new_gid(&self) -> Gid {
        self.last_gid.fetch_add(1, Relaxed) + 1
    }

    /// Starts a new group.
    pub fn start_group(&self, gid: Gid) {
        self.start_group_of(gid, servers());
    }

    /// Starts a new group with this number of servers.
    pub fn start_group_of(&self, gid: Gid, servers: usize) {
        let (make, max_raft_state) = (self.solution.servers.clone(), self.max_raft_state);
        let group = Cluster::on(&self.test_network, &prefix(gid), servers, move |setup| {
            make.make(setup, Member { gid, max_raft_state })
        });
        match &mut *self.groups.lock() {
            Some(groups) => _ = groups.insert(gid, Arc::new(group)),
            None => thread::exit(),
        }
    }

    /// Stops a group forever. Its storage is lost.
    pub fn remove_group(&self, gid: Gid) {
        let removed = self.groups.lock().as_mut().and_then(|groups| groups.remove(&gid));
        drop(removed);
    }

    /// Returns the servers of a group.
    pub fn group(&self, gid: Gid) -> Group {
        let group = self.groups.lock().as_ref().and_then(|groups| groups.get(&gid).cloned());
        group.unwrap_or_else(|| panic!("there is no group {gid}"))
    }

    /// Crashes all servers of a group.
    pub fn shut_down(&self, gid: Gid) {
        let group = self.group(gid);
        (0..servers()).for_each(|i| group.crash(i));
    }

    /// Starts all servers of a group again.
    pub fn start(&self, gid: Gid) {
        let group = self.group(gid);
        (0..servers()).for_each(|i| group.start(i));
        group.connect_living();
    }

    /// From now on, this many of 1000 requests of clerks and controllers arrive again, up to
    /// three seconds later.
    pub fn repeat_requests(&self, per_mille: u64) {
        self.late.set(per_mille);
    }

    /// Makes a new controller.
    pub fn controller(self: &Arc<Self>) -> Arc<Controller> {
        let number = self.controllers.fetch_add(1, Relaxed) + 1;
        Controller::new(Arc::clone(self), number)
    }

    /// Creates the connections of a client or a controller.
    fn links(&self) -> Links {
        Links::with_late_requests(self.test_network.network(), &self.late)
    }
}

/// The clerks of the service.
pub type Clerks = versioned::Harness<Box<dyn Node>, KvClerk>;

/// The service under test. Only the test's own thread has it.
pub struct Harness {
    clerks: Clerks,
    /// The connections from all clerks to the groups.
    clerk_links: Links,
    world: Arc<World>,
    first: Option<Arc<Controller>>,
}

impl Harness {
    /// Starts the server that stores the configurations, but no group.
    pub fn new(ctx: &Context, solution: Solution, net: Net, max_raft_state: Option<usize>) -> Self {
        ctx.set_columns(Columns::Operations);
        ctx.report().set_shard_of(key2shard);
        let Solution { store, clerk, .. } = solution;
        let test_network = TestNetwork::new(ctx, net);
        let store = Cluster::on(&test_network, &prefix(STORE), 1, move |_| store());
        let world = Arc::new(World {
            context: ctx.clone(),
            test_network,
            late: LateRequests::in_order(),
            solution,
            max_raft_state,
            groups: Mutex::new(Some(BTreeMap::new())),
            last_gid: AtomicU64::new(GID_1),
            controllers: AtomicU64::new(0),
            carried_out: Shared::default(),
        });
        let clerk_links = world.links();
        let links = clerk_links.clone();
        let clerks = versioned::Harness::new(store, move |mut ends| {
            clerk(ends.pop().expect("there is one store"), links.make_end())
        });
        Harness { clerks, clerk_links, world, first: None }
    }

    /// Starts the service with the first group, which has all shards.
    pub fn with_group_1(
        ctx: &Context,
        solution: Solution,
        net: Net,
        max_raft_state: Option<usize>,
    ) -> Self {
        let mut h = Self::new(ctx, solution, net, max_raft_state);
        let controller = h.controller();
        h.start_group(GID_1);
        let mut first = ShardConfig::default();
        assert!(first.join_balance(&[(GID_1, names(GID_1))].into()), "group {GID_1} cannot join");
        controller.init_config(&first);
        h.first = Some(controller);
        h
    }

    /// The controller that has stored the first configuration. As in Go, part 5A has no other, so
    /// it may remember what it has stored.
    pub fn first_controller(&self) -> Arc<Controller> {
        self.first.clone().expect("the test has begun with `with_group_1`")
    }

    /// The clerks of the service.
    pub fn clerks(&self) -> &Clerks {
        &self.clerks
    }

    /// Makes a clerk. Its calls are in the history, as the calls of client `number`.
    pub fn client(&self, number: usize) -> Client<KvClerk> {
        let mut client = self.clerks.make_clerk([0]);
        client.record_as(number);
        client
    }

    /// Connects all clerks to the groups, or cuts them off. Controllers are not affected.
    pub fn connect_clerks(&self, connected: bool) {
        self.clerk_links.open_all(connected);
    }

    /// The world, for other threads.
    pub fn world(&self) -> Arc<World> {
        Arc::clone(&self.world)
    }

    /// Shuts a group down, and reads each key with a new clerk. The keys of this group must
    /// not be read before the group is up again. Returns how many keys were read before.
    #[track_caller]
    pub fn check_shut_down(&self, gid: Gid, table: &Table) -> usize {
        self.shut_down(gid);
        let (early, readers) = table.read_with_new_clerks(self);
        ensure!(
            early < table::KEYS,
            Violation { found: early },
            "all {early} gets have returned while group {gid} is down, but those for its shards \
             must wait"
        );
        self.start(gid);
        readers.into_iter().for_each(Helper::join);
        early
    }
}

impl std::ops::Deref for Harness {
    type Target = Arc<World>;

    fn deref(&self) -> &Arc<World> {
        &self.world
    }
}

impl Drop for Harness {
    /// Closes the network, and stops all groups.
    fn drop(&mut self) {
        if !(thread::panicking() && labrt::clock() == labrt::Clock::Virtual) {
            self.world.test_network.close();
            let groups = self.world.groups.lock().take();
            drop(groups);
        }
    }
}
