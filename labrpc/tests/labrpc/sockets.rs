//! Tests the network profile that simulates the Unix sockets of the 2013 to 2015 labs.
//!
//! | situation | the call returns | when | the handler runs |
//! |---|---|---|---|
//! | no route to a server | `None` | at once | no |
//! | unreliable, request lost (10 %) | `None` | at once | no |
//! | unreliable, reply lost (18 %) | `None` | at once | yes, to its end |
//! | unreliable, nothing lost (72 %) | `Some` | when the handler returns | yes |
//! | the end is disabled, or the server is closed or replaced, during a call | `Some` | when the handler returns | yes |
//! | the server is deleted during a call | `None` | at the next check, every 100 ms | to its end |

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use labrpc::{Network, Profile};
use labrt::thread;
use labrt::time::Instant;

use crate::fixture::{
    CallResult, Fixture, assert_rate, assert_result, call, count_answered, ms, tolerance,
};

fn socket_fixture() -> Fixture {
    let fixture = Fixture::new();
    fixture.network.set_profile(Profile::Sockets);
    fixture
}

#[test]
fn unreliable_sockets_fail_at_once() {
    tester::test("Test: sockets, unreliable", |_| {
        let fixture = socket_fixture();
        fixture.network.set_server_reliable("server", false);
        let calls = fixture.call_concurrently(20, 200);
        thread::sleep(ms(10));
        let (total, handled) = (calls.len() as u64, fixture.handlers.ended.load(Relaxed));
        assert_rate(handled, total, 0.9);
        assert_rate(count_answered(&calls) as u64, total, 0.72);
        assert!(calls.iter().all(|result| result.elapsed <= ms(1) + tolerance()));
        assert_eq!(fixture.request_count(), handled);
    });
}

/// A retry can overtake the request whose reply is lost.
#[test]
fn lost_reply_fails_before_the_handler_returns() {
    tester::test("Test: sockets, slow handlers on an unreliable server", |_| {
        let fixture = socket_fixture();
        fixture.network.set_server_reliable("server", false);
        let calls: Vec<_> = (0..60).map(|_| fixture.call(30)).collect();
        for result in &calls {
            assert_result(*result, result.answered, if result.answered { 30 } else { 0 });
        }
        thread::sleep(ms(100));
        let handled = fixture.handlers.ended.load(Relaxed);
        assert!(handled > count_answered(&calls) as u64, "some replies are lost");
        assert_eq!(fixture.handlers.started.load(Relaxed), handled);
    });
}

#[test]
fn calls_in_progress_survive_all_but_a_crash() {
    tester::test("Test: sockets, faults during a call", |_| {
        let disturbed = |fault: fn(&Network), answered, elapsed| {
            let fixture = socket_fixture();
            assert_result(fixture.call_with_fault(300, fault), answered, elapsed);
            assert_result(fixture.call(0), false, 0);
            fixture.assert_handlers_end(1);
        };
        disturbed(|network| network.enable("end", false), true, 300);
        disturbed(|network| network.set_deaf("server", true), true, 300);
        disturbed(|network| network.close_server("server"), true, 300);
        disturbed(|network| network.rename_server("server", "secret"), true, 300);
        disturbed(|network| network.delete_server("server"), false, 100);
    });
}

#[test]
fn a_deaf_server_hears_again() {
    tester::test("Test: sockets, a deaf server", |_| {
        let fixture = socket_fixture();
        fixture.network.set_deaf("server", true);
        assert_result(fixture.call(0), false, 0);
        fixture.network.set_deaf("server", false);
        assert_result(fixture.call(0), true, 0);
    });
}

#[test]
fn a_renamed_server_is_found_by_its_new_name_only() {
    tester::test("Test: sockets, a renamed server", |_| {
        let fixture = socket_fixture();
        fixture.network.rename_server("server", "secret");
        assert_result(fixture.call(0), false, 0);
        fixture.network.connect("end", "secret");
        assert_result(fixture.call(0), true, 0);
    });
}

#[test]
fn a_queue_admits_one_request_at_a_time() {
    tester::test("Test: sockets, a queue in front of a server", |_| {
        let fixture = socket_fixture();
        fixture.network.set_ingress_delay("server", ms(1000));
        let start = Instant::now();
        assert_eq!(count_answered(&fixture.call_concurrently(3, 1)), 3);
        let taken = start.elapsed();
        assert!(taken >= ms(3000) && taken <= ms(3000) + tolerance(), "{taken:?}");

        // The server is closed while the request waits.
        let result = fixture.call_with_fault(0, |network| network.close_server("server"));
        assert_result(result, false, 1000);
        assert_eq!(fixture.handlers.started.load(Relaxed), 3);
    });
}

#[test]
fn the_last_request_is_executed_without_a_reply() {
    tester::test("Test: sockets, a server's last request", |_| {
        let fixture = socket_fixture();
        fixture.network.fail_before_reply("server", ms(2000));
        let end = fixture.end.clone();
        let last: thread::JoinHandle<CallResult> = thread::spawn(move || call(&end, 0));
        thread::sleep(ms(500));
        assert_eq!(fixture.handlers.ended.load(Relaxed), 1);
        assert_result(fixture.call(0), false, 0);
        assert_result(last.join().expect("the caller returns"), false, 2000);

        fixture.network.add_server("server", Arc::clone(&fixture.handlers).server());
        assert_result(fixture.call(0), true, 0);
    });
}
