//! The course's test of lab 3A that measures memory.
//!
//! The test has its own process, which counts every allocation.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[path = "../paxos/harness.rs"]
#[allow(dead_code, reason = "the other tests need the rest of the harness")]
mod harness;

use labrt::thread::sleep;
use labrt::time::Duration;
use paxos::Fate;
use tester::{CountingAllocator, ensure, ensure_eq, rand_value};

use crate::harness::{Group, reference};

tester::unstable::parts![("3A", 1)];

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator::new();

/// The length of a long value in bytes.
const LONG: usize = 1_000_000;

#[test]
fn forget_mem_3A() {
    tester::test_alone("Test: Paxos frees forgotten instance memory", |ctx| {
        let group = Group::without_rules(ctx, reference(), 3);
        group.start(0, 0, "x");
        group.wait_for(0, 3);
        for seq in 1..=10 {
            group.start(0, seq, rand_value(LONG));
            group.wait_for(seq, 3);
        }
        let before = ALLOCATOR.settled_bytes();

        group.all().for_each(|i| group.peer(i).done(10));
        // The messages of these instances tell all peers that all are done.
        group.all().for_each(|i| group.start(i, 11 + i as u64, "z"));
        sleep(Duration::from_secs(3));
        for i in group.all() {
            ensure_eq!(
                group.peer(i).min(),
                11,
                WrongResult { servers: [i] },
                "wrong min() of peer {i} after all peers have called done(10) (rule 6)"
            );
        }
        let after = ALLOCATOR.settled_bytes();
        ensure!(
            after <= before / 2,
            TooCostly { expected: before / 2, found: after },
            "memory use did not shrink enough: {before} -> {after} bytes; the limit is {} (rule 6)",
            before / 2
        );

        ctx.next_part("Test: Forgotten instances stay forgotten");
        let check_forgotten = || {
            for seq in 0..3 {
                for i in group.all() {
                    let fate = group.peer(i).status(seq);
                    ensure_eq!(
                        fate,
                        Fate::Forgotten,
                        WrongResult { index: seq, servers: [i] },
                        "status of instance {seq} at peer {i}, which is below min() (rule 6)"
                    );
                }
            }
        };
        check_forgotten();
        for seq in 0..3 {
            group.all().for_each(|i| group.start(i, seq, rand_value(20)));
        }
        sleep(Duration::from_secs(1));
        check_forgotten();
    });
}
