//! Systematic fault injection ([`tester::faults::sweep`]) during leader changes and snapshots.

use tester::faults::Faults;
use tester::{Context, Net};

use crate::harness::{Harness, MakeServer, harness, reference};

fn three(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>) -> Harness {
    Faults::new(ctx);
    harness(ctx, make, 3, Net::Reliable, max_raft_state)
}

#[test]
fn sweep_new_leader_X() {
    tester::test("Test: systematic faults, a read during a change of leader", |ctx| {
        ctx.checks_rules("kvraft1:1,4,6,10");
        three(ctx, reference(), None).sweep_new_leader(85);
    });
}

#[test]
fn sweep_snapshots_X() {
    tester::test("Test: systematic faults, catching up by a snapshot", |ctx| {
        ctx.checks_rules("kvraft1:5,1,4,10");
        three(ctx, reference(), Some(1)).sweep_snapshots(45);
    });
}
