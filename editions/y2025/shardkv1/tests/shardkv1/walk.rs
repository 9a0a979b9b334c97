//! Randomized fault tests: controllers make changes, pause and crash, while servers crash and
//! clients read and write.

use shardkv1_harness::torture::walk;

use crate::harness::solution;

#[test]
fn random_walk_X() {
    tester::test("Test: random changes and faults", |ctx| {
        ctx.checks_rules("shardkv1:1,5,7,9,14,10");
        walk::random_walk(ctx, solution());
    });
}

#[test]
fn twins_X() {
    tester::test("Test: two changes with the same number", |ctx| {
        ctx.checks_rules("shardkv1:6,7");
        walk::twins(ctx, solution());
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: a large shard moves", |ctx| {
        ctx.checks_rules("shardkv1:11,2,14");
        walk::sizes(ctx, solution());
    });
}
