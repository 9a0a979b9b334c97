//! Tests of leaders that are cut off from their group or from their clients.

use shardkv1_harness::torture::leaders;

use crate::harness::solution;

#[test]
fn deposed_leaders_X() {
    tester::test("Test: leaders are cut off from their group", |ctx| {
        ctx.checks_rules("shardkv1:9 kvraft1:4");
        leaders::deposed_leaders(ctx, solution());
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("shardkv1:17");
        leaders::stale_reads(ctx, solution());
    });
}

#[test]
fn certain_results_X() {
    tester::test("Test: a result that is certain does not become Maybe", |ctx| {
        ctx.checks_rules("shardkv1:18");
        leaders::certain_results(ctx, solution());
    });
}

#[test]
fn unusual_arguments_X() {
    tester::test("Test: empty strings, versions that do not exist yet", |ctx| {
        ctx.checks_rules("kvraft1:11");
        leaders::unusual_arguments(ctx, solution());
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("shardkv1:2,7,14 rsm:3");
        leaders::waiting_calls(ctx, solution());
    });
}

#[test]
fn group_outage_X() {
    tester::test("Test: clients wait through a long outage", |ctx| {
        ctx.checks_rules("shardkv1:17,18,14 kvraft1:3");
        leaders::group_outage(ctx, solution());
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("shardkv1:3,9,14 kvraft1:4");
        leaders::stale_server(ctx, solution());
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("shardkv1:14");
        leaders::dead_server(ctx, solution());
    });
}
