//! Tests that Paxos peers agree on values, with and without faults.
//!
//! Ported from `paxos/test_test.go` of MIT 6.824, 2015, as are `partition.rs`,
//! `forgetting.rs` and the binary `memory`. What differs:
//!
//! 1. Values are bytes. In Go they are strings and numbers.
//! 2. Loops that poll without a pause in Go sleep for a millisecond.
//! 3. Before it measures, the test of memory waits for another 500 ms, so that
//!    the threads of finished calls can end.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Context, ensure_eq};

use crate::harness::{Group, MakePeer, reference};

#[test]
fn basic_3A() {
    tester::test("Test: Single proposer", |ctx| {
        let group = Group::new(ctx, reference(), 3);
        group.start(0, 0, "hello");
        group.wait_for(0, 3);

        ctx.next_part("Test: Many proposers, same value");
        group.all().for_each(|i| group.start(i, 1, 77));
        group.wait_for(1, 3);

        ctx.next_part("Test: Many proposers, different values");
        group.all().for_each(|i| group.start(i, 2, 100 + i));
        group.wait_for(2, 3);

        ctx.next_part("Test: Out-of-order instances");
        group.start(0, 7, 700);
        group.start(0, 6, 600);
        group.start(1, 5, 500);
        group.wait_for(7, 3);
        group.start(0, 4, 400);
        group.start(1, 3, 300);
        for seq in [6, 5, 4, 3] {
            group.wait_for(seq, 3);
        }
        ensure_eq!(
            group.peer(0).max(),
            Some(7),
            WrongResult { servers: [0] },
            "wrong max() of peer 0, which has started instance 7"
        );
    });
}

/// Deaf peers learn a decision only when they ask for it.
#[test]
fn deaf_3A() {
    tester::test("Test: Deaf proposer", |ctx| {
        let group = Group::new(ctx, reference(), 5);
        group.start(0, 0, "hello");
        group.wait_for(0, 5);

        group.cluster().set_deaf(0, true);
        group.cluster().set_deaf(4, true);
        group.start(1, 1, "goodbye");
        group.wait_for_majority(1);
        sleep(Duration::from_secs(1));
        ensure_eq!(
            group.decided(1),
            3,
            Violation { index: 1 },
            "a deaf peer heard about a decision; the number of peers that know it"
        );

        group.start(0, 1, "xxx");
        group.wait_for(1, 4);
        sleep(Duration::from_secs(1));
        ensure_eq!(
            group.decided(1),
            4,
            Violation { index: 1 },
            "a deaf peer heard about a decision; the number of peers that know it"
        );

        group.start(4, 1, "yyy");
        group.wait_for(1, 5);
    });
}

#[test]
fn many_3A() {
    tester::test("Test: Many instances", |ctx| many(ctx, reference(), 5, true));
}

#[test]
fn many_unreliable_3A() {
    tester::test("Test: Many instances, unreliable RPC", |ctx| many(ctx, reference(), 3, false));
}

/// Many instances at the same time. A peer starts an instance when all peers
/// know the decision of the instance `window` before it.
fn many(ctx: &Context, make: MakePeer, window: u64, reliable: bool) {
    const INSTANCES: u64 = 50;
    let group = Group::new(ctx, make, 3);
    group.cluster().set_servers_reliable(reliable);
    group.all().for_each(|i| group.start(i, 0, 0));
    for seq in 1..INSTANCES {
        while seq >= window && group.decided(seq - window) < 3 {
            sleep(Duration::from_millis(20));
        }
        ctx.progress().note_progress();
        group.all().for_each(|i| group.start(i, seq, seq * 10 + i as u64));
    }
    while !(1..INSTANCES).all(|seq| group.decided(seq) == 3) {
        sleep(Duration::from_millis(100));
    }
}

/// A peer that starts late does not change a decision.
#[test]
fn old_3A() {
    tester::test("Test: Minority proposal ignored", |ctx| {
        let group = Group::stopped(ctx, reference(), 5);
        for i in [1, 2, 3] {
            group.cluster().restart(i);
        }
        group.start(1, 1, 111);
        group.wait_for_majority(1);
        group.cluster().restart(0);
        group.start(0, 1, 222);
        group.wait_for(1, 4);
    });
}
