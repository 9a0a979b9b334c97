//! Tests RPC timeouts (`ClientEnd::with_timeout`).

use labrpc::Latency;

use crate::fixture::{CallResult, Fixture, assert_result, call, ms, tolerance};

labrpc::service! {
    service Clock {
        fn sleep(u64) -> u64;
    }
}

const TIMEOUT_MS: u64 = 300;

#[test]
fn a_call_ends_at_its_time_limit() {
    tester::test("Test: a time limit ends a call", |_| {
        let fixture = Fixture::new();
        let end = fixture.end.with_timeout(ms(TIMEOUT_MS));
        assert_result(call(&end, 1), true, 1);
        assert_result(call(&end, 600), false, TIMEOUT_MS);
        // The limit belongs to the new handle only.
        assert_result(fixture.call(600), true, 600);
        let client = ClockClient::new(fixture.end.clone()).with_timeout(ms(TIMEOUT_MS));
        assert_eq!((client.sleep(&2), client.sleep(&600)), (Some(2), None));
        fixture.assert_handlers_end(5);
    });
}

/// Without a limit, the network needs up to 7 s to report a missing server, and
/// delays replies by up to 2.2 s.
#[test]
fn a_time_limit_ends_long_delays() {
    tester::test("Test: a time limit ends long delays", |_| {
        let fixture = Fixture::new();
        let end = fixture.end.with_timeout(ms(TIMEOUT_MS));
        let assert_some_end = |calls: Vec<CallResult>| {
            let longest = calls.iter().map(|result| result.elapsed).max().unwrap();
            assert!(
                longest >= ms(TIMEOUT_MS) && longest <= ms(TIMEOUT_MS) + tolerance(),
                "{longest:?}"
            );
        };
        fixture.network.set_long_reordering(true);
        assert_some_end((0..12).map(|_| call(&end, 0)).collect());
        fixture.network.set_long_delays(true);
        fixture.network.enable("end", false);
        assert_some_end((0..4).map(|_| call(&end, 0)).collect());
    });
}

#[test]
fn a_time_limit_includes_the_latency() {
    tester::test("Test: a time limit includes the latency", |_| {
        let fixture = Fixture::new();
        for (millis, answered, elapsed) in
            [(200, true, 200), (400, false, TIMEOUT_MS), (800, false, TIMEOUT_MS)]
        {
            fixture.network.set_latency(Latency::round_trip(ms(millis), ms(millis)));
            assert_result(call(&fixture.end.with_timeout(ms(TIMEOUT_MS)), 0), answered, elapsed);
        }
    });
}
