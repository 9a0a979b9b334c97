//! Checks that after a randomized fault test every server has exactly the expected state, persists
//! nothing else, and sends no unnecessary RPCs.

use labrt::thread::sleep;
use labrt::time::Duration;
use rsm::StateMachine;
use shardkv::{Contents, Group, Shard};
use tester::{ensure, ensure_eq};

use crate::groups::{group_server, groups_of};
use crate::harness::{Harness, gid, ms, servers};
use crate::walk::{CLIENTS, GROUPS, walk};

/// How long the groups may take to settle after the last fault.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How long a follower may be behind when there are no faults. The leader sends
/// a follower a message at least every 120 ms, and sends earlier entries if the
/// follower refuses the message.
const CATCH_UP: Duration = Duration::from_secs(2);

/// The size in bytes of a saved Raft state that has no vote and no entries. It
/// still contains the term, the base (the position of the last entry in the
/// snapshot), the number of entries and a flag that says whether there is a
/// vote.
const EMPTY_LOG: usize = 33;

/// The size of a saved vote in bytes.
const VOTE: usize = 8;

/// Fails unless only the owner of a shard serves it, and all servers of a group
/// have the same state.
#[track_caller]
fn check_shards(h: &Harness) {
    let config = h.ctrler().config();
    for g in 0..GROUPS {
        let leader = h.state(g).expect("every group should have a leader");
        for i in 0..servers() {
            let state = group_server(&h.group(g).node(i).expect("all should be alive")).group();
            ensure!(
                state == leader,
                Disagreement {
                    servers: [h.group(g).server_id(i)],
                    expected: leader.to_string(),
                    found: state.to_string()
                },
                "server {i} has {state}, but the leader has {leader}"
            );
        }
        for (shard, state) in leader.shards().iter().enumerate() {
            let serves = matches!(state, Shard::Serving(_));
            ensure_eq!(
                serves,
                config.shards[shard] == gid(g),
                Violation { shard, index: config.num },
                "whether shard {shard} is served by {leader}"
            );
        }
    }
}

/// Restarts all servers with the limit 1. They then take a snapshot after every
/// entry, so their logs are empty in the end. With a larger limit, each server
/// would have an older snapshot and a log. The number of entries in that log
/// would depend on the time at which the server was started. So the test would
/// not know the exact size.
fn restart_without_logs(h: &Harness) {
    h.set_max_raft_state(1);
    h.restart_all();
    h.wait_until_settled(TIMEOUT);
    sleep(CATCH_UP);
}

/// Fails unless the saved bytes of each server have exactly the size of a
/// snapshot of the current state and an empty log.
#[track_caller]
fn check_bytes(h: &Harness) {
    for g in 0..GROUPS {
        let state = h.state(g).expect("every group should have a leader").snapshot().len();
        for i in 0..servers() {
            // There are two possible sizes, because a server saves a vote only if it has
            // voted in its term.
            let expected = [state + EMPTY_LOG, state + EMPTY_LOG + VOTE];
            let saved = h.group(g).saved_by(i);
            ensure!(
                expected.contains(&saved),
                TooCostly { servers: [h.group(g).server_id(i)], expected, found: saved },
                "server {i} of group {} saves {saved} bytes, expected one of {expected:?}",
                gid(g)
            );
        }
    }
}

/// Fails if all groups together hold more or fewer bytes of values than the
/// clients see.
#[track_caller]
fn check_values(h: &Harness) {
    let client = h.ctrler().make_clerk();
    let seen: usize = (0..CLIENTS).map(|i| client.get(&i.to_string()).len()).sum();
    let bytes = |contents: &Contents| contents.values.values().map(|v| v.len()).sum::<usize>();
    let of_shard = |shard: &Shard| match shard {
        Shard::Serving(contents) => bytes(contents),
        Shard::Leaving(contents) => bytes(contents),
        Shard::Absent | Shard::Awaited => 0,
    };
    let states = (0..GROUPS).map(|g| h.state(g).expect("every group should have a leader"));
    let kept: usize = states.map(|s| s.shards().iter().map(of_shard).sum::<usize>()).sum();
    ensure_eq!(kept, seen, TooCostly, "the bytes of values that all groups keep");
}

/// Fails if servers do more than send heartbeats and poll for the next
/// configuration.
#[track_caller]
fn check_quiet(h: &Harness) {
    /// The heartbeats to one follower in a second: eight, and two more as a
    /// margin.
    const HEARTBEATS: usize = 10;
    const POLLS: usize = 10;
    const SECONDS: usize = 2;
    let saved = || h.groups().iter().map(|group| group.total_saved()).collect::<Vec<_>>();
    let (calls, bytes) = (h.network().total_count(), saved());
    sleep(Duration::from_secs(SECONDS as u64));
    let made = h.network().total_count() - calls;
    let per_second = (GROUPS + 1) * (servers() - 1) * HEARTBEATS + GROUPS * POLLS;
    ensure!(
        made <= (SECONDS * per_second) as u64,
        TooCostly { found: made },
        "{made} calls in {SECONDS} s without clients, but the limit is {}",
        SECONDS * per_second
    );
    ensure_eq!(
        saved(),
        bytes,
        TooCostly,
        "the saved bytes of each group after a time without clients"
    );
}

#[test]
fn exact_state_after_a_walk() {
    tester::test("Test: exact state after random steps", |ctx| {
        let max_raft_state = [1, 100, 1000][labrt::rng().below(3) as usize];
        let h = walk(ctx, groups_of(Group::new), Some(max_raft_state));
        // From now on the network must not repeat requests, because late requests would
        // wake up the servers.
        h.late().set(0);
        sleep(ms(3000));
        h.wait_until_settled(TIMEOUT);

        // The server that was started last may have to catch up on many entries.
        sleep(CATCH_UP);
        check_shards(&h);
        if max_raft_state > 1 {
            h.check_logs();
            restart_without_logs(&h);
            check_shards(&h);
        }
        check_bytes(&h);
        check_values(&h);
        // The reads of `check_values` were log entries too. Wait until all servers have saved them.
        sleep(CATCH_UP);
        check_quiet(&h);
    });
}
