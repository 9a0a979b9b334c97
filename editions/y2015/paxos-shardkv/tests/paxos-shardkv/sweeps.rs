//! A short scene, which [`tester::faults::sweep`] repeats with one fault after the other.

use tester::Context;
use tester::faults::{Crashes, Faults};
use tester::sharded::y2015::SERVERS;

use crate::harness::{MakeServer, reference, service};

fn handover(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let service = service(ctx, make, [2, SERVERS]);
    service.sweep_handover(&service.walk(Crashes::Minority), 25, || ());
}

tester::lab_test!(
    sweep_handover_X,
    rules = "paxos-shardkv:3,4,5,7,9,10",
    "Test: a sweep of a handover",
    handover,
    reference()
);
