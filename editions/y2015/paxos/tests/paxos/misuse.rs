//! Tests of calls that a correct service never makes. The course leaves their effect unspecified.

use bytes::Bytes;
use labrt::thread::sleep;
use labrt::time::Duration;
use paxos::{Fate, Paxos};
use tester::ensure_eq;

use crate::harness::{Group, reference};

/// Instances that do not exist yet cannot be done.
#[test]
fn instances_beyond_max_are_never_done() {
    tester::test("Test: done() beyond max()", |ctx| {
        let group = Group::new(ctx, reference(), 3);
        group.start(0, 0, "a");
        group.wait_for(0, 3);
        group.all().for_each(|i| group.peer(i).done(1000));
        // These messages tell all peers that all are done.
        group.all().for_each(|i| group.start(i, 1, i));
        group.wait_for(1, 3);
        for i in group.all() {
            ensure_eq!(
                (group.peer(i).min(), group.peer(i).max()),
                (1, Some(1)),
                WrongResult { servers: [i] },
                "min() and max() of peer {i}"
            );
        }
    });
}

/// A proposal for a forgotten instance has no effect.
#[test]
fn starting_a_forgotten_instance_has_no_effect() {
    tester::test("Test: start() below min()", |ctx| {
        let group = Group::new(ctx, reference(), 3);
        for seq in 0..2 {
            group.start(0, seq, "a");
            group.wait_for(seq, 3);
            group.all().for_each(|i| group.peer(i).done(seq));
        }
        group.all().for_each(|i| group.start(i, 2, "b"));
        group.wait_for(2, 3);
        sleep(Duration::from_secs(1));
        let before = group.cluster().network().total_count();
        group.start(0, 0, "c");
        ensure_eq!(
            group.peer(0).status(0),
            Fate::Forgotten,
            WrongResult { index: 0, servers: [0] },
            "status(0) of peer 0"
        );
        ensure_eq!(group.peer(0).max(), Some(2), WrongResult { servers: [0] }, "max() of peer 0");
        sleep(Duration::from_secs(1));
        ensure_eq!(
            group.cluster().network().total_count(),
            before,
            TooCostly,
            "the number of calls after `start` of a forgotten instance"
        );
    });
}

/// A peer proposes one value for each instance: the first.
#[test]
fn a_peer_proposes_the_first_value() {
    tester::test("Test: two values from one peer", |ctx| {
        let group = Group::new(ctx, reference(), 3);
        group.partition(&[&[0], &[1, 2]]);
        group.start(0, 0, "first");
        group.start(0, 0, "second");
        group.heal();
        group.wait_for(0, 3);
        ensure_eq!(
            group.peer(0).status(0),
            Fate::Decided(Bytes::from("first")),
            Disagreement { index: 0, servers: [0] },
            "status(0) of peer 0"
        );
    });
}

/// Runs a call that must panic, and returns the message.
fn message(call: impl FnOnce() + Send + 'static) -> String {
    let run = labrt::run(&labrt::Config::default(), call);
    run.result.expect_err("the call panics").message
}

#[test]
fn impossible_arguments_panic_with_a_clear_message() {
    let outside = message(|| _ = Paxos::make(Vec::new(), 0));
    assert_eq!(outside, "there is no peer 0 in a group of 0");
    let last = message(|| {
        let network = labrpc::Network::new();
        Paxos::make(vec![network.make_end("a")], 0).start(u64::MAX, "a");
    });
    assert!(last.ends_with("does not exist: the last one is 18446744073709551614"), "{last}");
}
