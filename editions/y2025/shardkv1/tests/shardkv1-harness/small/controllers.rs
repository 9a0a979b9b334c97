//! Proposes configurations, and starts, pauses and crashes the controllers of a case.

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::fail;
use tester::unstable::note_caller;

use super::journal::{Job, Journal};
use super::wire::{Caller, Wires};
use super::{Actor, Call, Configs, SHARD, Service, Stop, config};
use crate::shardcfg::{GID_1, N_SHARDS, ShardConfig};
use crate::{Ctrler, Gid, Solution, ms};

/// How long the test waits for a controller that may itself be waiting for a paused one.
const RIVAL_TIMEOUT: Duration = ms(5000);

/// The time in which a request that is on its way reaches a server.
const DELIVERY_TIME: Duration = ms(10);

const MISSING_CALL: &str = "the controller does not make the call that the case disturbs";

/// A controller of a case.
#[derive(Clone)]
pub struct Controller(Actor<Box<dyn Ctrler>>);

impl Controller {
    /// Returns the calls of its latest function.
    pub fn calls(&self) -> Vec<Call> {
        self.0.caller.calls()
    }

    /// Adds a line to the report. `rest` follows the controller's name.
    fn note(&self, rest: &str) {
        let caller = &self.0.caller;
        caller.wires.journal.with(|it| it.note_about(&caller.name, rest));
    }

    fn release(&self) {
        if self.0.caller.held().is_some() {
            self.note(" continues");
        }
        self.0.caller.release(Stop::Never);
    }
}

pub(super) struct Controllers {
    /// Those that have not crashed.
    living: Vec<Controller>,
    count: usize,
    /// The test asks this one for the current configuration.
    observer: Actor<Box<dyn Ctrler>>,
    /// Its latest answer.
    current: ShardConfig,
}

impl Controllers {
    pub(super) fn new(wires: &Wires, solution: &Solution) -> Self {
        let observer = Actor::new(wires, "controller 0", solution.controller);
        Controllers { living: Vec::new(), count: 0, observer, current: ShardConfig::default() }
    }

    pub(super) fn is_any_paused(&self) -> bool {
        self.living.iter().any(|it| it.0.caller.held().is_some())
    }
}

impl<C: Configs> Service<C> {
    fn first_config(&self) -> ShardConfig {
        let first = config(1, [GID_1; N_SHARDS]);
        self.wires.journal.with(|it| it.add_config(&first));
        first
    }

    /// Calls `init_config` without a job, so that the report omits it.
    pub(super) fn store_first_config(&mut self) {
        let first = self.first_config();
        let Controller(Actor { caller, process, inner }) = self.new_controller();
        note_caller(&caller.name, || process.run(|| inner.init_config(&first)));
    }

    /// Lets a new controller run `init_config`. It pauses at `stop`, and then continues.
    #[track_caller]
    pub fn init_config(&mut self, stop: Stop) -> Controller {
        let first = self.first_config();
        let controller = self.new_controller();
        let text = format!("init_config({})", self.name_of(&first));
        controller.note(&format!(": {text}"));
        let job = Job { text: format!("{}'s {text}", controller.0.caller.name), ..Job::default() };
        let stored = first.clone();
        controller.0.start(job, stop.clone(), move |ctrler, _| ctrler.init_config(&stored));
        if stop != Stop::Never {
            self.demand(&controller.0, 14);
            self.note_stop(&controller, "pauses");
        }
        self.finish(&controller);
        self.expect(&[&C::export(&first)]);
        controller
    }

    /// Returns the controller that has stored the first configuration. Part 5A has no other.
    pub fn first_controller(&self) -> Controller {
        self.controllers.living[0].clone()
    }

    /// Makes a controller that has not run yet.
    pub fn new_controller(&mut self) -> Controller {
        self.controllers.count += 1;
        let name = format!("controller {}", self.controllers.count);
        let new = Controller(Actor::new(&self.wires, &name, self.harness.solution.controller));
        self.controllers.living.push(new.clone());
        new
    }

    pub(super) fn name_of(&self, config: &ShardConfig) -> String {
        self.wires.journal.with(|it| it.name_of(config))
    }

    /// Returns the configuration after the current one, in which a group has these shards. Groups
    /// join and leave as needed.
    pub fn propose(&mut self, shards: &[usize], gid: Gid) -> C::Config {
        self.start_groups(&[gid]);
        let mut current = self.current();
        for &shard in shards {
            current.shards[shard] = gid;
        }
        let next = config(current.num + 1, current.shards);
        self.wires.journal.with(|it| it.add_config(&next));
        C::export(&next)
    }

    /// Proposes to give [`SHARD`] to group 1, or to group 2 if group 1 has it.
    pub fn propose_move(&mut self) -> C::Config {
        let gid = if self.current().shards[SHARD] == GID_1 { 2 } else { GID_1 };
        self.propose(&[SHARD], gid)
    }

    /// Begins `change_config_to(next)`, or `init_controller()` without a configuration.
    fn begin(&mut self, controller: &Controller, next: Option<&C::Config>, stop: Stop) {
        let name = &controller.0.caller.name;
        let mut job = Job { text: "init_controller()".to_owned(), ..Job::default() };
        let mut moves = String::new();
        let next = next.map(C::import);
        if let Some(next) = &next {
            job.text = format!("change_config_to({})", self.name_of(next));
            for shard in 0..N_SHARDS {
                let gid = next.shards[shard];
                if gid != self.controllers.current.shards[shard] {
                    moves += &format!(", shard {shard} to group {gid}");
                    job.proposal = Some((next.num, gid));
                }
            }
        }
        controller.note(&format!(": {}{moves}", job.text));
        job.text = format!("{name}'s {}", job.text);
        controller.0.start(job, stop, move |ctrler, _| match &next {
            Some(next) => ctrler.change_config_to(next),
            None => ctrler.init_controller(),
        });
    }

    /// Lets a controller make a change, or look for an unfinished one, until it returns.
    #[track_caller]
    pub fn run(&mut self, controller: &Controller, next: Option<&C::Config>) {
        self.begin(controller, next, Stop::Never);
        self.demand(&controller.0, 14);
    }

    /// Like [`run`](Self::run), but the controller pauses at `stop`.
    #[track_caller]
    pub fn pause(&mut self, controller: &Controller, next: Option<&C::Config>, stop: Stop) {
        self.begin(controller, next, stop);
        self.demand(&controller.0, 14);
        self.note_stop(controller, "pauses");
    }

    /// Like [`run`](Self::run), but the controller crashes at `stop`.
    #[track_caller]
    pub fn crash(&mut self, controller: &Controller, next: Option<&C::Config>, stop: Stop) {
        self.begin(controller, next, stop);
        self.demand(&controller.0, 14);
        self.note_stop(controller, "crashes");
        controller.0.process.crash();
        self.controllers.living.retain(|it| it.0.caller.name != controller.0.caller.name);
    }

    /// Begins a change beside a paused controller. The rival may wait for that one.
    pub fn compete(&mut self, rival: &Controller, next: &C::Config, stop: Stop) {
        let must_stop = stop != Stop::Never;
        self.begin(rival, Some(next), stop);
        self.wait(&rival.0, RIVAL_TIMEOUT);
        if must_stop {
            self.note_stop(rival, "pauses");
        }
        self.current();
    }

    fn note_stop(&mut self, controller: &Controller, verb: &str) {
        let Some(call) = controller.0.caller.held() else {
            return self.cut_short(MISSING_CALL);
        };
        // A controller with several threads may have sent further requests.
        sleep(DELIVERY_TIME);
        let number = controller.calls().len() + 1;
        controller.note(&format!(
            " {verb} before call {number} (→ {} {})",
            call.callee(),
            call.method()
        ));
    }

    /// Lets a paused controller continue. It need not return, because it may wait for a rival.
    pub fn resume(&mut self, controller: &Controller) {
        controller.release();
        self.wait(&controller.0, RIVAL_TIMEOUT);
        self.current();
    }

    /// Lets a paused controller continue until it returns.
    #[track_caller]
    pub fn finish(&mut self, controller: &Controller) {
        controller.release();
        self.demand(&controller.0, 14);
    }

    /// Lets the held calls of a controller and of a slow clerk reach the leader of group 1 while it
    /// cannot commit. So both have arrived before either is executed (rule 3).
    pub fn overlap(&mut self, controller: &Controller, is_clerk_first: bool) {
        self.note("the leader of group 1 cannot commit until the next two calls arrive".to_owned());
        self.wait_for_leaders();
        let group = self.harness.group(GID_1);
        for follower in (0..group.n()).filter(|&i| Some(i) != self.leaders[&GID_1]) {
            group.disconnect(follower);
        }
        for is_clerk in [is_clerk_first, !is_clerk_first] {
            if is_clerk {
                self.clerks.release_slow();
            } else {
                controller.0.caller.release(Stop::Never);
            }
            sleep(DELIVERY_TIME);
        }
        group.connect_living();
    }

    /// Sends the call with this index again, and ignores the reply.
    pub fn send_copy(&mut self, calls: &[Call], index: usize) {
        let Some(call) = calls.get(index) else {
            return self.cut_short(MISSING_CALL);
        };
        let caller = Caller::new(&self.wires, "late copy");
        caller.begin(Job { is_disturbed: true, ..Job::default() }, Stop::Never);
        _ = caller.send(call, None, Some(Instant::now() + ms(1000)));
    }

    /// Returns the current configuration. Fails if it has changed without a higher number.
    #[track_caller]
    pub fn query(&mut self) -> C::Config {
        C::export(&self.current())
    }

    /// Like [`query`](Self::query), but returns this library's type.
    #[track_caller]
    pub(super) fn current(&mut self) -> ShardConfig {
        let Actor { caller, process, inner } = &self.controllers.observer;
        let found = note_caller(&caller.name, || process.run(|| inner.query()));
        let before = std::mem::replace(&mut self.controllers.current, found.clone());
        if found != before && found.num <= before.num {
            self.wires.journal.with(Journal::blame_controllers);
            let rule = if found.num == before.num { " (rule 6)" } else { "" };
            let [expected, found] = [&before, &found].map(|it| self.name_of(it));
            fail!(
                WrongResult { expected, found },
                "query() has returned {expected}, and now returns {found}{rule}"
            );
        }
        found
    }

    /// Fails unless one of these is the current configuration. All changes must have returned.
    #[track_caller]
    pub fn expect(&mut self, allowed: &[&C::Config]) {
        let allowed = Vec::from_iter(allowed.iter().map(|it| C::import(it)));
        let found = self.current();
        if !allowed.contains(&found) {
            self.wires.journal.with(Journal::blame_controllers);
            let found = self.name_of(&found);
            let expected = Vec::from_iter(allowed.iter().map(|it| self.name_of(it))).join(" or ");
            fail!(
                NoEffect { waiting: "change_config_to", expected, found },
                "the controller has returned, but query() returns {found} instead of {expected}"
            );
        }
    }

    /// Makes a change that nothing disturbs, and lets clerks use the new configuration.
    #[track_caller]
    pub fn change(&mut self, controller: &Controller, next: &C::Config) {
        self.run(controller, Some(next));
        self.expect(&[next]);
        self.use_configuration();
    }

    /// Moves [`SHARD`] to the other group, as [`change`](Self::change) does.
    #[track_caller]
    pub fn move_shard(&mut self, controller: &Controller) {
        let next = self.propose_move();
        self.change(controller, &next);
    }

    /// Returns a new controller, which has looked for an unfinished change.
    #[track_caller]
    pub fn successor(&mut self) -> Controller {
        let controller = self.new_controller();
        self.run(&controller, None);
        controller
    }

    /// Lets a new controller complete a change, or make it if it has not begun.
    #[track_caller]
    pub fn take_over(&mut self, next: &C::Config) -> Controller {
        let controller = self.successor();
        if self.current().num < C::import(next).num {
            // Unless the change has begun, the shard is still served.
            self.read(7);
            self.run(&controller, Some(next));
        }
        self.expect(&[next]);
        controller
    }

    /// Ends a case: each clerk gets its result, each key has its last value, and the controller can
    /// make one more change.
    #[track_caller]
    pub fn check(&mut self, controller: &Controller) {
        self.check_keys();
        let next = self.propose_move();
        self.run(controller, Some(&next));
        self.expect(&[&next]);
        self.read(14);
    }
}
