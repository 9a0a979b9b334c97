//! Tests of the primary/backup service with one client, while servers start and fail.

use labrt::thread::sleep;
use labrt::time::Instant;
use tester::kv::{Client, PutHash};
use tester::{Context, ensure};
use viewservice::PING_INTERVAL;

use crate::harness::{Harness, MakeServer, PbClerk, SECOND, reference};

#[test]
fn basic_fail_2B() {
    tester::test("Test: Single primary, no backup", |ctx| basic_fail(ctx, reference(), 2015));
}

#[test]
fn basic_fail_2014() {
    tester::test("Test: Single primary, no backup", |ctx| basic_fail(ctx, reference(), 2014));
}

/// A server fails, then another, then the last one. With the last server, all data is lost.
/// Before 2015, the test neither appends nor counts the RPCs to the view service.
fn basic_fail(ctx: &Context, make: MakeServer, year: u16) {
    let h = Harness::with_primary(ctx, make, 3);
    let client = h.client();
    for (key, value) in [("111", "v1"), ("2", "v2"), ("1", "v1a")] {
        client.put(key, value);
        client.check(key, value);
    }
    if year >= 2015 {
        client.append("ak", "hello");
        client.check("ak", "hello");
        client.put("ak", "xx");
        client.append("ak", "yy");
        client.check("ak", "xxyy");
    }

    ctx.next_part("Test: Add a backup");
    h.servers().restart(1);
    h.wait(10, |view| view.backup == "pb1");
    h.check_view(0, 1);
    for (key, value) in [("3", "33"), ("4", "44")] {
        client.put(key, value);
        client.check(key, value);
        // Within a few pings, the primary has copied its data to the backup.
        sleep(3 * PING_INTERVAL);
    }

    if year >= 2015 {
        ctx.next_part("Test: Count RPCs to viewserver");
        count_rpcs_to_views(&h, &client);
    }

    ctx.next_part("Test: Primary failure");
    h.servers().kill(0);
    h.wait_for_primary(10, 1);
    for (key, value) in [("1", "v1a"), ("3", "33"), ("4", "44")] {
        client.check(key, value);
    }

    ctx.next_part("Test: Kill last server, new one should not be active");
    h.servers().kill(1);
    h.servers().restart(2);
    sleep(SECOND);
    let get = h.call(|client| client.get("1"));
    sleep(2 * SECOND);
    ensure!(
        get.is_empty(),
        Violation { key: "1" },
        "get(\"1\") returned {:?}, but it must wait: no server has the data (rule 5)",
        get.recv().unwrap_or_default()
    );
}

/// Neither clerks nor servers may ask the view service for every request.
fn count_rpcs_to_views(h: &Harness, client: &Client<PbClerk>) {
    let views = h.clerks().cluster();
    let (before, start) = (views.rpc_count(0), Instant::now());
    for i in 0..100 {
        client.put(&format!("xk{i}"), &i.to_string());
    }
    let (count, taken) = (views.rpc_count(0) - before, start.elapsed());
    // Both servers ping once per interval.
    let limit = 2 * (taken.as_nanos() / PING_INTERVAL.as_nanos()) as u64 + 20;
    ensure!(
        count <= limit,
        TooCostly { expected: limit, found: count },
        "too many RPCs to the view server: {count} in {taken:?}, but the limit is {limit} (rule 6)"
    );
}

/// A single server executes each append once, although it is unreliable.
#[test]
fn at_most_once_2B() {
    tester::test("Test: at-most-once Append; unreliable", |ctx| {
        let h = Harness::started(ctx, reference(), 1, false);
        let client = h.client();
        let numbers: Vec<String> = (0..100).map(|i| i.to_string()).collect();
        numbers.iter().for_each(|number| drop(client.append("counter", number)));
        client.check("counter", &numbers.concat());
    });
}

/// The test of 2014, whose writes return the old value.
#[test]
fn at_most_once_2014() {
    tester::test("Test: at-most-once PutHash; unreliable", |ctx| {
        let h = Harness::started(ctx, reference(), 1, false);
        let client = h.client();
        let (hashes, mut value) = (PutHash::fnv1a(PbClerk::put_hash), String::new());
        (0..100).for_each(|i| hashes.write(&client, "counter", &i.to_string(), &mut value));
        client.check("counter", &value);
    });
}

/// Clients write immediately after a failure, before the next view.
#[test]
fn fail_put_2B() {
    tester::test("Test: Put() to primary and backup", |ctx| {
        let h = Harness::with_primary(ctx, reference(), 3);
        h.servers().restart(1);
        sleep(SECOND);
        h.servers().restart(2);
        h.wait(15, |view| !view.primary.is_empty() && !view.backup.is_empty());
        sleep(SECOND);
        h.check_view(0, 1);
        let client = h.client();
        for (key, value) in [("a", "aa"), ("b", "bb"), ("c", "cc")] {
            client.put(key, value);
            client.check(key, value);
        }

        ctx.next_part("Test: Put() immediately after backup failure");
        let before = h.view().viewnum;
        h.servers().kill(1);
        client.put("a", "aaa");
        client.check("a", "aaa");
        h.wait(15, |view| view.viewnum > before && !view.backup.is_empty());
        sleep(SECOND);
        h.check_view(0, 2);
        client.check("a", "aaa");

        ctx.next_part("Test: Put() immediately after primary failure");
        let before = h.view().viewnum;
        h.servers().kill(0);
        client.put("b", "bbb");
        client.check("b", "bbb");
        h.wait(15, |view| view.viewnum > before && !view.primary.is_empty());
        sleep(SECOND);
        for (key, value) in [("a", "aaa"), ("b", "bbb"), ("c", "cc")] {
            client.check(key, value);
        }
    });
}
