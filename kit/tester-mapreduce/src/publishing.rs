//! Checks that MapReduce workers publish their files atomically.

mod rewrite_detection;

use labrt::thread;
use labrt::time::Duration;
use tester::unstable::Shared;
use tester::{CheckResult, Context};

use crate::short_job::{AttemptHook, Phase, short_job};
use crate::{Actor, Job, Program, Site, Solution, are_watched};
pub(crate) use rewrite_detection::MarkedFiles;

/// How long a late map attempt has the files to itself.
const LATE_WRITER_WINDOW: Duration = Duration::from_secs(2);

/// The largest number of crash points in a job. A worker that writes a log has many.
const MAX_CRASH_POINTS: usize = 40;

/// Checks that a late attempt rewrites no file in place. This needs no interception.
pub fn find_rewrites(test: &Context, solution: Solution) {
    let site = Site::new(test);
    for phase in [Phase::Map, Phase::Reduce] {
        let (folder, plan) = short_job(3, 2, late_attempt(phase, Program::mark_files));
        let mut job = Job::start(solution, &site, folder.path(), plan);
        job.check();
        job.check_marked_outputs();
    }
}

/// Crashes a worker at each file operation in turn: in a first attempt, and in a late one.
pub fn crash_everywhere(test: &Context, solution: Solution) {
    note_interception(test);
    let site = Site::new(test);
    for is_late in [false, true] {
        if (1..=MAX_CRASH_POINTS).all(|point| crash_at(&site, solution, point, is_late)) {
            test.print(&format!("  tried only the first {MAX_CRASH_POINTS} crash points"));
        }
    }
}

/// Marks a test as undecided if this platform cannot inject its faults.
pub fn note_interception(test: &Context) {
    if !are_watched() {
        let line = "  not checked: faults at file operations, which need Linux";
        test.post_run_check(move || CheckResult::Unknown(line.to_owned()));
    }
}

/// Runs and checks a job. Returns whether the worker has reached this crash point.
fn crash_at(site: &Site, solution: Solution, point: usize, is_late: bool) -> bool {
    let (folder, plan) = if is_late {
        let arm = move |worker: &Program| worker.machine.files.crash_at(worker.who, point);
        short_job(2, 2, late_attempt(Phase::Map, arm))
    } else {
        short_job(1, 1, Box::new(|_, _, _| {}))
    };
    let mut job = Job::start_with_file_faults(solution, site, folder.path(), plan);
    if !is_late {
        job.machine.files.crash_at(Actor::Worker(1), point);
    }
    job.check();
    job.machine.files.has_crashed()
}

/// Blocks the first attempt of a phase until the phase is over, and then calls `resume`.
fn late_attempt(late: Phase, resume: impl Fn(&Program) + Send + Sync + 'static) -> AttemptHook {
    let has_begun = Shared::new([false; 2]);
    Box::new(move |worker, phase, _| {
        if has_begun.with(|phases| std::mem::replace(&mut phases[phase as usize], true)) {
            return;
        }
        if phase == late {
            worker.note_fault("was paused by the test until the end of the phase".to_owned());
            while !(worker.machine.is_job_over()
                || late == Phase::Map && has_begun.get()[Phase::Reduce as usize])
            {
                thread::sleep(Duration::from_millis(50));
            }
            resume(worker);
        } else if phase == Phase::Reduce {
            // The other reduce tasks read their files after the late attempt.
            thread::sleep(2 * LATE_WRITER_WINDOW);
        }
    })
}
