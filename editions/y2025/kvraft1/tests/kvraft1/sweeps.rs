//! Systematic fault injection ([`tester::faults::sweep`]) during leader changes and snapshots.

use kvraft1_harness::torture;

use crate::harness::solution;

#[test]
fn sweep_new_leader_X() {
    tester::test("Test: systematic faults, a read during a change of leader", |ctx| {
        ctx.checks_rules("kvraft1:1,4,6,10");
        torture::sweep_new_leader(ctx, solution());
    });
}

#[test]
fn sweep_snapshots_X() {
    tester::test("Test: systematic faults, catching up by a snapshot", |ctx| {
        ctx.checks_rules("kvraft1:5,1,4,10");
        torture::sweep_snapshots(ctx, solution());
    });
}
