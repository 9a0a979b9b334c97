//! Randomized fault tests: clients execute transactions during random reconfigurations and faults.

use shardtxn_harness::torture::walk;

use crate::harness::solution;

#[test]
fn bank_walk_X() {
    tester::test("Test: a bank, random changes and faults", |ctx| {
        ctx.checks_rules("shardtxn:1,5,7,8,13,9");
        walk::bank_walk(ctx, solution());
    });
}

#[test]
fn whole_store_walk_X() {
    tester::test("Test: all kinds of calls, random changes and faults", |ctx| {
        ctx.checks_rules("shardtxn:2,7,10,13");
        walk::whole_store_walk(ctx, solution());
    });
}

#[test]
fn whole_store_X() {
    tester::test("Test: all kinds of calls at the same time", |ctx| {
        ctx.checks_rules("shardtxn:2");
        walk::whole_store(ctx, solution());
    });
}
