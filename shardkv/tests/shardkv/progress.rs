//! Checks how fast this crate's groups and clerks are, and that they do not run
//! in a busy loop.

use std::collections::BTreeMap;

use labrt::thread::sleep;
use labrt::time::Duration;
use labrt::time::Instant;
use shardctrler::N_SHARDS;
use shardkv::{Group, KvError, ShardBatch};
use tester::{Net, Node, ensure, ensure_eq, wait_for};

use crate::groups::{group_server, groups_of};
use crate::harness::{Harness, KEYS, Table, ms};

/// How long a change may take without faults.
const TIMEOUT: Duration = ms(3000);

/// If several configurations are due, the groups enter them one after the
/// other, without a pause. No step of a handover waits for the next poll. A
/// group that neither gains nor loses a shard in a change does not wait for the
/// next poll either.
#[test]
fn changes_follow_each_other() {
    tester::test_in_virtual_time("Test: changes follow each other", |ctx| {
        let h = Harness::new(ctx, groups_of(Group::new), Net::Reliable, Some(1000));
        h.ctrler().join(&[0]);
        h.ctrler().join(&[1, 2]);
        (0..N_SHARDS).for_each(|shard| h.ctrler().move_shard(shard, 0));
        h.wait_until_settled(TIMEOUT);
        (0..N_SHARDS).for_each(|shard| h.ctrler().move_shard(shard, 1));
        // Usually the groups settle after 150 ms. The first 100 ms pass before the first poll.
        h.wait_until_settled(ms(300));
    });
}

/// If a group receives shards of a configuration that it does not know, it
/// polls immediately.
#[test]
fn a_group_that_is_behind_polls_immediately() {
    tester::test_in_virtual_time("Test: a group that is behind", |ctx| {
        let h = Harness::new(ctx, groups_of(Group::new), Net::Reliable, None);
        let is_in = |num| h.state(0).filter(|group| group.config().num == num);
        h.ctrler().join(&[0]);
        wait_for("the first configuration", TIMEOUT, || is_in(1));
        // The group has just polled, but the second configuration did not exist yet. Without
        // the batch, the group would poll again only after 100 ms.
        h.ctrler().join(&[1]);
        let leader = h.group(0).leader().and_then(|leader| h.group(0).node(leader));
        let leader = leader.expect("group 0 should have a leader");
        wait_for("the second configuration", ms(60), || {
            let reply =
                group_server(&leader).install(ShardBatch { num: 2, shards: BTreeMap::new() });
            let there = is_in(2);
            ensure!(
                there.is_some() || reply == Err(KvError::NotReady),
                WrongResult { found: reply },
                "a group replied {reply:?} to a shard of a configuration that it has not entered, \
                 expected NotReady"
            );
            there
        });
    });
}

/// If a receiver is down, clients can still use the shards that stay or that
/// move to other receivers. The giver retries without busy looping, and stops
/// when it is killed.
#[test]
fn a_receiver_that_is_down_delays_nobody() {
    tester::test("Test: the receiver is down", |ctx| {
        let h = Harness::new(ctx, groups_of(Group::new), Net::Reliable, Some(100));
        let client = h.ctrler().make_clerk();
        h.ctrler().join(&[0]);
        let table = Table::put(&client, KEYS, 20);
        h.wait_until_settled(TIMEOUT);
        h.shutdown_group(1);
        h.ctrler().join(&[1, 2]);
        sleep(ms(1000));
        let waiting = h.ctrler().keys_of(1);
        for (key, value) in table.entries().filter(|(key, _)| !waiting.contains(key)) {
            client.check(&key, value);
        }
        let [early, late] = [(); 2].map(|()| {
            let before = h.network().total_count();
            sleep(ms(2000));
            h.network().total_count() - before
        });
        ensure!(
            late < early + early / 4,
            TooCostly { expected: early + early / 4, found: late },
            "{late} calls in two seconds while a receiver is down, expected fewer than {}",
            early + early / 4
        );

        let leader = h.group(0).leader().expect("group 0 should have a leader");
        let server = h.group(0).node(leader).expect("the leader should be alive").watch();
        h.shutdown_server(0, leader);
        wait_for("the end of a killed server", TIMEOUT, || {
            server.iter().all(|part| part.strong_count() == 0).then_some(())
        });
        h.start_group(1);
        h.start_server(0, leader);
        h.wait_until_settled(TIMEOUT);
        table.check(&client);
    });
}

/// If no group can serve a key, the clerk retries without busy looping. But the
/// clerk retries so often that its call returns soon after a group can serve
/// the key.
#[test]
fn a_clerk_does_not_busy_loop() {
    tester::test("Test: a clerk retries without busy looping", |ctx| {
        /// The largest number of calls that one try causes. The clerk calls get and
        /// query. Each of these adds a log entry, which a leader sends to two
        /// followers. The leader may then send the commit index in two more calls.
        const CALLS: u64 = 10;
        const TRIES: u64 = 20;
        let h = Harness::new(ctx, groups_of(Group::new), Net::Reliable, None);
        h.ctrler().join(&[0]);
        h.wait_until_settled(TIMEOUT);
        h.shutdown_group(0);
        h.ctrler().join(&[1]);
        h.ctrler().leave(&[0]);
        let calls_in_a_second = || {
            let before = h.network().total_count();
            sleep(ms(1000));
            h.network().total_count() - before
        };
        sleep(ms(1000));
        let without = calls_in_a_second();
        let reader = h.ctrler().clerks().spawn_clients(1, |_, client| client.get("2"));
        let with = calls_in_a_second();
        ensure!(
            with <= without + TRIES * CALLS,
            TooCostly { expected: without + TRIES * CALLS, found: with },
            "{with} calls a second while a clerk retries, but the limit is {}",
            without + TRIES * CALLS
        );
        h.start_group(0);
        h.wait_until_settled(TIMEOUT);
        let served = Instant::now();
        reader.into_iter().for_each(|reader| {
            ensure_eq!(reader.join(), "", WrongResult, "the value that the clerk reads");
        });
        ensure!(
            served.elapsed() < ms(300),
            TooCostly { expected: ms(300), found: served.elapsed() },
            "the clerk retried only after {:?}, expected less than 300ms",
            served.elapsed()
        );
    });
}
