//! Stalls the MapReduce coordinator at one call site, and calls it concurrently during the stall.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::Location;
use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::time::{self, Duration};
use labrt::{channel, thread};
use tester::unstable::Shared;

use crate::Job;
use crate::connection::{Call, CoordinatorLink};
use crate::process::is_under_test;

/// A task report is duplicated if a stall begins within this time after it.
const DUPLICATE_WINDOW: Duration = Duration::from_millis(200);

/// The largest number of stalls in a row. With more, the job would miss its time limit.
const MAX_STALLS: usize = 8;

/// A preemption point in the coordinator.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StallTime {
    site: &'static Location<'static>,
    is_unlock: bool,
    /// Whether the thread has been here since it last blocked. One helper may take all locks.
    is_repeated: bool,
}

pub(crate) struct StallInjector {
    target: Option<StallTime>,
    duration: Duration,
    /// Whether each task report briefly enables stalls.
    armed_by_reports: bool,
    state: Shared<State>,
}

#[derive(Default)]
struct State {
    /// The points that a stall could have hit, in the order of the run.
    reached_points: Vec<StallTime>,
    /// The points that each thread has visited since it last blocked.
    visited_points: BTreeMap<u32, BTreeSet<StallTime>>,
    /// Stalls are allowed before this time, and up to this total.
    allowed_until: Duration,
    max_count: usize,
    count: usize,
    /// The task reports that have not been duplicated yet, with their send times.
    reports: Vec<(Duration, CoordinatorLink, Call)>,
}

impl StallInjector {
    /// Without a target, the job only collects points.
    pub(super) fn new(
        target: Option<StallTime>,
        duration: Duration,
        armed_by_reports: bool,
    ) -> Arc<Self> {
        Arc::new(StallInjector { target, duration, armed_by_reports, state: Shared::default() })
    }

    pub(super) fn count(&self) -> usize {
        self.state.with(|state| state.count)
    }

    pub(super) fn allow_until(&self, allowed_until: Duration) {
        self.state.with(|state| {
            state.allowed_until = allowed_until;
            state.max_count = state.count + MAX_STALLS;
        });
    }

    pub(crate) fn record_report(&self, link: CoordinatorLink, call: Call) {
        self.state.with(|state| state.reports.push((time::peek(), link, call)));
        if self.armed_by_reports {
            self.allow_until(time::peek() + DUPLICATE_WINDOW);
        }
    }

    /// Starts to stall the coordinator of a job.
    pub(super) fn inject(self: &Arc<Self>, job: &Job<'_>) {
        job.machine.stalls.with(|slot| *slot = Some(Arc::clone(self)));
        let (sender, stalled) = channel::unbounded();
        let stalls = Arc::clone(self);
        stall::set_after_unlocks(true);
        stall::set(Some(Arc::new(move |stop| {
            if stop.server.is_none()
                || !stalls.state.with(|state| state.should_stall(stop, stalls.target))
            {
                return Duration::ZERO;
            }
            let _ = sender.try_send(());
            stalls.duration
        })));
        let stalls = Arc::clone(self);
        let poll_done = job.poll_done.clone();
        thread::go("stalls", move || {
            while stalled.recv().is_ok() {
                stalls.duplicate_reports();
                for delay in [Duration::ZERO, stalls.duration / 2] {
                    let poll_done = poll_done.clone();
                    thread::go_after(delay, "stalls", move || _ = poll_done.try_send(()));
                }
            }
        });
    }

    /// Delivers the latest reports again, during the stall and after it.
    fn duplicate_reports(&self) {
        for (at, link, call) in self.state.with(|state| std::mem::take(&mut state.reports)) {
            if time::peek() < at + DUPLICATE_WINDOW {
                link.deliver_after(Duration::ZERO, call.clone());
                link.deliver_after(2 * self.duration, call);
            }
        }
    }

    /// Ends the stalls, and returns the points that the job has reached.
    pub(super) fn finish(&self) -> Vec<StallTime> {
        stall::set(None);
        self.state.with(std::mem::take).reached_points
    }
}

impl State {
    fn should_stall(&mut self, stop: &StallPoint, target: Option<StallTime>) -> bool {
        if time::peek() >= self.allowed_until || self.count == self.max_count {
            return false;
        }
        let visited_points = self.visited_points.entry(stop.thread).or_default();
        if stop.has_waited {
            visited_points.clear();
        }
        if !is_under_test(stop.site.file()) {
            return false;
        }
        let mut point =
            StallTime { site: stop.site, is_unlock: stop.is_unlock, is_repeated: false };
        point.is_repeated = !visited_points.insert(point);
        if !self.reached_points.contains(&point) {
            self.reached_points.push(point);
        }
        self.count += usize::from(target == Some(point));
        target == Some(point)
    }
}
