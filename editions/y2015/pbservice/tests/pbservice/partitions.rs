//! Tests of a primary that is cut off from the view service and replaced without knowing it.

use labrt::thread::sleep;
use tester::{Context, ensure};

use crate::harness::{Harness, MakeServer, SECOND, ms, reference};

/// Starts server 0, the primary, and server 1, the backup.
fn with_primary_and_backup(ctx: &Context, make: MakeServer) -> Harness {
    let h = Harness::with_primary(ctx, make, 3);
    h.servers().restart(1);
    sleep(SECOND);
    h.check_view(0, 1);
    h
}

/// Delays each request to server 0 by this many seconds.
fn delay_requests(h: &Harness, seconds: u32) {
    h.servers().network().set_ingress_delay("pb0", seconds * SECOND);
}

/// Fails if the delayed get has returned the old primary's value.
#[track_caller]
fn check_not_stale(found: &str, expected: &str) {
    ensure!(
        found != "1",
        WrongResult { key: "a", expected, found },
        "the old primary served a get (rule 2): expected {expected:?} for \"a\", received {found:?}"
    );
}

/// The old primary has a get in its queue. It must not answer with the old value, after
/// the new primary has replaced the value.
#[test]
fn partition_1_2B() {
    tester::test("Test: Old primary does not serve Gets", |ctx| {
        let h = with_primary_and_backup(ctx, reference());
        let old = h.client();
        old.put("a", "1");
        old.check("a", "1");

        h.link_to_views(0, false);
        delay_requests(&h, 4);
        let get = h.call_with(old, |client| client.get("a"));
        h.wait_for_primary(15, 1);
        sleep(ms(200));
        let client = h.client();
        client.put("a", "111");
        client.check("a", "111");

        if let Ok(value) = get.recv_timeout(5 * SECOND) {
            check_not_stale(&value, "111");
        }
        client.check("a", "111");
    });
}

/// As before, but the new primary has failed when the old primary executes the get.
#[test]
fn partition_2_2B() {
    tester::test("Test: Partitioned old primary does not complete Gets", |ctx| {
        let h = with_primary_and_backup(ctx, reference());
        let old = h.client();
        old.put("a", "1");
        old.check("a", "1");

        h.link_to_views(0, false);
        delay_requests(&h, 5);
        let get = h.call_with(old, |client| client.get("a"));
        h.wait_for_primary(15, 1);
        h.servers().restart(2);
        h.wait(15, |view| view.primary == "pb1" && view.backup == "pb2");
        h.check_view(1, 2);
        sleep(2 * SECOND);
        let client = h.client();
        client.put("a", "2");
        client.check("a", "2");

        h.servers().kill(1);
        if let Ok(value) = get.recv_timeout(6 * SECOND) {
            check_not_stale(&value, "2");
        }
        client.check("a", "2");
    });
}
