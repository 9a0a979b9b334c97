//! Each timed wait, crossed with each usual way to ask whether its time is up.

use std::cell::{Cell, RefCell};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use crossbeam_channel::{Select, after, at, bounded, never, select, tick};
use parking_lot::{Condvar, Mutex, RwLock};

use crate::check;

/// The timeouts in nanoseconds. A simulation rounds to microseconds.
const TIMEOUTS: [u64; 7] = [0, 1, 499, 500, 1_499, 200_000, 200_499];

/// Gets the timeout, and returns a function that says whether it has expired.
type Idiom = fn(Duration) -> Box<dyn Fn() -> bool>;

/// Gets the timeout, and returns whether it has ended the wait.
type Wait<'a> = &'a dyn Fn(Duration) -> bool;

macro_rules! idiom {
    ($clock:ident, |$start:ident, $timeout:ident| $has_expired:expr) => {
        (stringify!($clock: $has_expired), |$timeout| {
            let $start = $clock::now();
            Box::new(move || $has_expired)
        })
    };
}

const IDIOMS: [(&str, Idiom); 9] = [
    idiom!(Instant, |start, time| start.elapsed() > time),
    idiom!(Instant, |start, time| start.elapsed() >= time),
    idiom!(Instant, |start, time| Instant::now() > start + time),
    idiom!(Instant, |start, time| Instant::now() >= start + time),
    idiom!(Instant, |start, time| (start + time).checked_duration_since(Instant::now()).is_none()),
    idiom!(Instant, |start, time| time.saturating_sub(Instant::now() - start).is_zero()),
    idiom!(SystemTime, |start, time| start.elapsed().unwrap() > time),
    idiom!(SystemTime, |start, time| SystemTime::now() > start + time),
    idiom!(SystemTime, |start, time| SystemTime::now() >= start + time),
];

fn cross(waits: &[Wait<'_>]) {
    // A real clock may be too coarse for the shortest timeouts.
    let shortest = if labrt::clock() == labrt::Clock::Real { 200_000 } else { 0 };
    for (index, wait) in waits.iter().enumerate() {
        for (name, idiom) in IDIOMS {
            for nanos in TIMEOUTS.into_iter().filter(|&nanos| nanos >= shortest) {
                let timeout = Duration::from_nanos(nanos);
                let mut has_expired = idiom(timeout);
                // A wakeup may be spurious.
                while !wait(timeout) {
                    has_expired = idiom(timeout);
                }
                assert!(has_expired(), "wait {index} of {timeout:?}: {name}");
            }
        }
    }
}

#[test]
fn a_thread_wakes_after_its_deadline() {
    check(|| {
        cross(&[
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
    check(|| {
        let (tx, rx) = bounded(0);
        let (_std_tx, std_rx) = mpsc::channel::<()>();
        let list = || {
            let mut list = Select::new();
            list.recv(&rx);
            list
        };
        cross(&[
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
    check(|| {
        let mutex = Mutex::new(());
        let rwlock = RwLock::new(());
        let _guards = (mutex.lock(), rwlock.write());
        cross(&[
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
    check(|| {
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
        cross(&[
            &|time| signal.wait_for(&mut guard(), time).timed_out(),
            &|time| signal.wait_until(&mut guard(), end(time)).timed_out(),
            &|time| signal.wait_while_for(&mut guard(), |_| true, time).timed_out(),
            &|time| signal.wait_while_until(&mut guard(), |_| true, end(time)).timed_out(),
            &|time| keep(std_signal.wait_timeout(take(), time).unwrap()),
            &|time| keep(std_signal.wait_timeout_while(take(), time, |_| true).unwrap()),
        ]);
    });
}
