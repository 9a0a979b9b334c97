//! Torture tests: hard tests beyond the course's, for any implementation.
//!
//! After each run, the tester checks that the history of all calls is linearizable.

use tester::Context;
use tester::faults::{Crashes, Faults};
use tester::kv::crowd;

use crate::harness::{MakeServer, harness, reference};

/// All kinds of faults, while clients use the same few keys. In some runs, servers
/// also die.
fn walk(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let h = harness(ctx, make, labrt::rng().between(1, 7) as usize);
    if h.all().len() == 1 {
        ctx.checks_rules("kvpaxos:8");
    }
    h.walk(8, Crashes::Minority);
}

tester::lab_test!(
    sizes_X,
    rules = "kvpaxos:10,1,11",
    "Test: many keys, large values, odd texts",
    |ctx, make| harness(ctx, make, 3).check_sizes(Crashes::Never),
    reference()
);
tester::lab_test!(walk_X, rules = "kvpaxos:2,3,7,11", "Test: random faults", walk, reference());
tester::lab_test!(
    crowd_X,
    rules = "kvpaxos:7,11",
    "Test: late requests among many clients",
    |ctx, make| crowd(&harness(ctx, make, 3)),
    reference()
);
