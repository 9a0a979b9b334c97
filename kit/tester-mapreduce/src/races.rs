//! Finds races in the MapReduce coordinator by stalling its threads at each call site in turn.
//!
//! A short job with late tasks runs once for each call site at which the coordinator locks,
//! unlocks, uses an atomic, sends or starts a thread. While a thread stalls there, the late attempt
//! reports, duplicates of reports arrive, and `done` is called.

mod stalls;

use std::collections::BTreeSet;
use std::sync::Arc;

use labrt::thread;
use labrt::time::{self, Duration};
use tester::unstable::Shared;
use tester::{Context, finding};

use crate::short_job::{Phase, short_job};
use crate::{Check, Job, Plan, Program, Site, Solution, WITH_FAULTS};
pub(crate) use stalls::StallInjector;

/// A timer that began with the task fires just after this time.
const BEFORE_TASK_TIMEOUT: Duration = Duration::from_millis(9_995);

/// A ticker that runs after this time finds that the task has expired.
const TASK_TIMEOUT: Duration = Duration::from_secs(10);

/// How often a late attempt checks for the event that it races with.
const POLL_INTERVAL: Duration = Duration::from_millis(4);

/// A late attempt ends after this time, even if no thread has stalled.
const MAX_HANG_TIME: Duration = Duration::from_secs(16);

/// For how long after the start the requests for tasks can be stalled.
const STARTUP_WINDOW: Duration = Duration::from_millis(500);

/// The age of a task from which a stall may begin that lasts across its time limit.
const LONG_STALL_START: Duration = Duration::from_millis(5_500);

/// The event that the report of each phase's first task races with.
#[derive(Clone, Copy, PartialEq)]
pub enum Rival {
    /// The task ends at the first stall after ten seconds. The other worker has two long tasks, so
    /// a job that counts a task twice goes on too early.
    Timer,
    /// The same, but it is the last task, and the stall is so long that the phase ends meanwhile.
    EndOfPhase,
    /// The task ends together with its second attempt. All attempts of the other task end later.
    OtherCalls,
}

/// Runs and checks a job for each call site.
pub fn stall_everywhere(test: &Context, solution: Solution, rival: Rival) {
    let site = Site::new(test);
    let (tasks, workers, length) = match rival {
        Rival::Timer => (3, 2, Duration::from_millis(20)),
        Rival::EndOfPhase => (2, 2, Duration::from_millis(1500)),
        Rival::OtherCalls => (2, 4, Duration::from_millis(20)),
    };
    try_each_stall_point((None, BEFORE_TASK_TIMEOUT), |(target, hang_time)| {
        let stalls = StallInjector::new(target, length, rival == Rival::OtherCalls);
        let ended_early = Arc::new(Shared::new(false));
        let timing = AttemptTiming {
            rival,
            hang_time,
            ended_early: Arc::clone(&ended_early),
            stalls: Arc::clone(&stalls),
            attempts: Shared::default(),
        };
        let (folder, plan) = short_job(
            tasks,
            workers,
            Box::new(move |worker, phase, task| timing.delay_attempt(worker, phase, task)),
        );
        let mut job = Job::start(solution, &site, folder.path(), plan);
        stalls.inject(&job);
        job.check();
        let mut targets = Vec::new();
        if ended_early.get() && hang_time == BEFORE_TASK_TIMEOUT {
            targets.push((target, TASK_TIMEOUT));
        }
        targets.extend(stalls.finish().into_iter().map(|point| (Some(point), BEFORE_TASK_TIMEOUT)));
        targets
    });
}

/// Runs a job for each call site that the first requests for tasks reach. They arrive together,
/// and no two may get the same task.
pub fn stall_first_requests(test: &Context, solution: Solution) {
    let site = Site::new(test);
    try_each_stall_point(None, |target| {
        let stalls = StallInjector::new(target, Duration::from_millis(20), false);
        let deadline = time::peek() + STARTUP_WINDOW;
        stalls.allow_until(deadline);
        let begun = Arc::new(Shared::new(Vec::new()));
        let recorded = Arc::clone(&begun);
        let hook = move |_: &Program, _, task: &str| {
            // No task ends before the deadline, so there is no reason for a backup task.
            if let Some(rest) = deadline.checked_sub(time::peek()) {
                recorded.with(|tasks| tasks.push(task.to_owned()));
                thread::sleep(rest);
            }
        };
        let (folder, plan) = short_job(3, 3, Box::new(hook));
        let mut job = Job::start(solution, &site, folder.path(), plan);
        stalls.inject(&job);
        job.check();
        let found = begun.get();
        if BTreeSet::from_iter(&found).len() < found.len() {
            let message =
                format!("two workers got one task at once: the first tasks were {found:?}");
            job.fail(Check::Repeats, finding!(WrongResult { found }), message);
        }
        stalls.finish().into_iter().map(Some).collect()
    });
}

/// Runs a job for each call site that the coordinator reaches while the last task of a phase hangs.
/// The stall there lasts until well after the task's time limit, so a timer fires in the middle of
/// a handler.
pub fn stall_across_timeout(test: &Context, solution: Solution) {
    let site = Site::new(test);
    // A stalled report may block the requests for tasks, so one series of jobs has no such report.
    for other_task_time in [Duration::ZERO, LONG_STALL_START + POLL_INTERVAL] {
        try_each_stall_point(None, |target| {
            let stalls = StallInjector::new(target, TASK_TIMEOUT, false);
            let injector = Arc::clone(&stalls);
            let attempt_counts = Shared::new([0; 2]);
            let hook = move |worker: &Program, phase, _: &str| {
                let number = attempt_counts.with(|counts| {
                    counts[phase as usize] += 1;
                    counts[phase as usize]
                });
                if number == 1 {
                    let deadline = time::peek() + BEFORE_TASK_TIMEOUT;
                    worker.note_fault("was paused by the test in its task".to_owned());
                    thread::sleep(LONG_STALL_START);
                    injector.allow_until(deadline);
                    // If this worker came back during a later stall, it would hide the race by
                    // taking the task that has expired.
                    thread::sleep(4 * TASK_TIMEOUT);
                } else if number == 2 {
                    thread::sleep(other_task_time);
                } else {
                    // If the next phase has begun too early, it meets this attempt.
                    thread::sleep(Duration::from_secs(2));
                }
            };
            let (folder, plan) = short_job(2, 3, Box::new(hook));
            let plan = Plan { has_long_stalls: true, ..plan };
            let mut job = Job::start(solution, &site, folder.path(), plan);
            stalls.inject(&job);
            // The limit only ends a job that hangs.
            job.check_after(|| true, 10 * WITH_FAULTS);
            stalls.finish().into_iter().map(Some).collect()
        });
    }
}

/// Runs a job without a stall, and then one for each target that any job has reached.
fn try_each_stall_point<T: Copy + PartialEq>(no_stall: T, run: impl Fn(T) -> Vec<T>) {
    let mut targets = vec![no_stall];
    let mut tried = 0;
    while let Some(&target) = targets.get(tried) {
        for reached in run(target) {
            if !targets.contains(&reached) {
                targets.push(reached);
            }
        }
        tried += 1;
    }
}

/// Decides when the attempts of a job end.
struct AttemptTiming {
    rival: Rival,
    /// How long a late attempt hangs before a stall can end it.
    hang_time: Duration,
    /// Whether a stall has ended such an attempt when the task may not have expired yet.
    ended_early: Arc<Shared<bool>>,
    stalls: Arc<StallInjector>,
    /// For each phase, the task and the start time of each attempt.
    attempts: Shared<[Vec<(String, Duration)>; 2]>,
}

impl AttemptTiming {
    fn attempt_count(&self, phase: Phase, task: &str) -> usize {
        self.attempts.with(|all| all[phase as usize].iter().filter(|it| it.0 == task).count())
    }

    fn delay_attempt(&self, worker: &Program, phase: Phase, task: &str) {
        let (first_task, begin) = self.attempts.with(|all| {
            all[phase as usize].push((task.to_owned(), time::peek()));
            all[phase as usize][0].clone()
        });
        match (self.rival, task == first_task, self.attempt_count(phase, task)) {
            (_, true, 1) => {
                worker.note_fault("was paused by the test in its task for ten seconds".to_owned());
                thread::sleep(self.hang_time);
                self.wait_for_race(phase, task, begin + MAX_HANG_TIME);
                if time::peek() < begin + TASK_TIMEOUT + POLL_INTERVAL
                    && self.attempt_count(phase, task) == 1
                {
                    self.ended_early.with(|ended_early| *ended_early = true);
                }
            }
            (Rival::Timer, false, 1) => thread::sleep(Duration::from_secs(9)),
            (Rival::OtherCalls, false, _) => {
                thread::sleep((begin + Duration::from_secs(14)).saturating_sub(time::peek()));
            }
            _ => {}
        }
    }

    /// Waits for a second attempt of the task. In a race with a timer, a stall ends the wait too.
    fn wait_for_race(&self, phase: Phase, task: &str, deadline: Duration) {
        let is_timer = self.rival != Rival::OtherCalls;
        let stalls = self.stalls.count();
        if is_timer {
            self.stalls.allow_until(deadline);
        }
        while time::peek() < deadline && self.attempt_count(phase, task) == 1 {
            if is_timer && self.stalls.count() > stalls {
                return;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}
