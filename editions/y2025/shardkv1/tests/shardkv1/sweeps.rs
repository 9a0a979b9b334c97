//! Systematic fault injection ([`tester::faults::sweep`]) during a shard handover.

use shardkv1_harness::torture::sweeps;

use crate::harness::solution;

#[test]
fn sweep_handover_X() {
    tester::test("Test: systematic faults, a handover", |ctx| {
        ctx.checks_rules("shardkv1:1,4,5,7,9,14");
        sweeps::sweep_handover(ctx, solution());
    });
}
