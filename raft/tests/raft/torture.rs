//! Torture tests: random faults, and scenes that seldom happen by chance.
//!
//! The tests check rules that every correct Raft follows: a term has one
//! leader, all servers apply the same commands in the same order, and no
//! applied command is ever lost. After the faults, all servers must agree
//! again. The tests use the public API of a Raft, its client ends and its
//! storage, but not its messages. The faults are those of `tester::faults`.
//! `walk.rs` contains the tests with random faults, `scenes.rs` those with fixed
//! sequences of faults, and `sizes.rs` those with much data. The bugs in
//! `course/bugs` show what the tests catch.

mod scenes;
mod sizes;
mod stage;
mod walk;

use crate::harness::{Snapshots, reference};

tester::lab_test!(
    walk_X,
    "Test: random faults",
    |ctx, make| walk::walk(ctx, make, Snapshots::Off),
    reference()
);
tester::lab_test!(
    walk_with_snapshots_X,
    "Test: random faults with snapshots",
    |ctx, make| walk::walk(ctx, make, Snapshots::Eager),
    reference()
);
tester::lab_test!(stalls_X, "Test: threads stall between two locks", walk::stalls, reference());
tester::lab_test!(backlog_X, "Test: a server is far behind", sizes::backlog, reference());
tester::lab_test!(sizes_X, "Test: empty and large commands", sizes::sizes, reference());
tester::lab_test!(
    stable_leader_X,
    "Test: a leader stays if nothing fails",
    scenes::stable_leader,
    reference()
);
tester::lab_test!(one_server_X, "Test: a cluster of one server", scenes::one_server, reference());
tester::lab_test!(
    halves_X,
    "Test: half of the servers commit nothing",
    scenes::halves,
    reference()
);
tester::lab_test!(elections_X, "Test: voters restart in elections", scenes::elections, reference());
tester::lab_test!(
    second_votes_X,
    "Test: a voter restarts between two candidates",
    scenes::second_votes,
    reference()
);
tester::lab_test!(
    every_crash_point_X,
    "Test: a crash at each save in turn",
    scenes::every_crash_point,
    reference()
);
tester::lab_test!(
    old_replies_X,
    "Test: replies from an earlier term",
    scenes::old_replies,
    reference()
);
tester::lab_test!(figure_8_X, "Test: Figure 8, step by step", scenes::figure_8, reference());
tester::lab_test!(
    catching_up_X,
    "Test: a server catches up under load",
    scenes::catching_up,
    reference()
);
tester::lab_test!(
    deposed_leaders_X,
    "Test: leaders in a minority come back",
    |ctx, make| scenes::deposed_leaders(ctx, make, Snapshots::Off),
    reference()
);
tester::lab_test!(
    deposed_leaders_with_snapshots_X,
    "Test: leaders in a minority come back, with snapshots",
    |ctx, make| scenes::deposed_leaders(ctx, make, Snapshots::Eager),
    reference()
);
tester::lab_test!(
    useless_requests_X,
    "Test: requests from an outdated server come again and again",
    scenes::useless_requests,
    reference()
);
