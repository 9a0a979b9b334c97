//! Stalls the MapReduce coordinator at one call site, and calls it concurrently during the stall.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::time::{self, Duration};
use labrt::{channel, thread};
use tester::unstable::Shared;

use super::TASK_TIMEOUT;
use crate::Job;
use crate::connection::{Call, CoordinatorLink};
use crate::process::is_under_test;

/// A task report is duplicated if a stall begins within this time after it.
const DUPLICATE_WINDOW: Duration = Duration::from_millis(200);

/// The largest number of stalls in a row. With more, the job would miss its time limit.
const MAX_STALLS: usize = 8;

/// A long stall is tried at this many repeated visits of one call site.
const MAX_REPEATS: u8 = 5;

/// A preemption point in the coordinator.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StallTime {
    site: &'static Location<'static>,
    is_unlock: bool,
    /// How often the thread has been here since it last blocked. One helper may take all locks.
    repeats: u8,
}

pub(crate) struct StallInjector {
    target: Option<StallTime>,
    duration: Duration,
    /// Whether each task report briefly enables stalls.
    armed_by_reports: bool,
    /// All visits of a call site with at least this many repeats are the same point.
    max_repeats: u8,
    state: Shared<State>,
}

#[derive(Default)]
struct State {
    /// The points that a stall could have hit, in the order of the run.
    reached_points: Vec<StallTime>,
    /// How often each thread has visited each call site since it last blocked.
    visits: BTreeMap<u32, BTreeMap<StallTime, u8>>,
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
        // After a short stall, the thread is in time to stall at its next visit too.
        let max_repeats = if duration < TASK_TIMEOUT { 1 } else { MAX_REPEATS };
        let state = Shared::default();
        Arc::new(StallInjector { target, duration, armed_by_reports, max_repeats, state })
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
                || !stalls.state.with(|state| state.should_stall(stop, &stalls))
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
    fn should_stall(&mut self, stop: &StallPoint, stalls: &StallInjector) -> bool {
        if time::peek() >= self.allowed_until || self.count == self.max_count {
            return false;
        }
        let visits = self.visits.entry(stop.thread).or_default();
        if stop.has_waited {
            visits.clear();
        }
        if !is_under_test(stop.site.file()) {
            return false;
        }
        let mut point = StallTime { site: stop.site, is_unlock: stop.is_unlock, repeats: 0 };
        let count = visits.entry(point).or_default();
        point.repeats = *count;
        *count = stalls.max_repeats.min(*count + 1);
        if !self.reached_points.contains(&point) {
            self.reached_points.push(point);
        }
        self.count += usize::from(stalls.target == Some(point));
        stalls.target == Some(point)
    }
}
