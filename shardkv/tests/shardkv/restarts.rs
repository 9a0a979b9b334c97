//! Tests that the first leader after a restart does its work. No further fault follows, because
//! another election could repair a group that is stuck.

use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::clients::parties;
use tester::faults::{Faults, Kind, Parties};
use tester::scenario::test_random_cases;
use tester::{Amount, Context, Net};

use crate::harness::{Appenders, Harness, Table, ms, reference, shard_of};

/// How long a test keeps the other servers from winning an election.
const MAX_ELECTION_TIME: Duration = ms(5000);

/// Threads stall while both groups elect leaders. So a server's role can change between any two
/// steps of a thread. The winners must then complete a change.
#[test]
fn stalled_elections_X() {
    // A fault stalls threads only at a few random call sites, so the test needs many elections.
    const CASES: usize = 16;
    const ROUNDS: usize = 6;
    test_random_cases("Test: threads stall during elections", CASES, |ctx| {
        ctx.checks_rules("shardkv:17,16,18");
        ctx.state().skip_replica_check();
        let faults = Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Some(1000), 2);
        h.ctrler().join(&[0, 1]);
        h.ctrler().move_shard(shard_of("0"), 1);
        let table = Table::put(&h.ctrler().make_clerk(), 1, 4);
        for round in 0..Amount::Operations.up_to(ROUNDS) {
            h.restart_all();
            for group in h.groups() {
                faults.inject(Kind::Freeze.of(parties(group)).up_to(ms(100)), ms(1000));
            }
            sleep(ms(1000));
            faults.calm();
            h.ctrler().move_shard(shard_of("0"), round % 2);
            table.check(&h.ctrler().make_clerk());
        }
    });
}

/// Group 0 waits for group 1, first to give it a shard, and then to get the shard back. Meanwhile it
/// takes snapshots, and restarts from them. A call that was in progress then is gone, so the leader
/// must make it again.
#[test]
fn waiting_restarts_X() {
    const RESTARTS: usize = 8;
    tester::test("Test: a group restarts while it waits for another", |ctx| {
        ctx.checks_rules("shardkv:8,17,18");
        let faults = Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Some(1), 2);
        h.ctrler().join(&[0, 1]);
        for key in ["0", "1"] {
            h.ctrler().move_shard(shard_of(key), 0);
        }
        let mut table = Table::put(&h.ctrler().make_clerk(), 2, 4);
        for owner in [1, 0] {
            // The groups complete the last handover.
            sleep(ms(2000));
            h.shutdown_group(1);
            h.ctrler().move_shard(shard_of("1"), owner);
            // The shard of key "0" stays, and its appends cause the snapshots.
            let appenders = Appenders::start(&h, table, 1, ms(200));
            for _ in 0..Amount::Operations.up_to(RESTARTS) {
                sleep(ms(1000));
                restart_with_same_leader(ctx, &h, &faults);
            }
            h.start_group(1);
            table = appenders.join();
            table.check(&h.ctrler().make_clerk());
        }
    });
}

/// Restarts group 0, and favours its last leader in the election. Only that server's snapshot is
/// sure to contain the traces of a leader's work.
fn restart_with_same_leader(ctx: &Context, h: &Harness, faults: &Faults) {
    let group = h.group(0);
    let leader = group.leader();
    if let Some(leader) = leader {
        let others = parties(group) & !Parties::from(group.server_id(leader));
        faults.set([Kind::Deaf.of(parties(group)).against(others)]);
    }
    h.shutdown_group(0);
    h.start_group(0);
    let start = Instant::now();
    while group.leader().is_none() && start.elapsed() < MAX_ELECTION_TIME {
        sleep(ms(50));
    }
    faults.calm();
    ctx.cover("a leader leads again after a restart", leader.is_some() && group.leader() == leader);
    // A slow election must not use up the time of the test.
    ctx.set_limit(ctx.progress().limit() + start.elapsed());
}
