//! The service of one small case: a store, two or three groups, and a few keys.
//!
//! The test does one thing at a time, so it always knows what a get may return.
//!
//! | file | contents |
//! |---|---|
//! | `cases` | lists the cases of a test, and runs one |
//! | `controllers` | proposes configurations, and starts, pauses and crashes controllers |
//! | `clerks` | lets clerks write and read, and checks their results |
//! | `wire` | holds, loses and copies the calls of a controller or a clerk |
//! | `journal` | records these calls for the report |

mod cases;
mod clerks;
mod controllers;
mod journal;
mod wire;

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::thread::{Process, sleep};
use labrt::time::{Duration, Instant};
use tester::unstable::Shared;
use tester::{Context, Net, fail};

use super::{Gid, Harness, MakeEnd, STORE, Solution, gid_of, ms, prefix};
use crate::shardcfg::{GID_1, N_SHARDS, ShardConfig, key2shard};
pub use cases::{Cases, Listing, Point};
use clerks::Clerks;
pub use controllers::Controller;
use controllers::Controllers;
use journal::{Job, Journal};
pub use wire::{Call, Stop};
use wire::{Caller, Wires};

/// The shard that most changes move.
pub const SHARD: usize = 3;

/// A further shard with a key.
pub const SECOND_SHARD: usize = 7;

/// A shard without keys.
pub const EMPTY_SHARD: usize = 11;

/// A shard that never moves.
const FIXED_SHARD: usize = 0;

/// How long a call may take when nothing holds it up (rule 14).
const CALL_TIMEOUT: Duration = ms(60_000);

/// While the test waits for a call, it looks this often for new leaders.
const LEADER_CHECK_INTERVAL: Duration = ms(250);

/// A controller or a clerk.
struct Actor<T> {
    caller: Arc<Caller>,
    process: Process,
    inner: Arc<T>,
}

impl<T> Clone for Actor<T> {
    fn clone(&self) -> Self {
        let Actor { caller, process, inner } = self;
        Actor { caller: Arc::clone(caller), process: process.clone(), inner: Arc::clone(inner) }
    }
}

/// The type of the configurations in the steps of a case. The lab's `ShardConfig` is a different
/// type from this library's, and a test program cannot implement a trait for it directly.
pub trait Configs: 'static {
    /// A configuration.
    type Config;
    /// Converts a configuration for the steps.
    fn export(config: &ShardConfig) -> Self::Config;
    /// Converts a configuration of the steps.
    fn import(config: &Self::Config) -> ShardConfig;
}

impl Configs for ShardConfig {
    type Config = Self;

    fn export(config: &Self) -> Self {
        config.clone()
    }

    fn import(config: &Self) -> Self {
        config.clone()
    }
}

/// The lab of a test program.
pub trait Lab: Configs {
    /// Makes its servers, clerks and controllers.
    fn solution() -> Solution;
}

/// The service of one case.
pub struct Service<C = ShardConfig> {
    wires: Wires,
    /// The groups that run, and the last known leader of each.
    leaders: BTreeMap<Gid, Option<usize>>,
    controllers: Controllers,
    clerks: Clerks,
    harness: Harness,
    configs: PhantomData<C>,
}

impl<C: Configs> Service<C> {
    /// Starts the store and two groups. The store has no configuration yet.
    fn start(ctx: &Context, solution: Solution, sentence: &str, has_snapshots: bool) -> Self {
        ctx.set_limit(5 * CALL_TIMEOUT);
        let journal = Arc::new(Shared::new(Journal::new(sentence)));
        let reported = Arc::clone(&journal);
        ctx.report().customize(move || reported.with(|it| it.report()));
        // Only a replay knows the contents of the messages.
        ctx.report().explain_in_replay();

        let harness = Harness::new(ctx, solution, Net::Reliable, has_snapshots.then_some(1));
        let store = harness.test_network.dial(format!("{}0", prefix(STORE)));
        let routes = Arc::new(Shared::new(BTreeMap::from([(STORE, store)])));
        let wires = Wires { context: ctx.clone(), routes, journal };
        let mut service = Service {
            controllers: Controllers::new(&wires, &harness.solution),
            wires,
            leaders: BTreeMap::new(),
            clerks: Clerks::default(),
            harness,
            configs: PhantomData,
        };
        service.start_groups(&[GID_1, 2]);
        service
    }

    /// Lets clerks write to group 1, which has all shards in the first configuration.
    pub fn write_first_values(&mut self) {
        self.write(SECOND_SHARD, 14);
        self.use_configuration();
    }

    /// Records that the controller could not follow a step of the case.
    pub fn cut_short(&self, reason: &'static str) {
        self.wires.context.cases().cut_case_short(reason);
    }

    /// Starts those of these groups that do not run yet.
    fn start_groups(&mut self, gids: &[Gid]) {
        for &gid in gids {
            self.leaders.entry(gid).or_insert_with(|| {
                self.harness.start_group(gid);
                None
            });
        }
        self.wait_for_leaders();
    }

    fn wait_for_leaders(&mut self) {
        let end = Instant::now() + CALL_TIMEOUT;
        while let Some(gid) = self.update_routes() {
            if Instant::now() >= end {
                fail!(NoProgress { waiting: "a leader" }, "group {gid} has no leader for a minute");
            }
            sleep(ms(50));
        }
    }

    /// Leads the calls for each group to its leader. Returns a group that has none.
    fn update_routes(&mut self) -> Option<Gid> {
        let mut without_leader = None;
        for (&gid, known) in &mut self.leaders {
            let group = self.harness.group(gid);
            let leader = group.leader();
            match leader {
                None => without_leader = Some(gid),
                Some(i) if leader != *known => {
                    let end = self.harness.test_network.dial(group.names()[i].clone());
                    drop(self.wires.routes.with(|routes| routes.insert(gid, end)));
                }
                Some(_) => {}
            }
            *known = leader;
        }
        without_leader
    }

    /// Crashes all servers of all groups, and starts them again.
    pub fn restart_groups(&mut self) {
        let source = if self.harness.max_raft_state.is_some() { "snapshots" } else { "logs" };
        self.note(format!("all groups restart from their {source}"));
        // The followers apply the last command and take their snapshots.
        sleep(ms(200));
        for (&gid, leader) in &mut self.leaders {
            self.harness.shut_down(gid);
            self.harness.start(gid);
            *leader = None;
        }
        self.wait_for_leaders();
    }

    /// Stops a group that has left. If it joins again, it has new servers.
    pub fn switch_off(&mut self, gid: Gid) {
        self.note(format!("group {gid} has left, and is switched off until it joins again"));
        drop(self.wires.routes.with(|routes| routes.remove(&gid)));
        self.leaders.remove(&gid);
        self.harness.remove_group(gid);
    }

    fn note(&self, text: String) {
        self.wires.journal.with(|it| it.note(text));
    }

    /// Waits until an actor has stopped or returned. Returns `false` if `limit` passes first.
    fn wait<T>(&mut self, actor: &Actor<T>, limit: Duration) -> bool {
        let end = Instant::now() + limit;
        while !actor.caller.wait_until_idle(LEADER_CHECK_INTERVAL) {
            if Instant::now() >= end {
                return false;
            }
            self.update_routes();
        }
        true
    }

    /// Fails unless an actor stops or returns within a minute. `rule` is the rule that demands it.
    #[track_caller]
    fn demand<T>(&mut self, actor: &Actor<T>, rule: u32) {
        if self.wait(actor, CALL_TIMEOUT) {
            return;
        }
        let job = actor.caller.job();
        self.wires.journal.with(|it| it.blame(&job));
        let mut message = format!("{} has not returned within a minute", job.text);
        // Rule 14 is about the time after the faults, and a pause is a fault.
        if rule != 14 || !self.controllers.is_any_paused() {
            message += &format!(" (rule {rule})");
        }
        if let Some(shard) = job.key.as_deref().map(key2shard) {
            let current = self.current();
            let name = self.name_of(&current);
            message +=
                &format!("; {name} gives its shard {shard} to group {}", current.shards[shard]);
        }
        fail!(NoProgress { waiting: job.text }, "{message}");
    }
}

impl<T: Send + Sync + 'static> Actor<T> {
    fn new(wires: &Wires, name: &str, make: fn(ClientEnd, MakeEnd) -> T) -> Self {
        let caller = Caller::new(wires, name);
        let process = Process::new();
        let own = Arc::clone(&caller);
        let make_end = Arc::new(move |server: &str| own.end(gid_of(server).unwrap_or(STORE)));
        let inner = Arc::new(process.run(|| make(caller.end(STORE), make_end)));
        Actor { caller, process, inner }
    }

    /// Runs `work` on a new thread, whose calls go through until `stop`.
    fn start(&self, job: Job, stop: Stop, work: impl FnOnce(&T, &Job) + Send + 'static) {
        let job = self.caller.begin(job, stop);
        let actor = self.clone();
        _ = self.caller.wires.context.spawn(self.caller.name.clone(), move || {
            actor.process.run(|| work(&actor.inner, &job));
            actor.caller.end_job();
        });
    }
}

/// Returns a configuration with one name for each group. The name leads to the group's leader.
fn config(num: u64, shards: [Gid; N_SHARDS]) -> ShardConfig {
    let groups = shards.iter().map(|&gid| (gid, vec![format!("group-{gid}")])).collect();
    ShardConfig { num, shards, groups }
}
