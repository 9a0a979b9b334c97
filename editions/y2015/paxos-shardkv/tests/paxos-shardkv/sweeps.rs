//! Tests that try a fault at each step of a shard handover or of a request.

use tester::faults::{Crashes, Faults};
use tester::scenario::test_cases;
use tester::sharded::y2015::{Command, SERVERS};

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

#[test]
fn isolated_servers_X() {
    let title = "Test: servers are cut off after a reply, and work alone";
    test_cases(title, Command::ALL.to_vec(), |ctx, command| {
        ctx.checks_rules("paxos-shardkv:3,4,5,9,10");
        Faults::new(ctx);
        let service = service(ctx, reference(), command.size());
        service.check_isolated_witness(command, Crashes::Never);
    });
}
