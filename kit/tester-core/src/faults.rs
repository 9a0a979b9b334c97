//! The faults of the torture tests: one model for all labs.
//!
//! A test creates its [`Faults`] before its network. Then every server runs on a [`Machine`],
//! and every client end is a faulty link. Machines, links and threads obey the list of active
//! [`Fault`]s, so the faults work with any code, whatever messages it sends. A [`Walk`] puts
//! random faults on this list, and a scene puts chosen ones there. A [`sweep`] tries one fault
//! after the other. The course's tests create no `Faults`, so they have only the course's faults.
//!
//! ```
//! use labrt::time::Duration;
//! use tester::faults::{Crashes, Faults, Walk};
//! use tester::{Cluster, Net};
//! # struct Server;
//! # impl Server { fn services(&self) -> Vec<labrpc::Service> { Vec::new() } }
//! # tester::node! { struct MyNode(Server) without kill, is_leader; }
//! # let start = |_| MyNode(std::sync::Arc::new(Server));
//!
//! tester::test("Test: random faults", move |ctx| {
//!     Faults::new(ctx);
//!     let cluster = Cluster::new(ctx, 3, Net::Reliable, start);
//!     let walk = Walk::new(ctx).over(&cluster, Crashes::Restart);
//!     for _ in walk.rounds(3) {
//!         walk.round(Duration::from_secs(5));
//!         // No fault is left, so the test may demand progress here.
//!     }
//! });
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `kinds` | the table of all kinds, and how a walk draws a fault of each |
//! | `fault` | a fault as a value, and its trace events |
//! | `fault_log`, `context` | what has happened in a run, and where the run keeps it |
//! | `link` | what faults do to calls |
//! | `held` | messages that wait until something happens |
//! | `machine` | what faults do to saves, and crashes |
//! | `threads` | what faults do to threads: stalls and pauses |
//! | `walk` | chooses faults, restarts servers and heals |
//! | [`sweep`] | repeats a short scene with each single fault |
//! | `situations` | what a walk observes, for `dstest --coverage` |
//! | `twins` | a scene with two leaders whose counters are equal |
//! | `late`, `save_alarm` | repeated requests and a signal at a save, for scenes |
//!
//! To add a kind, add it to `kinds`, and give it its effect in `link`, `machine` or `threads`.
//! Every walk then injects it, unless the lab has excluded the kind's [`Class`].

mod context;
pub(crate) mod coverage;
mod fault;
pub(crate) mod fault_log;
mod held;
mod kinds;
mod late;
mod link;
mod machine;
mod save_alarm;
mod situations;
pub mod sweep;
#[cfg(test)]
mod tests;
mod threads;
mod twins;
mod walk;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrpc::{ClientEnd, Network};
use labrt::time::{self, Duration};
use labrt::trace;

pub use self::fault::{Fault, Parties, one_of};
pub use self::kinds::{Class, Kind};
pub use self::late::LateRequests;
#[doc(hidden)]
pub use self::link::Request;
pub use self::machine::{CrashPoint, Machine, Save};
pub use self::save_alarm::SaveAlarm;
pub use self::twins::twins;
pub use self::walk::{Crashes, Walk};
use crate::faults::coverage::Coverage;
use crate::run::context::Context;
use crate::run::shared::Shared;
use fault_log::{Incident, IncidentKind};
use held::{Held, Trigger};
use link::Link;
pub(crate) use link::is_late_request;

/// The active faults of a run, and the machines of its servers. Clones share them.
#[derive(Clone, Default)]
pub struct Faults(Arc<State>);

#[derive(Default)]
struct State {
    /// Replaced as a whole, so that a call can keep the list while it waits.
    active: Shared<Arc<[Active]>>,
    /// The machine of each server's latest incarnation, by the server's id.
    machines: Shared<BTreeMap<usize, Arc<Machine>>>,
    held: Held,
    threads: threads::Threads,
    /// The scene of a sweep, while it runs.
    scene: Shared<Option<sweep::Playing>>,
    /// Chooses the requests that a scene loses.
    filter: Shared<Option<Filter>>,
    /// The number of links so far.
    links: AtomicU64,
    /// The number of the lab's moves so far.
    moves: AtomicU64,
    /// Set if the faults belong to a test, and not only to some ends.
    saves: Option<SaveAlarm>,
    coverage: Coverage,
    log: Arc<Shared<Vec<Incident>>>,
}

type Filter = Arc<dyn Fn(&Request<'_>) -> bool + Send + Sync>;

/// A fault that has begun.
#[derive(Clone, Copy)]
struct Active {
    fault: Fault,
    /// The time on the run's clock at which the fault ends.
    until: Duration,
    /// Decides which links or places the fault hits.
    salt: u64,
}

impl Active {
    fn lasts(&self) -> bool {
        time::peek() < self.until
    }

    /// Returns whether the fault has chosen the link or place with this number. It chooses
    /// one in `n`, and always the same ones.
    fn chooses(&self, number: u64, n: u64) -> bool {
        labrt::Generator::from_seed(self.salt ^ number).chance(1, n)
    }
}

impl Faults {
    /// Creates the faults of a test. They reach each [`TestNetwork`](crate::TestNetwork) and
    /// cluster that the test creates later. At first nothing fails.
    pub fn new(context: &Context) -> Self {
        let (coverage, saves) = (context.coverage().clone(), Some(SaveAlarm::new()));
        let faults = Faults(Arc::new(State {
            coverage,
            saves,
            log: context.incidents(),
            ..State::default()
        }));
        context.set_faults(faults.clone());
        let log = context.incidents();
        let stalls = faults.0.threads.latest();
        context
            .describe_detail(move || [fault_log::latest(&log.get()), stalls()].concat().join("\n"));
        faults
    }

    /// Makes each later end of a network a faulty link.
    pub fn attach(&self, network: &Network) {
        let faults = self.clone();
        network.intercept(move |wire| Link::on_wire(&faults, wire));
    }

    /// Returns a faulty link in front of an end that belongs to no simulated network.
    pub fn wrap(&self, end: &ClientEnd) -> ClientEnd {
        Link::around(self, end)
    }

    /// Adds a fault that ends after this time.
    pub fn inject(&self, fault: Fault, lasts: Duration) {
        let now = time::peek();
        trace::event(fault.event());
        if let Ok(nanos) = now.saturating_add(lasts).as_nanos().try_into() {
            trace::note(fault::Expires { nanos }, String::new);
        }
        log::info!(target: "TEST", "fault: {fault}");
        self.0.log.with(|log| log.push(Incident::now(IncidentKind::Inject(fault))));
        self.add(fault, now.saturating_add(lasts));
        if matches!(fault.kind, Kind::Crash | Kind::Death) {
            self.cover(fault.kind);
            fault.servers.ids().filter_map(|id| self.machine(id)).for_each(|one| one.fail());
        }
        if fault.kind == Kind::Pause && lasts < Duration::MAX {
            self.end_pause_after(lasts);
        }
        self.watch_threads();
    }

    /// Replaces all faults by these, which last until the next change. Messages and threads
    /// that already wait go on waiting. Long stalls need [`inject`](Self::inject): they can keep
    /// the test's own thread waiting for a lock, so that it never makes the next change.
    pub fn set(&self, faults: impl IntoIterator<Item = Fault>) {
        self.retain(|_| false);
        faults.into_iter().for_each(|fault| self.inject(fault, Duration::MAX));
    }

    /// From now on, loses each request that `is_lost` chooses. It must not wait.
    #[doc(hidden)]
    pub fn lose_requests(&self, is_lost: impl Fn(&Request<'_>) -> bool + Send + Sync + 'static) {
        self.0.filter.with(|filter| *filter = Some(Arc::new(is_lost)));
    }

    /// Ends all faults, and releases all held messages and stalled threads. Failed machines
    /// stay down, and late requests still arrive.
    pub fn calm(&self) {
        self.set([]);
        self.0.machines.get().values().for_each(|machine| machine.crash_at(None));
        self.0.held.release_all();
        labrt::stall::release();
    }

    /// Says that the lab has made a move of its own, such as a new configuration or a finished
    /// task. Some held messages arrive now.
    pub fn moved(&self) {
        self.0.moves.fetch_add(1, Relaxed);
        self.0.held.signal(Trigger::Move);
    }

    /// Returns the machine of a server's latest incarnation. `id` is its
    /// [`server_id`](crate::Cluster::server_id).
    pub fn machine(&self, id: usize) -> Option<Arc<Machine>> {
        self.0.machines.with(|machines| machines.get(&id).cloned())
    }

    /// Returns the machine of the server that the calling factory makes.
    pub fn booting(&self) -> Option<Arc<Machine>> {
        self.machine(labrt::thread::server()?)
    }

    /// Returns the alarm that counts the saves of all machines.
    pub fn saves(&self) -> &SaveAlarm {
        self.0.saves.as_ref().expect("the faults of a test have an alarm")
    }

    fn add(&self, fault: Fault, until: Duration) {
        let new = Active { fault, until, salt: labrt::rng().next_u64() };
        self.0.active.with(|active| *active = active.iter().copied().chain([new]).collect());
    }

    /// Ends the faults that `keeps` rejects.
    fn retain(&self, keeps: impl Fn(&Active) -> bool) {
        let active = self.0.active.get();
        if !active.iter().all(&keeps) {
            let (kept, ended): (Vec<Active>, Vec<Active>) = active.iter().partition(|a| keeps(a));
            self.0.active.with(|active| *active = kept.into());
            ended.iter().for_each(|active| trace::event(active.fault.end_event()));
            self.watch_threads();
        }
    }

    /// Returns the faults that are active now.
    fn active(&self) -> impl Iterator<Item = Active> + use<> {
        let active = self.0.active.get();
        (0..active.len()).map(move |i| active[i]).filter(Active::lasts)
    }

    /// Notes that a fault of this kind has taken effect.
    fn cover(&self, kind: Kind) {
        self.0.coverage.fault(kind, true);
    }
}

impl std::fmt::Debug for Faults {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.active.get().iter().map(|active| active.fault)).finish()
    }
}
