//! Tests that Raft logs stay short during long-lasting faults.

use shardkv1_harness::torture::logs;

use crate::harness::solution;

#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("shardkv1:16,7");
        logs::short_logs(ctx, solution());
    });
}
