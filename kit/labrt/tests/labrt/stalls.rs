//! Tests stalls: delays that a test injects into threads.

use std::sync::Arc;

use labrt::stall::{self, StallPoint};
use labrt::sync::{Mutex, MutexGuard};
use labrt::time::{Duration, peek};
use labrt::{channel, thread};

use crate::modes::{MS, simulate};

/// Stalls threads for a second at the call site with this index.
fn stall_at(site_index: usize) {
    let decide = move |stop: &StallPoint| 1000 * MS * u32::from(stop.place == Some(site_index));
    stall::set(Some(Arc::new(decide)));
}

#[test]
fn call_sites_are_numbered_in_execution_order() {
    let seconds = |site_index| {
        let run = simulate(1, move || {
            stall_at(site_index);
            let work = || {
                let (mutex, (sender, _receiver)) = (Mutex::new(()), channel::unbounded());
                let started = peek().as_secs();
                (0..2).for_each(|_| drop(mutex.lock()));
                let locked = peek().as_secs();
                sender.send(()).unwrap();
                [started, locked, peek().as_secs()]
            };
            thread::spawn(work).join().unwrap()
        });
        run.result.unwrap()
    };
    assert_eq!([0, 1, 2, 3].map(seconds), [[1, 1, 1], [0, 2, 2], [0, 0, 1], [0, 0, 0]]);
}

#[test]
fn another_thread_gets_the_lock_while_one_stalls_between_two_locks() {
    let run = simulate(1, || {
        let value = Arc::new(Mutex::new(1));
        let shared = Arc::clone(&value);
        stall_at(2);
        let reader = thread::spawn(move || {
            let mut guard = shared.lock();
            let before = *guard;
            MutexGuard::unlocked(&mut guard, || ());
            (before, *guard)
        });
        thread::sleep(500 * MS);
        *value.lock() = 2;
        reader.join().unwrap()
    });
    assert_eq!(run.result, Ok((1, 2)));
}

#[test]
fn the_body_never_stalls_and_can_release_the_others() {
    let run = simulate(1, || {
        stall::set(Some(Arc::new(|_| Duration::MAX)));
        let stalled = thread::spawn(peek);
        drop(Mutex::new(()).lock());
        thread::sleep(7 * MS);
        stall::release();
        stalled.join().unwrap().as_millis()
    });
    assert_eq!(run.result, Ok(7));
}
