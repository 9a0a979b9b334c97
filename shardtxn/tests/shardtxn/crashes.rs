//! Tests that crash servers and whole groups at each step of a transaction.

use labrt::thread::sleep;
use tester::faults::SaveAlarm;
use tester::{Context, Net};

use crate::harness::{Calls, Harness, MakeServer, Shape, gid, key, ms, reference};

/// The number of saves after which the crash happens, in one round each. In a transaction
/// of two groups, the six servers save about 25 times.
const STEPS: u64 = 30;

/// Which servers crash.
#[derive(Clone, Copy)]
enum Victims {
    /// The leader of the group. It starts again after the election of the next leader.
    Leader,
    /// All servers of the group. They start again at once.
    Group,
    /// All servers of the group. They start again after the other key's shard was told to move.
    GroupDuringMove,
}

#[test]
fn first_leader_crashes_X() {
    tester::test("Test: the first group's leader crashes in each step", |ctx| {
        ctx.checks_rules("shardtxn:1,4,5,8");
        crash_in_each_step(ctx, reference(), 0, Victims::Leader);
    });
}

#[test]
fn second_leader_crashes_X() {
    tester::test("Test: the second group's leader crashes in each step", |ctx| {
        ctx.checks_rules("shardtxn:1,4,5,8");
        crash_in_each_step(ctx, reference(), 1, Victims::Leader);
    });
}

#[test]
fn first_group_restarts_X() {
    tester::test("Test: the first group restarts in each step", |ctx| {
        ctx.checks_rules("shardtxn:3,4,5,8");
        crash_in_each_step(ctx, reference(), 0, Victims::Group);
    });
}

#[test]
fn second_group_restarts_X() {
    tester::test("Test: the second group restarts in each step", |ctx| {
        ctx.checks_rules("shardtxn:3,4,5,8");
        crash_in_each_step(ctx, reference(), 1, Victims::Group);
    });
}

#[test]
fn first_group_misses_a_move_X() {
    tester::test("Test: the first group crashes in each step, and the other shard moves", |ctx| {
        ctx.checks_rules("shardtxn:8,1,7");
        crash_in_each_step(ctx, reference(), 0, Victims::GroupDuringMove);
    });
}

#[test]
fn second_group_misses_a_move_X() {
    tester::test("Test: the second group crashes in each step, and the other shard moves", |ctx| {
        ctx.checks_rules("shardtxn:8,1,7");
        crash_in_each_step(ctx, reference(), 1, Victims::GroupDuringMove);
    });
}

/// One client transfers money from one group to the other, again and again. In each round,
/// group `g` crashes one step later. No other client makes calls, so the crash happens at
/// each step of the protocol once. One of the groups coordinates all transactions.
fn crash_in_each_step(ctx: &Context, make: MakeServer, g: usize, victims: Victims) {
    let saves = SaveAlarm::new();
    let groups = if matches!(victims, Victims::GroupDuringMove) { 3 } else { 2 };
    let h = Harness::joined(ctx, saves.watch(make), Net::Reliable, Shape::groups(groups));
    let config = h.config();
    let shard_of = |g| config.shards.iter().position(|&owner| owner == gid(g));
    let [one, two] = [0, 1].map(|g| shard_of(g).expect("each group should have a shard"));
    let (from, to) = (key(one, "from"), key(two, "to"));
    let client = h.client();
    client.multi_put(&[(&from, "1000"), (&to, "0")]);
    for step in 1..=STEPS {
        let (a, b) = (from.clone(), to.clone());
        let payer = h.client();
        // A new clerk may pause before it asks for the configuration, and would miss the crash.
        payer.multi_get(&[&from]);
        let transfer = ctx.spawn("payer", move || payer.transfer(&a, &b, 1));
        saves.wait_for_save(step, ms(300));
        match victims {
            Victims::Group => h.shutdown_group(g),
            Victims::GroupDuringMove => {
                h.shutdown_group(g);
                h.move_shard([two, one][g], [1 - g, 2][step as usize % 2]);
                sleep(ms(500));
            }
            Victims::Leader => {
                if let Some(leader) = h.group(g).leader() {
                    h.group(g).crash(leader);
                    sleep(ms(labrt::rng().below(1500)));
                }
            }
        }
        h.start_group(g);
        transfer.join();
        let (left, moved) = ((1000 - step).to_string(), step.to_string());
        client.check(&[(&from, Some(&left)), (&to, Some(&moved))]);
    }
    h.check_no_locks();
}
