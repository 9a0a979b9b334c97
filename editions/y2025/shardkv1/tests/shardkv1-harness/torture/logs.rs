//! The bodies of the tests in `tests/shardkv1/logs.rs`.

use tester::clients::ShortLogs;
use tester::faults::Faults;
use tester::{Context, Net};

use crate::shardcfg::GID_1;
use crate::{Harness, Solution};

const MAX_RAFT_STATE: usize = 1000;

/// First one server is down. Then the next owner of some shards is down, so the group must reject
/// requests for a shard that it has frozen.
pub fn short_logs(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, Some(MAX_RAFT_STATE));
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
}
