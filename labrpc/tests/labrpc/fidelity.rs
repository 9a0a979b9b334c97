//! Tests that the simulated network has the same delays and losses as MIT's Go package.
//!
//! This table describes the behaviour of the Go package. There is one test per
//! row. Each run has a random seed, so the measured shares and means differ
//! from run to run. The tests accept up to five standard deviations. With this
//! limit, a correct network should fail the tests at most once in a million
//! runs. A delay must never be too short. It may be a little too long, because
//! the machine needs time to run the test's own threads.
//!
//! | situation | the call returns | when | the handler runs |
//! |---|---|---|---|
//! | no route to a server | `None` | 0..99 ms | no |
//! | no route to a server, long delays | `None` | 0..6999 ms | no |
//! | reliable | `Some` | immediately | yes |
//! | unreliable, request lost (10 %) | `None` | 0..26 ms | no |
//! | unreliable, reply lost (9 %) | `None` | 0..26 ms + handler | yes |
//! | unreliable, nothing lost (81 %) | `Some` | 0..26 ms + handler | yes |
//! | long reordering, 2 of 3 replies | `Some` | + 200..2199 ms | yes |
//! | slow handler | `Some` | when the handler returns | yes |
//! | server dies while the handler runs | `None` | at the next check, every 100 ms, or when the handler returns | to its end |
//! | end disabled and enabled again between two checks | `Some` | when the handler returns | yes |
//! | delayed reply, meanwhile end, server and network go away | `Some` | after the delay of the reply | yes |

use std::sync::atomic::Ordering::Relaxed;

use labrpc::{Latency, Network, Server};
use labrt::time::Duration;
use labrt::{Clock, thread};

use crate::fixture::{
    Fixture, PAYLOAD_BYTES, assert_rate, assert_result, assert_uniform, call, callers_and_calls,
    count_answered, mean_tolerance, ms, tolerance,
};

#[test]
fn reliable_network_replies_immediately() {
    tester::test("Test: fidelity, reliable", |_| {
        let fixture = Fixture::new();
        let calls = fixture.call_concurrently(20, 20);
        assert_eq!(count_answered(&calls), 400);
        assert_uniform(&calls, 0);
        fixture.assert_rpc_stats(&calls);
        assert_eq!(fixture.request_count(), 400);
    });
}

#[test]
fn unreliable_network_loses_and_delays() {
    tester::test("Test: fidelity, unreliable", |_| {
        let fixture = Fixture::new();
        fixture.network.set_reliable(false);
        let (callers, each) = callers_and_calls();
        let calls = fixture.call_concurrently(callers, each);
        let total = calls.len() as u64;
        let handled = fixture.handlers.ended.load(Relaxed);
        let answers = count_answered(&calls) as u64;
        assert_rate(handled, total, 0.9);
        assert_rate(handled - answers, handled, 0.1);
        assert_rate(answers, total, 0.81);
        assert_uniform(&calls, 26);
        fixture.assert_rpc_stats(&calls);
        assert_eq!(fixture.request_count(), handled);
    });
}

#[test]
fn lost_reply_fails_after_the_handler() {
    tester::test("Test: fidelity, slow handlers on an unreliable network", |_| {
        let fixture = Fixture::new();
        fixture.network.set_reliable(false);
        for _ in 0..60 {
            let before = fixture.request_count();
            let result = fixture.call(30);
            let handled = fixture.request_count() > before;
            assert!(handled || !result.answered, "a reply without a handler");
            let wait = if handled { ms(30) } else { ms(0) };
            assert!(
                result.elapsed >= wait && result.elapsed <= wait + ms(26) + tolerance(),
                "{result:?}"
            );
        }
    });
}

#[test]
fn long_reordering_delays_replies() {
    tester::test("Test: fidelity, long reordering", |_| {
        let fixture = Fixture::new();
        fixture.network.set_long_reordering(true);
        let (callers, each) = callers_and_calls();
        let calls = fixture.call_concurrently(callers, each);
        assert_eq!(count_answered(&calls), calls.len());
        let held: Vec<f64> = calls
            .iter()
            .filter(|c| c.elapsed >= ms(200))
            .map(|c| c.elapsed.as_secs_f64())
            .collect();
        assert_rate(held.len() as u64, calls.len() as u64, 2.0 / 3.0);
        let longest = held.iter().copied().fold(0.0, f64::max);
        assert!((1.9..=2.199 + tolerance().as_secs_f64()).contains(&longest), "longest={longest}");
        let mean = held.iter().sum::<f64>() / held.len() as f64;
        assert!((0.66..0.74 + mean_tolerance().as_secs_f64()).contains(&mean), "mean={mean}");
        fixture.assert_rpc_stats(&calls);
    });
}

type Fault = fn(&Network);

/// Ways to leave an end without a route to a server.
const ROUTE_FAULTS: [(&str, Fault); 5] = [
    ("disabled", |network| network.enable("end", false)),
    ("unconnected", |network| network.enable("lonely", true)),
    ("removed", |network| network.delete_end("end")),
    ("server missing", |network| network.connect("end", "missing")),
    ("server deleted", |network| network.delete_server("server")),
];

#[test]
fn unreachable_server_fails_within_100_ms() {
    tester::test("Test: fidelity, dead ends", |_| {
        for (name, cut) in ROUTE_FAULTS {
            let mut fixture = Fixture::new();
            let lonely = fixture.network.make_end("lonely");
            cut(&fixture.network);
            if name == "unconnected" {
                fixture.end = lonely;
            }
            let calls = fixture.call_concurrently(40, 20);
            assert_eq!(count_answered(&calls), 0, "{name}");
            assert_uniform(&calls, 99);
            fixture.assert_rpc_stats(&calls);
            assert_eq!(fixture.handlers.started.load(Relaxed), 0, "{name}");
        }
    });
}

#[test]
fn unreachable_server_fails_within_7_s_with_long_delays() {
    tester::test("Test: fidelity, dead ends with long delays", |_| {
        let fixture = Fixture::new();
        fixture.network.set_long_delays(true);
        assert!(fixture.network.is_long_delays());
        fixture.network.enable("end", false);
        let (callers, each) =
            if labrt::clock() == Clock::Virtual { callers_and_calls() } else { (400, 1) };
        let calls = fixture.call_concurrently(callers, each);
        assert_eq!(count_answered(&calls), 0);
        assert_uniform(&calls, 6999);
        let longest = calls.iter().map(|result| result.elapsed).max().expect("there are calls");
        assert!(longest >= ms(6600), "longest={longest:?}");
        fixture.assert_rpc_stats(&calls);
    });
}

/// The network looks for a route only once, when the call starts. So the call
/// does not notice that its end is enabled later.
#[test]
fn call_on_a_disabled_end_fails_even_if_it_is_enabled_later() {
    tester::test("Test: fidelity, an end that comes back too late", |_| {
        let fixture = Fixture::new();
        fixture.network.enable("end", false);
        let end = fixture.end.clone();
        let caller = thread::spawn(move || call(&end, 0));
        while fixture.network.total_count() == 0 {
            thread::sleep(ms(1));
        }
        fixture.network.enable("end", true);
        assert!(!caller.join().expect("the caller returns").answered);
        assert!(fixture.call(0).answered);
    });
}

#[test]
fn caller_waits_for_a_slow_handler() {
    tester::test("Test: fidelity, slow handler", |_| {
        let fixture = Fixture::new();
        assert_result(fixture.call(450), true, 450);
        assert_result(fixture.call(1010), true, 1010);
    });
}

/// Faults that cut off or remove a server while its handler runs.
const MID_CALL_FAULTS: [Fault; 4] = [
    |network| network.enable("end", false),
    |network| network.delete_end("end"),
    |network| network.delete_server("server"),
    |network| network.add_server("server", Server::new()),
];

/// For each fault in [`MID_CALL_FAULTS`], calls a handler that takes `handler` ms, and
/// applies the fault after 50 ms. Asserts that each call fails `elapsed` ms after
/// its start.
#[track_caller]
fn assert_fails_after(handler: u64, elapsed: u64) {
    for kill in MID_CALL_FAULTS {
        let fixture = Fixture::new();
        let result = fixture.call_with_fault(handler, kill);
        assert_result(result, false, elapsed);
        fixture.assert_rpc_stats(&[result]);
        fixture.assert_handlers_end(1);
    }
}

#[test]
fn caller_notices_a_death_at_the_next_check() {
    tester::test("Test: fidelity, death while a handler runs", |_| assert_fails_after(450, 100));
}

#[test]
fn caller_notices_a_death_when_the_handler_returns() {
    tester::test("Test: fidelity, death just before a handler returns", |_| {
        assert_fails_after(80, 80);
    });
}

#[test]
fn caller_does_not_notice_a_short_cut_between_two_checks() {
    tester::test("Test: fidelity, an end off and on again", |_| {
        let fixture = Fixture::new();
        let result = fixture.call_with_fault(450, |network| {
            network.enable("end", false);
            thread::sleep(ms(20));
            network.enable("end", true);
        });
        assert_result(result, true, 450);
        fixture.assert_rpc_stats(&[result]);
    });
}

/// A new connection applies to later calls only.
#[test]
fn new_connection_does_not_affect_calls_in_progress() {
    tester::test("Test: fidelity, an end connected elsewhere", |_| {
        let fixture = Fixture::new();
        let result = fixture.call_with_fault(450, |network| network.connect("end", "elsewhere"));
        assert_result(result, true, 450);
        assert!(!fixture.call(0).answered);
    });
}

/// A delayed reply arrives even if its end, its server or the network goes away
/// meanwhile. Its bytes are counted only when it arrives. The call read the
/// network's settings when it started, so switching long reordering off has no
/// effect on the call.
#[test]
fn delayed_reply_survives_all_faults() {
    tester::test("Test: fidelity, replies on the wire", |_| {
        let fixture = Fixture::new();
        fixture.network.set_long_reordering(true);
        let calls = 300;
        let callers: Vec<_> = (0..calls)
            .map(|_| {
                let end = fixture.end.clone();
                thread::spawn(move || call(&end, 0))
            })
            .collect();
        while fixture.handlers.ended.load(Relaxed) < calls {
            thread::sleep(ms(1));
        }
        // Wait until every caller has checked once more that its server is
        // alive.
        thread::sleep(ms(100));
        fixture.network.set_long_reordering(false);
        fixture.network.enable("end", false);
        fixture.network.delete_server("server");
        fixture.network.cleanup();
        let early = fixture.network.total_bytes();
        assert!(early < PAYLOAD_BYTES * calls * 2, "replies are counted before their delivery");

        let result: Vec<_> =
            callers.into_iter().map(|c| c.join().expect("the caller returns")).collect();
        assert_eq!(count_answered(&result) as u64, calls);
        fixture.assert_rpc_stats(&result);
        let held = result.iter().filter(|s| s.elapsed >= ms(200)).count() as u64;
        assert_rate(held, calls, 2.0 / 3.0);
    });
}

/// A restarted server has a new counter. The network's own counters continue.
#[test]
fn restarted_server_counts_from_zero() {
    tester::test("Test: fidelity, counters", |_| {
        let fixture = Fixture::new();
        let first = fixture.call_concurrently(1, 3);
        assert_eq!(fixture.network.count("server"), Some(3));
        fixture.network.delete_server("server");
        assert_eq!(fixture.network.count("server"), None);
        assert_eq!(fixture.network.count("missing"), None);
        fixture.network.add_server("server", fixture.handlers.server());
        assert_eq!(fixture.network.count("server"), Some(0));
        let second = fixture.call_concurrently(1, 2);
        assert_eq!(fixture.network.count("server"), Some(2));
        fixture.assert_rpc_stats(&[first, second].concat());
    });
}

#[test]
fn latency_is_half_before_and_half_after_the_handler() {
    tester::test("Test: latency", |_| {
        let fixture = Fixture::new();
        fixture.network.set_latency(Latency::round_trip(ms(200), ms(300)));
        let result = fixture.call_with_fault(0, |_| ());
        assert!(
            result.answered && result.elapsed >= ms(200) && result.elapsed <= ms(300) + tolerance()
        );

        // At 50 ms the request is still on its way. If the end is disabled at this time, the call
        // fails.
        let result = fixture.call_with_fault(0, |network| network.enable("end", false));
        assert!(
            !result.answered
                && result.elapsed >= ms(100)
                && result.elapsed <= ms(150) + tolerance()
        );
        assert_eq!(fixture.request_count(), 2);

        // A call without a route is never on the wire, so it has no latency.
        let result = fixture.call_concurrently(20, 1);
        assert!(result.iter().all(|s| !s.answered && s.elapsed <= ms(99) + tolerance()));
    });
}

#[test]
fn default_latency_depends_on_the_clock() {
    tester::test("Test: default latency", |_| {
        let fixture = Fixture::new();
        fixture.network.set_latency(Latency::default());
        let shortest =
            if labrt::clock() == Clock::Virtual { Duration::from_micros(500) } else { ms(0) };
        for result in fixture.call_concurrently(1, 100) {
            assert!(result.answered && result.elapsed >= shortest);
            assert!(result.elapsed <= Duration::from_micros(1500) + tolerance(), "{result:?}");
        }
    });
}
