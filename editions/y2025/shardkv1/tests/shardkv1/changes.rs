//! Tests in which groups join and leave while no client writes.
//!
//! What differs from Go:
//!
//! 1. The clerks of `check_shut_down` complete their reads when the group is up again. In Go
//!    nobody waits for them.
//! 2. If the snapshots of `delete_basic_5A` are still too large after Go's five rounds of
//!    reads, it makes more rounds. Entries of the log are shorter here, so five rounds may
//!    not cause a new snapshot.
//! 3. The tests with many groups check each join and leave. Go ignores their results.

use shardkv1::shardcfg::{GID_1, ShardConfig};
use tester::{Amount, Context, Net, ensure, ensure_eq, fail};

use crate::harness::{GROUPS, Harness, MakeServer, Table, reference};

/// The number of bytes at which the servers of `delete_basic_5A` trim their logs.
const MAX_RAFT_STATE: usize = 10_000;

/// The length of the values of `delete_basic_5A`.
const LONG: usize = 1000;

/// How often `delete_basic_5A` reads all keys, so that every server takes a snapshot.
const ROUNDS: usize = 5;

/// How often it reads them at most, while the snapshots are too large.
const MAX_ROUNDS: usize = 20;

#[test]
fn init_query_5A() {
    tester::test("Test (5A): Init and Query (reliable network)", |ctx| {
        let h = Harness::new(ctx, reference(), Net::Reliable, None);
        let controller = h.controller();
        let mut first = ShardConfig::default();
        assert!(first.join_balance(&[(GID_1, vec!["xxx".to_owned()])].into()));
        controller.init_config(&first);
        ensure_eq!(controller.query(), first, WrongResult, "query() after init_config");
        assert_eq!((first.num, first.shards[0]), (1, GID_1));
    });
}

#[test]
fn static_one_shard_group_5A() {
    tester::test("Test (5A): one shard group (reliable network)", |ctx| {
        Amount::Servers.need(3);
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let client = h.client(0);
        let table = Table::put(&client);
        table.check(&client);
        let group = h.group(GID_1);
        group.crash(group.leader().unwrap_or_else(|| {
            fail!(
                NoProgress { waiting: "a leader" },
                "the group has just replied, but has no leader"
            )
        }));
        table.check(&client);
    });
}

#[test]
fn join_basic_5A() {
    tester::test("Test (5A): a group joins (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put(&client);
        let before = controller.query();
        let gid = h.new_gid();
        controller.join_or_fail([gid]);
        ensure_eq!(
            controller.query().num,
            before.num + 1,
            WrongResult,
            "the number of the configuration after one join"
        );
        for gid in [GID_1, gid] {
            h.check_shut_down(gid, &table);
            table.check(&client);
        }
    });
}

#[test]
fn delete_basic_5A() {
    tester::test("Test (5A): delete (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, Some(MAX_RAFT_STATE));
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put_long(&client, LONG);
        let size = |gid| h.group(gid).snapshot_size();
        let (before, gid) = (size(GID_1), h.new_gid());
        controller.join_or_fail([gid]);
        (0..ROUNDS).for_each(|_| table.check(&client));
        let is_small = || size(GID_1) + size(gid) <= before + MAX_RAFT_STATE;
        (ROUNDS..MAX_ROUNDS).take_while(|_| !is_small()).for_each(|_| table.check(&client));
        let hint = "the old group may keep the shards that have moved, or may have taken no \
                    snapshot since it deleted them";
        ensure!(
            is_small(),
            TooCostly { found: [GID_1, gid].map(size), hint },
            "after the join, the snapshots of the two groups have {:?} bytes, but the limit for \
             their sum is {} bytes ({before} before the join, plus {MAX_RAFT_STATE})",
            [GID_1, gid].map(size),
            before + MAX_RAFT_STATE
        );
    });
}

/// A group that never takes a snapshot passes `delete_basic_5A`.
#[test]
fn takes_snapshots_X() {
    tester::test("Test: a group takes snapshots", |ctx| {
        ctx.checks_rules("shardkv1:12");
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, Some(MAX_RAFT_STATE));
        Table::put_long(&h.client(0), LONG);
        let size = h.group(GID_1).snapshot_size();
        ensure!(
            size > 0,
            TooCostly,
            "group {GID_1} has taken no snapshot, although the test has written far more than \
             max_raft_state ({MAX_RAFT_STATE} bytes)"
        );
    });
}

#[test]
fn join_leave_basic_5A() {
    tester::test("Test (5A): basic groups join/leave (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put(&client);
        let gid = h.new_gid();
        controller.join_or_fail([gid]);
        h.check_shut_down(GID_1, &table);
        table.check(&client);

        controller.leave(GID_1);
        ensure!(
            !controller.query().is_member(GID_1),
            NoEffect { waiting: "change_config_to" },
            "group {GID_1} has not left: change_config_to has returned, but in the result of \
             query() the group still has shards"
        );
        h.shut_down(GID_1);
        table.check(&client);
        h.start(GID_1);

        controller.join(GID_1);
        table.check(&client);
        h.check_shut_down(gid, &table);
    });
}

#[test]
fn many_join_leave_reliable_5A() {
    tester::test("Test (5A): many groups join/leave (reliable network)", |ctx| {
        many_join_leave(ctx, reference(), Net::Reliable);
    });
}

#[test]
fn many_join_leave_unreliable_5A() {
    tester::test("Test (5A): many groups join/leave (unreliable network)", |ctx| {
        many_join_leave(ctx, reference(), Net::Unreliable);
    });
}

fn many_join_leave(ctx: &Context, make: MakeServer, net: Net) {
    let h = Harness::with_group_1(ctx, make, net, None);
    let (controller, client) = (h.first_controller(), h.client(0));
    let table = Table::put(&client);
    let gids = Vec::from_iter((0..GROUPS).map(|_| h.new_gid()));
    controller.join_or_fail(gids.iter().copied());
    h.check_shut_down(gids[0], &table);
    table.check(&client);
    controller.leave_or_fail(gids);
    table.check(&client);
}

#[test]
fn shutdown_5A() {
    tester::test("Test (5A): shutdown (reliable network)", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.first_controller(), h.client(0));
        let table = Table::put(&client);
        let gids = [h.new_gid(), h.new_gid()];
        controller.join_or_fail(gids);
        h.check_shut_down(gids[0], &table);
        table.check(&client);
        let all = [GID_1, gids[0], gids[1]];
        all.iter().for_each(|&gid| h.shut_down(gid));
        all.iter().for_each(|&gid| h.start(gid));
        table.check(&client);
    });
}
