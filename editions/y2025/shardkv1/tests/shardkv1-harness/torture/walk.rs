//! The bodies of the tests in `tests/shardkv1/walk.rs`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::thread::sleep;
use tester::clients::Bulk;
use tester::faults::{Class, Crashes, Faults, Kind, Walk, one_of};
use tester::{Context, Helper, Net, ensure};

use crate::shardcfg::{GID_1, ShardConfig, key2shard};
use crate::{Gid, Harness, Load, MakeServer, Member, Solution, World, join_or_leave, ms};

/// How many groups take part. Each of them joins and leaves again and again.
const GROUPS: usize = 4;

/// How many clients read and write.
const CLIENTS: usize = 8;

/// How many administrators make changes, each with one controller after the other.
const ADMINISTRATORS: usize = 2;

/// How many rounds of faults there are.
const ROUNDS: u64 = 3;

/// Derives a next configuration: a group joins or leaves, or all shards get new groups.
fn change_at_random(config: &mut ShardConfig, gids: &[Gid]) {
    let mut rng = labrt::rng();
    let present = Vec::from_iter(config.groups.keys().copied());
    let gid = gids[rng.below(GROUPS as u64) as usize];
    if rng.chance(1, 4) || present == [gid] {
        config.num += 1;
        config.shards = config.shards.map(|_| present[rng.below(present.len() as u64) as usize]);
    } else {
        join_or_leave(config, gid);
    }
}

/// Makes a change with a new controller, which may stop or crash before it is done.
fn administer(world: &Arc<World>, gids: &[Gid]) {
    let controller = world.controller();
    controller.init();
    let mut next = controller.query();
    change_at_random(&mut next, gids);
    let calls = labrt::rng().below(100);
    if let Some(stopped) = controller.stop_after(calls, move |c| c.change_to(&next)) {
        if labrt::rng().chance(1, 2) {
            stopped.crash();
        } else {
            sleep(ms(labrt::rng().below(2000)));
            stopped.resume();
        }
    }
    sleep(ms(labrt::rng().below(300)));
}

/// Random changes and faults.
pub fn random_walk(ctx: &Context, solution: Solution) {
    ctx.forbid_leaks();
    let faults = Faults::new(ctx);
    let limit = one_of(&[None, Some(1), Some(100), Some(1000)]);
    // One group always takes snapshots, because some threads start only then.
    let make = solution.servers;
    let servers = MakeServer::new(move |setup, mut member: Member| {
        if member.gid == GID_1 {
            member.max_raft_state.get_or_insert(100);
        }
        make.make(setup, member)
    });
    let h = Harness::with_group_1(ctx, Solution { servers, ..solution }, Net::Reliable, limit);
    let gids = Vec::from_iter((1..GROUPS).map(|_| h.new_gid()));
    gids.iter().for_each(|&gid| h.start_group(gid));
    let gids = [vec![GID_1], gids].concat();
    h.repeat_requests(30);
    let load = Load::start(&h, CLIENTS);

    let stop = Arc::new(AtomicBool::new(false));
    let administrator = |_| {
        let (stopped, world, gids) = (Arc::clone(&stop), h.world(), gids.clone());
        let faults = faults.clone();
        ctx.spawn("controller", move || {
            while !stopped.load(Relaxed) {
                administer(&world, &gids);
                faults.moved();
            }
        })
    };
    let administrators = Vec::from_iter((0..ADMINISTRATORS).map(administrator));
    let walk = Walk::new(ctx).without(Class::Doubles).over(h.clerks().cluster(), Crashes::Never);
    let walk = gids.iter().fold(walk, |walk, &gid| walk.over(h.group(gid), Crashes::Restart));
    for _ in walk.rounds(ROUNDS) {
        walk.round(ms(4000));
        walk.run(ms(labrt::rng().below(1000)));
    }
    stop.store(true, Relaxed);
    administrators.into_iter().for_each(Helper::join);
    // The last controller may have crashed in the middle of a change.
    h.controller().init();
    load.stop();
}

/// Two controllers make different changes with the same number at the same time, while the
/// messages to the store get lost. One of the changes must happen.
pub fn twins(ctx: &Context, solution: Solution) {
    let faults = Faults::new(ctx);
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, Some(1000));
    let gids = [GID_1, h.new_gid(), h.new_gid(), h.new_gid()];
    gids[1..].iter().for_each(|&gid| h.start_group(gid));
    let (load, store) = (Load::start(&h, 2), h.clerks().cluster().server_id(0));
    for _ in 0..6 {
        let current = h.controller().query();
        for kind in [Kind::LostRequests, Kind::LostReplies] {
            faults.inject(kind.of(store).per_mille(300), ms(15_000));
        }
        let changes = [(); 2].map(|()| {
            let (controller, mut next) = (h.controller(), current.clone());
            change_at_random(&mut next, &gids);
            (next.clone(), ctx.spawn("controller", move || controller.change_to(&next)))
        });
        let proposed = changes.map(|(next, change)| (next, change.join()).0);
        faults.calm();
        h.controller().init();
        let new = h.controller().query();
        ensure!(
            proposed.contains(&new),
            WrongResult { index: new.num, expected: proposed, found: new },
            "two controllers have proposed a change, but query() returns neither\n  \
             found    {new:?}\n  proposed {proposed:?}"
        );
    }
    load.stop();
}

/// A shard with thousands of keys moves, with more than a megabyte. Then its group restarts.
pub fn sizes(ctx: &Context, solution: Solution) {
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, Some(20_000));
    let bulk = Bulk::write(h.clerks(), |key| key2shard(key) == 0);
    let (controller, gid) = (h.controller(), h.new_gid());
    controller.join_or_fail([gid]);
    controller.leave_or_fail([GID_1]);
    h.shut_down(gid);
    h.start(gid);
    bulk.check(h.clerks());
}
