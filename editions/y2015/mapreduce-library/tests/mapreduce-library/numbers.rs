//! The tests of 2018 whose inputs are numbers. The sequential ones exist since 2016.

use std::sync::Arc;

use mapreduce_library::Parallelism;
use tester::ensure;

use crate::harness::{Harness, check_worker};

/// The number of map tasks.
const MAPS: usize = 20;

/// The number of reduce tasks.
const REDUCES: usize = 10;

#[test]
fn sequential_single_1A() {
    tester::test("Test (1A): sequential, one map and one reduce", |ctx| {
        let h = Harness::new(ctx, 1, 1);
        let stats = h.sequential().wait();
        h.check();
        check_worker(&stats);
    });
}

#[test]
fn sequential_many_1A() {
    tester::test("Test (1A): sequential, many maps and reduces", |ctx| {
        let h = Harness::new(ctx, 5, 3);
        let stats = h.sequential().wait();
        h.check();
        check_worker(&stats);
    });
}

#[test]
fn parallel_basic_1C() {
    tester::test("Test (1C): two workers", |ctx| {
        let h = Harness::new(ctx, MAPS, REDUCES);
        h.run_with_two(None);
    });
}

#[test]
fn parallel_check_1C() {
    tester::test("Test (1C): two workers at the same time", |ctx| {
        let h = Harness::new(ctx, MAPS, REDUCES);
        let master = h.distributed();
        let parallelism = Arc::new(Parallelism::default());
        h.worker_with(0, None, Some(Arc::clone(&parallelism)));
        h.worker_with(1, None, Some(Arc::clone(&parallelism)));
        let stats = master.wait();
        h.check();
        check_worker(&stats);
        ensure!(
            parallelism.max() >= 2,
            Violation { expected: 2, found: parallelism.max() },
            "workers didn't execute in parallel: at most {} task ran at a time, expected 2",
            parallelism.max()
        );
    });
}

#[test]
fn one_failure_1D() {
    tester::test("Test (1D): one worker is lost", |ctx| {
        let h = Harness::new(ctx, MAPS, REDUCES);
        h.run_with_two(Some(10));
    });
}

#[test]
fn many_failures_1D() {
    tester::test("Test (1D): all workers are lost, and new ones come", |ctx| {
        let h = Harness::new(ctx, MAPS, REDUCES);
        let master = h.distributed();
        h.replace_workers(&master);
        h.check();
    });
}
