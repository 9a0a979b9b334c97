//! Conformance tests for std APIs that the minimum supported Rust version lacks.

use std::sync::{LazyLock, RwLock, RwLockWriteGuard};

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
    });
}
