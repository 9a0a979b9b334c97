//! Tests groups that must recover a write, a handover or a transaction step from a snapshot alone.

use shardtxn_harness::torture::restores;

use crate::harness::solution;

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("shardtxn:14,7,13");
        restores::restored_state(ctx, solution());
    });
}

#[test]
fn restored_transactions_X() {
    tester::test("Test: servers know each step of a transaction only from a snapshot", |ctx| {
        ctx.checks_rules("shardtxn:14,3,5,7,13");
        restores::restored_transactions(ctx, solution());
    });
}

#[test]
fn late_decision_X() {
    tester::test("Test: a long outage during a transaction", |ctx| {
        ctx.checks_rules("shardtxn:3,1,5,13");
        restores::late_decision(ctx, solution());
    });
}
