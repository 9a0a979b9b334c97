//! Checks that the workers of a killed MapReduce job do not change the files of the next one.
//!
//! The killed job has one paused worker in each task of a phase. They resume while the next job is
//! in its last task of that phase. So they write after its other tasks, but before that one, and
//! before any process reads the files. Only the outputs decide, so files may have any names.
//!
//! Only the thread that runs the task is paused. So a worker whose other thread exits the process
//! when the coordinator is gone never resumes, and only the tests with real processes check it.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::sync::Arc;

use labrt::thread;
use labrt::time::{Duration, Instant};
use tester::unstable::Shared;
use tester::{CheckResult, Context};

use crate::checks::JOB_START;
use crate::env::names;
use crate::journal::{Event, now};
use crate::short_job::{AttemptHook, Phase, other_job, short_job};
use crate::{Actor, Job, Site, Solution, WITH_FAULTS, are_watched};

/// The number of tasks in each phase.
const TASKS: usize = 2;

/// The time between the kill and the next job. A job's id may be the time in whole seconds.
const RESTART_DELAY: Duration = Duration::from_secs(2);

/// How long the last task waits before the old workers resume, and again afterwards. The sum is
/// below a task's ten seconds.
const LAST_TASK_PAUSE: Duration = Duration::from_secs(4);

/// Runs and checks a job after a killed one, once for each phase.
pub fn resume_old_workers(test: &Context, solution: Solution) {
    let site = Site::new(test);
    for phase in [Phase::Map, Phase::Reduce] {
        let paused = Arc::new(Shared::new(0));
        let resume = resume_in_last_task(test.clone(), phase, Arc::clone(&paused));
        let (folder, plan) = short_job(TASKS, 1, resume);
        let pause = pause_all_tasks(phase, Arc::clone(&paused));
        let old_plan = other_job(folder.path(), TASKS, TASKS, pause);
        let mut old = Job::start(solution, &site, folder.path(), old_plan);
        let begin = Instant::now();
        while paused.get() < TASKS {
            if old.coordinator.has_ended() {
                // A paused task is unfinished, so this reports the wrong outputs.
                old.check();
            }
            old.poll_once(begin, WITH_FAULTS, "the job", JOB_START);
        }
        old.coordinator.crash("before the next job");
        if !are_watched() && has_file_lock(folder.path()) {
            let line = "  not checked: only on Linux can the tests release a process's file locks";
            return test.post_run_check(move || CheckResult::Unknown(line.to_owned()));
        }
        test.explain("the test killed a job, and started the next one in its folder");
        thread::sleep(RESTART_DELAY);
        let mut job = Job::start(solution, &site, folder.path(), plan);
        old.machine.next_job.with(|next| *next = Some(Arc::clone(&job.machine)));
        let fault = Event::Fault("was still paused in its task".to_owned());
        job.machine.journal.with(|journal| journal.add(Actor::EarlierJob, fault));
        job.check();
        for worker in &old.workers {
            worker.crash("after the next job");
        }
    }
}

/// Counts each attempt of a phase in `paused`, and blocks it until the count is reset.
fn pause_all_tasks(chosen: Phase, paused: Arc<Shared<usize>>) -> AttemptHook {
    Box::new(move |_, phase, _| {
        if phase == chosen {
            paused.with(|count| *count += 1);
            while paused.get() > 0 {
                thread::sleep(Duration::from_millis(50));
            }
        }
    })
}

/// Delays the last task of a phase, and resets `paused` in the middle of the delay.
fn resume_in_last_task(test: Context, chosen: Phase, paused: Arc<Shared<usize>>) -> AttemptHook {
    let attempts = Shared::new(0);
    Box::new(move |worker, phase, _| {
        if phase != chosen {
            return;
        }
        let is_last = attempts.with(|count| {
            *count += 1;
            *count == TASKS
        });
        if is_last {
            worker.note_fault("was paused by the test in its task".to_owned());
            thread::sleep(LAST_TASK_PAUSE);
            paused.with(|count| *count = 0);
            let who = worker.who;
            test.explain(format!(
                "at {:.3}, it had paused {who}, and let the old workers go on",
                now()
            ));
            thread::sleep(LAST_TASK_PAUSE);
        }
    })
}

/// Returns whether a process has locked the folder, or a file in it.
fn has_file_lock(folder: &Path) -> bool {
    let paths = names(folder).into_iter().map(|name| folder.join(name)).chain([folder.to_owned()]);
    let mut files = paths.filter_map(|path| File::open(path).ok());
    files.any(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}
