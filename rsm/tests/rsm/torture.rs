//! Torture tests: hard tests beyond the course's, for any implementation.

use std::sync::Arc;

use tester::faults::Faults;
use tester::kv::{Harness, random_walk};
use tester::{Cluster, Context, Net};

use crate::referee::{Caller, Referee, WitnessNode};

/// The number of rounds of faults. The walks are short, like the course's tests of this
/// lab, so run them with many seeds. The key/value labs have longer walks.
const ROUNDS: usize = 4;

/// All kinds of faults, and a random limit for Raft's log.
fn walk(ctx: &Context, limits: &[Option<usize>]) {
    let limit = limits[labrt::rng().below(limits.len() as u64) as usize];
    let referee = Arc::<Referee>::default();
    let make = move |setup, machine| WitnessNode::make(setup, limit, machine, Arc::clone(&referee));
    random_walk(ctx, ROUNDS, make, Caller::new);
}

#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("rsm:1,2,3,12");
        walk(ctx, &[None]);
    });
}

#[test]
fn walk_with_snapshots_X() {
    tester::test("Test: random faults, snapshots", |ctx| {
        ctx.checks_rules("rsm:7,1,3,12");
        walk(ctx, &[Some(1), Some(150), Some(1000)]);
    });
}

#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("rsm:3");
        let (faults, referee) = (Faults::new(ctx), Arc::<Referee>::default());
        let cluster = Cluster::new(ctx, 3, Net::Reliable, move |setup| {
            let machine = faults.booting().expect("the server has a machine");
            WitnessNode::make(setup, None, machine, Arc::clone(&referee))
        });
        Harness::new(cluster, Caller::new).check_twins();
    });
}
