//! Tests that `submit` executes operations, and returns each reply to its caller.

use std::collections::BTreeSet;

use tester::{ensure, ensure_eq};

use crate::client::Callers;
use crate::counter::Op;
use crate::harness::{Harness, SERVERS, TIMEOUT, reference};

#[test]
fn basic_4A() {
    tester::test("Test RSM basic (reliable network)", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        for count in 1..=10 {
            h.inc_to(count, SERVERS);
        }
    });
}

#[test]
fn concurrent_4A() {
    tester::test("Test concurrent submit (reliable network)", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        let (client, servers) = (h.client().clone(), h.all());
        let incs = Callers::spawn(ctx, 50, move || client.submit(Op::Inc, &servers));
        incs.all(TIMEOUT * 2);
        h.check_count(50, SERVERS);
    });
}

#[test]
fn every_reply_goes_to_its_caller_X() {
    tester::test("Test: every reply goes to its caller", |ctx| {
        ctx.checks_rules("rsm:3,12");
        let h = Harness::new(ctx, reference(), None);
        let leader = h.server(h.leader());
        let incs = Callers::spawn(ctx, 50, move || leader.submit(Op::Inc));
        // Some callers may get no reply, because another server may replace the leader.
        let replies = Vec::from_iter(incs.all(TIMEOUT).into_iter().flatten());
        let different = BTreeSet::from_iter(&replies);
        ensure_eq!(
            different.len(),
            replies.len(),
            WrongResult,
            "two callers got the same reply: {replies:?}; the number of different replies"
        );
        let count = h.inc();
        ensure!(
            count > replies.len() as u64,
            WrongResult { found: count },
            "after {0} replies, submit(Inc) returned the count {count}; expected more than {0}",
            replies.len()
        );
        h.check_count(count, SERVERS);
    });
}

/// A single server waits for no peer. So it may execute an operation even before the
/// caller begins to wait for the reply.
#[test]
fn a_single_server_replies_X() {
    tester::test("Test: one server", |ctx| {
        ctx.checks_rules("rsm:8");
        let h = Harness::of(ctx, 1, reference(), None);
        for count in 1..=100 {
            h.inc_to(count, 1);
        }
    });
}

#[test]
fn a_follower_rejects_callers_X() {
    tester::test("Test: submission to a follower", |ctx| {
        ctx.checks_rules("rsm:4");
        let h = Harness::new(ctx, reference(), None);
        let leader = h.leader();
        let follower = h.server((leader + 1) % SERVERS);
        let reply = follower.submit(Op::Inc);
        // The follower may have become the leader meanwhile.
        ensure!(
            reply.is_none() || h.leader() != leader,
            Violation { found: reply },
            "`submit` on a follower returned the count {}; expected NotLeader",
            reply.unwrap_or_default()
        );
    });
}
