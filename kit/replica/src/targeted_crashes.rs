//! Crashes servers at the moment of an election, a save or a decision.
//!
//! Any two majorities share a server, and consensus is safe because that server remembers its
//! replies to the first one. Random crashes rarely test this. So a round partitions two sides from
//! each other, and leaves bridge servers that reach both. Right after they have supported one side,
//! they crash and are partitioned from that side. If they have lost a vote or an entry, the other
//! side now decides a different command.

use labrt::time::{self, Duration};
use real_parking_lot::Mutex;
use tester::faults::{Faults, Kind, Parties, Walk};
use tester::{Cluster, Node, ms};

use crate::decision_log::CrashHint;

/// How long a round waits for its trigger, and then for the other side.
const PHASE_TIMEOUT: Duration = ms(1500);

/// Shorter than any election timeout, so the next candidate comes from one of the sides.
const DOWNTIME: Duration = ms(5);

/// The event at which the bridge servers crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// A server on either side has won an election, but has not announced it yet.
    Election,
    /// A bridge server is about to save. It has already sent its earlier messages.
    Save,
    /// A server on either side has decided a new command, but has not announced it yet.
    Decision,
}

pub(crate) struct CrashInjector {
    faults: Faults,
    plan: Mutex<Option<CrashPlan>>,
    crash: Mutex<Option<Crash>>,
}

struct CrashPlan {
    trigger: Trigger,
    /// The leader is on the first side or a bridge server. For an election, the order is reversed.
    sides: [Parties; 2],
    bridges: Parties,
    /// The bridge server that took the latest step, and its state.
    last_state: Option<(usize, String)>,
}

/// A targeted crash whose server has not restarted yet.
struct Crash {
    trigger: Trigger,
    time: Duration,
    server: usize,
    trigger_side: Parties,
    old_state: String,
}

impl CrashInjector {
    pub(crate) fn new(faults: Faults) -> Self {
        CrashInjector { faults, plan: Mutex::default(), crash: Mutex::default() }
    }

    /// Runs one round, and then ends all faults. Needs at least three servers.
    pub(crate) fn run_round<N: Node>(
        &self,
        walk: &Walk<'_>,
        cluster: &Cluster<N>,
        trigger: Trigger,
    ) {
        let mut servers = Vec::from_iter(0..cluster.n());
        labrt::rng().shuffle(&mut servers);
        let leader = cluster.leader();
        servers.sort_by_key(|&server| Some(server) != leader);
        if trigger == Trigger::Election {
            servers.reverse();
        }
        let size = (servers.len() - 1) / 2;
        let sides = [servers.drain(..size).collect(), servers.drain(..size).collect()];
        let bridges = Parties::from_iter(servers);

        self.faults.inject(Kind::Bridge.of(sides[0]).against(sides[1]), Duration::MAX);
        if trigger == Trigger::Election {
            self.faults.inject(Kind::Crash.of(bridges), DOWNTIME);
        }
        *self.plan.lock() = Some(CrashPlan { trigger, sides, bridges, last_state: None });
        let end = time::peek() + PHASE_TIMEOUT;
        while self.plan.lock().is_some() && time::peek() < end {
            walk.run(DOWNTIME);
        }
        let has_crashed = self.plan.lock().take().is_none();
        let situation = match trigger {
            Trigger::Election => "a crash is aimed at an election",
            Trigger::Save => "a crash is aimed at a save",
            Trigger::Decision => "a crash is aimed at a decision",
        };
        cluster.context().cover(situation, has_crashed);
        if has_crashed {
            walk.run(PHASE_TIMEOUT);
        }
        walk.heal();
    }

    /// Crashes the bridge servers if the current round is waiting for this event at `server`.
    pub(crate) fn on_event(&self, trigger: Trigger, server: usize) {
        let is_awaited = |plan: &mut CrashPlan| {
            plan.trigger == trigger && plan.bridges.has(Some(server)) == (trigger == Trigger::Save)
        };
        let Some(plan) = self.plan.lock().take_if(is_awaited) else { return };
        let trigger_side = plan.sides[usize::from(plan.sides[1].has(Some(server)))];
        self.faults.inject(Kind::Partition.of(trigger_side).against(plan.bridges), Duration::MAX);
        self.faults.inject(Kind::Crash.of(plan.bridges), DOWNTIME);
        if let Some((server, old_state)) = plan.last_state {
            let time = time::peek();
            *self.crash.lock() = Some(Crash { trigger, time, server, trigger_side, old_state });
        }
    }

    /// Records a server's state after a step, before its effects. On the first step after a
    /// targeted crash, returns a description of the lost state.
    pub(crate) fn record_state(
        &self,
        server: usize,
        describe: impl Fn() -> String,
    ) -> Option<CrashHint> {
        let describe = || labrt::sync::peek_at(time::peek(), &describe).unwrap_or_default();
        if let Some(plan) = self.plan.lock().as_mut().filter(|it| it.bridges.has(Some(server))) {
            plan.last_state = Some((server, describe()));
        }
        let crash = self.crash.lock().take_if(|crash| crash.server == server)?;
        let Crash { trigger, time, trigger_side, old_state, .. } = crash;
        let when = match trigger {
            Trigger::Election => "right after an election",
            Trigger::Save => "right before a save",
            Trigger::Decision => "right after a decision",
        };
        let mut text =
            format!("S{server} has crashed {when}, and has been cut off from {trigger_side}");
        let after = describe();
        if after != old_state {
            text += &format!("\n  before the crash   {old_state}\n  after the restart  {after}");
        }
        Some(CrashHint { time, text })
    }
}
