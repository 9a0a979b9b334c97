//! The random walk: chooses faults, restarts servers and heals.

use std::cell::{Cell, OnceCell, RefCell};
use std::ops::Deref;
use std::sync::atomic::Ordering::Relaxed;

use labrt::Clock;
use labrt::time::{self, Duration};

use super::fault::{below, one_of};
use super::kinds::Scope;
use super::situations::{Seen, View};
use super::{Active, Class, Fault, Faults, Kind, Parties, sweep};
use crate::cluster::Cluster;
use crate::cluster::node::Node;
use crate::faults::fault_log::{Incident, IncidentKind};
use crate::processes;
use crate::run::context::Context;
use crate::run::options::RunOptions;

/// The interval at which a walk looks at the servers.
pub(super) const LOOK: Duration = Duration::from_millis(10);

/// A walk begins no round if less than this is left of the test's time. Slow servers need it
/// for their last work.
const RESERVE: Duration = Duration::from_secs(55);

/// The largest number of rounds in real time.
const REAL_ROUNDS: u64 = 2;

/// The largest number of rounds with processes. Their mistakes need a restart at the right moment,
/// and no simulation finds them.
const PROCESS_ROUNDS: u64 = 12;

/// The longest round in real time.
const REAL_ROUND: Duration = Duration::from_secs(4);

/// Which crashes the servers of a cluster must survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crashes {
    /// Any number of servers crash, and start again.
    Restart,
    /// A minority stops forever.
    Minority,
    /// No server crashes.
    Never,
}

/// A cluster, whatever the type of its servers.
trait Servers {
    fn leads(&self, i: usize) -> bool;
    fn is_alive(&self, i: usize) -> bool;
    fn crash(&self, i: usize);
    fn revive(&self, i: usize);
}

impl<N: Node, C: Deref<Target = Cluster<N>>> Servers for C {
    fn leads(&self, i: usize) -> bool {
        self.node(i).is_some_and(|node| node.is_leader())
    }

    fn is_alive(&self, i: usize) -> bool {
        Cluster::is_alive(self, i)
    }

    fn crash(&self, i: usize) {
        Cluster::crash(self, i);
    }

    fn revive(&self, i: usize) {
        Cluster::revive(self, i);
    }
}

struct Group<'a> {
    cluster: Box<dyn Servers + 'a>,
    /// The id of each server.
    ids: std::ops::Range<usize>,
    crashes: Crashes,
    /// The servers that the walk has crashed, and has not started again.
    crashed: Cell<Parties>,
    seen: RefCell<Seen>,
}

/// The kinds of faults of one run, each with its strength and as often as its weight says.
struct Swarm {
    kinds: Vec<(Kind, usize)>,
    /// The longest time between two faults.
    gap: Duration,
}

/// Injects random faults into clusters. Only the test's own thread may use it.
///
/// Each run has only some of the kinds, each with its own strength (swarm testing; Groce and
/// others, ISSTA 2012). With all kinds at once, the servers would seldom get far enough for a
/// mistake that needs one kind many times.
pub struct Walk<'a> {
    context: Context,
    faults: Faults,
    groups: Vec<Group<'a>>,
    allowed: Vec<Kind>,
    /// The kinds that each run has.
    favoured: Vec<Kind>,
    spared: Parties,
    swarm: OnceCell<Swarm>,
    /// The end of the run's only outage, once it has begun.
    outage: Cell<Option<Duration>>,
    /// The number of faults so far.
    count: Cell<u64>,
}

impl<'a> Walk<'a> {
    /// Creates a walk with all kinds of faults. Without a cluster, it disturbs all messages and
    /// threads. With clusters, it disturbs their servers and the calls to them.
    ///
    /// # Panics
    ///
    /// If the test has created no [`Faults`].
    #[track_caller]
    pub fn new(context: &Context) -> Self {
        Walk {
            context: context.clone(),
            faults: context.faults().expect("the test has called Faults::new before its network"),
            groups: Vec::new(),
            allowed: Kind::ALL.to_vec(),
            favoured: Vec::new(),
            spared: Parties::NONE,
            swarm: OnceCell::new(),
            outage: Cell::new(None),
            count: Cell::new(0),
        }
    }

    /// Adds a cluster.
    #[must_use]
    pub fn over<N: Node>(
        mut self,
        cluster: impl Deref<Target = Cluster<N>> + 'a,
        crashes: Crashes,
    ) -> Self {
        let ids = cluster.server_id(0)..cluster.server_id(cluster.n());
        let (cluster, (crashed, seen)) = (Box::new(cluster), Default::default());
        self.groups.push(Group { cluster, ids, crashes, crashed, seen });
        self
    }

    /// Leaves out the faults that the rules of the lab do not allow.
    #[must_use]
    pub fn without(mut self, class: Class) -> Self {
        self.allowed.retain(|kind| kind.class() != class);
        self
    }

    /// Chooses none of these servers as a victim. If the set has the clients, none of their calls
    /// fails. The next call of this method replaces the set.
    #[must_use]
    pub fn sparing(self, spared: Parties) -> Self {
        Walk { spared, ..self }
    }

    /// Gives each run these kinds, and makes them frequent.
    #[must_use]
    pub fn favouring(self, kinds: &[Kind]) -> Self {
        Walk { favoured: kinds.to_vec(), ..self }
    }

    /// Returns the faults of the test.
    pub fn faults(&self) -> &Faults {
        &self.faults
    }

    /// Returns the numbers of the rounds. They end early if the test's time runs out.
    pub fn rounds(&self, most: u64) -> impl Iterator<Item = u64> + use<> {
        let real = if processes::are_on() { PROCESS_ROUNDS } else { REAL_ROUNDS };
        let most = if labrt::clock() == Clock::Virtual { most } else { most.min(real) };
        let context = self.context.clone();
        (0..most).take_while(move |_| context.elapsed() + RESERVE < context.planned_limit())
    }

    /// Injects faults for about this time, and then [heals](Self::heal).
    pub fn round(&self, time: Duration) {
        self.round_with(time, time, || ());
    }

    /// Makes a [`round`](Self::round), and calls `step` for the lab's own operations and moves.
    /// The pauses between these calls are shorter than `pause`. `step` must not wait for the
    /// servers, because no server restarts meanwhile.
    pub fn round_with(&self, time: Duration, pause: Duration, mut step: impl FnMut()) {
        let is_real = labrt::clock() == Clock::Real;
        let end = time::peek() + if is_real { time.min(REAL_ROUND) } else { time };
        let (mut next_fault, mut next_step) = (time::peek(), time::peek());
        while time::peek() < end {
            if time::peek() >= next_fault {
                if let Some((Fault { kind: Kind::Freeze, servers, time, .. }, lasts)) =
                    self.inject(false)
                {
                    step();
                    self.run(lasts);
                    self.cut_off(servers, time);
                }
                next_fault = time::peek() + below(self.swarm().gap);
            }
            if time::peek() >= next_step {
                step();
                next_step = time::peek() + below(pause);
            }
            self.run(next_fault.min(next_step).min(end).saturating_sub(time::peek()));
        }
        self.run(self.outage.get().unwrap_or_default().saturating_sub(time::peek()));
        self.heal();
    }

    /// Injects one fault into one server, waits for its end, and heals. This is for services
    /// that must recover from a fault before the next one.
    pub fn single_fault(&self) {
        self.run(self.inject(true).map_or(LOOK, |(fault, lasts)| fault.time.max(lasts)));
        self.heal();
    }

    /// Lets time pass. Servers whose machines fail meanwhile start again at once, or when
    /// their [`Kind::Crash`] ends.
    pub fn run(&self, time: Duration) {
        let end = time::peek() + time;
        loop {
            labrt::thread::sleep(end.saturating_sub(time::peek()).min(LOOK));
            self.context.check();
            self.faults.retain(Active::lasts);
            self.groups.iter().for_each(|group| self.look_at(group));
            if time::peek() >= end {
                return;
            }
        }
    }

    /// Ends all faults, and starts the servers that they have crashed, unless these are dead
    /// forever. After this, a test may demand progress.
    pub fn heal(&self) {
        self.faults.calm();
        self.context.note(Incident::now(IncidentKind::Heal));
        // A save or a reply that is in progress can still crash a server.
        self.run(4 * LOOK);
    }

    /// Returns the id of a random server of a random cluster: a leader in half of the cases.
    pub fn victim(&self) -> usize {
        one_of(&Vec::from_iter(&self.groups)).victim()
    }

    /// Returns what a [`sweep`](Self::sweep) may do.
    pub(super) fn scope_of_sweep(&self) -> sweep::Scope {
        let groups = Vec::from_iter(self.groups.iter().map(|g| (g.ids.clone(), g.crashes)));
        let servers: Parties = groups.iter().flat_map(|(ids, _)| ids.clone()).collect();
        let parties = if groups.is_empty() { Parties::ALL } else { servers | Parties::CLIENTS };
        let victims = parties & !self.spared;
        sweep::Scope { context: self.context.clone(), kinds: self.allowed.clone(), victims, groups }
    }

    /// Returns the leader and the servers of each cluster in which a sweep may restart the leader
    /// and cut links.
    pub(super) fn restartable_leaders(&self) -> Vec<(usize, Parties)> {
        let is_allowed = self.allowed.contains(&Kind::Crash) && self.allowed.contains(&Kind::Deaf);
        let mut found = Vec::new();
        for group in &self.groups {
            let View { leaders, servers, .. } = group.seen.borrow().view;
            if is_allowed && group.allows(Kind::Crash) && servers & self.spared == Parties::NONE {
                found.extend(leaders.ids().next().map(|leader| (leader, servers)));
            }
        }
        found
    }

    /// Cuts off one of these servers or their leader, and lets it return before the time is over.
    fn cut_off(&self, servers: Parties, time: Duration) {
        let Some(group) =
            self.groups.iter().find(|g| g.ids.clone().any(|id| servers.has(Some(id))))
        else {
            return;
        };
        if self.allowed.contains(&Kind::Partition) {
            let leaders = group.seen.borrow().view.leaders.ids().collect();
            let victim =
                one_of(&[if servers.ids().count() == 1 { servers } else { leaders }, leaders]);
            let peers = !(victim | Parties::CLIENTS);
            self.begin(Kind::Partition.of(victim).against(peers), time / 4 + below(time / 2));
        }
    }

    /// Injects a random fault, and returns it and how long it lasts.
    fn inject(&self, is_single: bool) -> Option<(Fault, Duration)> {
        let (kind, strength) = one_of(&self.swarm().kinds);
        let (fault, lasts) = kind.draw(&self.scope(kind, is_single)?, strength);
        if kind == Kind::Outage {
            if self.outage.get().is_some() {
                return None;
            }
            self.outage.set(Some(time::peek() + lasts));
            self.context.set_limit(self.context.limit() + lasts);
        }
        self.begin(fault, lasts);
        Some((fault, lasts))
    }

    /// Injects a fault, unless it concerns nobody, and shows it on the page of the history.
    fn begin(&self, fault: Fault, lasts: Duration) {
        let number = self.count.replace(self.count.get() + 1);
        let is_skipped = RunOptions::edits().skipped.contains(&number);
        if fault.servers != Parties::NONE && fault.others != Parties::NONE && !is_skipped {
            self.context.note(Incident::now(IncidentKind::Walk(fault)));
            self.faults.inject(fault, lasts);
        }
    }

    /// Chooses the parties for a fault. Returns `None` if the fault is impossible now.
    fn scope(&self, kind: Kind, is_single: bool) -> Option<Scope> {
        let callers = !(self.spared & Parties::CLIENTS);
        if self.groups.is_empty() {
            let all = Parties::ALL;
            return Some(Scope { victim: all, cluster: all, group: all, servers: all, callers });
        }
        let groups = Vec::from_iter(self.groups.iter().filter(|group| group.allows(kind)));
        let chosen = one_of(&groups);
        let (victim, cluster) = (Parties::from(chosen.victim()), chosen.ids.clone().collect());
        let dead = chosen.ids.clone().filter(|&id| self.has_failed(id)).count();
        if kind == Kind::Death && 2 * (dead + 1) >= chosen.ids.len() {
            return None;
        }
        let servers = groups.iter().flat_map(|group| group.ids.clone()).collect();
        let may_fail = if is_single { victim } else { Parties::ALL } & !self.spared;
        let [victim, group, servers] = [victim, cluster, servers].map(|set| set & may_fail);
        Some(Scope { victim, cluster, group, servers, callers })
    }

    /// Returns the kinds of this run. The first call chooses them.
    fn swarm(&self) -> &Swarm {
        self.swarm.get_or_init(|| {
            let possible = Vec::from_iter(self.allowed.iter().copied().filter(|&k| self.can(k)));
            possible.iter().for_each(|&kind| self.faults.0.coverage.fault(kind, false));
            let (mut rng, mut kinds) = (labrt::rng(), Vec::new());
            while kinds.is_empty() {
                for &kind in &possible {
                    let (weight, is_favoured) = (kind.weight(), self.favoured.contains(&kind));
                    if is_favoured || rng.chance(weight + 1, weight + 4) {
                        let times = if is_favoured { 4 * weight } else { weight };
                        kinds.extend(vec![(kind, rng.below(3) as usize); times as usize]);
                    }
                }
            }
            let groups = self.groups.len().max(1) as u32;
            Swarm { kinds, gap: Duration::from_millis(one_of(&[400, 800, 1600])) / groups }
        })
    }

    /// Returns whether a kind of fault can have an effect in this walk.
    fn can(&self, kind: Kind) -> bool {
        use Kind::{Bridge, Deaf, Flap, OneWay, Outage, Partition, Scatter};
        let is_cut = matches!(kind, Partition | Bridge | OneWay | Deaf | Flap | Outage | Scatter);
        let needs_servers = is_cut || matches!(kind.class(), Class::Restarts | Class::Deaths);
        let is_signal = kind == Kind::Pause && processes::are_on();
        let needs_simulator = (kind.is_of_threads() && !is_signal) || kind == Outage;
        (!needs_servers || self.groups.iter().any(|group| group.allows(kind)))
            && (!needs_simulator || labrt::clock() == Clock::Virtual)
    }

    /// Observes a group, crashes the servers whose machines have failed, and restarts them.
    fn look_at(&self, group: &Group<'_>) {
        let Group { cluster, ids, crashes, crashed, seen } = group;
        let moves = self.faults.0.moves.load(Relaxed);
        let mut view = View { servers: ids.clone().collect(), moves, ..View::default() };
        for (i, id) in ids.clone().enumerate() {
            let machine = self.faults.machine(id);
            if machine.as_ref().is_some_and(|machine| machine.has_failed()) && cluster.is_alive(i) {
                cluster.crash(i);
                crashed.set(crashed.get() | id.into());
            }
            view.snapshots += machine.map_or(0, |machine| machine.snapshot_size());
            if !cluster.is_alive(i) {
                view.down = view.down | id.into();
            } else if cluster.leads(i) {
                view.leaders = view.leaders | id.into();
            }
        }
        seen.borrow_mut().update(view, *crashes == Crashes::Restart, &self.faults);
        for id in crashed.get().ids().filter(|_| *crashes == Crashes::Restart) {
            let keeps_down = |f: Fault| f.kind == Kind::Crash && f.servers.has(Some(id));
            if !self.faults.active().any(|active| keeps_down(active.fault)) {
                crashed.set(crashed.get() & !Parties::from(id));
                cluster.revive(id - ids.start);
                seen.borrow_mut().restarts(id);
            }
        }
    }

    fn has_failed(&self, id: usize) -> bool {
        self.faults.machine(id).is_some_and(|machine| machine.has_failed())
    }
}

impl Group<'_> {
    fn allows(&self, kind: Kind) -> bool {
        match kind.class() {
            Class::Restarts => self.crashes == Crashes::Restart,
            Class::Deaths => self.crashes == Crashes::Minority,
            _ => true,
        }
    }

    fn victim(&self) -> usize {
        let leaders = Vec::from_iter(self.seen.borrow().view.leaders.ids());
        let all = Vec::from_iter(self.ids.clone());
        one_of(if !leaders.is_empty() && labrt::rng().chance(1, 2) { &leaders } else { &all })
    }
}
