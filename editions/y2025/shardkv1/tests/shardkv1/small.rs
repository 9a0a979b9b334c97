//! Small cases, each with one fault at one call of a controller. Each case is a run of its own, and
//! the simplest come first.
//!
//! A test begins with a change without faults, which shows the calls that your controller makes.

use shardkv1_harness::torture::small;
use tester::scenario::test_cases;

use crate::harness::solution;

/// Part 5A: the controller pauses or loses a message, while clerks call.
#[test]
fn small_moves_X() {
    let cases = small::moves();
    test_cases("Test: small cases, a slow controller", cases.numbers(), move |ctx, number| {
        ctx.checks_rules("shardkv1:1,2,3,4,8,14,15,17");
        cases.play_with(ctx, solution(), number);
    });
}

/// Part 5A: a request arrives again, after or during later changes.
#[test]
fn small_copies_X() {
    let cases = small::copies();
    test_cases(
        "Test: small cases, late copies of requests",
        cases.numbers(),
        move |ctx, number| {
            ctx.checks_rules("shardkv1:4,5,8,9,14,15,17,18");
            cases.play_with(ctx, solution(), number);
        },
    );
}

/// Part 5B: a controller crashes, and the next one completes its change.
#[test]
fn small_crashes_X() {
    let cases = small::crashes();
    test_cases("Test: small cases, controllers that crash", cases.numbers(), move |ctx, number| {
        ctx.checks_rules("shardkv1:7,2,4,8,14,17");
        cases.play_with(ctx, solution(), number);
    });
}

/// Part 5C: a controller pauses or loses a message, while others go on.
#[test]
fn small_rivals_X() {
    let cases = small::rivals::cases();
    test_cases("Test: small cases, several controllers", cases.numbers(), move |ctx, number| {
        ctx.checks_rules("shardkv1:6,4,5,7,8,14,17");
        cases.play_with(ctx, solution(), number);
    });
}
