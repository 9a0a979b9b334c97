//! Tests that Paxos agreement stays within the course's limits on the number of RPCs.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Context, ensure};

use crate::harness::{Group, MakePeer, reference};

/// The number of instances in each part of the test.
const INSTANCES: u64 = 5;

/// The number of peers.
const PEERS: u64 = 3;

/// The edition of the course.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edition {
    /// 2013.
    First,
    /// 2014 and 2015.
    Later,
}

#[test]
fn rpc_count_3A() {
    tester::test("Test: RPC counts aren't too high", |ctx| {
        rpc_count(ctx, reference(), Edition::Later);
    });
}

#[test]
fn rpc_count_2013() {
    tester::test("Test: RPC counts aren't too high (2013)", |ctx| {
        rpc_count(ctx, reference(), Edition::First);
    });
}

fn rpc_count(ctx: &Context, make: MakePeer, edition: Edition) {
    let group = Group::new(ctx, make, PEERS as usize);
    let requests = || group.all().map(|i| group.cluster().rpc_count(i)).sum::<u64>();
    for seq in 0..INSTANCES {
        group.start(0, seq, "x");
        group.wait_for(seq, PEERS as usize);
    }
    sleep(Duration::from_secs(2));
    let alone = requests();
    // Each peer gets three messages: prepare, accept, decided.
    let limit = INSTANCES * PEERS * 3;
    ensure!(
        alone <= limit,
        TooCostly { expected: limit, found: alone },
        "too many RPCs for {INSTANCES} instances with one proposer: {alone}, limit {limit}"
    );

    for seq in INSTANCES..2 * INSTANCES {
        group.all().for_each(|i| group.start(i, seq, seq + 10 * i as u64));
        group.wait_for(seq, PEERS as usize);
    }
    sleep(Duration::from_secs(2));
    let together = requests() - alone;
    let each = if edition == Edition::First { 9 } else { 15 };
    let limit = INSTANCES * PEERS * each;
    ensure!(
        together <= limit,
        TooCostly { expected: limit, found: together },
        "too many RPCs for {INSTANCES} instances with {PEERS} proposers: {together}, limit {limit}"
    );
}
