//! Systematic fault injection: [`tester::faults::sweep`] repeats short workloads, fault by fault.
//! The key/value labs give the same workloads more runs.

use crate::torture::three_servers;

#[test]
fn sweep_new_leader_X() {
    tester::test("Test: systematic faults, a change of leader", |ctx| {
        ctx.checks_rules("rsm:1,2,3,12");
        three_servers(ctx, None).sweep_new_leader(35);
    });
}

#[test]
fn sweep_snapshots_X() {
    tester::test("Test: systematic faults, catching up by a snapshot", |ctx| {
        ctx.checks_rules("rsm:7,1,3,12");
        three_servers(ctx, Some(1)).sweep_snapshots(20);
    });
}
