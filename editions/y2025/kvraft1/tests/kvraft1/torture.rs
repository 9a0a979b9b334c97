//! Torture tests: hard tests beyond the course's, for any implementation.

use std::sync::Arc;

use labrt::thread::sleep;
use tester::clients::{
    Restore, ShortLogs, Store, WaitingCalls, check_dead_server, check_outages,
    check_reads_at_old_leaders,
};
use tester::faults::{Crashes, Faults};
use tester::versioned::{
    check_certain_results, check_restored_puts, check_unusual_arguments, random_walk,
};
use tester::{Amount, Context, Net, ms};

use crate::harness::{MakeServer, clerk, harness, reference};

/// The number of rounds of faults.
const ROUNDS: usize = 16;

#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("kvraft1:1,4,6,10");
        walk(ctx, reference(), &[None]);
    });
}

#[test]
fn walk_with_snapshots_X() {
    tester::test("Test: random faults, snapshots", |ctx| {
        ctx.checks_rules("kvraft1:5,1,4,10,8");
        ctx.forbid_leaks();
        walk(ctx, reference(), &[Some(1), Some(150), Some(1000)]);
    });
}

/// All kinds of faults, and a random limit for Raft's log.
fn walk(ctx: &Context, make: MakeServer, limits: &[Option<usize>]) {
    let limit = limits[labrt::rng().below(limits.len() as u64) as usize];
    random_walk(ctx, ROUNDS, move |setup, _| make.make(setup, limit), clerk);
}

/// The randomized fault tests above rarely have a single server.
#[test]
fn one_server_X() {
    tester::test("Test: one server", |ctx| {
        ctx.checks_rules("kvraft1:7");
        ctx.report().asks_more(tester::unstable::ONE_SERVER_RULE);
        Faults::new(ctx);
        harness(ctx, reference(), 1, Net::Reliable, Some(1000)).walk(1, Crashes::Restart);
    });
}

#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("kvraft1:13");
        const MAX_RAFT_STATE: usize = 1000;
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3, Net::Reliable, Some(MAX_RAFT_STATE));
        ShortLogs::new(h.cluster(), MAX_RAFT_STATE, || h.make_clerk(h.all()))
            .check_with_a_server_down();
    });
}

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("kvraft1:5,12,10");
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3, Net::Reliable, Restore::MAX_RAFT_STATE);
        Restore::each(ctx, |restore| {
            check_restored_puts(restore, h.cluster(), h.make_clerk(h.all()));
        });
    });
}

#[test]
fn certain_results_X() {
    tester::test("Test: a result that is certain does not become Maybe", |ctx| {
        ctx.checks_rules("kvraft1:11,7");
        ctx.report().asks_more(tester::unstable::ONE_SERVER_RULE);
        Faults::new(ctx);
        let h = harness(ctx, reference(), 1, Net::Reliable, None);
        check_certain_results(h.cluster(), &h.make_clerk([0]));
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("kvraft1:14");
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        check_reads_at_old_leaders(h.cluster(), || h.make_clerk(h.all()));
    });
}

/// A replaced leader has an old version of a key, and gets a put with the new one.
#[test]
fn stale_refusals_X() {
    tester::test("Test: a put at a leader that has been replaced", |ctx| {
        ctx.checks_rules("kvraft1:1");
        Amount::Servers.need(3);
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        let version = h.make_clerk(h.all()).put_at_least_once("k", "first", 0);
        let (majority, minority) = h.partition_from_leader();
        let rival = h.make_clerk(majority.clone());
        let client = Arc::new(h.make_clerk(minority.clone()));
        h.cluster().partition(&[&majority, &minority]);
        let version = rival.put_at_least_once("k", "second", version);

        let writer = Arc::clone(&client);
        // The result may be `Maybe`. But nobody else writes, so the put must take effect.
        let put = ctx.spawn("writer", move || _ = writer.put("k", "third", version));
        sleep(ms(2000));
        h.cluster().connect_living();
        client.connect(h.all());
        put.join();
        ctx.explain(
            "the last put had the right version, and for 2 s its client could reach only a minority",
        );
        client.check("k", "third", version + 1);
    });
}

#[test]
fn unusual_arguments_X() {
    tester::test("Test: empty strings, versions that do not exist yet", |ctx| {
        ctx.checks_rules("kvraft1:11");
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        check_unusual_arguments(&h.make_clerk(h.all()));
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: many keys, large values, odd texts", |ctx| {
        ctx.checks_rules("kvraft1:9,5,10");
        let h = harness(ctx, reference(), Amount::Servers.up_to(3), Net::Reliable, Some(20_000));
        h.check_sizes(Crashes::Restart);
    });
}

#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("kvraft1:1 rsm:3");
        harness(ctx, reference(), 3, Net::Reliable, None).check_twins();
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("kvraft1:1,10 rsm:3");
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        let rival = h.make_clerk(h.all());
        let mut scene = WaitingCalls::new([h.cluster()], move |_, key| rival.create(key, "b"));
        let rival = h.make_clerk(h.all());
        scene.add_second_rival(move |_, key| rival.create(key, "b"));
        scene.check_writes(h.make_clerk(h.all()), &[Store::create]);
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("kvraft1:3,1,4,10");
        Faults::new(ctx);
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        check_outages(h.cluster(), || h.make_clerk(h.all()), &[Store::create]);
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("kvraft1:10");
        let h = harness(ctx, reference(), 3, Net::Reliable, None);
        check_dead_server(h.cluster(), || h.make_clerk(h.all()), &[]);
    });
}
