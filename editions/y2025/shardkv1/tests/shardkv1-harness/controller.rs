//! Controllers that a test can cut off, stop and crash.

use std::sync::Arc;

use labrt::sync::peek_at;
use labrt::thread::{self, Process};
use tester::unstable::{Links, note_caller, trace_call};
use tester::{Helper, ensure};

use super::breakpoint::Breakpoint;
use super::{Ctrler, Gid, STORE, World, gid_of, ms, names, prefix};
use crate::shardcfg::ShardConfig;

/// The pause after each join and leave.
pub const PAUSE: u64 = 200;

/// Derives the next configuration: the group joins if it is not present, and leaves
/// otherwise.
#[track_caller]
pub fn join_or_leave(config: &mut ShardConfig, gid: Gid) {
    let is_changed = match config.groups.contains_key(&gid) {
        true => config.leave_balance(&[gid]),
        false => config.join_balance(&[(gid, names(gid))].into()),
    };
    assert!(is_changed, "group {gid} can neither join nor leave {config:?}");
}

fn newest_group(config: &ShardConfig) -> Gid {
    config.groups.keys().copied().max().unwrap_or(STORE)
}

/// Returns the verdict on a run in which controllers have carried out two changes with this number.
pub(crate) fn two_winners(num: u64) -> String {
    format!("two different configurations have the number {num}, but only one may win (rule 6)")
}

/// A controller, and the changes that a test lets it make.
pub struct Controller {
    ctrler: Box<dyn Ctrler>,
    /// The threads that are in a method of `ctrler`, and all threads that they start.
    process: Process,
    links: Links,
    breakpoint: Arc<Breakpoint>,
    world: Arc<World>,
    /// The name of the controller in reports.
    name: String,
}

impl Controller {
    /// Makes a controller.
    pub(crate) fn new(world: Arc<World>, number: u64) -> Arc<Self> {
        let (links, breakpoint) = (world.links(), Breakpoint::new(world.solution.is_wrong_version));
        let (to, watch) = (links.clone(), Arc::clone(&breakpoint));
        let make_end =
            move |server: &str| watch.watch(&to.to(server), gid_of(server).unwrap_or(STORE));
        let store = make_end(&format!("{}0", prefix(STORE)));
        let process = Process::new();
        let name = format!("controller {number}");
        let make = || process.run(|| (world.solution.controller)(store, Arc::new(make_end)));
        let ctrler = note_caller(&name, || world.context.report().construct(&name, true, make));
        Arc::new(Controller { ctrler, process, links, breakpoint, world, name })
    }

    /// Stores the first configuration.
    pub fn init_config(&self, first: &ShardConfig) {
        self.step("makes the first configuration", || {
            trace_call(|| "init_config(..)".to_owned(), || self.ctrler.init_config(first));
        });
    }

    /// Completes a change that another controller has begun.
    pub fn init(&self) {
        self.step("looks for an unfinished change", || {
            trace_call(|| "init_controller()".to_owned(), || self.ctrler.init_controller());
        });
    }

    /// Returns the current configuration.
    pub fn query(&self) -> ShardConfig {
        self.run(|| trace_call(|| "query()".to_owned(), || self.ctrler.query()))
    }

    /// Changes the configuration.
    pub fn change_to(&self, new: &ShardConfig) {
        self.step(&format!("makes configuration {}", new.num), || {
            let text = || format!("change_config_to(configuration {})", new.num);
            // `peek_at` keeps the lock of the counts out of the schedule.
            let calls = || peek_at(labrt::time::peek(), || self.calls_to(newest_group(new))).ok();
            let before = calls();
            self.breakpoint.puts.with(std::mem::take);
            trace_call(text, || self.ctrler.change_config_to(new));
            if before.is_some() && calls() > before {
                self.explain_rivals(new);
            }
        });
    }

    /// Explains a failure if two controllers have let different groups join under one number.
    fn explain_rivals(&self, config: &ShardConfig) {
        let group = newest_group(config);
        let mut evidence =
            format!("one has group {group}, and {} has sent requests to this group", self.name);
        if let Some(put) = self.breakpoint.puts.with(|puts| puts.acted_on.take()) {
            evidence += &format!(
                "\n    this controller continued although its {put} had the result Maybe (the \
                 store rejected a retry)"
            );
        }
        self.world.carried_out.with(|all| {
            for (rival, other) in all.iter().filter(|(_, other)| other.num == config.num) {
                if !config.groups.contains_key(&newest_group(other))
                    && !other.groups.contains_key(&group)
                {
                    let verdict = two_winners(config.num);
                    let text = format!("{verdict}:\n  - {rival}\n  - {evidence}");
                    self.world.context.report().explain_broken_rule(text);
                }
            }
            all.push((evidence, config.clone()));
        });
    }

    /// Lets a group join, which runs already.
    #[track_caller]
    pub fn join(&self, gid: Gid) {
        let mut config = self.query();
        let is_new = config.join_balance(&[(gid, names(gid))].into());
        assert!(is_new, "group {gid} is about to join, but query() already has it: {config:?}");
        self.change_to(&config);
    }

    /// Lets a group leave. The group continues to run.
    #[track_caller]
    pub fn leave(&self, gid: Gid) {
        let mut config = self.query();
        let was_there = config.leave_balance(&[gid]);
        assert!(was_there, "group {gid} is about to leave, but query() lacks it: {config:?}");
        self.change_to(&config);
    }

    /// Starts groups, and lets them join, one after the other. Stops and returns `false` if a
    /// group is not a member afterwards.
    #[track_caller]
    pub fn join_groups(&self, gids: impl IntoIterator<Item = Gid>) -> bool {
        gids.into_iter().all(|gid| {
            self.world.start_group(gid);
            self.join(gid);
            let is_done = self.query().is_member(gid);
            if is_done {
                thread::sleep(ms(PAUSE));
            }
            is_done
        })
    }

    /// Lets groups leave, and stops them, one after the other. Stops and returns `false` if a
    /// group is still a member afterwards.
    #[track_caller]
    pub fn leave_groups(&self, gids: impl IntoIterator<Item = Gid>) -> bool {
        gids.into_iter().all(|gid| {
            self.leave(gid);
            let is_done = !self.query().is_member(gid);
            if is_done {
                self.world.remove_group(gid);
                thread::sleep(ms(PAUSE));
            }
            is_done
        })
    }

    /// Like [`join_groups`](Self::join_groups), but fails the test if a group does not join.
    #[track_caller]
    pub fn join_or_fail(&self, gids: impl IntoIterator<Item = Gid>) {
        for gid in gids {
            ensure!(
                self.join_groups([gid]),
                NoEffect { waiting: "change_config_to" },
                "group {gid} has not joined: change_config_to has returned, but in the result of \
                 query() the group has no shard"
            );
        }
    }

    /// Like [`leave_groups`](Self::leave_groups), but fails the test if a group does not leave.
    #[track_caller]
    pub fn leave_or_fail(&self, gids: impl IntoIterator<Item = Gid>) {
        for gid in gids {
            ensure!(
                self.leave_groups([gid]),
                NoEffect { waiting: "change_config_to" },
                "group {gid} has not left: change_config_to has returned, but in the result of \
                 query() the group still has shards"
            );
        }
    }

    /// The controller itself, for calls whose result matters.
    pub fn ctrler(&self) -> &dyn Ctrler {
        &*self.ctrler
    }

    /// Returns how many calls to a group the controller has begun.
    pub fn calls_to(&self, gid: Gid) -> u64 {
        self.breakpoint.calls_to(gid)
    }

    /// Connects the controller to all servers, or cuts it off from them.
    pub fn connect(&self, connected: bool) {
        self.log(if connected { "is connected" } else { "is cut off" });
        self.links.open_all(connected);
    }

    /// Crashes the controller: all its threads stop, and make no further call.
    pub fn crash(&self) {
        self.log("crashes");
        self.process.crash();
        self.ctrler.kill();
    }

    /// Runs `work` on another thread until the controller has made `calls` calls, and stops
    /// it before its next call. Returns `None` if `work` needs no more calls than that.
    #[track_caller]
    pub fn stop_after(
        self: &Arc<Self>,
        calls: u64,
        work: impl FnOnce(&Controller) + Send + 'static,
    ) -> Option<Stopped> {
        self.breakpoint.stop_after(calls);
        let controller = Arc::clone(self);
        let thread = self.world.context.spawn(self.name.clone(), move || {
            work(&controller);
            controller.breakpoint.resume();
        });
        let callee = self.breakpoint.wait()?;
        self.log("stops");
        Some(Stopped { controller: Arc::clone(self), thread, callee })
    }

    fn log(&self, what: &str) {
        log::info!(target: "TEST", "{} {what}", self.name);
        tester::unstable::note_detail(|| format!("{} {what}", self.name));
    }

    /// Runs a step, and shows it on the page of the history.
    fn step<T>(&self, text: &str, run: impl FnOnce() -> T) -> T {
        self.log(text);
        self.world.context.step(&self.name, text, || self.run(run))
    }

    /// Runs a method of the controller in its process, and under its name.
    fn run<T>(&self, method: impl FnOnce() -> T) -> T {
        note_caller(&self.name, || self.process.run(method))
    }
}

/// A controller that waits in the middle of its work.
#[must_use = "the controller waits until it resumes or crashes"]
pub struct Stopped {
    controller: Arc<Controller>,
    thread: Helper<()>,
    callee: Gid,
}

impl Stopped {
    /// The group that the controller is about to call.
    pub fn callee(&self) -> Gid {
        self.callee
    }

    /// Lets the controller go on until it turns to another group or to the store. Returns `None` if
    /// it completes its work before.
    pub fn finish_visit(self) -> Option<Stopped> {
        self.controller.breakpoint.stop_after_visit(self.callee);
        let callee = self.controller.breakpoint.wait()?;
        Some(Stopped { callee, ..self })
    }

    /// Lets the controller go on while it calls the store.
    pub fn pass_store(self) -> Option<Stopped> {
        if self.callee == STORE { self.finish_visit() } else { Some(self) }
    }

    /// Lets the controller visit this many groups, and stops it before it calls the next one.
    pub fn visit_groups(self, visits: usize) -> Option<Stopped> {
        (0..visits).try_fold(self.pass_store()?, |stopped, _| stopped.finish_visit()?.pass_store())
    }

    /// Lets the controller complete its work.
    pub fn resume(self) {
        self.controller.log("continues");
        self.controller.breakpoint.resume();
        self.thread.join();
    }

    /// Crashes the controller.
    pub fn crash(self) {
        self.controller.crash();
    }
}
