//! Operations and their replies.

use std::collections::BTreeSet;

use tester::{Context, ensure, ensure_eq};

use crate::client::Callers;
use crate::counter::Op;
use crate::harness::{Harness, MakeServer, SERVERS, TIMEOUT, reference};

fn basic(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, None);
    for count in 1..=10 {
        h.inc_to(count, SERVERS);
    }
}

tester::lab_test!(basic_4A, "Test RSM basic (reliable network)", basic, reference());

fn concurrent(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, None);
    let (client, servers) = (h.client().clone(), h.all());
    let incs = Callers::spawn(ctx, 50, move || client.submit(Op::Inc, &servers));
    incs.all(TIMEOUT * 2);
    h.check_count(50, SERVERS);
}

tester::lab_test!(
    concurrent_4A,
    "Test concurrent submit (reliable network)",
    concurrent,
    reference()
);

fn every_reply_goes_to_its_caller(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, None);
    let leader = h.server(h.leader());
    let incs = Callers::spawn(ctx, 50, move || leader.submit(Op::Inc));
    // Some callers may get no reply, because another server may replace the leader.
    let replies = Vec::from_iter(incs.all(TIMEOUT).into_iter().flatten());
    let different = BTreeSet::from_iter(&replies);
    ensure_eq!(
        different.len(),
        replies.len(),
        WrongResult,
        "two callers got the same reply: {replies:?}"
    );
    let count = h.inc();
    ensure!(
        count > replies.len() as u64,
        WrongResult { found: count },
        "{} replies, but the count is {count}",
        replies.len()
    );
    h.check_count(count, SERVERS);
}

tester::lab_test!(
    every_reply_goes_to_its_caller_X,
    rules = "rsm:3,12",
    "Test: every reply goes to its caller",
    every_reply_goes_to_its_caller,
    reference()
);

/// A single server waits for no peer. So it may execute an operation even before the
/// caller begins to wait for the reply.
fn a_single_server_replies(ctx: &Context, make: MakeServer) {
    let h = Harness::of(ctx, 1, make, None);
    for count in 1..=100 {
        h.inc_to(count, 1);
    }
}

tester::lab_test!(
    a_single_server_replies_X,
    rules = "rsm:8",
    "Test: one server",
    a_single_server_replies,
    reference()
);

fn a_follower_rejects_callers(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, None);
    let leader = h.leader();
    let follower = h.server((leader + 1) % SERVERS);
    let reply = follower.submit(Op::Inc);
    // The follower may have become the leader meanwhile.
    ensure!(
        reply.is_none() || h.leader() != leader,
        Violation { found: reply },
        "a follower replied {reply:?}"
    );
}

tester::lab_test!(
    a_follower_rejects_callers_X,
    rules = "rsm:4",
    "Test: submission to a follower",
    a_follower_rejects_callers,
    reference()
);
