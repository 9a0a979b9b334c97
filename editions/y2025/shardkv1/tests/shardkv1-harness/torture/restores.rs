//! The bodies of the tests in `tests/shardkv1/restores.rs`.

use labrt::thread::sleep;
use tester::clients::{Restore, Store};
use tester::faults::Faults;
use tester::versioned::check_restored_puts;
use tester::{Context, Helper, Net};

use crate::shardcfg::{GID_1, ShardConfig, key2shard};
use crate::{Gid, Harness, Solution, Stopped, ms};

/// The key whose shard moves.
const KEY: &str = "k";

/// How often a controller switches groups during a move: to freeze, to install and to delete, and
/// twice more if it first checks that both groups are up.
pub const VISITS: usize = 5;

/// Servers know each change only from a snapshot.
pub fn restored_state(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, Restore::MAX_RAFT_STATE);
    Restore::each(ctx, |restore| check_restored_puts(restore, &h.group(GID_1), h.client(0)));

    let other = h.new_gid();
    h.start_group(other);
    h.controller().join(other);
    h.client(0).create(KEY, "first");
    Restore::each(ctx, |restore| {
        // There and back, because only one of the groups has had shards from its start.
        each_step(&h, restore, other);
        each_step(&h, restore, other);
        old_controllers(&h, restore, other);
    });
}

/// Begins to move the shard of one key from one group to the other. Returns the next
/// configuration, and the controller, which has stopped before its first call to a group.
pub fn begin_move(h: &Harness, other: Gid) -> (ShardConfig, Option<Stopped>) {
    let controller = h.controller();
    let mut next = controller.query();
    next.num += 1;
    let owner = &mut next.shards[key2shard(KEY)];
    *owner = if *owner == GID_1 { other } else { GID_1 };
    let new = next.clone();
    let stopped = controller.stop_after(0, move |controller| controller.change_to(&new));
    (next, stopped.and_then(Stopped::pass_store))
}

/// Lets a new controller complete a move, whether or not it has begun.
pub fn complete(h: &Harness, next: &ShardConfig) {
    let controller = h.controller();
    controller.init();
    if controller.query().num < next.num {
        controller.change_to(next);
    }
}

/// Restores a group after each request of a move. Clients still get the old configuration, so the
/// old owner must reject their requests.
fn each_step(h: &Harness, restore: Restore, other: Gid) {
    let num = h.controller().query().num;
    let keys = (0..).map(|i| format!("k{num}-{i}")).filter(|key| key2shard(key) == key2shard(KEY));
    let keys = Vec::from_iter(keys.take(VISITS));
    let client = h.client(0);
    keys.iter().for_each(|key| client.create(key, "old"));

    let (next, mut controller) = begin_move(h, other);
    let mut writers = Vec::new();
    for key in keys.clone() {
        let Some(stopped) = controller.take().and_then(Stopped::pass_store) else { break };
        controller = restore.after(&h.group(stopped.callee()), || stopped.finish_visit());
        let number = writers.len() + 1;
        let writer = h.client(number);
        writers.push(h.context().spawn(format!("client {number}"), move || {
            writer.check(&key, "old", 1);
            // Nobody else writes, so the put takes effect, even if its result is `Maybe`.
            _ = writer.put(&key, "new", 1);
        }));
        sleep(ms(300));
    }
    controller.into_iter().for_each(Stopped::resume);
    complete(h, &next);
    let written = &keys[..writers.len()];
    writers.into_iter().for_each(Helper::join);
    written.iter().for_each(|key| client.check(key, "new", 2));
}

/// One controller stops before each request of a move, in each direction, and others complete
/// these moves. The restored groups must then reject all stale requests.
fn old_controllers(h: &Harness, restore: Restore, other: Gid) {
    let client = h.client(0);
    let mut version = client.put_at_least_once(KEY, "old", 1);
    let mut old = Vec::new();
    let mut move_and_write = |visits: usize| {
        let (next, stopped) = begin_move(h, other);
        old.extend(stopped.and_then(|stopped| stopped.visit_groups(visits)));
        complete(h, &next);
        version = client.put_at_least_once(KEY, "new", version);
    };
    restore.after(&h.group(GID_1), || {
        restore.after(&h.group(other), || (0..2 * VISITS).for_each(|i| move_and_write(i / 2)));
    });
    for stopped in old {
        stopped.resume();
        client.check(KEY, "new", version);
    }
}
