//! Tests that Raft logs stay short during long-lasting faults.

use shardkv1::shardcfg::GID_1;
use tester::Net;
use tester::clients::ShortLogs;
use tester::faults::Faults;

use crate::harness::{Harness, reference};

const MAX_RAFT_STATE: usize = 1000;

/// First one server is down. Then the next owner of some shards is down, so the group must reject
/// requests for a shard that it has frozen.
#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("shardkv1:16,7");
        Faults::new(ctx);
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, Some(MAX_RAFT_STATE));
        let group = h.group(GID_1);
        let logs = ShortLogs::new(&group, MAX_RAFT_STATE, || h.clerks().make_clerk([0]));
        logs.check_with_a_server_down();

        let (controller, next) = (h.controller(), h.new_gid());
        h.start_group(next);
        h.shut_down(next);
        let change = ctx.spawn("controller", move || controller.join(next));
        logs.check_while_clients_retry("while a shard is frozen", || {
            h.start(next);
            change.join();
            // The first controller may have given up.
            h.controller().init();
        });
    });
}
