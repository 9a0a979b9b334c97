//! The course's tests of lab 5 of 2015, and harder tests, whose names end in `X`.
//!
//! Ported from `diskv/test_test.go` of MIT 6.824, 2015. What differs:
//!
//! 1. The servers run in the process of the test. `disk.rs` replaces the processes and
//!    their disks.
//! 2. The tests of part 4 are those of the package `paxos-shardkv`, with servers that have
//!    disks.
//! 3. The tests check most values that Go reads and ignores, and wait for the Get that must
//!    hang while servers are down. In Go nobody waits for it.
//! 4. The two appends of `test5_rejoin_mix_3_5` have a clerk each. In Go they share one.
//! 5. A restart waits up to five seconds for the server's constructor. Go does not wait.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod crashes;
mod directories;
mod disk;
mod harness;
mod load;
mod lost_disks;
mod mine;
#[cfg(feature = "fixtures")]
mod releases;
mod restarts;
mod starting;
mod sweeps;
mod values;
mod walk;

use harness::Storage;
use tester::sharded::y2015::moves;

/// Defines a test of part 4.
macro_rules! test4 {
    ($name:ident, $title:literal, $body:expr) => {
        tester::lab_test!(
            $name,
            $title,
            |ctx, make| {
                $body(&harness::Harness::new(ctx, make, moves::SIZE, Storage::Memory).service)
            },
            harness::reference()
        );
    };
}

/// Defines a test of part 5.
macro_rules! test5 {
    ($name:ident, $title:literal, $body:path) => {
        tester::lab_test!(
            $name,
            $title,
            |ctx, make| $body(ctx, make, Storage::Memory),
            harness::reference()
        );
    };
}

test4!(test4_basic_5, "Test: Basic Join/Leave", moves::basic);
test4!(test4_move_5, "Test: Shards really move", moves::shards_move);
test4!(test4_limp_5, "Test: Reconfiguration with some dead replicas", moves::limp);
test4!(test4_concurrent_5, "Test: Concurrent Put/Get/Move", |service| {
    moves::concurrent(service, true);
});
test4!(test4_concurrent_unreliable_5, "Test: Concurrent Put/Get/Move (unreliable)", |service| {
    moves::concurrent(service, false);
});

test5!(test5_basic_persistence_5, "Test: Basic Persistence", restarts::basic_persistence);
test5!(test5_one_restart_5, "Test: One server restarts", restarts::one_restart);
test5!(test5_disk_use_5, "Test: Servers don't use too much disk space", restarts::small_disk_use);
test5!(
    test5_append_use_5,
    "Test: Servers don't use too much disk space for Appends",
    restarts::append_use
);
test5!(
    test5_one_lost_disk_5,
    "Test: One server loses disk and restarts",
    lost_disks::one_lost_disk
);
test5!(
    test5_one_lost_one_down_5,
    "Test: One server down, another loses disk",
    lost_disks::one_lost_one_down
);
test5!(
    test5_concurrent_crash_reliable_5,
    "Test: Concurrent Append and Crash",
    lost_disks::concurrent_crash
);
test5!(test5_simultaneous_5, "Test: Simultaneous Append and Crash", lost_disks::simultaneous);
test5!(
    test5_rejoin_mix_1_5,
    "Test: Rejoin of a majority that has forgotten",
    lost_disks::rejoin_mix_1
);
test5!(test5_rejoin_mix_3_5, "Test: Rejoin while replicas are behind", lost_disks::rejoin_mix_3);

tester::unstable::parts![("5", 15), ("X", 23)];
