//! Tests that snapshots preserve puts and each step of a shard move.

#![allow(dead_code, unused_imports, reason = "only a student's own tests use the helpers")]

use shardkv1::shardcfg::ShardConfig;
pub(crate) use shardkv1_harness::torture::restores::{self, VISITS};

use crate::harness::{Gid, Harness, Stopped, from_lab, solution, to_lab};

/// Calls [`restores::begin_move`], and returns the lab's configuration.
pub(crate) fn begin_move(h: &Harness, other: Gid) -> (ShardConfig, Option<Stopped>) {
    let (next, stopped) = restores::begin_move(h, other);
    (to_lab(&next), stopped)
}

/// Calls [`restores::complete`] with the lab's configuration.
pub(crate) fn complete(h: &Harness, next: &ShardConfig) {
    restores::complete(h, &from_lab(next));
}

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("shardkv1:15,1,2,5,14");
        restores::restored_state(ctx, solution());
    });
}
