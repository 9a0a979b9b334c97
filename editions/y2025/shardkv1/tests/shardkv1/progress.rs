//! Tests that unaffected shards stay available while groups are down or other shards move.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::time::Instant;
use shardkv1::shardcfg::{N_SHARDS, key2shard};
use tester::{Net, ensure, ensure_eq};

use crate::harness::{Harness, Table, ms, names, reference};

/// Groups 2 and 3 are down. A client reads the keys of groups 4 and 5.
#[test]
fn progress_shutdown_5A() {
    tester::test("Test (5A): progress (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put(&client);
        let gids = [(); 4].map(|()| h.new_gid());
        controller.join_or_fail(gids);
        let (down, up) = gids.split_at(2);
        down.iter().for_each(|&gid| h.shut_down(gid));

        let (config, begin) = (controller.query(), Instant::now());
        let read = table.check_some(&client, |key| up.contains(&config.shards[key2shard(key)]));
        ensure_eq!(read, 22, WrongResult, "the number of keys of groups {up:?}");
        let taken = begin.elapsed();
        ensure!(
            taken < ms(2000),
            TooCostly { expected: ms(2000), found: taken },
            "{read} gets have taken {taken:?} while other groups are down, expected less than 2s"
        );
    });
}

/// A group joins and leaves again and again. Meanwhile a client reads keys whose shards do
/// not move, from the groups that give and get the other shards.
#[test]
fn progress_join_5A() {
    tester::test("Test (5A): progress (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put(&client);
        controller.join_or_fail([(); 4].map(|()| h.new_gid()));

        // The course's test skips a gid here.
        let (_, gid) = (h.new_gid(), h.new_gid());
        let mut with = controller.query();
        assert!(with.join_balance(&[(gid, names(gid))].into()));
        let mut without = with.clone();
        assert!(without.leave_balance(&[gid]));
        let is_stable = |shard: usize| with.shards[shard] == without.shards[shard];
        let moving = (0..N_SHARDS).filter(|&shard| !is_stable(shard));
        let taking_part = Vec::from_iter(moving.map(|shard| without.shards[shard]));

        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let changes = ctx.spawn("controller", move || {
            while !stopped.load(Relaxed) {
                controller.join_or_fail([gid]);
                controller.leave_or_fail([gid]);
            }
        });
        // The test counts the gets, so the simulator must not delay them.
        labrt::work::set_throttling(false);
        let (begin, mut count) = (Instant::now(), 0);
        while begin.elapsed() < ms(4000) {
            count += table.check_some(&client, |key| {
                let shard = key2shard(key);
                is_stable(shard) && taking_part.contains(&with.shards[shard])
            });
        }
        let taken = begin.elapsed();
        ensure!(
            taken < ms(8000) && count >= 100,
            TooCostly { found: (count, taken) },
            "{count} gets in {taken:?} while other shards move, expected at least 100 in less \
             than 8s"
        );
        stop.store(true, Relaxed);
        changes.join();
    });
}

/// While a group is down, the other groups serve all their keys.
#[test]
fn exact_shards_X() {
    tester::test("Test: one group is down", |ctx| {
        ctx.checks_rules("shardkv1:13");
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.controller(), h.client(0));
        let table = Table::put(&client);
        controller.join_or_fail([h.new_gid(), h.new_gid()]);
        let config = controller.query();
        for &down in config.groups.keys() {
            let served = table.count(|key| config.shards[key2shard(key)] != down);
            ensure_eq!(
                h.check_shut_down(down, &table),
                served,
                WrongResult,
                "the number of gets that return while group {down} is down"
            );
        }
    });
}

/// A new group is down for a long time while it is to get its shards. A controller that gives up
/// must leave them where they are.
#[test]
fn outage_X() {
    tester::test("Test: a long outage during a change", |ctx| {
        ctx.checks_rules("shardkv1:2,11,14");
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client, gid) = (h.controller(), h.client(0), h.new_gid());
        let table = Table::put(&client);
        h.start_group(gid);
        h.shut_down(gid);
        let change = ctx.spawn("controller", move || controller.join(gid));
        tester::unstable::wait_out_outage(ctx);
        h.start(gid);
        change.join();
        h.controller().init();
        table.check(&client);
    });
}
