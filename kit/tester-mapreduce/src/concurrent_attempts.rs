//! Interleaves the file operations of two workers that run the same MapReduce task.
//!
//! One attempt writes a file and stalls. The other opens its own file, and stalls before it writes.
//! Then the first attempt finishes. If both files are the same, it publishes a truncated one.

use labrt::time::{self, Duration};
use tester::Context;

use crate::file_ops::sleep;
use crate::publishing::note_interception;
use crate::short_job::short_job;
use crate::{Actor, Job, Program, Site, Solution};

/// How many of a worker's files are tried. A worker that reopens a log has many.
const MAX_FILES: usize = 8;

/// The longest stall. It outlasts a task's ten seconds, but the other attempt may need a lock that
/// the stalled one holds.
const MAX_STALL: Duration = Duration::from_secs(20);

/// A point at which a worker can stall. Each file that it writes has one of each kind.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum StallTime {
    BeforeOpen,
    BeforeFirstWrite,
    AfterFirstWrite,
}

/// The stalls of a job. Starting one ends the previous one.
#[derive(Default)]
pub(crate) struct StallSchedule {
    /// The point of each remaining stall, and how many visits of that point to skip first.
    remaining: Vec<(StallTime, usize)>,
    stalled_worker: Option<Actor>,
}

impl StallSchedule {
    fn begins_stall(&mut self, who: Actor, point: StallTime) -> bool {
        let Some((next, skips)) = self.remaining.first_mut() else { return false };
        if *next != point || who == Actor::Coordinator || self.stalled_worker == Some(who) {
            return false;
        }
        if *skips > 0 {
            *skips -= 1;
            return false;
        }
        self.remaining.remove(0);
        self.stalled_worker = Some(who);
        true
    }
}

impl Program {
    /// Stalls the calling thread if the job's schedule says so.
    pub(crate) fn stall_if_scheduled(&self, point: StallTime, file: &str) {
        let schedule = &self.machine.files.stall_schedule;
        if labrt::thread::panicking() || !schedule.with(|it| it.begins_stall(self.who, point)) {
            return;
        }
        let when = match point {
            StallTime::BeforeOpen => "before it opened",
            StallTime::BeforeFirstWrite => "between opening and writing",
            StallTime::AfterFirstWrite => "after it wrote to",
        };
        self.note_fault(format!("was paused by the test {when} {file}"));
        let deadline = time::peek() + MAX_STALL;
        while schedule.with(|it| it.stalled_worker == Some(self.who))
            && !self.machine.is_job_over()
            && time::peek() < deadline
        {
            sleep(Duration::from_millis(100));
        }
    }
}

/// Runs and checks jobs for each pair of files that two workers write.
pub fn overlap_attempts(test: &Context, solution: Solution) {
    use StallTime::{AfterFirstWrite, BeforeFirstWrite, BeforeOpen};

    note_interception(test);
    let site = Site::new(test);
    for first in 0..MAX_FILES {
        for second in 0..MAX_FILES {
            match run_job(&site, solution, &[(AfterFirstWrite, first), (BeforeFirstWrite, second)])
            {
                // The first worker has no more files.
                0 => return,
                // The second worker has no more files.
                1 => break,
                _ => {}
            }
            // A coordinator may accept only the latest attempt, so the attempts swap roles.
            let swapped = [(BeforeOpen, first), (AfterFirstWrite, second), (BeforeFirstWrite, 0)];
            run_job(&site, solution, &swapped);
        }
    }
    test.print(&format!("  tried only the first {MAX_FILES} files"));
}

/// Runs and checks a job with one task in each phase. Returns how many of the stalls happened.
fn run_job(site: &Site, solution: Solution, stalls: &[(StallTime, usize)]) -> usize {
    let (folder, plan) = short_job(1, 2, Box::new(|_, _, _| {}));
    let mut job = Job::start_with_file_faults(solution, site, folder.path(), plan);
    job.machine.files.stall_schedule.with(|schedule| schedule.remaining = stalls.to_vec());
    job.check();
    stalls.len() - job.machine.files.stall_schedule.with(|schedule| schedule.remaining.len())
}
