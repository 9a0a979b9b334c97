//! Torture tests: hard tests beyond the course's, for any implementation.
//!
//! As in the course, a worker fails only between two tasks, and no request arrives after its
//! call has failed. So a task never runs twice at the same time.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::Duration;
use mapreduce_library::{KeyValue, Master, Parallelism};
use tester::faults::{Class, Faults, Kind, Walk, one_of};
use tester::{Context, ensure, wait_for_ok};

use crate::harness::{Harness, count_files, map};

/// Longer than a scheduler would wait, if it had a time limit or counted its retries.
const LONG: Duration = Duration::from_secs(40);

/// A Map that takes a random time.
fn slow_map(file: &str, contents: &str) -> Vec<KeyValue> {
    sleep(Duration::from_millis(labrt::rng().below(one_of(&[10, 1000]))));
    map(file, contents)
}

/// Starts a healthy worker. Then the job must end with the right output, however slowly.
#[track_caller]
fn finish(ctx: &Context, h: &Harness, master: &Master, worker: usize) {
    h.worker(worker, None);
    ctx.set_limit(Duration::from_secs(600));
    // The scheduler may try each lost worker first, and pause after each failed call.
    let patience = LONG + LONG + Duration::from_secs(worker as u64);
    let mut files = 0;
    let mut last_progress = ctx.elapsed();
    while !master.is_done() {
        let count = count_files(h.folder.path());
        if count > files {
            files = count;
            last_progress = ctx.elapsed();
        }
        ensure!(
            ctx.elapsed() - last_progress < patience,
            NoProgress { waiting: "the end of the job" },
            "the job does not end: no task has written a new file for {patience:?}, although \
             worker{worker} is healthy (rule 8)\n{}",
            h.unfinished_tasks()
        );
        sleep(Duration::from_secs(1));
    }
    h.check();
}

/// Workers register and fail, under random network and thread faults.
#[test]
fn random_faults_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("mapreduce-library:4,5,6,7");
        let faults = Faults::new(ctx);
        let mut h = Harness::of(ctx, 300, 30, 10);
        h.map = slow_map;
        let (h, mut workers) = (Arc::new(h), 0);
        let master = h.distributed();
        let walk = Walk::new(ctx).without(Class::Repeats).without(Class::Doubles);
        walk.round_with(Duration::from_secs(10), Duration::from_secs(1), || {
            let (h, number) = (Arc::clone(&h), workers);
            let budget = one_of(&[None, Some(0), Some(1), Some(3), Some(10)]);
            // The registration may be slow.
            ctx.spawn("new worker", move || h.worker(number, budget));
            workers += 1;
            faults.moved();
        });
        finish(ctx, &h, &master, workers);
    });
}

/// Workers finish their tasks, but their replies are lost, so the tasks run again.
#[test]
fn lost_replies_X() {
    tester::test("Test: finished tasks run again", |ctx| {
        ctx.checks_rules("mapreduce-library:5,7");
        let faults = Faults::new(ctx);
        let h = Harness::of(ctx, 30, 2, 6);
        let master = h.distributed();
        faults.set([Kind::LostReplies.per_mille(500).up_to(Duration::from_millis(10))]);
        for worker in (0..20).take_while(|_| !master.is_done()) {
            h.worker(worker, None);
            sleep(Duration::from_millis(100));
        }
        faults.calm();
        finish(ctx, &h, &master, 20);
    });
}

/// One task takes very long. Then many workers fail at their first task, and for a long time
/// there is no worker at all.
#[test]
fn slow_and_missing_workers_X() {
    tester::test("Test: slow and missing workers", |ctx| {
        ctx.checks_rules("mapreduce-library:7,5,6,8");
        let mut h = Harness::of(ctx, 100, ctx.cases().each_of(&[1, 2, 5]), 3);
        let master = h.distributed();
        h.map = |file, contents| {
            sleep(LONG);
            map(file, contents)
        };
        h.worker(0, Some(ctx.cases().each_of(&[1, 2])));
        h.map = map;
        for worker in 1..=120 {
            sleep(Duration::from_millis(100));
            h.worker(worker, Some(0));
        }
        sleep(LONG + LONG);
        finish(ctx, &h, &master, 121);
    });
}

/// Workers register one after the other, while the earlier ones are healthy and busy.
#[test]
fn new_workers_X() {
    tester::test("Test: new workers join busy ones", |ctx| {
        ctx.checks_rules("mapreduce-library:6,9");
        let mut h = Harness::of(ctx, 100, 50, 3);
        h.map = |file, contents| {
            sleep(Duration::from_secs(5));
            map(file, contents)
        };
        let master = h.distributed();
        let parallelism = Arc::<Parallelism>::default();
        for worker in 0..4 {
            h.worker_with(worker, None, Some(Arc::clone(&parallelism)));
            let what = format!("a task for the new worker {worker} (rule 9)");
            wait_for_ok(&what, Duration::from_secs(25), || match parallelism.max() {
                most if most > worker as u64 => Ok(()),
                most => Err(format!("at most {most} of the workers were busy at the same time")),
            });
            // The next worker comes when the scheduler has had results.
            sleep(Duration::from_millis(7500));
        }
        finish(ctx, &h, &master, 4);
    });
}

/// The number of tasks exceeds the capacity of a typical bounded channel.
#[test]
fn many_tasks_X() {
    tester::test("Test: a thousand tasks", |ctx| {
        ctx.checks_rules("mapreduce-library:7,8");
        let h = Harness::of(ctx, 1100, 1100, 1);
        let master = h.distributed();
        (1..4).for_each(|worker| h.worker(worker, Some(200)));
        finish(ctx, &h, &master, 0);
    });
}
