//! Tests how the end of a run unwinds the threads that are still running.

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use crate::{SEED_COUNT, simulate};

type DropLog = Arc<Mutex<Vec<&'static str>>>;

/// Adds its name to the list when it is dropped.
struct LogOnDrop(DropLog, &'static str);

impl Drop for LogOnDrop {
    fn drop(&mut self) {
        self.0.lock().unwrap().push(self.1);
    }
}

/// Ends a run while one thread owns a value, and a scoped thread borrows it.
fn order_of_drops(seed: u64, owner: fn(), body: fn()) -> Vec<&'static str> {
    let order = DropLog::default();
    let owned = LogOnDrop(Arc::clone(&order), "owner");
    let run = simulate(seed, move || {
        thread::spawn(move || {
            let borrower = LogOnDrop(Arc::clone(&owned.0), "borrower");
            thread::scope(|scope| {
                scope.spawn(|| {
                    let _kept = (borrower, &owned);
                    thread::park();
                });
                owner();
            });
        });
        body();
    });
    assert_eq!((run.result, run.stats.leaked), (Ok(()), 0));
    order.lock().unwrap().clone()
}

#[test]
fn a_scope_outlives_its_threads() {
    let sleep = || thread::sleep(Duration::from_secs(1));
    for seed in 0..SEED_COUNT {
        // The owner waits for the scope, is still in its body, or has exited.
        for owner in [|| (), thread::park, || labrt::thread::exit()] {
            assert_eq!(order_of_drops(seed, owner, sleep), ["borrower", "owner"]);
            // With some seeds, the borrower or even the owner has not started.
            let order = order_of_drops(seed, owner, thread::yield_now);
            assert!(order == ["borrower", "owner"] || order == ["owner"], "{order:?}");
        }
    }
}

#[test]
fn a_scope_is_leaked_with_a_thread_that_cannot_end() {
    struct ParkOnDrop;

    impl Drop for ParkOnDrop {
        fn drop(&mut self) {
            thread::park();
        }
    }

    let order = DropLog::default();
    let owned = LogOnDrop(Arc::clone(&order), "owner");
    let run = simulate(0, || {
        thread::spawn(move || {
            thread::scope(|scope| {
                scope.spawn(|| {
                    let _kept = (ParkOnDrop, &owned);
                    thread::park();
                });
            });
        });
        thread::sleep(Duration::from_secs(1));
    });
    assert_eq!((run.stats.leaked, order.lock().unwrap().len()), (2, 0));
}

#[test]
fn an_unwound_thread_no_longer_binds_a_condition_variable_to_its_mutex() {
    struct WaitOnDrop(parking_lot::Condvar);

    impl Drop for WaitOnDrop {
        fn drop(&mut self) {
            self.0.wait_for(&mut parking_lot::Mutex::new(()).lock(), Duration::from_millis(1));
        }
    }

    crate::run_case(|| {
        let waits = WaitOnDrop(parking_lot::Condvar::new());
        thread::spawn(move || waits.0.wait(&mut parking_lot::Mutex::new(()).lock()));
        thread::sleep(Duration::from_secs(1));
    });
}

#[test]
fn an_unwound_thread_poisons_no_lock() {
    for clock in [labrt::Clock::Virtual, labrt::Clock::Real] {
        let run = labrt::run(&labrt::Config { clock, ..labrt::Config::default() }, || {
            let mutex = Mutex::new(());
            thread::scope(|scope| {
                scope.spawn(|| {
                    let _guard = mutex.lock().unwrap();
                    labrt::thread::exit();
                });
            });
            mutex.is_poisoned()
        });
        assert_eq!(run.result, Ok(false));
    }
}

#[test]
fn catch_unwind_does_not_catch_the_end_of_a_run() {
    crate::run_case(|| {
        let work = || thread::sleep(Duration::from_secs(60));
        thread::spawn(move || std::panic::catch_unwind(work).expect("nothing panics"));
        thread::sleep(Duration::from_secs(1));
    });
}

#[test]
fn once_lock_is_usable_after_a_failed_run() {
    static CELL: std::sync::OnceLock<u8> = std::sync::OnceLock::new();
    let deadlock = || crossbeam_channel::never().recv().unwrap();
    assert!(simulate(0, move || CELL.get_or_init(deadlock)).result.is_err());
    assert_eq!(simulate(0, || CELL.get_or_init(|| 7)).result, Ok(&7));
}

#[test]
fn the_end_of_a_run_does_not_poison_a_once() {
    static INIT: std::sync::Once = std::sync::Once::new();
    for seed in 0..2 {
        let run = crate::simulate(seed, || {
            thread::spawn(|| INIT.call_once(|| thread::sleep(Duration::from_millis(10))));
            thread::sleep(Duration::from_millis(1));
        });
        assert_eq!(run.result, Ok(()));
    }
}

#[test]
fn a_run_may_end_while_a_thread_resumes_a_panic() {
    for seed in 0..50 {
        let run = crate::simulate(seed, || {
            thread::spawn(|| {
                let state = parking_lot::Mutex::new(0);
                loop {
                    let _cancelled = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                        let mut guard = state.lock();
                        *guard += 1;
                        std::panic::resume_unwind(Box::new("cancelled"));
                    }));
                }
            });
            thread::sleep(Duration::from_micros(50));
        });
        assert_eq!((run.result, run.stats.leaked), (Ok(()), 0), "seed {seed}");
    }
}
