//! The bodies of the tests in `tests/shardkv1/sweeps.rs`.

use std::sync::Arc;

use labrt::time::Duration;
use tester::clients::workload::reader_of;
use tester::clients::{RandomCalls, Store};
use tester::faults::sweep::Scene;
use tester::faults::{Class, Crashes, Faults, Walk, one_of};
use tester::versioned::Client;
use tester::{Context, Helper, Net, randstring};

use crate::shardcfg::{GID_1, key2shard};
use crate::{Gid, Harness, KvClerk, Solution, World, ms, names};

/// The key that the clients use. Only its shard moves, so each message of a change matters.
pub const KEY: &str = "a";

/// How long the workload waits for a change or a client before it continues without them.
const PATIENCE: Duration = ms(1000);

/// Gives the shard to a group. The change has a controller of its own, which supersedes one that
/// a fault delays. Returns the number of the new configuration.
pub fn give_shard(world: &Arc<World>, gid: Gid) -> u64 {
    let controller = world.controller();
    controller.init();
    let mut next = controller.query();
    next.num += 1;
    next.groups.insert(gid, names(gid));
    next.shards[key2shard(KEY)] = gid;
    controller.change_to(&next);
    next.num
}

/// Moves the shard while one client makes calls. Then another client writes, which a late
/// message of the change must not undo. Returns all threads.
fn move_shard(
    h: &Harness,
    scene: &Scene<'_>,
    gid: Gid,
    [(one, first), (two, second)]: [(usize, Client<KvClerk>); 2],
) -> [Helper<()>; 3] {
    let calls = move || (0..3).for_each(|_| first.read_or_write(KEY, &randstring(4)));
    let during = h.context().spawn(format!("client {one}"), calls);
    let world = h.world();
    let change = h.context().spawn("controller", move || _ = give_shard(&world, gid));
    scene.wait_until("the controller has made its change", PATIENCE, || change.is_finished());
    let after = h.context().spawn(format!("client {two}"), move || {
        // If this put is rejected, the first client has written. The history has the results.
        let version = second.get(KEY).map_or(0, |(_, version)| version);
        _ = second.put(KEY, &randstring(4), version);
        (0..2).for_each(|_| second.read_or_write(KEY, &randstring(4)));
    });
    scene.wait_until("a client has got its replies", PATIENCE, || after.is_finished());
    [during, change, after]
}

/// A shard goes to another group, and comes back.
pub fn sweep_handover(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h =
        Harness::with_group_1(ctx, solution, Net::Reliable, one_of(&[None, Some(1), Some(300)]));
    let gid = h.new_gid();
    h.start_group(gid);
    let checker = h.client(0);
    checker.create(KEY, "first");
    let [early, late] = [[1, 2], [3, 4]].map(|numbers| numbers.map(|i| (i, h.client(i))));
    let walk = Walk::new(ctx).without(Class::Doubles).over(h.clerks().cluster(), Crashes::Never);
    let walk = walk.over(h.group(GID_1), Crashes::Restart).over(h.group(gid), Crashes::Restart);
    let read = reader_of(h.clerks(), &[KEY]);
    let threads = walk.sweep_with_readers(50, read, |scene| {
        let away = move_shard(&h, scene, gid, early);
        let [_, change, _] = &away;
        scene.move_on("the shard has moved", change.is_finished());
        [away, move_shard(&h, scene, GID_1, late)]
    });
    threads.into_iter().flatten().for_each(Helper::join);
    checker.read(KEY);
}
