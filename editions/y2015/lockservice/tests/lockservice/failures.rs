//! Tests of server failures, with fixed sequences of calls from one or two clients.

use labrt::thread::sleep;
use tester::Context;

use crate::harness::Call::{Lock, Unlock};
use crate::harness::{BACKUP, Client, Harness, MakeServer, PRIMARY, SECOND, reference};

fn with_two_clients(ctx: &Context, make: MakeServer) -> (Harness, [Client; 2]) {
    let h = Harness::new(ctx, make);
    let clients = [h.client(), h.client()];
    (h, clients)
}

#[test]
fn basic_L1() {
    tester::test("Test: Basic lock/unlock", |ctx| {
        let h = Harness::new(ctx, reference());
        let client = h.client();
        client.run(&[(Lock, "a", true), (Unlock, "a", true)]);
        client.run(&[
            (Lock, "a", true),
            (Lock, "b", true),
            (Unlock, "a", true),
            (Unlock, "b", true),
        ]);
        client.run(&[
            (Lock, "a", true),
            (Lock, "a", false),
            (Unlock, "a", true),
            (Unlock, "a", false),
        ]);
    });
}

#[test]
fn primary_fail_1_L1() {
    tester::test("Test: Primary failure", |ctx| one_server_fails(ctx, reference(), PRIMARY));
}

#[test]
fn backup_fail_L1() {
    tester::test("Test: Backup failure", |ctx| one_server_fails(ctx, reference(), BACKUP));
}

/// A server fails between two requests. The other server must know all locks.
fn one_server_fails(ctx: &Context, make: MakeServer, server: usize) {
    let h = Harness::new(ctx, make);
    let client = h.client();
    client.run(&[(Lock, "a", true)]);
    client.run(&[(Lock, "b", true), (Unlock, "b", true)]);
    client.run(&[(Lock, "c", true), (Lock, "c", false)]);
    client.run(&[(Lock, "d", true), (Unlock, "d", true), (Lock, "d", true)]);
    h.servers().kill(server);
    client.run(&[(Lock, "a", false), (Unlock, "a", true)]);
    client.run(&[(Unlock, "b", false), (Lock, "b", true)]);
    client.run(&[(Unlock, "c", true), (Unlock, "d", true)]);
}

// In the remaining tests, the primary executes a request, but fails before it replies.

#[test]
fn primary_fail_2_L1() {
    tester::test("Test: Primary failure just before reply #1", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Lock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        two.run(&[(Lock, "c", true)]);
        one.run(&[(Lock, "c", false)]);
        two.run(&[(Unlock, "c", true)]);
        one.run(&[(Lock, "c", true)]);
    });
}

#[test]
fn primary_fail_3_L1() {
    tester::test("Test: Primary failure just before reply #2", |ctx| {
        let (h, [one, _]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Lock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        one.run(&[(Lock, "b", false)]);
    });
}

#[test]
fn primary_fail_4_L1() {
    tester::test("Test: Primary failure just before reply #3", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Lock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        two.run(&[(Lock, "b", false)]);
    });
}

#[test]
fn primary_fail_5_L1() {
    tester::test("Test: Primary failure just before reply #4", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Lock, "b", true), (Unlock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        one.run(&[(Unlock, "b", false)]);
        two.run(&[(Lock, "b", true)]);
    });
}

#[test]
fn primary_fail_6_L1() {
    tester::test("Test: Primary failure just before reply #5", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Unlock, "a", true)]);
        two.run(&[(Unlock, "a", false)]);
        one.run(&[(Lock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        two.run(&[(Unlock, "b", true)]);
        one.run(&[(Lock, "b", true)]);
    });
}

/// Before the second client repeats its unlock, the first client takes the lock. The
/// repeated unlock must not free the lock again.
#[test]
fn primary_fail_7_L1() {
    tester::test("Test: Primary failure just before reply #6", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Unlock, "a", true)]);
        two.run(&[(Unlock, "a", false)]);
        one.run(&[(Lock, "b", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        let unlock = ctx.spawn("client 2", move || two.run(&[(Unlock, "b", true)]));
        sleep(SECOND);
        one.run(&[(Lock, "b", true)]);
        unlock.join();
        one.run(&[(Unlock, "b", true)]);
    });
}

/// As before, but the unlock had no effect, because the lock was free.
#[test]
fn primary_fail_8_L1() {
    tester::test("Test: Primary failure just before reply #7", |ctx| {
        let (h, [one, two]) = with_two_clients(ctx, reference());
        one.run(&[(Lock, "a", true), (Unlock, "a", true)]);
        h.fail_before_reply(PRIMARY, 2 * SECOND);
        let unlock = ctx.spawn("client 2", move || two.run(&[(Unlock, "a", false)]));
        sleep(SECOND);
        one.run(&[(Lock, "a", true)]);
        unlock.join();
        one.run(&[(Unlock, "a", true)]);
    });
}
