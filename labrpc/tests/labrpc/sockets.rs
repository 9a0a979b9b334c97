//! The network behaves as the Unix sockets of the labs of 2013 to 2015.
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
    CallResult, Fixture, assert_result, assert_share, call, count_answered, ms, slack,
};

fn socket_fixture() -> Fixture {
    let rig = Fixture::new();
    rig.network.set_profile(Profile::Sockets);
    rig
}

#[test]
fn unreliable_sockets_fail_at_once() {
    tester::test("Test: sockets, unreliable", |_| {
        let rig = socket_fixture();
        rig.network.set_server_reliable("server", false);
        let calls = rig.calls(20, 200);
        thread::sleep(ms(10));
        let (total, handled) = (calls.len() as u64, rig.handlers.ended.load(Relaxed));
        assert_share(handled, total, 0.9);
        assert_share(count_answered(&calls) as u64, total, 0.72);
        assert!(calls.iter().all(|result| result.after <= ms(1) + slack()));
        assert_eq!(rig.server_count(), handled);
    });
}

/// A retry can overtake the request whose reply is lost.
#[test]
fn lost_reply_fails_before_the_handler_returns() {
    tester::test("Test: sockets, slow handlers on an unreliable server", |_| {
        let rig = socket_fixture();
        rig.network.set_server_reliable("server", false);
        let calls: Vec<_> = (0..60).map(|_| rig.call(30)).collect();
        for result in &calls {
            assert_result(*result, result.answered, if result.answered { 30 } else { 0 });
        }
        thread::sleep(ms(100));
        let handled = rig.handlers.ended.load(Relaxed);
        assert!(handled > count_answered(&calls) as u64, "some replies are lost");
        assert_eq!(rig.handlers.started.load(Relaxed), handled);
    });
}

#[test]
fn calls_in_progress_survive_all_but_a_crash() {
    tester::test("Test: sockets, faults during a call", |_| {
        let disturbed = |fault: fn(&Network), answered, after| {
            let rig = socket_fixture();
            assert_result(rig.call_with_fault(300, fault), answered, after);
            assert_result(rig.call(0), false, 0);
            rig.assert_handlers_end(1);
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
        let rig = socket_fixture();
        rig.network.set_deaf("server", true);
        assert_result(rig.call(0), false, 0);
        rig.network.set_deaf("server", false);
        assert_result(rig.call(0), true, 0);
    });
}

#[test]
fn a_renamed_server_is_found_by_its_new_name_only() {
    tester::test("Test: sockets, a renamed server", |_| {
        let rig = socket_fixture();
        rig.network.rename_server("server", "secret");
        assert_result(rig.call(0), false, 0);
        rig.network.connect("end", "secret");
        assert_result(rig.call(0), true, 0);
    });
}

#[test]
fn a_queue_admits_one_request_at_a_time() {
    tester::test("Test: sockets, a queue in front of a server", |_| {
        let rig = socket_fixture();
        rig.network.set_ingress_delay("server", ms(1000));
        let start = Instant::now();
        assert_eq!(count_answered(&rig.calls(3, 1)), 3);
        let taken = start.elapsed();
        assert!(taken >= ms(3000) && taken <= ms(3000) + slack(), "{taken:?}");

        // The server is closed while the request waits.
        let result = rig.call_with_fault(0, |network| network.close_server("server"));
        assert_result(result, false, 1000);
        assert_eq!(rig.handlers.started.load(Relaxed), 3);
    });
}

#[test]
fn the_last_request_is_executed_without_a_reply() {
    tester::test("Test: sockets, a server's last request", |_| {
        let rig = socket_fixture();
        rig.network.fail_before_reply("server", ms(2000));
        let end = rig.end.clone();
        let last: thread::JoinHandle<CallResult> = thread::spawn(move || call(&end, 0));
        thread::sleep(ms(500));
        assert_eq!(rig.handlers.ended.load(Relaxed), 1);
        assert_result(rig.call(0), false, 0);
        assert_result(last.join().expect("the caller returns"), false, 2000);

        rig.network.add_server("server", Arc::clone(&rig.handlers).server());
        assert_result(rig.call(0), true, 0);
    });
}
