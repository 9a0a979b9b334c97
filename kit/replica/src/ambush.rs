//! Crashes that are aimed at an election, a save or a decision.
//!
//! Two majorities share a server, and consensus is safe because that server remembers what it has
//! told the first one. Random crashes seldom test this. So a round cuts two sides off from each
//! other, and leaves a middle that reaches both. Right after the middle has helped one side, it
//! crashes and loses that side. If it has forgotten a vote or an entry, the other side now decides
//! something else.

use labrt::time::{self, Duration};
use real_parking_lot::Mutex;
use tester::faults::{Faults, Kind, Parties, Walk};
use tester::{Cluster, Node, ms};

use crate::ledger::Clue;

/// How long a round waits for its moment, and then for the other side.
const PATIENCE: Duration = ms(1500);

/// The middle is back before any election timeout, so a server of the sides is the next candidate.
const DOWN: Duration = ms(5);

/// When the middle crashes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    /// A server of a side has won an election, and has told nobody yet.
    Election,
    /// A server of the middle is about to save. Its earlier messages have left.
    Save,
    /// A server of a side has decided a new command, and has told nobody yet.
    Decision,
}

pub(crate) struct Ambush {
    faults: Faults,
    plan: Mutex<Option<Plan>>,
    crash: Mutex<Option<Crash>>,
}

struct Plan {
    moment: Moment,
    /// The first side has the leader, unless the middle has.
    sides: [Parties; 2],
    middle: Parties,
    /// The server of the middle that has made the latest step, and its description.
    witness: Option<(usize, String)>,
}

/// An aimed crash whose server has not restarted yet.
struct Crash {
    moment: Moment,
    time: Duration,
    server: usize,
    helped: Parties,
    /// The last description of the server.
    before: String,
}

impl Ambush {
    pub(crate) fn new(faults: Faults) -> Self {
        Ambush { faults, plan: Mutex::default(), crash: Mutex::default() }
    }

    /// Plays a round with at least three servers, and heals.
    pub(crate) fn round<N: Node>(&self, walk: &Walk<'_>, cluster: &Cluster<N>, moment: Moment) {
        let mut servers = Vec::from_iter(0..cluster.n());
        labrt::rng().shuffle(&mut servers);
        let leader = cluster.leader();
        servers.sort_by_key(|&server| Some(server) != leader);
        if moment == Moment::Election {
            servers.reverse();
        }
        let size = (servers.len() - 1) / 2;
        let sides = [servers.drain(..size).collect(), servers.drain(..size).collect()];
        let middle = Parties::from_iter(servers);

        self.faults.inject(Kind::Bridge.of(sides[0]).against(sides[1]), Duration::MAX);
        if moment == Moment::Election {
            self.faults.inject(Kind::Crash.of(middle), DOWN);
        }
        *self.plan.lock() = Some(Plan { moment, sides, middle, witness: None });
        let end = time::peek() + PATIENCE;
        while self.plan.lock().is_some() && time::peek() < end {
            walk.run(DOWN);
        }
        let has_crashed = self.plan.lock().take().is_none();
        let situation = match moment {
            Moment::Election => "a crash is aimed at an election",
            Moment::Save => "a crash is aimed at a save",
            Moment::Decision => "a crash is aimed at a decision",
        };
        cluster.context().cover(situation, has_crashed);
        if has_crashed {
            walk.run(PATIENCE);
        }
        walk.heal();
    }

    /// Says that a server has reached a moment.
    pub(crate) fn reach(&self, moment: Moment, server: usize) {
        let is_awaited = |plan: &mut Plan| {
            plan.moment == moment && plan.middle.has(Some(server)) == (moment == Moment::Save)
        };
        let Some(plan) = self.plan.lock().take_if(is_awaited) else { return };
        let helped = plan.sides[usize::from(plan.sides[1].has(Some(server)))];
        self.faults.inject(Kind::Partition.of(helped).against(plan.middle), Duration::MAX);
        self.faults.inject(Kind::Crash.of(plan.middle), DOWN);
        if let Some((server, before)) = plan.witness {
            let time = time::peek();
            *self.crash.lock() = Some(Crash { moment, time, server, helped, before });
        }
    }

    /// Says that a running server has made a step, whose effects come next. If this is its first
    /// one after an aimed crash, returns what it has lost.
    pub(crate) fn observe(&self, server: usize, describe: impl Fn() -> String) -> Option<Clue> {
        let describe = || labrt::sync::peek_at(time::peek(), &describe).unwrap_or_default();
        if let Some(plan) = self.plan.lock().as_mut().filter(|it| it.middle.has(Some(server))) {
            plan.witness = Some((server, describe()));
        }
        let crash = self.crash.lock().take_if(|crash| crash.server == server)?;
        let Crash { moment, time, helped, before, .. } = crash;
        let when = match moment {
            Moment::Election => "right after an election",
            Moment::Save => "right before a save",
            Moment::Decision => "right after a decision",
        };
        let mut text = format!("S{server} has crashed {when}, and has been cut off from {helped}");
        let after = describe();
        if after != before {
            text += &format!("\n  before the crash   {before}\n  after the restart  {after}");
        }
        Some(Clue { time, text })
    }
}
