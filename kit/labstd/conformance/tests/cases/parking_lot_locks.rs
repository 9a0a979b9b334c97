//! Conformance tests for parking_lot's `Mutex`, `RwLock`, `Condvar` and `Once`.

use std::thread;
use std::time::Instant;

use parking_lot::{Condvar, Mutex, MutexGuard, Once, OnceState, RwLock, const_mutex, const_rwlock};

use super::{LONG_WAIT, SHORT_WAIT};
use crate::run_case;

#[test]
fn a_guard_can_unlock_for_a_while() {
    run_case(|| {
        let mutex = const_mutex(1);
        let mut guard = mutex.lock();
        assert!(mutex.is_locked() && mutex.try_lock().is_none());
        MutexGuard::unlocked(&mut guard, || *mutex.lock() += 1);
        assert!(std::ptr::eq(MutexGuard::mutex(&guard), &mutex));
        assert_eq!(guard.to_string(), "2");
        drop(guard);
        assert!(!mutex.is_locked());
        assert_eq!(format!("{mutex:?}"), "Mutex { data: 2 }");
    });
}

#[test]
fn a_timed_lock_gives_up_or_gets_the_lock() {
    run_case(|| {
        let (mutex, start) = (Mutex::from(1), Instant::now());
        let guard = mutex.lock();
        assert!(mutex.try_lock_for(SHORT_WAIT).is_none());
        assert!(mutex.try_lock_until(Instant::now() + SHORT_WAIT).is_none());
        assert!(start.elapsed() >= 2 * SHORT_WAIT);
        thread::scope(|scope| {
            scope.spawn(|| mutex.try_lock_for(SHORT_WAIT).is_some());
            scope.spawn(|| *mutex.lock() += 1);
            scope.spawn(|| *mutex.try_lock_for(LONG_WAIT).unwrap() += 1);
            thread::sleep(SHORT_WAIT);
            drop(guard);
        });
        assert_eq!(mutex.into_inner(), 3);
    });
}

#[test]
fn readers_go_on_after_a_writer_has_given_up() {
    run_case(|| {
        let lock = const_rwlock(1);
        let reader = lock.read();
        thread::scope(|scope| {
            scope.spawn(|| assert!(lock.try_write_for(2 * SHORT_WAIT).is_none()));
            thread::sleep(SHORT_WAIT);
            scope.spawn(|| assert_eq!(*lock.read(), 1));
        });
        assert!(lock.try_write_until(Instant::now()).is_none() && lock.is_locked());
        drop(reader);
        assert!(lock.try_write_for(LONG_WAIT).is_some());
    });
}

#[test]
fn a_timed_reader_waits_for_the_writer() {
    run_case(|| {
        let lock = RwLock::from(1);
        let mut writer = lock.write();
        assert!(lock.try_read_until(Instant::now() + SHORT_WAIT).is_none());
        thread::scope(|scope| {
            scope.spawn(|| assert_eq!(*lock.try_read_for(LONG_WAIT).unwrap(), 2));
            thread::sleep(SHORT_WAIT);
            *writer = 2;
            drop(writer);
        });
    });
}

#[test]
fn notify_returns_how_many_threads_woke() {
    run_case(|| {
        let (waiting, changed) = (Mutex::new(0), Condvar::new());
        assert_eq!((changed.notify_one(), changed.notify_all()), (false, 0));
        thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| {
                    let mut waiting = waiting.lock();
                    *waiting += 1;
                    changed.wait(&mut waiting);
                });
            }
            while *waiting.lock() < 3 {
                thread::yield_now();
            }
            assert_eq!((changed.notify_one(), changed.notify_all()), (true, 2));
        });
    });
}

#[test]
fn condvar_waits_time_out() {
    run_case(|| {
        let (mutex, never, start) = (Mutex::new(()), Condvar::new(), Instant::now());
        let mut guard = mutex.lock();
        assert!(never.wait_for(&mut guard, SHORT_WAIT).timed_out());
        assert!(never.wait_until(&mut guard, Instant::now() + SHORT_WAIT).timed_out());
        assert!(never.wait_until(&mut guard, start - SHORT_WAIT).timed_out());
        assert!(never.wait_while_for(&mut guard, |_| true, SHORT_WAIT).timed_out());
        assert!(!never.wait_while_until(&mut guard, |_| false, start).timed_out());
        assert!(start.elapsed() >= 3 * SHORT_WAIT);
    });
}

#[test]
fn once_runs_once() {
    run_case(|| {
        let (once, mut calls) = (Once::new(), 0);
        assert_eq!(once.state(), OnceState::New);
        once.call_once_force(|state| {
            assert!(!state.poisoned() && once.state() == OnceState::InProgress);
            calls += 1;
        });
        assert!(once.state().done());
        once.call_once(|| calls += 1);
        assert_eq!(calls, 1);
    });
}
