//! Conformance tests for panic propagation and lock poisoning.

use std::panic::catch_unwind;
use std::sync::{Condvar, Mutex, Once, OnceLock, RwLock, TryLockError};
use std::thread;

fn assert_panics(work: impl FnOnce() + Send) {
    assert!(thread::scope(|scope| scope.spawn(work).join()).is_err());
}

#[test]
fn join_returns_the_payload() {
    let payload = thread::spawn(|| panic!("on purpose")).join().unwrap_err();
    assert_eq!(payload.downcast_ref(), Some(&"on purpose"));
}

#[test]
fn a_scope_passes_on_a_panic_that_nobody_has_joined() {
    assert!(catch_unwind(|| thread::scope(|scope| _ = scope.spawn(|| panic!()))).is_err());
}

#[test]
fn a_scope_that_panics_still_waits() {
    let has_ended = Mutex::new(false);
    assert_panics(|| {
        thread::scope(|scope| {
            scope.spawn(|| {
                thread::sleep(std::time::Duration::from_millis(20));
                *has_ended.lock().unwrap() = true;
            });
            panic!();
        });
    });
    assert!(*has_ended.lock().unwrap());
}

#[test]
fn a_panic_poisons_a_mutex() {
    let (mutex, changed) = (Mutex::new(0), Condvar::new());
    thread::scope(|scope| {
        let guard = mutex.lock().unwrap();
        scope.spawn(|| {
            assert_panics(|| {
                let mut value = mutex.lock().unwrap();
                *value = 1;
                changed.notify_one();
                panic!();
            });
        });
        assert_eq!(*changed.wait_while(guard, |value| *value == 0).unwrap_err().into_inner(), 1);
    });
    assert!(matches!(mutex.try_lock(), Err(TryLockError::Poisoned(_))));
    mutex.clear_poison();
    assert!(mutex.lock().is_ok());
}

#[test]
fn only_a_writer_poisons_a_reader_writer_lock() {
    let lock = RwLock::new(0);
    assert_panics(|| panic!("{}", lock.read().unwrap()));
    assert!(!lock.is_poisoned());
    assert_panics(|| panic!("{}", lock.write().unwrap()));
    assert!(lock.read().is_err() && lock.into_inner().is_err());
}

#[test]
fn a_destructor_that_locks_poisons_nothing() {
    struct DropCounter<'a>(&'a Mutex<u8>);

    impl Drop for DropCounter<'_> {
        fn drop(&mut self) {
            *self.0.lock().unwrap() += 1;
        }
    }

    let drops = Mutex::new(0);
    assert_panics(|| {
        let _counted = DropCounter(&drops);
        panic!();
    });
    assert_eq!(drops.into_inner().unwrap(), 1);
}

#[test]
fn a_panic_poisons_a_once_but_not_a_once_lock() {
    let (once, cell) = (Once::new(), OnceLock::new());
    assert_panics(|| once.call_once(|| panic!()));
    assert_panics(|| once.call_once(|| ()));
    assert_panics(|| once.wait());
    once.call_once_force(|state| assert!(state.is_poisoned()));
    assert!(once.is_completed());
    assert_panics(|| _ = cell.get_or_init(|| panic!()));
    assert_eq!(*cell.get_or_init(|| 1), 1);
}

#[test]
fn nul_in_a_thread_name_panics() {
    assert_panics(|| _ = thread::Builder::new().name("a\0b".into()).spawn(|| ()));
}
