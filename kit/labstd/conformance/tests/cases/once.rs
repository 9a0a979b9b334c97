//! Conformance tests for `Once`, `OnceLock`, `LazyLock` and `lazy_static!`.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{LazyLock, Mutex, Once, OnceLock};
use std::thread;

use lazy_static::lazy_static;

use super::SHORT_WAIT;
use crate::run_case;

#[test]
fn all_threads_wait_for_the_one_that_makes_the_value() {
    run_case(|| {
        let calls = AtomicUsize::new(0);
        let slowly = || {
            thread::sleep(SHORT_WAIT);
            calls.fetch_add(1, SeqCst)
        };
        let (once, cell, lazy) = (Once::new(), OnceLock::new(), LazyLock::new(slowly));
        assert!(!once.is_completed());
        thread::scope(|scope| {
            scope.spawn(|| assert_eq!(*cell.wait(), 1));
            for _ in 0..3 {
                scope.spawn(|| {
                    once.call_once(|| _ = slowly());
                    assert!(once.is_completed());
                    assert_eq!((*cell.get_or_init(slowly), *lazy), (1, 2));
                });
            }
        });
        assert_eq!(calls.load(SeqCst), 3);
    });
}

#[test]
fn a_cell_keeps_its_first_value() {
    run_case(|| {
        let mut cell = OnceLock::new();
        assert_eq!((cell.get().copied(), cell.set(1), cell.set(2)), (None, Ok(()), Err(2)));
        *cell.get_mut().unwrap() += 10;
        assert_eq!(cell.clone(), OnceLock::from(11));
        assert_eq!((cell.take(), cell.set(3)), (Some(11), Ok(())));
        assert_eq!(cell.into_inner(), Some(3));
    });
}

#[test]
fn lazy_statics_are_shared_by_threads() {
    run_case(|| {
        lazy_static! {
            /// An attribute and a visibility.
            pub(crate) static ref NAMES: HashMap<u8, &'static str> = HashMap::from([(1, "one")]);
            static ref SEEN: Mutex<Vec<&'static str>> = Mutex::default();
        }
        static COUNT: LazyLock<AtomicUsize> = LazyLock::new(|| AtomicUsize::new(NAMES.len()));
        lazy_static::initialize(&NAMES);
        thread::spawn(|| SEEN.lock().unwrap().push(NAMES[&1])).join().unwrap();
        assert_eq!(*SEEN.lock().unwrap(), ["one"]);
        assert_eq!(LazyLock::force(&COUNT).fetch_add(1, SeqCst), 1);
    });
}

#[test]
fn threads_can_wait_or_poll_for_a_value() {
    run_case(|| {
        let (once, cell) = (Once::new(), OnceLock::new());
        let waits: [fn(&Once); 3] =
            [Once::wait, Once::wait_force, |once| while !once.is_completed() {}];
        thread::scope(|scope| {
            for wait in waits {
                let (once, cell) = (&once, &cell);
                scope.spawn(move || {
                    wait(once);
                    assert_eq!(cell.get(), Some(&false));
                });
            }
            scope.spawn(|| once.call_once_force(|state| cell.set(state.is_poisoned()).unwrap()));
            while cell.get().is_none() {}
        });
    });
}
