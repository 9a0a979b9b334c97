//! Conformance tests for parking_lot's less common guards and locks.

use std::cell::Cell;
use std::thread;

use parking_lot::{
    FairMutex, FairMutexGuard, MappedMutexGuard, Mutex, MutexGuard, ReentrantMutex, RwLock,
    RwLockReadGuard, RwLockUpgradableReadGuard as Upgradable, RwLockWriteGuard,
};

use super::SHORT_WAIT;
use crate::run_case;

/// Asserts that `waiter` returns after the guard is dropped, and not before.
fn assert_blocks<G>(guard: G, waiter: impl FnOnce() + Send) {
    thread::scope(|scope| {
        let waiter = scope.spawn(waiter);
        thread::sleep(SHORT_WAIT);
        assert!(!waiter.is_finished());
        drop(guard);
    });
}

#[test]
fn a_mapped_guard_holds_its_lock() {
    run_case(|| {
        let mutex = Mutex::new([[1, 2]]);
        let all = MutexGuard::try_map(mutex.lock(), |all| all.get_mut(1)).unwrap_err();
        let row = MutexGuard::map(all, |all| &mut all[0]);
        let row = MappedMutexGuard::try_map(row, |row| row.get_mut(2)).unwrap_err();
        let mut item = MappedMutexGuard::map(row, |row| &mut row[1]);
        *item += 1;
        assert_blocks(item, || assert_eq!(*mutex.lock(), [[1, 3]]));

        let lock = RwLock::new([1, 2]);
        let mut item = RwLockWriteGuard::map(lock.write(), |row| &mut row[0]);
        *item = 5;
        assert_blocks(item, || assert_eq!(*lock.read(), [5, 2]));
        let item = RwLockReadGuard::try_map(lock.read(), |row| row.last()).unwrap();
        assert_eq!(item.to_string(), "2");
        assert_blocks(item, || drop(lock.write()));
    });
}

#[test]
fn a_downgrade_lets_only_readers_in() {
    run_case(|| {
        let lock = RwLock::new(1);
        let writer = lock.write();
        let reader = thread::scope(|scope| {
            scope.spawn(|| assert_eq!(*lock.read(), 1));
            thread::sleep(SHORT_WAIT);
            assert!(lock.is_locked_exclusive() && lock.try_read_recursive().is_none());
            RwLockWriteGuard::downgrade(writer)
        });
        assert!(!RwLockReadGuard::rwlock(&reader).is_locked_exclusive());
        assert_blocks(reader, || drop(lock.write()));
    });
}

#[test]
fn a_recursive_reader_overtakes_a_writer() {
    run_case(|| {
        let lock = RwLock::new(1);
        thread::scope(|scope| {
            let _reader = lock.read();
            scope.spawn(|| *lock.write() = 2);
            thread::sleep(SHORT_WAIT);
            assert_eq!(*lock.read_recursive(), 1);
        });
    });
}

#[test]
fn bump_lets_a_waiting_thread_in() {
    run_case(|| {
        let (mutex, lock) = (Mutex::new(false), RwLock::new(false));
        let (mut guard, mut writer) = (mutex.lock(), lock.write());
        thread::scope(|scope| {
            scope.spawn(|| *mutex.lock() = true);
            scope.spawn(|| *lock.write() = true);
            while !(*guard && *writer) {
                MutexGuard::bump(&mut guard);
                RwLockWriteGuard::bump(&mut writer);
            }
        });
        assert!(RwLockWriteGuard::unlocked(&mut writer, || *lock.read()));
    });
}

#[test]
fn an_upgrade_waits_for_readers_and_precedes_writers() {
    run_case(|| {
        let lock = RwLock::new(1);
        assert_blocks(lock.read(), || lock.upgradable_read().with_upgraded(|value| *value += 1));
        thread::scope(|scope| {
            let guard = lock.upgradable_read();
            scope.spawn(|| *lock.write() *= 10);
            thread::sleep(SHORT_WAIT);
            let reader = lock.read();
            assert!(lock.try_upgradable_read().is_none());
            let guard = Upgradable::try_upgrade(guard).unwrap_err();
            drop(reader);
            let mut writer = Upgradable::upgrade(guard);
            *writer += 1;
            let guard = RwLockWriteGuard::downgrade_to_upgradable(writer);
            assert_eq!(*Upgradable::downgrade(guard), 3);
        });
        let _reader = lock.read();
        assert_blocks(lock.upgradable_read(), || assert_eq!(*lock.upgradable_read(), 30));
    });
}

#[test]
fn only_the_holder_locks_a_reentrant_mutex_again() {
    run_case(|| {
        let mut mutex = ReentrantMutex::new(Cell::new(1));
        let (first, second) = (mutex.lock(), mutex.lock());
        mutex.try_lock().unwrap().set(2);
        drop(first);
        assert!(mutex.is_owned_by_current_thread());
        thread::scope(|scope| _ = scope.spawn(|| assert!(mutex.try_lock().is_none())));
        assert_blocks(second, || assert_eq!(mutex.lock().get(), 2));
        mutex.get_mut().set(3);
        assert_eq!(format!("{mutex:?}"), "ReentrantMutex { data: Cell { value: 3 } }");
        assert_eq!(mutex.into_inner().get(), 3);
    });
}

#[test]
fn a_fair_mutex_excludes_other_threads() {
    run_case(|| {
        let mut mutex = FairMutex::new(1);
        let guard: FairMutexGuard<'_, u8> = mutex.try_lock().unwrap();
        assert!(mutex.try_lock().is_none());
        assert_blocks(guard, || *mutex.lock() += 1);
        *mutex.get_mut() += 1;
        assert_eq!(mutex.into_inner(), 3);
    });
}
