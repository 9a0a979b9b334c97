//! Torture tests: hard tests beyond the course's, for any implementation.

use kvraft1_harness::torture;

use crate::harness::solution;

#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("kvraft1:1,4,6,10");
        torture::walk(ctx, solution(), &[None]);
    });
}

#[test]
fn walk_with_snapshots_X() {
    tester::test("Test: random faults, snapshots", |ctx| {
        ctx.checks_rules("kvraft1:5,1,4,10,8");
        ctx.forbid_leaks();
        torture::walk(ctx, solution(), &[Some(1), Some(150), Some(1000)]);
    });
}

#[test]
fn one_server_X() {
    tester::test("Test: one server", |ctx| {
        ctx.checks_rules("kvraft1:7");
        torture::one_server(ctx, solution());
    });
}

#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("kvraft1:13");
        torture::short_logs(ctx, solution());
    });
}

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("kvraft1:5,12,10");
        torture::restored_state(ctx, solution());
    });
}

#[test]
fn certain_results_X() {
    tester::test("Test: a result that is certain does not become Maybe", |ctx| {
        ctx.checks_rules("kvraft1:11,7");
        torture::certain_results(ctx, solution());
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("kvraft1:14");
        torture::stale_reads(ctx, solution());
    });
}

#[test]
fn stale_refusals_X() {
    tester::test("Test: a put at a leader that has been replaced", |ctx| {
        ctx.checks_rules("kvraft1:1");
        torture::stale_refusals(ctx, solution());
    });
}

#[test]
fn unusual_arguments_X() {
    tester::test("Test: empty strings, versions that do not exist yet", |ctx| {
        ctx.checks_rules("kvraft1:11");
        torture::unusual_arguments(ctx, solution());
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: many keys, large values, odd texts", |ctx| {
        ctx.checks_rules("kvraft1:9,5,10");
        torture::sizes(ctx, solution());
    });
}

#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("kvraft1:1 rsm:3");
        torture::twins(ctx, solution());
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("kvraft1:1,10 rsm:3");
        torture::waiting_calls(ctx, solution());
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("kvraft1:3,1,4,10");
        torture::outage(ctx, solution());
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("kvraft1:10");
        torture::dead_server(ctx, solution());
    });
}
