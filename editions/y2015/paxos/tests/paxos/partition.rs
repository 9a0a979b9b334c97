//! Tests of network partitions: only a majority can decide, and the rest learn the decision later.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;

use crate::harness::{Group, reference};

/// How often the peer in the middle changes sides.
const SWITCHES: u64 = 20;

#[test]
fn partition_3A() {
    tester::test("Test: No decision if partitioned", |ctx| {
        let group = Group::new(ctx, reference(), 5);
        group.partition(&[&[0, 2], &[1, 3], &[4]]);
        group.start(1, 0, 111);
        sleep(Duration::from_secs(3));
        group.check_at_most(0, 0);

        ctx.next_part("Test: Decision in majority partition");
        group.partition(&[&[0], &[1, 2, 3], &[4]]);
        sleep(Duration::from_secs(2));
        group.wait_for_majority(0);

        ctx.next_part("Test: All agree after full heal");
        group.start(0, 0, 1000);
        group.start(4, 0, 1004);
        group.heal();
        group.wait_for(0, 5);

        ctx.next_part("Test: One peer switches partitions");
        for seq in 1..=SWITCHES {
            group.partition(&[&[0, 1, 2], &[3, 4]]);
            group.start(0, seq, seq * 10);
            group.start(3, seq, seq * 10 + 1);
            group.wait_for_majority(seq);
            group.check_at_most(seq, 3);
            group.partition(&[&[0, 1], &[2, 3, 4]]);
            group.wait_for(seq, 5);
        }

        ctx.next_part("Test: One peer switches partitions, unreliable");
        for seq in SWITCHES + 1..=2 * SWITCHES {
            group.cluster().set_servers_reliable(false);
            group.partition(&[&[0, 1, 2], &[3, 4]]);
            group.all().for_each(|i| group.start(i, seq, seq * 10 + i as u64));
            group.wait_for(seq, 3);
            group.check_at_most(seq, 3);
            group.partition(&[&[0, 1], &[2, 3, 4]]);
            group.cluster().set_servers_reliable(true);
            group.wait_for(seq, 5);
        }
    });
}

/// Partitions and instances change at random for 20 seconds.
#[test]
fn lots_3A() {
    tester::test("Test: Many requests, changing partitions", |ctx| {
        const PEERS: usize = 5;
        let group = Arc::new(Group::new(ctx, reference(), PEERS));
        group.cluster().set_servers_reliable(false);
        // The instances below this number were started.
        let (stop, started) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let repeat = |name: &str, longest_pause: u64, work: fn(&Group, &AtomicU64)| {
            let (group, stop, started) =
                (Arc::clone(&group), Arc::clone(&stop), Arc::clone(&started));
            ctx.spawn(name, move || {
                while !stop.load(Ordering::Relaxed) {
                    work(&group, &started);
                    sleep(Duration::from_millis(labrt::rng().below(longest_pause)));
                }
            })
        };
        let threads = [
            repeat("partitioner", 200, |group, _| {
                group.cluster().partition_at_random(3);
            }),
            repeat("starter", 300, |group, started| {
                let seq = started.load(Ordering::Relaxed);
                let open = (0..seq).filter(|&seq| group.decided(seq) < PEERS).count();
                if open < 10 {
                    group.all().for_each(|i| group.start(i, seq, labrt::rng().below(10)));
                    started.store(seq + 1, Ordering::Relaxed);
                }
            }),
            repeat("checker", 300, |group, started| {
                (0..started.load(Ordering::Relaxed)).for_each(|seq| _ = group.decided(seq));
            }),
        ];
        sleep(Duration::from_secs(20));
        stop.store(true, Ordering::Relaxed);
        threads.into_iter().for_each(|thread| thread.join());

        group.cluster().set_servers_reliable(true);
        group.heal();
        sleep(Duration::from_secs(5));
        (0..started.load(Ordering::Relaxed)).for_each(|seq| group.wait_for_majority(seq));
    });
}
