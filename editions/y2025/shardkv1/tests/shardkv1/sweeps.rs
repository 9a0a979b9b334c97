//! Systematic fault injection ([`tester::faults::sweep`]) during a shard handover.

#![allow(dead_code, unused_imports, reason = "only a student's own tests use the helpers")]

use std::sync::Arc;

pub(crate) use shardkv1_harness::torture::sweeps::{self, KEY};

use crate::harness::{Gid, World, solution};

/// Calls [`sweeps::give_shard`] with the world of this package's harness.
pub(crate) fn give_shard(world: &Arc<World>, gid: Gid) -> u64 {
    sweeps::give_shard(&world.0, gid)
}

#[test]
fn sweep_handover_X() {
    tester::test("Test: systematic faults, a handover", |ctx| {
        ctx.checks_rules("shardkv1:1,4,5,7,9,14");
        sweeps::sweep_handover(ctx, solution());
    });
}
