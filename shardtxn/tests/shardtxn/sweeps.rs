//! Systematic fault injection: [`tester::faults::sweep`] repeats two transfers for each fault.

use shardtxn_harness::torture::sweeps;

use crate::harness::solution;

#[test]
fn sweep_transaction_X() {
    tester::test("Test: systematic faults, transactions across two groups", |ctx| {
        ctx.checks_rules("shardtxn:1,2,3,5,7,10,13");
        sweeps::sweep_transaction(ctx, solution());
    });
}
