//! A short scene, which [`tester::faults::sweep`] repeats with one fault after the other.

use shardkv1::shardcfg::GID_1;
use tester::clients::{RandomCalls, Store};
use tester::faults::{Class, Crashes, Faults, Walk, one_of};
use tester::{Context, Helper, Net, randstring};

use crate::harness::{Harness, MakeServer, join_or_leave, ms, reference};

/// The keys that the clients use.
const KEYS: [&str; 4] = ["a", "b", "c", "d"];

/// A group joins and leaves again, while a client reads and writes. Each change has a controller
/// of its own, so a controller that a fault delays is superseded.
fn handover(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    let h = Harness::with_group_1(ctx, make, Net::Reliable, one_of(&[None, Some(1), Some(300)]));
    let gid = h.new_gid();
    h.start_group(gid);
    let checker = h.client(0);
    KEYS.iter().for_each(|key| checker.create(key, "first"));
    let walk = Walk::new(ctx).without(Class::Doubles).over(h.clerks().cluster(), Crashes::Never);
    let walk = walk.over(h.group(GID_1), Crashes::Restart).over(h.group(gid), Crashes::Restart);
    let mut threads = Vec::new();
    walk.sweep(70, |scene| {
        for (number, state) in [(1, "the group has joined"), (2, "the group has left")] {
            let client = h.client(number);
            threads.push(ctx.spawn(format!("client {number}"), move || {
                KEYS.iter().for_each(|key| client.read_or_write(key, &randstring(4)));
            }));
            let world = h.world();
            let change = ctx.spawn(format!("controller {number}"), move || {
                let controller = world.controller();
                controller.init();
                let mut next = controller.query();
                join_or_leave(&mut next, gid);
                controller.change_to(&next);
            });
            scene.run_until(ms(1000), || change.is_finished());
            scene.reached(state);
            threads.push(change);
        }
    });
    threads.into_iter().for_each(Helper::join);
    KEYS.iter().for_each(|key| checker.read(key));
}

tester::lab_test!(
    sweep_handover_X,
    rules = "shardkv1:1,5,7,9,14",
    "Test: a sweep of a handover",
    handover,
    reference()
);
