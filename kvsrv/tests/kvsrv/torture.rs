//! Torture tests: hard tests beyond the course's, for any implementation.

use labrpc::Latency;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::Net;
use tester::clients::cast::BUSY;
use tester::clients::{Store, check_client_outages};
use tester::faults::{Crashes, Faults, Kind};
use tester::kv::{Mix, append, crowd};

use crate::harness::{harness, reference};

/// Clients use the same few keys, and their requests can arrive again much
/// later.
#[test]
fn shared_keys_X() {
    tester::test("Test: shared keys, late requests", |ctx| {
        ctx.checks_rules("kvsrv:5,4,11");
        let h = harness(ctx, reference(), Net::Unreliable);
        if ctx.each_of(&[true, false]) {
            // All messages take equally long, so messages that are sent together arrive
            // together.
            let round_trip = Duration::from_millis(1);
            h.cluster().network().set_latency(Latency::round_trip(round_trip, round_trip));
            h.cluster().set_reliable(true);
        }
        let clients = Mix::start(&h);
        sleep(Duration::from_secs(10));
        clients.stop();
    });
}

/// Clients share a few keys, while the test injects random message and thread faults.
#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("kvsrv:3,5,11,10,8,1");
        ctx.forbid_leaks();
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        h.walk(4, Crashes::Never);

        // A random fault seldom loses many requests of one put in a row.
        let client = h.make_clerk([0]);
        let lost = Kind::LostRequests.per_mille(1000).up_to(Duration::from_millis(20));
        faults.inject(lost, Duration::from_secs(3));
        client.put("after an outage", "x");
        client.check("after an outage", "x");
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: many keys, large values, odd texts", |ctx| {
        ctx.checks_rules("kvsrv:9,10");
        harness(ctx, reference(), Net::Reliable).check_sizes(Crashes::Never);
    });
}

#[test]
fn crowd_X() {
    tester::test("Test: late requests among many clients", |ctx| {
        ctx.checks_rules("kvsrv:5,10");
        crowd(&harness(ctx, reference(), Net::Reliable));
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("kvsrv:1,3,10");
        Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        check_client_outages(h.cluster(), || h.make_clerk(h.all()), &[Store::create, append]);
    });
}

#[test]
fn sweep_late_requests_X() {
    tester::test("Test: systematic faults, late requests", |ctx| {
        ctx.checks_rules("kvsrv:5,3,11");
        Faults::new(ctx);
        harness(ctx, reference(), Net::Reliable).sweep_late_requests(|client| {
            for _ in 0..2 {
                client.put(BUSY, &tester::randstring(4));
                client.append(BUSY, &tester::randstring(4));
                client.get(BUSY);
            }
        });
    });
}
