//! Systematic fault injection: reruns a short workload, each time with a different fault.
//!
//! A randomized fault test ([`Walk`]) finds a bug only if the right fault hits at the right time. A
//! sweep needs less luck. The tester runs the test once, and lists the workload's *injection
//! points*: each lock, send, thread start, request, reply and save. It then reruns the test with
//! the same seed for each point and each applicable fault. The points thus come from the code under
//! test, and each run matches the first up to its fault.
//!
//! ```
//! use tester::faults::{Crashes, Faults, Walk};
//! use tester::{Cluster, Net, ms};
//! # struct Server;
//! # impl Server { fn services(&self) -> Vec<labrpc::Service> { Vec::new() } }
//! # tester::node! { struct MyNode(Server) without kill, is_leader; }
//! # let start = |_| MyNode(std::sync::Arc::new(Server));
//!
//! tester::test("Test: each fault while a server is away", move |ctx| {
//!     Faults::new(ctx);
//!     let cluster = Cluster::new(ctx, 3, Net::Reliable, start);
//!     Walk::new(ctx).over(&cluster, Crashes::Restart).sweep(200, |scene| {
//!         cluster.disconnect(0);
//!         // Start clients here, on threads of their own.
//!         scene.reach("the others have a leader", ms(1000), || cluster.leader().is_some());
//!         cluster.connect(0);
//!         scene.run(ms(200));
//!     });
//!     // No fault is left, so the test may demand progress here.
//! });
//! ```
//!
//! # The faults
//!
//! | point | faults |
//! |---|---|
//! | a lock, a send, a start | the thread stalls |
//! | a request | it is lost, held or doubled; the call fails but it arrives later; its link fails in one direction; its sender crashes |
//! | a reply | it is lost or held; its request arrives again; its link fails in one direction; its sender crashes |
//! | a save | the server crashes before it, or after it |
//!
//! [`Walk::over`], [`Walk::without`] and [`Walk::sparing`] determine the allowed faults. A crashed
//! server restarts at once, or stays down with [`Crashes::Minority`](super::Crashes::Minority). A
//! fault with a duration gets several runs: it ends after 20 ms, at each later [`Scene::move_on`],
//! and at the end of the workload. None lasts longer than five seconds.
//!
//! # Late copies
//!
//! If [`Class::Repeats`](super::Class::Repeats) is allowed, there is one more run for each RPC
//! method and each step after its first reply. At that step, the method's answered requests of the
//! last five seconds arrive again, before [`Scene::move_on`] returns. The end of the workload is
//! also a step, as is a subsequent restart of the leaders, where allowed. A later write could hide
//! the copies' effect, so [`Walk::sweep_with_readers`] reads the data first.
//!
//! # Write a workload
//!
//! * A fault may keep any step from happening. So the workload must demand no progress, and make
//!   no call there that waits for the servers: give each client a thread.
//! * Each situation has a condition. If the run without faults misses one, the test warns: a correct
//!   design may avoid it. `LAB_SWEEP=scene` makes only this run, and fails instead.
//! * Each run repeats the whole test, and costs about 1 ms for each virtual second of three
//!   servers. Prefer [`Scene::wait_until`] to a long wait, also before and after the workload.
//! * Points inside a test's own code come last. Its first thread never stalls.
//!
//! # The budget
//!
//! Many points share a *site*: the source line of a stall, the method of a message, or the line of
//! a save together with the thread's preceding lock. A sweep first tries each kind of fault at each
//! site in the code under test, both briefly and for longer. The seed chooses the points.
//!
//! It then spends the runs that the test requests. It favours stalls between two locks of a thread,
//! because no other fault has their effect, and messages of clients and other clusters. A fifth of
//! these runs is reserved for pairs of faults. The test prints what it has tried. A number in
//! `LAB_SWEEP` limits the total, so a small one skips some sites.
//!
//! The first run that fails is the failure of the test, and its replay command has its faults in
//! `LAB_EDITS`. With this variable, and in real time, the test makes only one run.

pub(crate) mod injection;
mod injection_points;
pub(super) mod late_copies;
mod order;
pub(crate) mod trial;

use std::cell::RefCell;

use labrt::time::{self, Duration};

pub(crate) use self::injection::Injection;
pub(super) use self::injection_points::{ActiveWorkload, Point, Scope};
pub(super) use self::late_copies::AnsweredRequest;
pub(crate) use self::trial::Trial;
use super::randomized::POLL_INTERVAL;
use super::{Kind, Parties, Walk};
use crate::{Helper, wait_for};

/// How long the shortest faults last. Other messages overtake them, but no timer expires.
const BRIEF_FAULT_DURATION: Duration = Duration::from_millis(20);

/// Faults must end, because a stalled thread may hold a lock that the workload needs.
const MAX_DURATION: Duration = Duration::from_secs(5);

/// How long late copies wait for a restarted leader to win an election.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// Until the first fault, a workload waits this many times as long for a situation. For example, a
/// Raft may restart its election timer with each higher term. A server with a stale log then delays
/// the only possible winner for two seconds in one run of ten.
const FAULT_FREE_WAIT_FACTOR: u32 = 5;

/// How long a step waits for its readers. The workload may have made the service unavailable.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The running workload of [systematic fault injection](Walk::sweep).
#[doc(alias = "workload")]
pub struct Scene<'a> {
    injector: &'a Walk<'a>,
    spawn_readers: &'a dyn Fn() -> Vec<Helper<()>>,
    readers: RefCell<Vec<Helper<()>>>,
}

impl Walk<'_> {
    /// Runs a workload under systematic fault injection, [heals](Self::heal), and returns its
    /// result. If the test passes, the tester reruns it with each kind of fault at each site, and
    /// up to `runs` more times with one or two faults. [The module](self) has an example.
    ///
    /// # Panics
    ///
    /// If the test has had a sweep before.
    pub fn sweep<T>(&self, runs: u64, scene: impl FnOnce(&Scene<'_>) -> T) -> T {
        self.sweep_with_readers(runs, Vec::new, scene)
    }

    /// Like [`sweep`](Self::sweep), but checks the data right after [late copies](self#late-copies).
    ///
    /// `spawn_readers` starts the checking threads. The workload waits up to two seconds for them,
    /// and they must finish within a minute after the faults end.
    ///
    /// # Panics
    ///
    /// If the test has had a sweep before.
    pub fn sweep_with_readers<T>(
        &self,
        runs: u64,
        spawn_readers: impl Fn() -> Vec<Helper<()>>,
        play: impl FnOnce(&Scene<'_>) -> T,
    ) -> T {
        self.faults().begin_workload(self.injection_scope(), runs);
        let scene =
            Scene { injector: self, spawn_readers: &spawn_readers, readers: RefCell::default() };
        let result = play(&scene);
        if self.faults().advance_step("the workload is over") {
            scene.run(POLL_INTERVAL);
            scene.run_readers();
        }
        let leaders = self.restartable_leaders();
        if !leaders.is_empty() && self.faults().add_restart_step() {
            scene.restart_leaders(&leaders);
        }
        self.faults().end_workload();
        self.heal();
        for reader in scene.readers.into_inner() {
            wait_for("the reply to a client, after the last fault", super::CALL_TIMEOUT, || {
                reader.is_finished().then_some(())
            });
            reader.join();
        }
        result
    }
}

impl Scene<'_> {
    /// Lets time pass. Servers that crash meanwhile start again.
    pub fn run(&self, time: Duration) {
        self.injector.run(time);
    }

    /// Lets time pass until a situation holds, but not longer than `limit`. Returns whether it
    /// holds, which it [should](self#write-a-workload) in the run without faults. So until the
    /// first fault, the limit is five times as long.
    #[track_caller]
    pub fn wait_until(
        &self,
        situation: &str,
        limit: Duration,
        holds: impl FnMut() -> bool,
    ) -> bool {
        let is_seen = self.poll_situation(limit, holds);
        if !is_seen {
            self.injector.faults().report_missed_situation(situation);
        }
        is_seen
    }

    /// Begins the next step, as in `move_on("another server leads", leader != old)`. A fault may
    /// end here, and has 10 ms to take effect. Call this whenever a late thread or message would
    /// meet a new state. If the test has seen the situation, a report prints it after "when". The
    /// run without faults [should](self#write-a-workload) have it.
    #[track_caller]
    pub fn move_on(&self, situation: &str, is_seen: bool) {
        if is_seen {
            self.next_step(situation);
        } else {
            self.injector.faults().report_missed_situation(situation);
            self.next_step("the workload moves on");
        }
    }

    /// [Waits](Self::wait_until) for a situation, and [moves on](Self::move_on).
    #[track_caller]
    pub fn reach(&self, situation: &str, limit: Duration, holds: impl FnMut() -> bool) {
        self.move_on(situation, self.poll_situation(limit, holds));
    }

    /// Restarts these leaders and lets them lead again, because a follower would reject the copies
    /// of their clients' requests unread.
    fn restart_leaders(&self, leaders: &[(usize, Parties)]) {
        let faults = self.injector.faults();
        for &(leader, cluster) in leaders {
            faults.inject(Kind::Crash.of(leader), Duration::ZERO);
            faults.inject(
                Kind::Deaf.of(cluster).against(cluster & !Parties::from(leader)),
                ELECTION_TIMEOUT,
            );
        }
        self.run(POLL_INTERVAL);
        self.poll_until(ELECTION_TIMEOUT, || self.injector.restartable_leaders() == leaders);
        self.next_step("each leader has restarted");
    }

    fn poll_situation(&self, limit: Duration, mut holds: impl FnMut() -> bool) -> bool {
        self.poll_until(limit, &mut holds)
            || self.injector.faults().expects_situations()
                && self.poll_until(limit * (FAULT_FREE_WAIT_FACTOR - 1), holds)
    }

    fn poll_until(&self, limit: Duration, mut holds: impl FnMut() -> bool) -> bool {
        let end = time::peek() + limit;
        while !holds() {
            if time::peek() >= end {
                return false;
            }
            self.run(POLL_INTERVAL);
        }
        true
    }

    fn next_step(&self, state: &str) {
        let has_copies = self.injector.faults().advance_step(state);
        self.run(POLL_INTERVAL);
        if has_copies {
            self.run_readers();
        }
    }

    fn run_readers(&self) {
        let readers = (self.spawn_readers)();
        self.poll_until(READ_TIMEOUT, || readers.iter().all(Helper::is_finished));
        self.readers.borrow_mut().extend(readers);
    }
}
