//! Checks that after any timed wait expires, every common deadline check agrees that it has.

use std::cell::{Cell, RefCell};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use crossbeam_channel::{Select, after, at, bounded, never, select, tick};
use parking_lot::{Condvar, Mutex, RwLock};

use crate::run_case;

/// A simulation rounds to microseconds.
const TIMEOUT_NANOS: [u64; 7] = [0, 1, 499, 500, 1_499, 200_000, 200_499];

/// Takes a timeout, and returns a function that checks whether it has expired.
type ExpiryCheck = fn(Duration) -> Box<dyn Fn() -> bool>;

/// Waits with a timeout, and returns whether it timed out.
type TimedWait<'a> = &'a dyn Fn(Duration) -> bool;

macro_rules! expiry_check {
    ($clock:ident, |$start:ident, $timeout:ident| $has_expired:expr) => {
        (stringify!($clock: $has_expired), |$timeout| {
            let $start = $clock::now();
            Box::new(move || $has_expired)
        })
    };
}

const EXPIRY_CHECKS: [(&str, ExpiryCheck); 9] = [
    expiry_check!(Instant, |start, time| start.elapsed() > time),
    expiry_check!(Instant, |start, time| start.elapsed() >= time),
    expiry_check!(Instant, |start, time| Instant::now() > start + time),
    expiry_check!(Instant, |start, time| Instant::now() >= start + time),
    expiry_check!(Instant, |start, time| (start + time)
        .checked_duration_since(Instant::now())
        .is_none()),
    expiry_check!(Instant, |start, time| time.saturating_sub(Instant::now() - start).is_zero()),
    expiry_check!(SystemTime, |start, time| start.elapsed().unwrap() > time),
    expiry_check!(SystemTime, |start, time| SystemTime::now() > start + time),
    expiry_check!(SystemTime, |start, time| SystemTime::now() >= start + time),
];

fn assert_all_expire(waits: &[TimedWait<'_>]) {
    // A real clock may be too coarse for the shortest timeouts.
    let shortest = if labrt::clock() == labrt::Clock::Real { 200_000 } else { 0 };
    for (index, wait) in waits.iter().enumerate() {
        for (name, expiry) in EXPIRY_CHECKS {
            for nanos in TIMEOUT_NANOS.into_iter().filter(|&nanos| nanos >= shortest) {
                let timeout = Duration::from_nanos(nanos);
                let mut has_expired = expiry(timeout);
                // A wakeup may be spurious.
                while !wait(timeout) {
                    has_expired = expiry(timeout);
                }
                assert!(has_expired(), "wait {index} of {timeout:?}: {name}");
            }
        }
    }
}

#[test]
fn a_thread_wakes_after_its_deadline() {
    run_case(|| {
        assert_all_expire(&[
            &|time| {
                thread::sleep(time);
                true
            },
            &|time| {
                let start = Instant::now();
                thread::park_timeout(time);
                // In a simulation, a spurious wakeup comes within a few operations.
                let is_simulated = labrt::clock() == labrt::Clock::Virtual;
                start.elapsed() >= time || (is_simulated && start.elapsed().as_micros() > 10)
            },
        ]);
    });
}

#[test]
fn a_channel_times_out_after_its_deadline() {
    run_case(|| {
        let (tx, rx) = bounded(0);
        let (_std_tx, std_rx) = mpsc::channel::<()>();
        let list = || {
            let mut list = Select::new();
            list.recv(&rx);
            list
        };
        assert_all_expire(&[
            &|time| std_rx.recv_timeout(time).is_err(),
            &|time| rx.recv_timeout(time).is_err(),
            &|time| rx.recv_deadline(Instant::now() + time).is_err(),
            &|time| tx.send_timeout((), time).is_err(),
            &|time| tx.send_deadline((), Instant::now() + time).is_err(),
            &|time| never::<()>().recv_timeout(time).is_err(),
            &|time| after(time).recv().is_ok(),
            &|time| tick(time).recv().is_ok(),
            &|time| at(Instant::now() + time).recv().is_ok(),
            &|time| select! { recv(rx) -> _ => false, default(time) => true },
            &|time| select! { recv(rx) -> _ => false, recv(after(time)) -> _ => true },
            &|time| list().select_timeout(time).is_err(),
            &|time| list().select_deadline(Instant::now() + time).is_err(),
            &|time| list().ready_timeout(time).is_err(),
            &|time| list().ready_deadline(Instant::now() + time).is_err(),
        ]);
    });
}

#[test]
fn a_lock_times_out_after_its_deadline() {
    run_case(|| {
        let mutex = Mutex::new(());
        let rwlock = RwLock::new(());
        let _guards = (mutex.lock(), rwlock.write());
        assert_all_expire(&[
            &|time| mutex.try_lock_for(time).is_none(),
            &|time| mutex.try_lock_until(Instant::now() + time).is_none(),
            &|time| rwlock.try_read_for(time).is_none(),
            &|time| rwlock.try_read_until(Instant::now() + time).is_none(),
            &|time| rwlock.try_write_for(time).is_none(),
            &|time| rwlock.try_write_until(Instant::now() + time).is_none(),
        ]);
    });
}

#[test]
fn a_condition_variable_times_out_after_its_deadline() {
    run_case(|| {
        // A lock takes time, which would hide an early timeout. So the guards outlive the waits.
        let mutex = Mutex::new(());
        let signal = Condvar::new();
        let guard = RefCell::new(mutex.lock());
        let guard = || guard.borrow_mut();
        let std_mutex = std::sync::Mutex::new(());
        let std_signal = std::sync::Condvar::new();
        let std_guard = Cell::new(std_mutex.lock().ok());
        let take = || std_guard.take().unwrap();
        let keep = |(guard, result): (_, std::sync::WaitTimeoutResult)| {
            std_guard.set(Some(guard));
            result.timed_out()
        };
        let end = |time| Instant::now() + time;
        assert_all_expire(&[
            &|time| signal.wait_for(&mut guard(), time).timed_out(),
            &|time| signal.wait_until(&mut guard(), end(time)).timed_out(),
            &|time| signal.wait_while_for(&mut guard(), |_| true, time).timed_out(),
            &|time| signal.wait_while_until(&mut guard(), |_| true, end(time)).timed_out(),
            &|time| keep(std_signal.wait_timeout(take(), time).unwrap()),
            &|time| keep(std_signal.wait_timeout_while(take(), time, |_| true).unwrap()),
        ]);
    });
}
