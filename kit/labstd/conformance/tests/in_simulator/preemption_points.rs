//! Checks that preemption at atomics and other reads does not break spin loops, logging, state
//! inspection or stall injection.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

use labrt::sync::peek_at;
use labrt::{Config, stall, steps};

use crate::races::run_both;
use crate::simulate;

const MS: Duration = Duration::from_millis(1);

fn spin_until(is_set: impl Fn() -> bool + Sync, set: impl Fn() + Sync) {
    run_both(
        || while !is_set() {},
        || {
            thread::sleep(MS);
            set();
        },
    );
}

#[test]
fn a_spinning_thread_lets_time_pass() {
    for preempt in [0, 1, 4] {
        let run = labrt::run(&Config { preempt, ..Config::default() }, || {
            labrt::preemption::skip_reads();
            let (flag, cell) = (AtomicBool::new(false), OnceLock::new());
            let (sender, receiver) = crossbeam_channel::unbounded();
            spin_until(|| flag.load(SeqCst), || flag.store(true, SeqCst));
            spin_until(|| !flag.swap(true, SeqCst), || flag.store(false, SeqCst));
            spin_until(|| cell.get().is_some(), || cell.set(()).unwrap());
            spin_until(|| !receiver.is_empty(), || sender.send(()).unwrap());
        });
        assert_eq!(run.result, Ok(()));
    }
}

#[test]
fn skipped_reads_do_not_change_a_run() {
    let hash = |seed, logs: bool| {
        let run = simulate(seed, move || {
            labrt::preemption::skip_reads();
            let count = AtomicU64::new(0);
            let work = || {
                for _ in 0..20 {
                    count.fetch_add(1, SeqCst);
                    logs.then(|| count.load(SeqCst));
                }
            };
            run_both(work, work);
        });
        run.stats.hash
    };
    for seed in 0..20 {
        assert_eq!(hash(seed, true), hash(seed, false));
    }
}

#[test]
fn threads_stall_at_atomics_but_not_at_each_poll_of_a_flag() {
    let run = simulate(0, || {
        let stops = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&stops);
        stall::set(Some(Arc::new(move |stop| {
            counter.fetch_add(stop.is_atomic.into(), SeqCst);
            Duration::ZERO
        })));
        let worker = thread::spawn(|| {
            let (term, killed) = (AtomicU64::new(0), AtomicBool::new(false));
            term.store(term.load(SeqCst) + 1, SeqCst);
            (0..10).any(|_| killed.load(SeqCst))
        });
        worker.join().unwrap();
        stops.load(SeqCst)
    });
    // The load, the store, and the poll that follows them.
    assert_eq!(run.result, Ok(3));
}

#[test]
fn a_view_shows_an_update_of_two_atomics_only_as_a_whole() {
    for seed in 0..50 {
        let run = labrt::run(&Config { seed, preempt: 1, ..Config::default() }, || {
            let state = Arc::new([AtomicU64::new(0), AtomicU64::new(0)]);
            let (viewed, (show, views)) = (Arc::clone(&state), real_crossbeam_channel::unbounded());
            steps::watch(Some(Arc::new(move |_| {
                let view = || viewed.each_ref().map(|part| part.load(SeqCst));
                show.send(steps::if_settled(0, || peek_at(Duration::ZERO, view).unwrap())).unwrap();
            })));
            let update = || {
                state.iter().for_each(|part| part.store(1, SeqCst));
                thread::sleep(MS);
            };
            labrt::thread::on_behalf_of(Some(0), || {
                run_both(update, || *Mutex::new(0).lock().unwrap() = 1);
            });
            Vec::from_iter(views.try_iter().flatten())
        });
        let views = run.result.unwrap();
        assert!(views.contains(&[1, 1]) && !views.contains(&[1, 0]), "seed {seed}: {views:?}");
    }
}
