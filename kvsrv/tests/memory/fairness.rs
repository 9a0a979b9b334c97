//! Checks that the tests count only the memory of their own run.

use std::hint::black_box;

use tester::{ChildTest, test_alone};

use crate::broken::{Keeps, leaky};
use crate::harness::reference;
use crate::many::mem_many_appends;
use crate::values::mem_put;

/// More bytes than `mem_put` and `mem_many_appends` allow.
const TOO_MUCH: usize = 11 << 20;

#[test]
fn memory_of_an_earlier_test_does_not_count() {
    let body = || {
        test_alone("Test: a leak", |_| _ = black_box(vec![1_u8; TOO_MUCH].leak()));
        test_alone("Test: after the leak", |ctx| mem_put(ctx, reference()));
    };
    let Some(output) = ChildTest::new().run(body) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn many_appends_count_only_the_growth() {
    let body = || {
        test_alone("Test: memory from before the first append", |ctx| {
            let _earlier = black_box(vec![1_u8; TOO_MUCH]);
            mem_many_appends(ctx, reference());
        });
    };
    let Some(output) = ChildTest::new().run(body) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
#[expect(clippy::print_stdout, reason = "students print")]
fn printed_text_does_not_count() {
    let body = || {
        test_alone("Test: printing", |ctx| {
            println!("{}", "x".repeat(TOO_MUCH));
            mem_put(ctx, reference());
        });
    };
    let Some(output) = ChildTest::new().run(body) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
#[expect(clippy::disallowed_types, reason = "the lock is older than the run")]
fn earlier_memory_that_is_freed_hides_no_leak() {
    let body = || {
        let earlier = std::sync::Mutex::new(Some(vec![1_u8; TOO_MUCH]));
        test_alone("Test: a late free", move |ctx| {
            drop(earlier.lock().expect("nobody panics with the lock").take());
            mem_put(ctx, leaky(Keeps::PutArguments));
        });
    };
    let Some(output) = ChildTest::new().run(body) else { return };
    output.assert_contains(&["the server uses too much memory: 10 MiB"]);
}
