//! Checks that the tests catch broken Rafts within seconds, and print helpful
//! messages.
//!
//! Each test here runs a test of the course on a Raft with one mistake. The
//! test of the course runs in its own process, because some of these mistakes
//! end the whole process.

use labrt::thread::sleep;
use tester::faults::Faults;
use tester::{Context, Net, caught};

use crate::agreement::{basic_agree, concurrent_starts};
use crate::broken::{Mistake, broken};
use crate::election::initial_election;
use crate::harness::{Edition, Harness, MakeRaft, Proposal, ms, reference};
use crate::persistence::persist_1;
use crate::snapshot::{Fault, snap_common};

/// The test must catch the mistake within this many seeds.
const SEEDS: u64 = 1;

/// A test that restarts servers and does little else.
fn restarts(ctx: &Context, make: MakeRaft) {
    persist_1(ctx, make, Edition::Y2024);
}

/// A test in which snapshots are taken, and nothing else happens.
fn snapshots(ctx: &Context, make: MakeRaft) {
    snap_common(ctx, make, Fault::None, Net::Reliable, Edition::Y2024);
}

/// A test that waits for only one of five servers.
fn needs_one_server(ctx: &Context, make: MakeRaft) {
    let h = Harness::new(ctx, make, 5, Net::Reliable);
    for command in [1, 2] {
        h.one(command, 1, false);
    }
}

// Mistakes that the harness catches.
caught!(
    forgets_its_state,
    restarts,
    broken(Mistake::ForgetsItsState),
    SEEDS,
    "(incarnation 2)" | "commit index=",
    "cause (persistence): S",
    "but left no saved state when it crashed"
);
caught!(
    counts_the_whole_cluster,
    needs_one_server,
    broken(Mistake::SkipsACommand),
    SEEDS,
    ": 0 of 5 servers applied it within 2s",
    "; the test needs 1",
    "applied: S0 S1 S2 S3 S4 "
);
caught!(
    returns_the_next_index,
    basic_agree,
    broken(Mistake::ReturnsTheNextIndex),
    SEEDS,
    "applied as #1, but `start` has returned the index 2"
);
caught!(never_trims, snapshots, broken(Mistake::NeverTrims), SEEDS, "Log size too large");
caught!(
    applies_twice,
    snapshots,
    broken(Mistake::AppliesTwice),
    SEEDS,
    "apply error, expected index 2, got 1"
);
caught!(
    skips_a_command,
    concurrent_starts,
    broken(Mistake::SkipsACommand),
    SEEDS,
    "apply out of order 3",
    "tests/raft-harness/node.rs:"
);
caught!(
    applies_others,
    basic_agree,
    broken(Mistake::AppliesOthers),
    SEEDS,
    "apply error: commit index=1 server=",
    "garbled"
);
caught!(
    always_leads,
    initial_election,
    broken(Mistake::AlwaysLeads),
    SEEDS,
    "term 1 has 3 (>1) leaders",
    "tests/raft/election.rs:"
);
caught!(
    reuses_indexes,
    concurrent_starts,
    broken(Mistake::ReusesIndexes),
    SEEDS,
    "gave index 2 of term "
);
caught!(
    term_goes_back,
    initial_election,
    broken(Mistake::TermGoesBack),
    SEEDS,
    "went back from term ",
    "tests/raft/election.rs:"
);
caught!(
    leaks_a_thread,
    basic_agree,
    broken(Mistake::LeaksAThread),
    SEEDS,
    "server 0 (incarnation 1) is still there"
);

// Mistakes that labrt catches.
caught!(
    deadlocks,
    basic_agree,
    broken(Mistake::Deadlocks),
    SEEDS,
    "this thread locks a mutex that it already holds",
    "tests/raft/broken.rs:"
);
caught!(
    sends_with_lock,
    snapshots,
    broken(Mistake::SendsWithLock),
    SEEDS,
    "deadlock: two threads of S",
    " interceptor') holds the lock that it took at ",
    " receives",
    " waits for the lock of #",
    "hint: release the lock before the send"
);
caught!(
    spins,
    basic_agree,
    broken(Mistake::Spins),
    SEEDS,
    "is computing in a loop without any lock, channel, sleep or clock",
    "tests/raft/broken.rs:"
);
caught!(
    sleeps_on_the_real_clock,
    basic_agree,
    broken(Mistake::SleepsOnRealClock),
    SEEDS,
    "its crate needs the line `extern crate labstd as std;`",
    "tests/raft/broken.rs:"
);
caught!(
    panics,
    basic_agree,
    broken(Mistake::Panics),
    SEEDS,
    "a planted panic in a handler",
    "tests/raft/broken.rs:"
);

/// The failed machine elects itself and commits, but saves nothing. So after the restart, the same
/// term has a leader again, and the same index gets a different command.
#[test]
fn answers_and_commands_after_a_crash_count_for_nothing() {
    tester::test_in_virtual_time("Test: a server runs on after its crash", |ctx| {
        Faults::new(ctx);
        let h = Harness::new(ctx, reference(), 1, Net::Reliable);
        h.cluster().machine(0).expect("the test has faults").fail();
        sleep(ms(2000));
        assert_eq!(h.submit(0, &Proposal::from(1)), Some((1, 1)));
        sleep(ms(1000));
        assert_eq!(h.state(0), None);
        h.cluster().restart(0);
        assert_eq!(h.one(2, 1, true), 1);
    });
}

/// `cargo test -p raft 2a` runs no test. The process then names the filter that was meant.
#[test]
fn a_filter_without_tests_is_explained() {
    let program = std::env::current_exe().expect("the system knows the path of this program");
    for (filter, hint) in [
        ("2a", "no test matches 2a; did you mean 2A? Filters are case-sensitive\n"),
        ("3B", "no test matches 3B; the years of the course number the labs differently"),
        // In two parts, because the test binary also searches its sources for the name.
        (concat!("inital", "_election"), "did you mean election::initial_election_2A?\n"),
        ("TestFigure83C", "did you mean persistence::figure_8_2C?\n"),
        ("2A --list", ""),
        ("2a 2b", ""),
    ] {
        let output = std::process::Command::new(&program)
            .args(filter.split(' '))
            .env("CARGO_PKG_NAME", "raft")
            .output()
            .expect("the system can start a process");
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(hint) && (hint.is_empty() == text.is_empty()), "{filter}: {text}");
    }
}
