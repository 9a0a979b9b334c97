//! The seven tests of the course, with real processes.
//!
//! Source: `src/main/test-mr.sh` of 2020 to 2025 and `src/mr/mr_test.go` of
//! 2026 of MIT's 6.824 and 6.5840. These are the differences, with their reasons:
//!
//! 1. The inputs are generated, so that nothing must be downloaded. They have the
//!    names and the total size of the course's eight books.
//! 2. The number of workers is the same as in 2026. Only the test `early_exit`
//!    has three workers, as in the script.
//! 3. The check of map parallelism is the same as in the script: a worker must have
//!    seen that two maps run at the same time. The Go test of 2026 does not check how
//!    many maps run at the same time.
//! 4. Workers start as soon as the socket exists. In the course they start one
//!    second later.
//!
//! These checks are stricter than those of the course:
//!
//! 1. All ten outputs must exist, and no other file may match `mr-out*`. For
//!    example, a test fails if there is a file `mr-out-tmp-77`.
//! 2. Every test reads the outputs when the coordinator has ended, and again when
//!    the last worker has ended. Both times the outputs must be the same. The
//!    script reads some outputs only some time after the coordinator has ended.
//! 3. All programs must exit with status 0, except for the workers of the crash
//!    test. If a program fails, the test first prints the program's status and
//!    last lines.
//! 4. The socket must be removed.
//! 5. The output of the test `early_exit` must have eight lines.

use tester::{ensure, ensure_eq, fail};

use crate::outputs::{assert_same, assert_unchanged};
use crate::processes::{LONG, Place, Process};

#[test]
fn wc_MR() {
    tester::test_in_real_time("Test (MR): wc", |context| {
        let place = Place::with_books().recorded_for(context);
        let output = place.run("wc", 3);
        assert_same(&output, &place.reference("wc"));
    });
}

#[test]
fn indexer_MR() {
    tester::test_in_real_time("Test (MR): indexer", |context| {
        let place = Place::with_books().recorded_for(context);
        let output = place.run("indexer", 2);
        assert_same(&output, &place.reference("indexer"));
    });
}

#[test]
fn map_parallel_MR() {
    tester::test_mostly_waiting("Test (MR): map parallelism", |context| {
        let place = Place::with_books().recorded_for(context);
        let output = place.run("mtiming", 2);
        let times = output.iter().filter(|line| line.starts_with("times-")).count();
        ensure_eq!(
            times,
            2,
            WrongResult { timed: true },
            "exactly two workers run maps: {output:?}"
        );
        let two = |line: &&String| line.starts_with("parallel-") && line.contains(" 2");
        ensure!(
            output.iter().any(|line| two(&line)),
            Violation { found: output, timed: true },
            "no two maps ran in parallel: {output:?}"
        );
    });
}

#[test]
fn reduce_parallel_MR() {
    tester::test_mostly_waiting("Test (MR): reduce parallelism", |context| {
        let place = Place::with_books().recorded_for(context);
        let output = place.run("rtiming", 2);
        let two = |line: &&String| matches!(line.as_bytes(), [b'a'..=b'z', b' ', b'2']);
        let count = output.iter().filter(two).count();
        ensure!(
            count >= 2,
            Violation { expected: 2, found: count, timed: true },
            "too few reduces ran in parallel: {output:?}"
        );
    });
}

#[test]
fn job_count_MR() {
    tester::test_mostly_waiting("Test (MR): job count", |context| {
        let place = Place::with_books().recorded_for(context);
        ensure_eq!(
            place.run("jobcount", 4),
            ["a 8"],
            WrongResult { timed: true },
            "one call of Map per input"
        );
    });
}

/// Checks that the outputs are final when the first process ends, which may be the
/// coordinator or a worker.
#[test]
fn early_exit_MR() {
    tester::test_mostly_waiting("Test (MR): early exit", |context| {
        let place = Place::with_books().recorded_for(context);
        let mut coordinator = place.coordinator();
        let mut workers: Vec<Process> = (0..3).map(|_| place.worker("early_exit")).collect();
        coordinator.wait_until("the end of the job", || workers.iter_mut().any(Process::has_ended));
        let initial = place.read_output();
        let ended = coordinator.end_with(&mut workers);
        let job = place.judge(ended, workers, |worker| worker.assert_success("mrworker"));
        let initial = initial.unwrap_or_else(|error| {
            fail!(WrongResult { found: error }, "a process ended before the job was done: {error}")
        });
        assert_unchanged(&initial, &job.output, "the first process");
        ensure_eq!(job.output.len(), 8, WrongResult, "the number of lines");
    });
}

#[test]
fn crash_worker_MR() {
    tester::test_mostly_waiting("Test (MR): crash", |context| {
        let place = Place::with_books().recorded_for(context);
        let output = place.keep_running("crash", 3, LONG, |_| {});
        assert_same(&output, &place.reference("nocrash"));
    });
}
