//! Tests in which servers lose the leadership without a crash, and win it again.

use shardtxn_harness::torture::leaders;

use crate::harness::solution;

#[test]
fn leader_again_X() {
    tester::test("Test: servers lead for a second time", |ctx| {
        ctx.checks_rules("shardtxn:16,1,13");
        leaders::leader_again(ctx, solution());
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("shardtxn:1,2,5,13 kvraft:4");
        leaders::waiting_calls(ctx, solution());
    });
}
