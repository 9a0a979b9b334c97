//! Conformance tests for the locks and condition variable in `std::sync`.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, RwLock, TryLockError};
use std::thread;
use std::time::Instant;

use super::{LONG_WAIT, SHORT_WAIT};
use crate::run_case;

#[test]
fn a_mutex_excludes_other_threads() {
    run_case(|| {
        let mut count = Mutex::new(0);
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let mut count: MutexGuard<'_, u32> = count.lock().unwrap();
                    let before = *count;
                    thread::yield_now();
                    *count = before + 1;
                });
            }
        });
        *count.get_mut().unwrap() += 10;
        assert!(!count.is_poisoned());
        assert_eq!(count.into_inner().unwrap(), 14);
    });
}

#[test]
fn try_lock_does_not_wait() {
    run_case(|| {
        let mutex: Arc<Mutex<[u8]>> = Arc::new(Mutex::from([1, 2]));
        let guard = mutex.lock().unwrap();
        assert!(matches!(mutex.try_lock(), Err(TryLockError::WouldBlock)));
        assert_eq!(format!("{guard:?}"), "[1, 2]");
        drop(guard);
        assert_eq!(mutex.try_lock().unwrap().len(), 2);
    });
}

#[test]
fn readers_share_a_lock_and_a_writer_does_not() {
    run_case(|| {
        let lock = RwLock::new(1);
        let readers = (lock.read().unwrap(), lock.try_read().unwrap());
        assert!(matches!(lock.try_write(), Err(TryLockError::WouldBlock)));
        thread::scope(|scope| {
            scope.spawn(|| *lock.write().unwrap() += 1);
            thread::sleep(SHORT_WAIT);
            assert_eq!(format!("{} {:?}", readers.0, readers.1), "1 1");
            drop(readers);
        });
        let writer = lock.try_write().unwrap();
        assert!(lock.try_read().is_err() && *writer == 2);
    });
}

#[test]
fn a_condvar_wakes_its_threads() {
    run_case(|| {
        let (stage, changed) = (Mutex::new(0), Condvar::new());
        thread::scope(|scope| {
            for own in 1..=3 {
                let (stage, changed) = (&stage, &changed);
                scope.spawn(move || {
                    *changed.wait_while(stage.lock().unwrap(), |stage| *stage != own).unwrap() += 1;
                    changed.notify_all();
                });
            }
            *stage.lock().unwrap() = 1;
            changed.notify_all();
            let waited =
                changed.wait_timeout_while(stage.lock().unwrap(), LONG_WAIT, |stage| *stage < 4);
            let (stage, result) = waited.unwrap();
            assert_eq!((*stage, result.timed_out()), (4, false));
        });
    });
}

#[test]
fn condvar_wait_times_out() {
    run_case(|| {
        let (mutex, never, start) = (Mutex::new(()), Condvar::new(), Instant::now());
        never.notify_one();
        // A wakeup may be spurious, but not every time.
        let mut waits =
            (0..10).map(|_| never.wait_timeout(mutex.lock().unwrap(), SHORT_WAIT).unwrap());
        let (guard, _) = waits.find(|(_, result)| result.timed_out()).unwrap();
        assert!(never.wait_timeout_while(guard, SHORT_WAIT, |_| true).unwrap().1.timed_out());
        assert!(start.elapsed() >= 2 * SHORT_WAIT);
    });
}

#[test]
fn a_condition_met_without_a_notification_is_not_a_timeout() {
    run_case(|| {
        let (mutex, never) = (Mutex::new(0), Condvar::new());
        let only_once = |checks: &mut u32| {
            *checks += 1;
            *checks == 1
        };
        let waited = never.wait_timeout_while(mutex.lock().unwrap(), 20 * SHORT_WAIT, only_once);
        let (checks, result) = waited.unwrap();
        // A busy machine may use up the time before the second check.
        assert_eq!(result.timed_out(), *checks == 1);
    });
}

#[test]
fn variance_traits_and_debug_output_match_std() {
    use std::sync::{Barrier, Once, RwLockReadGuard};

    fn shorten_lifetime<'a>(
        guard: RwLockReadGuard<'a, &'static str>,
    ) -> RwLockReadGuard<'a, &'a str> {
        guard
    }

    run_case(|| {
        assert_eq!(*shorten_lifetime(RwLock::new("text").read().unwrap()), "text");
        let barrier = Barrier::new(1);
        assert!(std::panic::catch_unwind(|| barrier.wait()).unwrap().is_leader());
        assert_eq!(format!("{:?} {:?}", Condvar::new(), Once::new()), "Condvar { .. } Once { .. }");
    });
}
