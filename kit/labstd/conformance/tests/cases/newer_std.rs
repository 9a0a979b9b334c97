//! Conformance tests for std's newer APIs, and for rare ways to use the older ones.

use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{LazyLock, Mutex, RwLock, RwLockWriteGuard};

use crate::run_case;

#[test]
fn write_guard_downgrades() {
    run_case(|| {
        let lock = RwLock::new(1);
        let reader = RwLockWriteGuard::downgrade(lock.write().unwrap());
        assert!(lock.try_write().is_err());
        assert_eq!(*reader + *lock.read().unwrap(), 2);
    });
}

#[test]
fn the_owner_can_change_a_lazy_value() {
    run_case(|| {
        let mut lazy = LazyLock::new(|| 1);
        assert_eq!(LazyLock::get_mut(&mut lazy), None);
        *LazyLock::force_mut(&mut lazy) += 1;
        *lazy += 1;
        assert_eq!(LazyLock::get(&lazy), Some(&3));
        let mut ready: LazyLock<u8> = LazyLock::from(7);
        *ready += 1;
        assert_eq!(LazyLock::get(&ready), Some(&8));
    });
}

#[test]
fn values_change_in_place() {
    thread_local!(static CALLS: Cell<u32> = const { Cell::new(1) });
    run_case(|| {
        CALLS.update(|calls| calls + 1);
        let mut counts = [u64::from(CALLS.get()), 5];
        AtomicU64::from_mut(&mut counts[0]).fetch_add(1, SeqCst);
        AtomicU64::get_mut_slice(AtomicU64::from_mut_slice(&mut counts))[1] += 1;
        assert_eq!(counts, [3, 6]);
    });
}

#[test]
fn methods_of_hash_tables_have_paths() {
    run_case(|| {
        assert_eq!(HashSet::union(&HashSet::from([1, 2]), &HashSet::from([2, 3])).count(), 3);
        let mut shards = [HashMap::from([(1, 2)])];
        assert!(shards.iter_mut().flat_map(HashMap::drain).eq([(1, 2)]));
    });
}

#[test]
fn guards_and_threads_are_unwind_safe() {
    run_case(|| {
        let lock = Mutex::new(1);
        let guard = lock.lock().unwrap();
        let thread = std::thread::current();
        assert_eq!(catch_unwind(|| (*guard, thread.id())).ok(), Some((1, thread.id())));
    });
}
