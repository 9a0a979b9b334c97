//! Tests that Raft logs stay short during long outages.

use tester::Net;
use tester::clients::ShortLogs;
use tester::faults::Faults;

use crate::harness::{Harness, reference};

const MAX_RAFT_STATE: usize = 1000;

/// First one server is down, then its whole group, so the next owner of its shards must reject all
/// requests.
#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("shardkv:21");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Some(MAX_RAFT_STATE), 2);
        let logs = |g| ShortLogs::new(h.group(g), MAX_RAFT_STATE, || h.ctrler().make_clerk());
        h.ctrler().join(&[0]);
        let [first, next] = [0, 1].map(logs);
        first.check_with_a_server_down();
        h.shutdown_group(0);
        h.ctrler().join(&[1]);
        h.ctrler().leave(&[0]);
        next.check_while_clients_retry("while a group waits for its shards", || h.start_group(0));
    });
}
