//! Tests of controllers that pause or crash in the middle of a configuration change.
//!
//! A controller makes dozens of calls during a change. These tests stop a controller before
//! each of its calls in turn, while clients read and write.

use shardkv1_harness::torture::stops;

use crate::harness::solution;

#[test]
fn crash_X() {
    tester::test("Test: controllers crash", |ctx| {
        ctx.checks_rules("shardkv1:7,2,4,8");
        stops::crash(ctx, solution());
    });
}

#[test]
fn come_back_X() {
    tester::test("Test: old controllers come back", |ctx| {
        ctx.checks_rules("shardkv1:5,4,6");
        stops::come_back(ctx, solution());
    });
}

#[test]
fn departed_group_X() {
    tester::test("Test: old controllers call a group that has left", |ctx| {
        ctx.checks_rules("shardkv1:14,6");
        stops::departed_group(ctx, solution());
    });
}
