//! Torture tests: hard tests beyond the course's, for any implementation.

use std::sync::Arc;

use tester::clients::{Restore, ShortLogs, Store, WaitingCalls};
use tester::faults::Faults;
use tester::kv::{Harness, random_walk};
use tester::{Cluster, Context, Net, Node};

use crate::referee::{Caller, Referee, WitnessNode};
use crate::snapshots::MAX_RAFT_STATE;

/// The number of rounds in a randomized fault test. These tests are short, like the course's tests
/// of this lab, so run them with many seeds. The key/value labs have longer ones.
const ROUNDS: usize = 4;

/// Runs a randomized fault test, with one of `limits` as the limit for Raft's log.
fn walk(ctx: &Context, limits: &[Option<usize>]) {
    let limit = limits[labrt::rng().below(limits.len() as u64) as usize];
    let referee = Arc::<Referee>::default();
    let make = move |setup, machine| WitnessNode::make(setup, limit, machine, Arc::clone(&referee));
    random_walk(ctx, ROUNDS, make, Caller::new);
}

/// Starts three servers with fault injection.
pub(crate) fn three_servers(ctx: &Context, limit: Option<usize>) -> Harness<Box<dyn Node>, Caller> {
    let (faults, referee) = (Faults::new(ctx), Arc::<Referee>::default());
    let cluster = Cluster::new(ctx, 3, Net::Reliable, move |setup| {
        let machine = faults.booting().expect("the server has a machine");
        WitnessNode::make(setup, limit, machine, Arc::clone(&referee))
    });
    Harness::new(cluster, Caller::new)
}

#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("rsm:1,2,3,12");
        walk(ctx, &[None]);
    });
}

#[test]
fn walk_with_snapshots_X() {
    tester::test("Test: random faults, snapshots", |ctx| {
        ctx.checks_rules("rsm:7,1,3,12");
        walk(ctx, &[Some(1), Some(150), Some(1000)]);
    });
}

#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("rsm:3");
        three_servers(ctx, None).check_twins();
    });
}

#[test]
fn short_logs_X() {
    tester::test("Test: logs stay short while faults last", |ctx| {
        ctx.checks_rules("rsm:13,14");
        let h = three_servers(ctx, Some(MAX_RAFT_STATE));
        let logs = ShortLogs::new(h.cluster(), MAX_RAFT_STATE, || h.make_clerk(h.all()));
        logs.check_with_a_server_down();
    });
}

#[test]
fn restored_state_X() {
    tester::test("Test: servers know each change only from a snapshot", |ctx| {
        ctx.checks_rules("rsm:7,1,12");
        let h = three_servers(ctx, Restore::MAX_RAFT_STATE);
        let client = || h.make_clerk(h.all());
        Restore::each(ctx, |restore| {
            restore.check_writes(h.cluster(), client, |client, key, text| {
                _ = client.append(key, text);
            });
        });
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("rsm:3,4");
        let h = three_servers(ctx, None);
        let rival = h.make_clerk(h.all());
        let mut scene = WaitingCalls::new([h.cluster()], move |_, key| rival.create(key, "b"));
        let rival = h.make_clerk(h.all());
        scene.add_second_rival(move |_, key| rival.create(key, "b"));
        scene.check_writes(h.make_clerk(h.all()), &[Store::create]);
    });
}
