//! The bodies of the tests in `tests/shardkv1/stops.rs`.

use labrt::time::Duration;
use tester::{Context, Net, ensure_eq, wait_for};

use super::restores::{VISITS, begin_move, complete};
use crate::shardcfg::key2shard;
use crate::{Controller, Gid, Harness, Load, Solution, Stopped, Table, join_or_leave, ms};

/// How many clients read and write.
const CLIENTS: usize = 5;

/// The time limits of a round of [`stop_everywhere`], and of all its rounds.
const ROUND: Duration = Duration::from_secs(120);
const ALL_ROUNDS: Duration = Duration::from_secs(300);

/// Begins changes, and stops the controller of each change one call later than the previous
/// one. `proceed` gets the service, the stopped controller and the group that joins or
/// leaves. Ends when a controller completes its change before it stops. Reports say `how` it stops.
fn stop_everywhere(
    ctx: &Context,
    solution: Solution,
    how: &str,
    proceed: impl Fn(&Harness, Stopped, Gid),
) {
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, Some(1000));
    let gid = h.new_gid();
    h.start_group(gid);
    let load = Load::start(&h, CLIENTS);
    let mut earlier = String::new();
    for calls in 0.. {
        // A controller with more calls has more rounds, so each round has its own time.
        ctx.set_limit((ctx.elapsed() + ROUND).min(ALL_ROUNDS));
        let controller = h.controller();
        let mut next = controller.query();
        join_or_leave(&mut next, gid);
        let new = next.clone();
        match controller.stop_after(calls, move |controller| controller.change_to(&new)) {
            Some(stopped) => {
                proceed(&h, stopped, gid);
                earlier = format!(" (an earlier controller {how} before its call {})", calls + 1);
            }
            None => {
                ensure_eq!(
                    controller.query(),
                    next,
                    NoEffect { waiting: "init_controller", waiting: "change_config_to" },
                    "the change is not complete, although change_config_to has returned{earlier}; \
                     the result of query()"
                );
                break;
            }
        }
    }
    load.stop();
}

/// Each controller crashes. The shards that do not move must be served meanwhile. The next
/// controller must complete the change, or find that it has not begun.
pub fn crash(ctx: &Context, solution: Solution) {
    stop_everywhere(ctx, solution, "crashed", |h, stopped, gid| {
        stopped.crash();
        read_a_shard_that_stays(ctx, h, gid);
        h.controller().init();
    });
}

/// Reads from a shard that group 1 keeps when the group `gid` joins or leaves.
fn read_a_shard_that_stays(ctx: &Context, h: &Harness, gid: Gid) {
    let current = h.controller().query();
    let mut next = current.clone();
    join_or_leave(&mut next, gid);
    let stays = |key: &String| current.shards[key2shard(key)] == next.shards[key2shard(key)];
    let key = (0..).map(|i| format!("k{i}")).find(stays).expect("group 1 keeps a shard");
    let client = h.clerks().make_clerk([0]);
    let reader = ctx.spawn("reader", move || drop(client.get(&key)));
    wait_for("a get from a shard that does not move", ms(10_000), || {
        reader.is_finished().then_some(())
    });
    reader.join();
}

/// Other controllers complete the change and make more changes. Then the stopped controller
/// continues. It must not change anything.
pub fn come_back(ctx: &Context, solution: Solution) {
    stop_everywhere(ctx, solution, "paused", |h, stopped, gid| {
        let controller = h.controller();
        controller.init();
        for _ in 0..labrt::rng().between(1, 3) {
            let mut next = controller.query();
            join_or_leave(&mut next, gid);
            controller.change_to(&next);
            ensure_eq!(
                controller.query(),
                next,
                NoEffect { waiting: "init_controller", waiting: "change_config_to" },
                "the change is not complete, although the next controller's change_config_to \
                 has returned; the result of query()"
            );
        }
        let before = controller.query();
        stopped.resume();
        ensure_eq!(
            controller.query(),
            before,
            WrongResult { index: before.num },
            "an old controller has resumed, and has changed the result of query()"
        );
    });
}

/// Controllers stop before each request of a move, or of its recovery, and others complete the
/// move. They resume when one of the two groups has left and is switched off.
pub fn departed_group(ctx: &Context, solution: Solution) {
    let h = Harness::with_group_1(ctx, solution, Net::Reliable, None);
    let client = h.client(0);
    let table = Table::put(&client);
    let gid = h.new_gid();
    h.controller().join_or_fail([gid]);
    let mut old = Vec::new();
    for visits in 0..VISITS {
        for _direction in 0..2 {
            let (next, changing) = begin_move(&h, gid);
            old.extend(changing.and_then(|stopped| stopped.visit_groups(visits)));
            let recovering = h.controller().stop_after(0, Controller::init);
            old.extend(recovering.and_then(|stopped| stopped.visit_groups(visits)));
            complete(&h, &next);
            ctx.set_limit(ctx.elapsed() + ROUND);
        }
    }
    h.controller().leave_or_fail([gid]);
    let last = h.controller().query();
    ctx.report().hint_if_stuck(format!(
        "group {gid} has left and is switched off; a controller that gets no reply must check \
         whether another one has completed its change"
    ));
    for stopped in old {
        ctx.set_limit(ctx.elapsed() + ROUND);
        let resumed = ctx.spawn("controller", move || stopped.resume());
        wait_for("an old controller to return", ms(60_000), || resumed.is_finished().then_some(()));
    }
    ensure_eq!(
        h.controller().query(),
        last,
        WrongResult,
        "old controllers have resumed, and have changed the result of query()"
    );
    table.check(&client);
}
