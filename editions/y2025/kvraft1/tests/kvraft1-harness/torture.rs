//! The bodies of the torture tests.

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

use crate::{Solution, harness};

/// The number of rounds of faults.
const ROUNDS: usize = 16;

/// All kinds of faults, and a random limit for Raft's log.
pub fn walk(ctx: &Context, Solution { servers, clerk }: Solution, limits: &[Option<usize>]) {
    let limit = limits[labrt::rng().below(limits.len() as u64) as usize];
    random_walk(ctx, ROUNDS, move |setup, _| servers.make(setup, limit), clerk);
}

/// The randomized fault tests rarely have a single server.
pub fn one_server(ctx: &Context, solution: Solution) {
    ctx.report().asks_more(tester::unstable::ONE_SERVER_RULE);
    Faults::new(ctx);
    harness(ctx, solution, 1, Net::Reliable, Some(1000)).walk(1, Crashes::Restart);
}

/// Logs stay short while a server is down.
pub fn short_logs(ctx: &Context, solution: Solution) {
    const MAX_RAFT_STATE: usize = 1000;
    Faults::new(ctx);
    let h = harness(ctx, solution, 3, Net::Reliable, Some(MAX_RAFT_STATE));
    ShortLogs::new(h.cluster(), MAX_RAFT_STATE, || h.make_clerk(h.all()))
        .check_with_a_server_down();
}

/// Servers know each change only from a snapshot.
pub fn restored_state(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = harness(ctx, solution, 3, Net::Reliable, Restore::MAX_RAFT_STATE);
    Restore::each(ctx, |restore| {
        check_restored_puts(restore, h.cluster(), h.make_clerk(h.all()));
    });
}

/// A result that is certain does not become `Maybe`.
pub fn certain_results(ctx: &Context, solution: Solution) {
    ctx.report().asks_more(tester::unstable::ONE_SERVER_RULE);
    Faults::new(ctx);
    let h = harness(ctx, solution, 1, Net::Reliable, None);
    check_certain_results(h.cluster(), &h.make_clerk([0]));
}

/// A leader that has been replaced gets reads.
pub fn stale_reads(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = harness(ctx, solution, 3, Net::Reliable, None);
    check_reads_at_old_leaders(h.cluster(), || h.make_clerk(h.all()));
}

/// A replaced leader has an old version of a key, and gets a put with the new one.
pub fn stale_refusals(ctx: &Context, solution: Solution) {
    Amount::Servers.need(3);
    let h = harness(ctx, solution, 3, Net::Reliable, None);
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
}

/// Clerks pass empty strings, and versions that do not exist yet.
pub fn unusual_arguments(ctx: &Context, solution: Solution) {
    let h = harness(ctx, solution, 3, Net::Reliable, None);
    check_unusual_arguments(&h.make_clerk(h.all()));
}

/// The servers get many keys, large values and odd texts.
pub fn sizes(ctx: &Context, solution: Solution) {
    let h = harness(ctx, solution, Amount::Servers.up_to(3), Net::Reliable, Some(20_000));
    h.check_sizes(Crashes::Restart);
}

/// Two leaders each get a new client.
pub fn twins(ctx: &Context, solution: Solution) {
    harness(ctx, solution, 3, Net::Reliable, None).check_twins();
}

/// Another command gets the index of a waiting call.
pub fn waiting_calls(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = harness(ctx, solution, 3, Net::Reliable, None);
    let rival = h.make_clerk(h.all());
    let mut scene = WaitingCalls::new([h.cluster()], move |_, key| rival.create(key, "b"));
    let rival = h.make_clerk(h.all());
    scene.add_second_rival(move |_, key| rival.create(key, "b"));
    scene.check_writes(h.make_clerk(h.all()), &[Store::create]);
}

/// Clerks outlast a long outage.
pub fn outage(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    let h = harness(ctx, solution, 3, Net::Reliable, None);
    check_outages(h.cluster(), || h.make_clerk(h.all()), &[Store::create]);
}

/// One server stays down.
pub fn dead_server(ctx: &Context, solution: Solution) {
    let h = harness(ctx, solution, 3, Net::Reliable, None);
    check_dead_server(h.cluster(), || h.make_clerk(h.all()), &[]);
}

/// Injects each single fault into a read during a change of leader.
pub fn sweep_new_leader(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    harness(ctx, solution, 3, Net::Reliable, None).sweep_new_leader(85);
}

/// Injects each single fault while a server catches up by a snapshot.
pub fn sweep_snapshots(ctx: &Context, solution: Solution) {
    Faults::new(ctx);
    harness(ctx, solution, 3, Net::Reliable, Some(1)).sweep_snapshots(45);
}
