//! Short scenes, which [`tester::faults::sweep`] repeats with one fault after the other.

use tester::faults::Faults;
use tester::{Context, Net};

use crate::harness::{Harness, MakeServer, harness, reference};

fn three(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>) -> Harness {
    Faults::new(ctx);
    harness(ctx, make, 3, Net::Reliable, max_raft_state)
}

tester::lab_test!(
    sweep_new_leader_X,
    rules = "kvraft:3,4,7,9,13",
    "Test: a sweep of a read during a change of leader",
    |ctx, make| three(ctx, make, None).sweep_new_leader(115),
    reference()
);
tester::lab_test!(
    sweep_snapshots_X,
    rules = "kvraft:6,3,9,13",
    "Test: a sweep of catching up by a snapshot",
    |ctx, make| three(ctx, make, Some(1)).sweep_snapshots(60),
    reference()
);
