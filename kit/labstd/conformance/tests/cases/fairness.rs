//! Conformance tests for the eventual fairness of parking_lot's locks.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

use super::LONG_WAIT;
use crate::run_case;

/// How often a waiter may be passed over. parking_lot seldom does it more than twice.
const MAX_SKIPS: u32 = 8;

/// Lets this thread sleep with a lock and immediately lock again, while another thread calls `wait`.
fn assert_waiter_gets_in<G, W>(lock: impl Fn() -> G, wait: impl Fn() -> W + Sync) {
    for hold in [10, 100].map(Duration::from_millis) {
        let has_started = AtomicBool::new(false);
        let has_finished = AtomicBool::new(false);
        let mut skips = 0;
        thread::scope(|scope| {
            let mut guard = lock();
            scope.spawn(|| {
                has_started.store(true, SeqCst);
                let _guard = wait();
                has_finished.store(true, SeqCst);
            });
            while !has_started.load(SeqCst) {
                thread::yield_now();
            }
            // parking_lot yields a few times before it queues, which is slow on a busy machine.
            (0..30).for_each(|_| thread::yield_now());
            while !has_finished.load(SeqCst) {
                thread::sleep(hold);
                drop(guard);
                guard = lock();
                skips += u32::from(!has_finished.load(SeqCst));
            }
        });
        assert!(skips <= MAX_SKIPS, "passed over {skips} times by holds of {hold:?}");
    }
}

#[test]
fn long_holds_of_a_mutex_starve_nobody() {
    run_case(|| {
        let mutex = Mutex::new(());
        assert_waiter_gets_in(|| mutex.lock(), || mutex.lock());
        assert_waiter_gets_in(|| mutex.lock(), || mutex.try_lock_for(LONG_WAIT).unwrap());
    });
}

#[test]
fn long_holds_of_a_reader_writer_lock_starve_nobody() {
    run_case(|| {
        let lock = RwLock::new(());
        assert_waiter_gets_in(|| lock.write(), || lock.read());
        assert_waiter_gets_in(|| lock.write(), || lock.write());
        assert_waiter_gets_in(|| lock.upgradable_read(), || lock.write());
    });
}
