//! Tests that groups keep their logs short and return no stale values during faults.

pub(crate) use shardtxn_harness::torture::replicas::{self, *};

use crate::harness::{OwnClerk, solution};

/// A client that uses one key at a time.
#[allow(dead_code, reason = "only a student's own tests need it")]
pub(crate) type SingleKeys = replicas::SingleKeys<OwnClerk>;

#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("shardtxn:15");
        short_logs(ctx, solution());
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("shardtxn:2");
        stale_reads(ctx, solution());
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage during a handover", |ctx| {
        ctx.checks_rules("shardtxn:2,10,13");
        outage(ctx, solution());
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("shardtxn:7,13");
        stale_server(ctx, solution());
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("shardtxn:13");
        dead_server(ctx, solution());
    });
}
