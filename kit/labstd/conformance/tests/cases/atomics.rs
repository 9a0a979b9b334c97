//! Conformance tests for `std::sync::atomic`.

use std::sync::atomic::{AtomicBool, AtomicI8, AtomicPtr, Ordering::SeqCst};

use crate::run_case;

#[test]
#[allow(deprecated, deprecated_in_future, reason = "students may still call fetch_update")]
fn each_change_returns_the_previous_value() {
    run_case(|| {
        let number = AtomicI8::from(127);
        assert_eq!([number.fetch_add(1, SeqCst), number.fetch_max(6, SeqCst)], [127, -128]);
        assert_eq!(number.compare_exchange(5, 0, SeqCst, SeqCst), Err(6));
        assert_eq!(number.fetch_update(SeqCst, SeqCst, |old| Some(2 * old)), Ok(6));
        assert_eq!(number.fetch_update(SeqCst, SeqCst, |_| None), Err(12));
        assert_eq!(format!("{number:03?}"), "012");
        assert!(AtomicPtr::<u8>::default().into_inner().is_null());
    });
}

#[test]
fn another_crate_can_borrow_an_atomic() {
    run_case(|| {
        let flag = AtomicBool::default();
        core::sync::atomic::AtomicBool::store(&flag, true, SeqCst);
        assert!(flag.fetch_not(SeqCst) && !flag.load(SeqCst));
    });
}
