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
//! Where the years differ in a limit or in the files that count, the tests take the lenient form.
//! They add only these checks, which code that follows the handout cannot fail:
//!
//! 1. No worker fails before the job is done, except in the crash test. After the job, its exit
//!    status does not matter.
//! 2. The outputs do not change after the coordinator has ended.
//! 3. The output of the test `early_exit` has eight lines.
//! 4. A job that creates no file for 45 seconds fails before its limit of three minutes.

use tester::unstable::programs::warn_of_twin;
use tester::{Finding, fail, finding};

use crate::outputs::{assert_same, assert_unchanged};
use crate::processes::{JOB_LIMIT, LIMIT, Place, Process};

/// What is wrong with the lines of an output, if anything. The simulated tests share these checks.
pub(crate) type Verdict = Option<(Finding, String)>;

pub(crate) fn has_parallel_maps(output: &[String]) -> Verdict {
    let workers = output.iter().filter(|line| line.starts_with("times-")).count();
    if workers != 2 {
        let finding =
            finding!(WrongResult { expected: 2, found: workers, timed: true, checks_timing: true });
        return Some((
            finding,
            format!("two workers must run maps, but {workers} did: {output:?}"),
        ));
    }
    let has_two = output.iter().any(|line| line.starts_with("parallel-") && line.contains(" 2"));
    let finding = finding!(Violation { found: output, timed: true, checks_timing: true });
    let expected = "a line `parallel-ID` must have a 2, the number of workers that were in Map";
    (!has_two).then(|| (finding, format!("no two maps ran in parallel: {expected}: {output:?}")))
}

pub(crate) fn has_parallel_reduces(output: &[String]) -> Verdict {
    let two = |line: &&String| matches!(line.as_bytes(), [b'a'..=b'z', b' ', b'2']);
    let count = output.iter().filter(two).count();
    let finding =
        finding!(Violation { expected: 2, found: count, timed: true, checks_timing: true });
    (count < 2).then(|| {
        let message = format!(
            "too few reduces ran in parallel: expected at least 2 keys whose Reduce saw both \
             workers in Reduce, but found {count}: {output:?}"
        );
        (finding, message)
    })
}

pub(crate) fn has_one_map_per_input(output: &[String]) -> Verdict {
    // Too many calls mean that a task was handed out again too early.
    let checks_timing = matches!(output, [line] if line.strip_prefix("a ").and_then(|it| it.parse().ok()) > Some(8));
    let finding =
        finding!(WrongResult { expected: ["a 8"], found: output, timed: true, checks_timing });
    let message = format!(
        "the output counts the calls of Map for 8 inputs: expected [\"a 8\"], but found {output:?}"
    );
    (output != ["a 8"]).then_some((finding, message))
}

pub(crate) fn has_eight_lines(output: &[String]) -> Verdict {
    let lines = output.len();
    let finding = finding!(WrongResult { expected: 8, found: lines });
    (lines != 8).then(|| (finding, format!("the output has {lines} lines, but there are 8 keys")))
}

/// The checks above count lines, so they misread an output in which a key has several. MIT's tests
/// do not forbid that, so this verdict only replaces one of theirs. These keys have no spaces.
pub(crate) fn has_one_line_per_key(output: &[String]) -> Verdict {
    let keys = Vec::from_iter(output.iter().filter_map(|line| line.split_whitespace().next()));
    let same = keys.chunk_by(|one, next| one == next).find(|same| same.len() > 1)?;
    let (key, lines) = (same[0], same.len());
    let message = format!("a key must have one line in the outputs, but {key:?} has {lines}");
    Some((finding!(WrongResult { key, expected: 1, found: lines }), message))
}

#[track_caller]
fn demand(judge: fn(&[String]) -> Verdict, output: &[String]) {
    if let Some(verdict) = judge(output) {
        let (finding, message) = has_one_line_per_key(output).unwrap_or(verdict);
        tester::raise(finding, message);
    }
}

#[test]
fn wc_MR() {
    warn_of_twin("twins::simulated_wc_twin");
    tester::test_in_real_time("Test (MR): wc", |context| {
        let place = Place::of_course(context);
        let output = place.run("wc", 3);
        assert_same(&output, &place.reference("wc"));
    });
}

#[test]
fn indexer_MR() {
    warn_of_twin("twins::simulated_indexer_twin");
    tester::test_in_real_time("Test (MR): indexer", |context| {
        let place = Place::of_course(context);
        let output = place.run("indexer", 2);
        assert_same(&output, &place.reference("indexer"));
    });
}

#[test]
fn map_parallel_MR() {
    warn_of_twin("twins::simulated_map_parallel_twin");
    tester::test_mostly_waiting("Test (MR): map parallelism", |context| {
        let place = Place::of_course(context);
        demand(has_parallel_maps, &place.run("mtiming", 2));
    });
}

#[test]
fn reduce_parallel_MR() {
    warn_of_twin("twins::simulated_reduce_parallel_twin");
    tester::test_mostly_waiting("Test (MR): reduce parallelism", |context| {
        let place = Place::of_course(context);
        demand(has_parallel_reduces, &place.run("rtiming", 2));
    });
}

#[test]
fn job_count_MR() {
    warn_of_twin("twins::simulated_job_count_twin");
    tester::test_mostly_waiting("Test (MR): job count", |context| {
        let place = Place::of_course(context);
        demand(has_one_map_per_input, &place.run("jobcount", 4));
    });
}

/// Checks that the outputs are final when the first process ends, which may be the
/// coordinator or a worker.
#[test]
fn early_exit_MR() {
    warn_of_twin("twins::simulated_early_exit_twin");
    tester::test_mostly_waiting("Test (MR): early exit", |context| {
        let place = Place::of_course(context);
        let mut coordinator = place.coordinator();
        let mut workers: Vec<Process> = (0..3).map(|_| place.worker("early_exit")).collect();
        coordinator.wait_until("the end of the job", || workers.iter_mut().any(Process::has_ended));
        let initial = place.read_output();
        let ended = coordinator.end_with(&mut workers);
        // Only this test of the course waits for the workers.
        for worker in workers {
            worker.end_within(LIMIT);
        }
        let job = place.judge(ended, Vec::new(), |_| {});
        let initial = initial.unwrap_or_else(|error| {
            let hint = tester_mapreduce::rule::NO_EARLY_EXIT.hint();
            fail!(WrongResult { found: error, hint }, "when the first process ended, {error}")
        });
        assert_unchanged(&initial, &job.output, "the first process");
        demand(has_eight_lines, &job.output);
    });
}

#[test]
fn crash_worker_MR() {
    warn_of_twin("twins::simulated_crash_worker_twin");
    tester::test_mostly_waiting("Test (MR): crash", |context| {
        let place = Place::of_course(context);
        let output = place.keep_running("crash", 3, JOB_LIMIT, |_| {});
        assert_same(&output, &place.reference("nocrash"));
    });
}
