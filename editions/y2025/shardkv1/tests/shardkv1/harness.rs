//! The harness library in `tests/shardkv1-harness`, with the servers of this package.
//!
//! These tests need three crates of a student: `kvsrv1`, `rsm` below the groups, and
//! `shardkv1` with these items:
//!
//! ```text
//! shardcfg::{N_SHARDS, GID_1, key2shard, ShardConfig}, as handed out
//!
//! shardgrp::KvServer::make(servers: Vec<ClientEnd>, me: usize, persister: Arc<Persister>,
//!                          max_raft_state: Option<usize>, gid: u64) -> Arc<KvServer>
//! server.services() -> Vec<Service>     the services that clerks, controllers and peers call
//! server.is_leader() -> bool
//! server.kill()
//! server.describe() -> String           optional, for failure reports
//! server.show_replica(show: impl FnOnce(u64, &dyn Debug))
//!                                       optional, to compare the replicas
//!
//! ShardCtrler::new(store: ClientEnd, make_end: MakeEnd) -> ShardCtrler
//! ctrler.init_config(first: &ShardConfig)
//! ctrler.init_controller()
//! ctrler.change_config_to(new: &ShardConfig)
//! ctrler.query() -> ShardConfig
//!
//! Clerk::new(ctrler: ShardCtrler, make_end: MakeEnd) -> Clerk, which implements
//!                                       kvsrv1::KvClerk
//! ```
//!
//! `MakeEnd` is `Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>`, and `store` leads to a
//! `kvsrv1::KvServer`.
//!
//! The library has its own copy of `shardcfg`. So the types here wrap the library's, and convert
//! each configuration. They dereference to the library's types for all other methods.

mod nodes;
#[allow(dead_code, reason = "only a student's own cases need it")]
pub(crate) mod small;

use std::ops::Deref;
use std::sync::Arc;

use shardkv1::shardcfg::ShardConfig;
use shardkv1_harness as library;
pub(crate) use shardkv1_harness::*;
use tester::{Context, Net};

pub(crate) use nodes::{reference, solution};

pub(crate) fn to_lab(config: &library::shardcfg::ShardConfig) -> ShardConfig {
    ShardConfig { num: config.num, shards: config.shards, groups: config.groups.clone() }
}

pub(crate) fn from_lab(config: &ShardConfig) -> library::shardcfg::ShardConfig {
    let groups = config.groups.clone();
    library::shardcfg::ShardConfig { num: config.num, shards: config.shards, groups }
}

/// Derives the next configuration: the group joins if it is not present, and leaves otherwise.
#[allow(dead_code, reason = "only some tests need it")]
#[track_caller]
pub(crate) fn join_or_leave(config: &mut ShardConfig, gid: Gid) {
    let mut next = from_lab(config);
    library::join_or_leave(&mut next, gid);
    *config = to_lab(&next);
}

/// The service under test. Only the test's own thread has it.
pub(crate) struct Harness(library::Harness);

impl Harness {
    /// Starts the server that stores the configurations, but no group.
    pub(crate) fn new(
        ctx: &Context,
        servers: MakeServer,
        net: Net,
        max_raft_state: Option<usize>,
    ) -> Self {
        let solution = Solution { servers, ..solution() };
        Harness(library::Harness::new(ctx, solution, net, max_raft_state))
    }

    /// Starts the service with the first group, which has all shards.
    pub(crate) fn with_group_1(
        ctx: &Context,
        servers: MakeServer,
        net: Net,
        max_raft_state: Option<usize>,
    ) -> Self {
        let solution = Solution { servers, ..solution() };
        Harness(library::Harness::with_group_1(ctx, solution, net, max_raft_state))
    }

    /// Returns the controller that has stored the first configuration.
    pub(crate) fn first_controller(&self) -> Arc<Controller> {
        Arc::new(Controller(self.0.first_controller()))
    }

    /// Makes a new controller.
    pub(crate) fn controller(&self) -> Arc<Controller> {
        self.world().controller()
    }

    /// Returns the world, for other threads.
    pub(crate) fn world(&self) -> Arc<World> {
        Arc::new(World(self.0.world()))
    }
}

/// The network with its groups. The threads of a test share it.
pub(crate) struct World(pub(crate) Arc<library::World>);

impl World {
    /// Makes a new controller.
    pub(crate) fn controller(&self) -> Arc<Controller> {
        Arc::new(Controller(self.0.controller()))
    }
}

/// A controller, and the changes that a test lets it make.
pub(crate) struct Controller(Arc<library::Controller>);

#[allow(dead_code, reason = "only some tests need each method")]
impl Controller {
    /// Stores the first configuration.
    pub(crate) fn init_config(&self, first: &ShardConfig) {
        self.0.init_config(&from_lab(first));
    }

    /// Completes a change that another controller has begun.
    pub(crate) fn init(&self) {
        self.0.init();
    }

    /// Returns the current configuration.
    pub(crate) fn query(&self) -> ShardConfig {
        to_lab(&self.0.query())
    }

    /// Changes the configuration.
    pub(crate) fn change_to(&self, new: &ShardConfig) {
        self.0.change_to(&from_lab(new));
    }

    /// Runs `work` on another thread, and stops it after this number of calls.
    #[track_caller]
    pub(crate) fn stop_after(
        self: &Arc<Self>,
        calls: u64,
        work: impl FnOnce(&Controller) + Send + 'static,
    ) -> Option<Stopped> {
        let controller = Arc::clone(self);
        self.0.stop_after(calls, move |_| work(&controller))
    }

    /// Returns the controller itself, for calls whose result matters.
    pub(crate) fn ctrler(&self) -> &shardkv1::ShardCtrler {
        tester::unstable::processes::needs_threads("it needs the results of the controller");
        let ctrler: &dyn std::any::Any = self.0.ctrler();
        &ctrler.downcast_ref::<nodes::OwnCtrler>().expect("there is no process").0
    }
}

impl Deref for Harness {
    type Target = library::Harness;

    fn deref(&self) -> &library::Harness {
        &self.0
    }
}

impl Deref for World {
    type Target = library::World;

    fn deref(&self) -> &library::World {
        &self.0
    }
}

impl Deref for Controller {
    type Target = library::Controller;

    fn deref(&self) -> &library::Controller {
        &self.0
    }
}
