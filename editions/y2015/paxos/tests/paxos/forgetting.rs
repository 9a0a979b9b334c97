//! Tests that peers forget Paxos instances, but only those that no peer needs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;
use paxos::Fate;
use tester::ensure_eq;

use crate::harness::{Group, reference};

/// Fails the test if a peer's `min()` is not `wanted`.
#[track_caller]
fn check_min(group: &Group, wanted: u64) {
    for i in group.all() {
        ensure_eq!(
            group.peer(i).min(),
            wanted,
            WrongResult { servers: [i] },
            "wrong min() of peer {i} (rule 6)"
        );
    }
}

#[test]
fn forget_3A() {
    tester::test("Test: Forgetting", |ctx| {
        let group = Group::new(ctx, reference(), 6);
        check_min(&group, 0);
        for (i, seq) in [(0, 0), (1, 1), (2, 2), (0, 6), (1, 7)] {
            group.start(i, seq, seq * 11);
        }
        group.wait_for(0, 6);
        check_min(&group, 0);
        group.wait_for(1, 6);
        check_min(&group, 0);

        // Peer 0 still needs instance 1.
        group.all().for_each(|i| group.peer(i).done(0));
        (1..6).for_each(|i| group.peer(i).done(1));
        group.all().for_each(|i| group.start(i, 8 + i as u64, "xx"));
        for _ in 0..12 {
            if group.all().all(|i| group.peer(i).min() == 1) {
                return;
            }
            sleep(Duration::from_secs(1));
        }
        check_min(&group, 1);
    });
}

/// Two threads start and forget instances in random order.
#[test]
fn many_forget_3A() {
    tester::test("Test: Lots of forgetting", |ctx| {
        const INSTANCES: u64 = 20;
        let group = Arc::new(Group::new(ctx, reference(), 3));
        group.cluster().set_servers_reliable(false);

        let starting = Arc::clone(&group);
        let starter = ctx.spawn("starter", move || {
            let mut instances: Vec<u64> = (0..INSTANCES).collect();
            labrt::rng().shuffle(&mut instances);
            for seq in instances {
                let (i, value) = (labrt::rng().below(3) as usize, labrt::rng().next_u64());
                starting.start(i, seq, value);
            }
        });
        let stop = Arc::new(AtomicBool::new(false));
        let (forgetting, stopped) = (Arc::clone(&group), Arc::clone(&stop));
        let forgetter = ctx.spawn("forgetter", move || {
            while !stopped.load(Ordering::Relaxed) {
                let seq = labrt::rng().below(INSTANCES);
                let peer = forgetting.peer(labrt::rng().below(3) as usize);
                if seq >= peer.min() && matches!(peer.status(seq), Fate::Decided(_)) {
                    peer.done(seq);
                }
                sleep(Duration::from_millis(1));
            }
        });
        sleep(Duration::from_secs(5));
        stop.store(true, Ordering::Relaxed);
        group.cluster().set_servers_reliable(true);
        sleep(Duration::from_secs(2));
        for seq in 0..INSTANCES {
            for i in group.all() {
                let peer = group.peer(i);
                if seq >= peer.min() {
                    peer.status(seq);
                }
            }
        }
        starter.join();
        forgetter.join();
    });
}

/// Peers that have forgotten everything still know the highest instance.
#[test]
fn done_max_3A() {
    tester::test("Test: Paxos Max() after Done()s", |ctx| {
        let group = Group::new(ctx, reference(), 3);
        group.start(0, 0, "x");
        group.wait_for(0, 3);
        for seq in 1..=10 {
            group.start(0, seq, "y");
            group.wait_for(seq, 3);
        }
        group.all().for_each(|i| group.peer(i).done(10));
        // These messages tell all peers that all are done.
        group.all().for_each(|i| group.start(i, 10, "z"));
        sleep(Duration::from_secs(2));
        for i in group.all() {
            ensure_eq!(
                group.peer(i).max(),
                Some(10),
                WrongResult { servers: [i] },
                "wrong max() of peer {i} after done(10), which must not lower it"
            );
        }
    });
}
