//! Tests that snapshots preserve puts and each step of a shard move.

use shardkv1_harness::torture::restores;

use crate::harness::solution;

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("shardkv1:15,1,2,5,14");
        restores::restored_state(ctx, solution());
    });
}
