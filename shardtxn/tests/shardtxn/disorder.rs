//! Tests transactions with delayed messages, moving shards and partitioned groups.

use shardtxn_harness::torture::disorder;

use crate::harness::solution;

#[test]
fn late_messages_X() {
    tester::test("Test: late and repeated messages", |ctx| {
        ctx.checks_rules("shardtxn:7,5,1,8");
        disorder::late_messages(ctx, solution());
    });
}

#[test]
fn moving_shards_X() {
    tester::test("Test: a bank whose shards move", |ctx| {
        ctx.checks_rules("shardtxn:8,7,1");
        disorder::moving_shards(ctx, solution());
    });
}

#[test]
fn leave_under_load_X() {
    tester::test("Test: a group leaves although its keys are always locked", |ctx| {
        ctx.checks_rules("shardtxn:8");
        disorder::leave_under_load(ctx, solution());
    });
}

#[test]
fn flipping_values_X() {
    tester::test("Test: reads of values that change and change back", |ctx| {
        ctx.checks_rules("shardtxn:2");
        disorder::flipping_values(ctx, solution());
    });
}

#[test]
fn single_reads_X() {
    tester::test("Test: reads after a commit", |ctx| {
        ctx.checks_rules("shardtxn:2,3");
        disorder::single_reads(ctx, solution());
    });
}

#[test]
fn crossed_locks_X() {
    tester::test("Test: two transactions need each other's locks", |ctx| {
        ctx.checks_rules("shardtxn:5,6,1,19");
        disorder::crossed_locks(ctx, solution());
    });
}

#[test]
fn cut_off_group_X() {
    tester::test("Test: a group is cut off", |ctx| {
        ctx.checks_rules("shardtxn:12,5,8");
        disorder::cut_off_group(ctx, solution());
    });
}
