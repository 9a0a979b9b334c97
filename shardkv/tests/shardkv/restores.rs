//! Tests groups that must recover a write or a step of a shard handover from a snapshot alone.

use tester::Net;
use tester::clients::Restore;
use tester::faults::Faults;
use tester::kv::append;

use crate::harness::{Harness, reference};

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("shardkv:20,8,6,2,18");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Restore::MAX_RAFT_STATE, 2);
        h.ctrler().join(&[0]);
        let client = || h.ctrler().make_clerk();
        Restore::each(ctx, |restore| {
            restore.check_writes(h.group(0), client, append);
            h.check_restored_handovers(restore, h.ctrler().changer(), client, append);
        });
    });
}
