//! Schedules the seeds of a dstest batch on its workers.
//!
//! Every test has a queue of seeds. A worker takes a chunk of one test's seeds and runs them in one
//! process. A process stops at its first failure, so the worker hands back the seeds that did not
//! run. A chunk takes about half a second. With longer chunks, the progress bars would rarely move,
//! and some workers would end much later than others. With shorter chunks, starting processes would
//! take too much of the time. A chunk has one seed until a run has shown that the test can run many
//! seeds per process.

use std::collections::VecDeque;
use std::time::Duration;

use toolbox::runner::Seeds;

const TARGET_CHUNK_SECONDS: f64 = 0.5;

/// The runs of one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Chunk {
    /// The index of the test.
    pub(crate) test: usize,
    /// The seeds to run, at least one.
    pub(crate) seeds: Seeds,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextAction {
    Run(Chunk),
    /// Wait, because another worker may hand seeds back.
    Wait,
    /// End, because no seeds are left.
    Done,
}

/// How runs are distributed to workers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Policy {
    /// Whether workers take all runs of one test before they begin the next test.
    /// Otherwise the tests take turns.
    pub(crate) sequential: bool,
    /// Whether each process makes only one run.
    pub(crate) unbatched: bool,
    pub(crate) workers: u64,
}

/// The seeds of one test.
#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<Seeds>,
    /// The number of runs in the chunks that workers are running now.
    active_runs: u64,
    finished_runs: u64,
    /// The total duration of the finished runs.
    seconds_spent: f64,
    /// Whether a process may make many runs of this test.
    is_batchable: bool,
}

impl Queue {
    /// Returns the number of runs that no worker has taken.
    fn waiting_runs(&self) -> u64 {
        self.waiting.iter().map(|seeds| seeds.count).sum()
    }

    /// Returns the mean time of a run. The mean of all runs changes less than that of the
    /// latest chunk, so the estimate of the time left does not jump.
    fn seconds_per_run(&self) -> Option<f64> {
        (self.finished_runs > 0).then(|| self.seconds_spent / self.finished_runs as f64)
    }

    /// Returns the seconds that one worker needs for all runs left. Returns `None` if
    /// runs are left and no run has ended yet.
    fn seconds_left(&self) -> Option<f64> {
        match self.waiting_runs() + self.active_runs {
            0 => Some(0.0),
            left => self.seconds_per_run().map(|seconds| seconds * left as f64),
        }
    }
}

/// The runs that are left.
#[derive(Debug)]
pub(crate) struct Scheduler {
    policy: Policy,
    queues: Vec<Queue>,
    next_test: usize,
    running_chunks: usize,
}

impl Scheduler {
    /// Creates an empty scheduler for a number of tests.
    pub(crate) fn new(policy: Policy, tests: usize) -> Self {
        let queues = std::iter::repeat_with(Queue::default).take(tests).collect();
        Scheduler { policy, queues, next_test: 0, running_chunks: 0 }
    }

    pub(crate) fn add(&mut self, test: usize, seeds: Seeds) {
        if seeds.count > 0 {
            self.queues[test].waiting.push_back(seeds);
        }
    }

    pub(crate) fn next(&mut self) -> NextAction {
        let tests = self.queues.len();
        let turns = (0..tests).map(|step| (self.next_test + step) % tests);
        let Some(test) = turns.into_iter().find(|&test| !self.queues[test].waiting.is_empty())
        else {
            return if self.running_chunks > 0 { NextAction::Wait } else { NextAction::Done };
        };
        self.next_test = if self.policy.sequential { test } else { test + 1 };
        let size = self.chunk_size(test);
        let queue = &mut self.queues[test];
        let seeds = queue.waiting.pop_front().expect("the queue is not empty");
        let (seeds, rest) = seeds.split(size);
        if rest.count > 0 {
            queue.waiting.push_front(rest);
        }
        queue.active_runs += seeds.count;
        self.running_chunks += 1;
        NextAction::Run(Chunk { test, seeds })
    }

    fn chunk_size(&self, test: usize) -> u64 {
        let queue = &self.queues[test];
        let seconds =
            queue.seconds_per_run().filter(|_| queue.is_batchable && !self.policy.unbatched);
        let Some(seconds) = seconds else { return 1 };
        // A number that is too large for the cast becomes `u64::MAX`.
        let size = (TARGET_CHUNK_SECONDS / seconds.max(1e-9)) as u64;
        // Near the end, take fewer seeds, so that the other workers also get some.
        size.min(queue.waiting_runs().div_ceil(self.policy.workers)).max(1)
    }

    /// Records whether a test [is batchable](toolbox::runner::Outcome::is_batchable).
    pub(crate) fn set_batchable(&mut self, test: usize, is_batchable: bool) {
        self.queues[test].is_batchable = is_batchable;
    }

    /// Takes a chunk back from a worker, which has run the first `ran` seeds.
    pub(crate) fn return_chunk(&mut self, chunk: Chunk, ran: u64, took: Duration) {
        assert!(self.running_chunks > 0, "only a chunk that a worker has taken can be handed back");
        self.running_chunks -= 1;
        let queue = &mut self.queues[chunk.test];
        queue.active_runs -= chunk.seeds.count;
        let (_, rest) = chunk.seeds.split(ran);
        if rest.count > 0 {
            queue.waiting.push_front(rest);
        }
        queue.finished_runs += ran;
        // Time without a finished run would distort the mean.
        queue.seconds_spent += if ran > 0 { took.as_secs_f64() } else { 0.0 };
    }

    pub(crate) fn waiting_runs(&self, test: usize) -> u64 {
        self.queues[test].waiting_runs()
    }

    /// Estimates the time left. A run of one test can take a thousand times longer
    /// than a run of another test. So there is no estimate until each test has
    /// finished a run.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        let seconds: f64 = self.queues.iter().map(Queue::seconds_left).sum::<Option<f64>>()?;
        Duration::try_from_secs_f64(seconds / self.policy.workers as f64).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scheduler(sequential: bool, workers: u64, runs: &[u64]) -> Scheduler {
        let policy = Policy { sequential, unbatched: false, workers };
        let mut scheduler = Scheduler::new(policy, runs.len());
        for (test, &count) in runs.iter().enumerate() {
            scheduler.add(test, Seeds { start: 100, count });
        }
        scheduler
    }

    fn take_chunk(scheduler: &mut Scheduler) -> Chunk {
        match scheduler.next() {
            NextAction::Run(chunk) => chunk,
            other => panic!("{other:?} with work left"),
        }
    }

    /// Completes the first run of the next test, and marks the test as batchable.
    fn finish_first_run(scheduler: &mut Scheduler, milliseconds: u64) {
        let first = take_chunk(scheduler);
        assert_eq!(first.seeds, Seeds { start: 100, count: 1 });
        scheduler.set_batchable(first.test, true);
        scheduler.return_chunk(first, 1, Duration::from_millis(milliseconds));
    }

    #[test]
    fn tests_take_turns_unless_sequential() {
        let mut turns = scheduler(false, 1, &[20, 20]);
        assert_eq!([(); 4].map(|()| take_chunk(&mut turns).test), [0, 1, 0, 1]);
        let mut sequence = scheduler(true, 1, &[2, 2]);
        assert_eq!([(); 4].map(|()| take_chunk(&mut sequence).test), [0, 0, 1, 1]);
    }

    #[test]
    fn chunks_take_half_a_second() {
        let mut scheduler = scheduler(false, 2, &[1000]);
        finish_first_run(&mut scheduler, 5);
        let second = take_chunk(&mut scheduler);
        assert_eq!(second.seeds, Seeds { start: 101, count: 100 });
        scheduler.return_chunk(second, 100, Duration::from_millis(5045));
        assert_eq!(take_chunk(&mut scheduler).seeds.count, 10, "5050 ms for 101 runs");
    }

    #[test]
    fn an_unbatchable_test_makes_one_run_per_process() {
        let mut scheduler = scheduler(false, 1, &[1000]);
        let first = take_chunk(&mut scheduler);
        scheduler.return_chunk(first, 1, Duration::ZERO);
        assert_eq!(take_chunk(&mut scheduler).seeds, Seeds { start: 101, count: 1 });
    }

    #[test]
    fn the_last_chunks_are_smaller() {
        let mut scheduler = scheduler(false, 2, &[1001]);
        finish_first_run(&mut scheduler, 0);
        assert_eq!(take_chunk(&mut scheduler).seeds.count, 500, "half of what is left");
    }

    #[test]
    fn time_left_is_estimated_per_test() {
        let mut scheduler = scheduler(false, 2, &[1001, 7]);
        assert_eq!(scheduler.time_left(), None);
        finish_first_run(&mut scheduler, 1);
        assert_eq!(scheduler.time_left(), None, "no run of the other test has ended");
        finish_first_run(&mut scheduler, 1000);
        assert_eq!(scheduler.time_left(), Some(Duration::from_millis((1000 + 6000) / 2)));
        take_chunk(&mut scheduler);
        assert_eq!(scheduler.time_left(), Some(Duration::from_millis((1000 + 6000) / 2)));
    }

    #[test]
    fn seeds_that_did_not_run_are_taken_again() {
        let mut scheduler = scheduler(false, 1, &[5]);
        finish_first_run(&mut scheduler, 0);
        let chunk = take_chunk(&mut scheduler);
        assert_eq!(scheduler.next(), NextAction::Wait);
        scheduler.return_chunk(chunk, 3, Duration::from_secs(1));
        let chunk = take_chunk(&mut scheduler);
        assert_eq!(chunk.seeds, Seeds { start: 104, count: 1 });
        scheduler.return_chunk(chunk, 1, Duration::from_secs(1));
        assert_eq!(scheduler.next(), NextAction::Done);
    }
}
