//! Stalls the coordinator at one call site, and makes calls meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::Location;
use std::sync::Arc;

use labrt::stall::{self, Stop};
use labrt::time::{self, Duration};
use labrt::{channel, thread};
use tester::programs::Shared;

use crate::Job;
use crate::connection::{Call, Host};
use crate::program::is_under_test;

/// A report gets duplicates if a stall begins within this time.
const WINDOW: Duration = Duration::from_millis(200);

/// The largest number of stalls in a row. With more, the job would miss its time limit.
const STALLS: usize = 8;

/// A preemption point in the coordinator.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Point {
    site: &'static Location<'static>,
    is_unlock: bool,
    /// Whether the thread has been here since it last waited. All locks may be in one helper.
    is_repeated: bool,
}

/// The stalls of one job.
pub(crate) struct Stalls {
    target: Option<Point>,
    length: Duration,
    /// Whether each report allows stalls for a moment.
    follows_reports: bool,
    state: Shared<State>,
}

#[derive(Default)]
struct State {
    /// The points that a stall could have hit, in the order of the run.
    reached: Vec<Point>,
    /// The points of each thread since it last waited.
    passed: BTreeMap<u32, BTreeSet<Point>>,
    /// Stalls are allowed before this time, and up to this total.
    until: Duration,
    most: usize,
    count: usize,
    /// The reports that have no duplicates yet, and their times.
    reports: Vec<(Duration, Host, Call)>,
}

impl Stalls {
    /// Without a target, the job only collects points.
    pub(super) fn new(target: Option<Point>, length: Duration, follows_reports: bool) -> Arc<Self> {
        Arc::new(Stalls { target, length, follows_reports, state: Shared::default() })
    }

    pub(super) fn count(&self) -> usize {
        self.state.with(|state| state.count)
    }

    pub(super) fn allow_until(&self, until: Duration) {
        self.state.with(|state| {
            state.until = until;
            state.most = state.count + STALLS;
        });
    }

    pub(crate) fn note_report(&self, host: Host, call: Call) {
        self.state.with(|state| state.reports.push((time::peek(), host, call)));
        if self.follows_reports {
            self.allow_until(time::peek() + WINDOW);
        }
    }

    /// Starts to stall the coordinator of a job.
    pub(super) fn inject(self: &Arc<Self>, job: &Job<'_>) {
        job.machine.stalls.with(|slot| *slot = Some(Arc::clone(self)));
        let (sender, stalled) = channel::unbounded();
        let stalls = Arc::clone(self);
        stall::set_after_unlocks(true);
        stall::set(Some(Arc::new(move |stop| {
            if stop.server.is_none() || !stalls.state.with(|state| state.hits(stop, stalls.target))
            {
                return Duration::ZERO;
            }
            let _ = sender.try_send(());
            stalls.length
        })));
        let stalls = Arc::clone(self);
        let ask_done = job.ask_done.clone();
        thread::go("stalls", move || {
            while stalled.recv().is_ok() {
                stalls.duplicate_reports();
                for delay in [Duration::ZERO, stalls.length / 2] {
                    let ask_done = ask_done.clone();
                    thread::go_after(delay, "stalls", move || _ = ask_done.try_send(()));
                }
            }
        });
    }

    /// Delivers the latest reports again, during the stall and after it.
    fn duplicate_reports(&self) {
        for (at, host, call) in self.state.with(|state| std::mem::take(&mut state.reports)) {
            if time::peek() < at + WINDOW {
                host.deliver_after(Duration::ZERO, call.clone());
                host.deliver_after(2 * self.length, call);
            }
        }
    }

    /// Ends the stalls, and returns the points that the job has reached.
    pub(super) fn finish(&self) -> Vec<Point> {
        stall::set(None);
        self.state.with(std::mem::take).reached
    }
}

impl State {
    fn hits(&mut self, stop: &Stop, target: Option<Point>) -> bool {
        if time::peek() >= self.until || self.count == self.most {
            return false;
        }
        let passed = self.passed.entry(stop.thread).or_default();
        if stop.has_waited {
            passed.clear();
        }
        if !is_under_test(stop.site.file()) {
            return false;
        }
        let mut point = Point { site: stop.site, is_unlock: stop.is_unlock, is_repeated: false };
        point.is_repeated = !passed.insert(point);
        if !self.reached.contains(&point) {
            self.reached.push(point);
        }
        self.count += usize::from(target == Some(point));
        target == Some(point)
    }
}
