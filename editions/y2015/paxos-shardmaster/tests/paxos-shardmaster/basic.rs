//! Tests of Join, Leave, Move and Query without faults.

use std::sync::Arc;

use paxos_shardmaster::{Clerk, Config, N_SHARDS};
use tester::{Context, ensure, ensure_eq};

use crate::harness::{
    MakeServer, Masters, SERVERS, check, clerk_of, clerk_per_server, join, leave, masters,
    move_shard, query, reference,
};

/// Checks the names of a group's servers.
#[track_caller]
fn check_servers(config: &Config, gid: u64, servers: [&str; 3]) {
    ensure_eq!(config.groups[&gid], servers, WrongResult, "the servers of group {gid}");
}

/// Two groups join, and one leaves. Each of the last changes happens twice.
/// Returns all configurations.
fn join_and_leave(clerk: &Clerk) -> Vec<Config> {
    let mut configs = vec![check(clerk, [])];
    join(clerk, 1, ["x", "y", "z"]);
    configs.push(check(clerk, [1]));
    for _ in 0..2 {
        join(clerk, 2, ["a", "b", "c"]);
        configs.push(check(clerk, [1, 2]));
    }
    check_servers(&configs[3], 1, ["x", "y", "z"]);
    check_servers(&configs[3], 2, ["a", "b", "c"]);
    for _ in 0..2 {
        leave(clerk, 1);
        configs.push(check(clerk, [2]));
    }
    configs
}

/// Moves each shard to one of two new groups.
fn move_all(clerk: &Clerk) {
    join(clerk, 503, ["3a", "3b", "3c"]);
    join(clerk, 504, ["4a", "4b", "4c"]);
    let owner = |shard| if shard < N_SHARDS / 2 { 503 } else { 504 };
    for shard in 0..N_SHARDS {
        let before = query(clerk, None);
        move_shard(clerk, shard, owner(shard));
        if before.shards[shard] != owner(shard) {
            let num = query(clerk, None).num;
            ensure!(
                num > before.num,
                WrongResult { index: before.num, found: num },
                "the move of shard {shard} must add a configuration (rule 1): the newest was {}, \
                 and is {num}",
                before.num
            );
        }
    }
    let config = query(clerk, None);
    for (shard, gid) in config.shards.iter().enumerate() {
        ensure_eq!(
            *gid,
            owner(shard),
            WrongResult { shard },
            "the owner of shard {shard} after each shard was moved once (rule 9)"
        );
    }
    leave(clerk, 503);
    leave(clerk, 504);
}

/// Ten clerks add two groups each, and remove one of them.
fn concurrent(ctx: &Context, masters: &Masters) {
    let servers = clerk_per_server(masters);
    let run = |i: usize| {
        let (joins, leaves) =
            (Arc::clone(&servers[i % SERVERS]), Arc::clone(&servers[(i + 1) % SERVERS]));
        ctx.spawn(format!("client {i}"), move || {
            let gid = i as u64 + 1;
            join(&joins, gid + 1000, ["a", "b", "c"]);
            join(&joins, gid, ["a", "b", "c"]);
            leave(&leaves, gid + 1000);
        })
    };
    let threads: Vec<_> = (0..10).map(run).collect();
    threads.into_iter().for_each(|thread| thread.join());
}

/// Checks that a shard moves only to a group that joins, or away from a group
/// that leaves. Groups 1 to 10 are in both configurations.
fn check_transfers(from: &Config, to: &Config) {
    for (shard, owner) in to.shards.iter().enumerate() {
        let is_old = (1..=10).contains(owner);
        ensure!(
            !is_old || from.shards[shard] == *owner,
            WrongResult { shard, index: from.num },
            "non-minimal transfer of shard {shard}: group {owner} must own it in both \
             configurations (rule 3)\nowners in {}: {:?}\nowners in {}: {:?}",
            from.num,
            from.shards,
            to.num,
            to.shards
        );
    }
}

#[test]
fn basic_4A() {
    tester::test("Test: Basic leave/join", |ctx| basic(ctx, reference(), 2015));
}

#[test]
fn basic_2013() {
    tester::test("Test: Basic leave/join", |ctx| basic(ctx, reference(), 2013));
}

/// In 2013, the test does not check that Paxos forgets old instances.
fn basic(ctx: &Context, make: MakeServer, year: u16) {
    let masters = masters(ctx, make);
    let clerk = clerk_of(&masters, 0..SERVERS);
    let configs = join_and_leave(&clerk);

    ctx.next_part("Test: Historical queries");
    for config in configs {
        ensure_eq!(
            query(&clerk, Some(config.num)),
            config,
            WrongResult { index: config.num },
            "configuration {} has changed (rule 1)",
            config.num
        );
    }

    ctx.next_part("Test: Move");
    move_all(&clerk);

    ctx.next_part("Test: Concurrent leave/join");
    concurrent(ctx, &masters);
    let before = check(&clerk, 1..=10);

    if year >= 2014 {
        ctx.next_part("Test: Min advances after joins");
        for i in 0..SERVERS {
            let min = masters.node(i).expect("the server is alive").min();
            ensure!(
                min > 0,
                TooCostly { servers: [i], found: min },
                "min() of S{i}'s Paxos is still 0: each server must call `done` for the instances \
                 that it has executed"
            );
        }
    }

    ctx.next_part("Test: Minimal transfers after multiple joins");
    (11..=15).for_each(|gid| join(&clerk, gid, ["a", "b", "c"]));
    let joined = check(&clerk, 1..=15);
    check_transfers(&before, &joined);

    ctx.next_part("Test: Minimal transfers after multiple leaves");
    (11..=15).for_each(|gid| leave(&clerk, gid));
    check_transfers(&check(&clerk, 1..=10), &joined);
}
