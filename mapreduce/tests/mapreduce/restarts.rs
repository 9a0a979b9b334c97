//! Tests of jobs that start in the folder of a killed job whose workers still run.
//! The output of each job must depend only on its own inputs.
//!
//! At random moments, the tests kill coordinators, and kill or stop workers.
//! `LAB_RUNS=50 cargo test -p mapreduce restarts` repeats the tests 50 times.
//!
//! The course does not test this. But users do start a killed job again. If the new
//! job accepted the work of an old worker, the output would be wrong, and no
//! program would report an error.

use labrt::thread;
use labrt::time::{Duration, Instant};
use tester::{Context, ensure, fail};

use crate::outputs::{assert_same, assert_unchanged, remove_outputs};
use crate::processes::{ALONE, Ended, LIMIT, Place, Process, count_running};

/// An application whose calls take 0.3 s each. Its outputs contain the names of all
/// inputs, so jobs with different inputs have different outputs.
pub(crate) const APP: &str = "straggler";

/// The number of inputs of a job, which is also the number of its keys.
pub(crate) const TASKS: usize = 4;

/// What happens to the workers of the job that is killed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OldWorkers {
    /// The workers continue.
    Alive,
    /// The workers are stopped before the job is killed, and continue while the
    /// next job runs.
    Stopped,
    /// The workers are stopped before the job is killed, and continue when the next
    /// job has ended.
    StoppedForLong,
}

impl OldWorkers {
    /// Describes what the workers did, for the failure report.
    fn story(self) -> &'static str {
        match self {
            OldWorkers::Alive => "the workers of a killed job continued during the next job",
            OldWorkers::Stopped => {
                "the workers of a killed job were stopped, and continued during the next job"
            }
            OldWorkers::StoppedForLong => {
                "that passed; in a second round, they continued only after the next job"
            }
        }
    }
}

/// Sleeps for a random time below `milliseconds`.
fn pause(milliseconds: u64) {
    thread::sleep(Duration::from_millis(labrt::rng().below(milliseconds)));
}

/// Stops a process, or lets it continue.
#[cfg(unix)]
fn set_stopped(process: &Process, is_stopped: bool) {
    let signal = if is_stopped { libc::SIGSTOP } else { libc::SIGCONT };
    let id =
        libc::pid_t::try_from(process.id()).expect("the system's process ids fit into `pid_t`");
    // SAFETY: the call touches no memory, and the process is our child.
    unsafe { libc::kill(id, signal) };
}

fn wake(workers: &[Process]) {
    for worker in workers {
        set_stopped(worker, false);
    }
}

/// Returns whether a coordinator accepts connections.
#[cfg(unix)]
fn accepts(place: &Place) -> bool {
    std::os::unix::net::UnixStream::connect(place.socket()).is_ok()
}

#[cfg(windows)]
fn accepts(_: &Place) -> bool {
    unreachable!("no program starts on Windows")
}

#[cfg(windows)]
fn set_stopped(_: &Process, _: bool) {
    unreachable!("no program starts on Windows")
}

/// Starts a coordinator, and waits until it accepts connections.
pub(crate) fn coordinator(place: &Place, inputs: &[String]) -> Process {
    let mut command = place.coordinator_command(&[], inputs);
    let mut coordinator = place.start("mrcoordinator", &mut command);
    // It is not enough to check that the socket's file exists, because the file may be
    // from the previous coordinator.
    coordinator.wait_until("the coordinator's socket", || accepts(place));
    coordinator
}

/// Returns the expected outputs of a job.
pub(crate) fn expected(inputs: &[String]) -> Vec<String> {
    (0..TASKS).map(|key| format!("{key} {}", inputs.join(" "))).collect()
}

/// Kills a job. Then starts another job with other inputs, at the same socket and
/// in the same folder, and checks the output of the second job. Returns how the
/// workers of the first job ended.
pub(crate) fn next_job_is_right(context: &Context, old_workers: OldWorkers) -> Vec<Ended> {
    context.explain(old_workers.story());
    let place = Place::new(2 * TASKS, 800).reported_to(context);
    let (old, new) = place.inputs.split_at(TASKS);
    let mut first = coordinator(&place, old);
    let mut workers: Vec<Process> = (0..3).map(|_| place.worker(APP)).collect();
    // Kill the job at a random moment: some runs reach the reduce phase, and some
    // reach the end of the job.
    pause(1600);
    if labrt::rng().chance(1, 3) {
        workers[0].kill();
    }
    if !matches!(old_workers, OldWorkers::Alive) {
        workers.iter().for_each(|worker| set_stopped(worker, true));
        pause(50);
    }
    first.kill();
    // Wait, because the socket is free only when the process has ended.
    let _ = first.end_within(LIMIT);
    pause(300);
    if labrt::rng().chance(1, 2) {
        remove_outputs(&place.job());
    }
    let mut second = coordinator(&place, new);
    let mut mine: Vec<Process> = (0..2).map(|_| place.worker(APP)).collect();
    pause(1000);
    if let OldWorkers::Stopped = old_workers {
        wake(&workers);
    }
    let begin = Instant::now();
    while !second.ends_within(Duration::from_millis(50)) && begin.elapsed() < LIMIT {
        // An old worker may legally do the tasks of the new job.
        let running = count_running(&mut mine) + count_running(&mut workers);
        if running == 0 && !second.ends_within(ALONE) && place.read_output() != Ok(expected(new)) {
            for worker in mine {
                worker.end_within(LIMIT).assert_success("mrworker");
            }
            fail!(
                NoProgress { waiting: "the second job" },
                "all workers have exited; {ALONE:?} later, the next job has not ended, and its \
                 outputs are missing or wrong"
            );
        }
    }
    let has_ended = second.has_ended();
    let output = place.read_output();
    wake(&workers);
    let end = |workers: Vec<Process>| -> Vec<Ended> {
        workers.into_iter().map(|worker| worker.end_within(LIMIT)).collect()
    };
    let old_ones = end(workers);
    end(mine);
    ensure!(
        has_ended,
        NoProgress { waiting: "the second job" },
        "the test killed a job and started the next one, which has not ended within {LIMIT:?}"
    );
    second.end_within(LIMIT).assert_success("mrcoordinator");
    let output = output.unwrap_or_else(|error| {
        fail!(WrongResult { found: error }, "when the next coordinator ended: {error}")
    });
    assert_same(&output, &expected(new));
    assert_unchanged(&output, &place.output(), "the next coordinator");
    old_ones
}

#[test]
fn old_workers_do_not_affect_the_next_job_X() {
    tester::test_mostly_waiting("Test (X): old workers do not affect the next job", |ctx| {
        ctx.checks_rules("mapreduce:9,12");
        next_job_is_right(ctx, OldWorkers::Alive);
    });
}

#[test]
fn stopped_workers_do_not_affect_the_next_job_X() {
    tester::test_mostly_waiting("Test (X): stopped workers do not affect the next job", |ctx| {
        ctx.checks_rules("mapreduce:9,12");
        next_job_is_right(ctx, OldWorkers::Stopped);
        next_job_is_right(ctx, OldWorkers::StoppedForLong);
    });
}
