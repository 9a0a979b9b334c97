//! Systematic fault injection ([`tester::faults::sweep`]) during a shard handover.

use tester::faults::{Crashes, Faults};
use tester::sharded::y2015::SERVERS;

use crate::harness::{reference, service};

#[test]
fn sweep_handover_X() {
    tester::test("Test: systematic faults, a handover", |ctx| {
        ctx.checks_rules("paxos-shardkv:3,4,5,7,9,10");
        Faults::new(ctx);
        let service = service(ctx, reference(), [2, SERVERS]);
        service.sweep_handover(&service.walk(Crashes::Minority), 25, || ());
    });
}
