//! Controllers that stop in the middle of a change.
//!
//! A controller makes dozens of calls during a change. These tests stop a controller before
//! each of its calls in turn, while clients read and write.

use labrt::time::Duration;
use shardkv1::shardcfg::key2shard;
use tester::{Context, Net, ensure_eq, wait_for};

use crate::harness::{Gid, Harness, Load, MakeServer, Stopped, join_or_leave, ms, reference};

/// How many clients read and write.
const CLIENTS: usize = 5;

/// The time limits of a round of [`stop_everywhere`], and of all its rounds.
const ROUND: Duration = Duration::from_secs(120);
const ALL_ROUNDS: Duration = Duration::from_secs(300);

/// Begins changes, and stops the controller of each change one call later than the previous
/// one. `proceed` gets the service, the stopped controller and the group that joins or
/// leaves. Ends when a controller completes its change before it stops.
fn stop_everywhere(ctx: &Context, make: MakeServer, proceed: impl Fn(&Harness, Stopped, Gid)) {
    let h = Harness::with_group_1(ctx, make, Net::Reliable, Some(1000));
    let gid = h.new_gid();
    h.start_group(gid);
    let load = Load::start(&h, CLIENTS);
    for calls in 0.. {
        // A controller with more calls has more rounds, so each round has its own time.
        ctx.set_limit((ctx.elapsed() + ROUND).min(ALL_ROUNDS));
        let controller = h.controller();
        let mut next = controller.query();
        join_or_leave(&mut next, gid);
        let new = next.clone();
        match controller.stop_after(calls, move |controller| controller.change_to(&new)) {
            Some(stopped) => proceed(&h, stopped, gid),
            None => {
                ensure_eq!(
                    controller.query(),
                    next,
                    WrongResult { index: next.num },
                    "the controller has made the change"
                );
                break;
            }
        }
    }
    load.stop();
}

/// Each controller crashes. The shards that do not move must be served meanwhile. The next
/// controller must complete the change, or find that it has not begun.
#[test]
fn crash_X() {
    tester::test("Test: controllers crash", |ctx| {
        ctx.checks_rules("shardkv1:7,2,4,8");
        stop_everywhere(ctx, reference(), |h, stopped, gid| {
            stopped.crash();
            read_a_shard_that_stays(ctx, h, gid);
            h.controller().init();
        });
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
#[test]
fn come_back_X() {
    tester::test("Test: old controllers come back", |ctx| {
        ctx.checks_rules("shardkv1:5,4,6");
        stop_everywhere(ctx, reference(), |h, stopped, gid| {
            let controller = h.controller();
            controller.init();
            for _ in 0..labrt::rng().between(1, 3) {
                let mut next = controller.query();
                join_or_leave(&mut next, gid);
                controller.change_to(&next);
                ensure_eq!(
                    controller.query(),
                    next,
                    WrongResult { index: next.num },
                    "no other controller makes changes"
                );
            }
            let before = controller.query();
            stopped.resume();
            ensure_eq!(
                controller.query(),
                before,
                WrongResult { index: before.num },
                "a controller has repeated an old change"
            );
        });
    });
}
