//! Part 2D: snapshots.
//!
//! Ported from `raft/test_test.go` of MIT 6.824, 2022 and 2023. What differs:
//!
//! 1. A function takes the edition of the course if the test of 2025 uses another network or
//!    restarts servers differently.
//! 2. One `Fault` value says what happens to a server in each round. The Go
//!    test has two flags for this.

use tester::{Context, Net, fail};

pub(crate) use crate::harness::check_log_size;
use crate::harness::{Edition, Harness, MakeRaft, Snapshots, random, reference};

/// What happens to one server each round. After a fault, that server may need a
/// snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Nothing.
    None,
    /// The server is cut off.
    Disconnect,
    /// The server crashes.
    Crash,
}

#[test]
fn snapshot_basic_2D() {
    tester::test("Test (2D): snapshots basic", |ctx| {
        snap_common(ctx, reference(), Fault::None, Net::Reliable, Edition::Y2024);
    });
}

#[test]
fn snapshot_install_2D() {
    tester::test("Test (2D): install snapshots (disconnect)", |ctx| {
        snap_common(ctx, reference(), Fault::Disconnect, Net::Reliable, Edition::Y2024);
    });
}

#[test]
fn snapshot_install_unreliable_2D() {
    tester::test("Test (2D): install snapshots (disconnect+unreliable)", |ctx| {
        snap_common(ctx, reference(), Fault::Disconnect, Net::Unreliable, Edition::Y2024);
    });
}

#[test]
fn snapshot_install_crash_2D() {
    tester::test("Test (2D): install snapshots (crash)", |ctx| {
        snap_common(ctx, reference(), Fault::Crash, Net::Reliable, Edition::Y2024);
    });
}

#[test]
fn snapshot_install_un_crash_2D() {
    tester::test("Test (2D): install snapshots (unreliable+crash)", |ctx| {
        snap_common(ctx, reference(), Fault::Crash, Net::Unreliable, Edition::Y2024);
    });
}

/// Runs rounds of agreement. A server that misses a round may need entries that
/// the leader's log no longer has.
pub(crate) fn snap_common(ctx: &Context, make: MakeRaft, fault: Fault, net: Net, edition: Edition) {
    let servers = 3;
    let h = Harness::with(ctx, make, servers, net, Snapshots::On, edition);
    h.one(random(), servers, true);
    let mut leader = h.check_one_leader();

    for round in 0..30 {
        let mut victim = (leader + 1) % servers;
        let mut sender = leader;
        if round % 3 == 1 {
            std::mem::swap(&mut victim, &mut sender);
        }
        match fault {
            Fault::None => {}
            Fault::Disconnect => h.cluster().disconnect(victim),
            Fault::Crash => h.cluster().crash(victim),
        }
        if fault != Fault::None {
            h.one(random(), servers - 1, true);
        }

        // The servers take a snapshot every ten entries, maybe during this loop.
        for _ in 0..5 + labrt::rng().below(10) {
            h.submit(sender, &random());
        }
        // Let the appliers catch up. If there is no fault, wait for all servers, so
        // that none of them needs a snapshot.
        let present = if fault == Fault::None { servers } else { servers - 1 };
        h.one(random(), present, true);

        check_log_size(&h);
        match fault {
            Fault::None => continue,
            Fault::Disconnect => h.cluster().connect(victim),
            Fault::Crash => h.revive(&[victim]),
        }
        // The leader may have to send a snapshot to the server that was away.
        h.one(random(), servers, true);
        leader = h.check_one_leader();
    }
}

/// Crashes all servers and starts them again.
fn crash_all(h: &Harness) {
    for i in 0..h.cluster().n() {
        h.cluster().crash(i);
    }
    for i in 0..h.cluster().n() {
        h.cluster().start(i);
        h.cluster().connect(i);
    }
}

#[test]
fn snapshot_all_crash_2D() {
    tester::test("Test (2D): crash and restart all servers", |ctx| {
        snapshot_all_crash(ctx, reference(), Net::Reliable, Edition::Y2024);
    });
}

/// Checks that servers persist snapshots, and continue from their snapshots
/// after all servers have crashed.
pub(crate) fn snapshot_all_crash(ctx: &Context, make: MakeRaft, net: Net, edition: Edition) {
    let servers = 3;
    let h = Harness::with(ctx, make, servers, net, Snapshots::On, edition);
    h.one(random(), servers, true);

    for _ in 0..5 {
        // The servers take a snapshot every ten entries, maybe during this loop.
        for _ in 0..5 + labrt::rng().below(10) {
            h.one(random(), servers, true);
        }
        let index1 = h.one(random(), servers, true);
        crash_all(&h);
        let index2 = h.one(random(), servers, true);
        if index2 < index1 + 1 {
            fail!(
                Violation { expected: index1, found: index2 },
                "index decreased from {index1} to {index2}\n\
                 after all servers have restarted, a new command must get an index above {index1}"
            );
        }
    }
}

#[test]
fn snapshot_init_2D() {
    tester::test("Test (2D): snapshot initialization after crash", |ctx| {
        snapshot_init(ctx, reference(), Net::Reliable, Edition::Y2024);
    });
}

/// Checks that a restarted server does not lose its snapshot when it persists
/// something else.
pub(crate) fn snapshot_init(ctx: &Context, make: MakeRaft, net: Net, edition: Edition) {
    let servers = 3;
    let h = Harness::with(ctx, make, servers, net, Snapshots::On, edition);
    h.one(random(), servers, true);

    // These commands are enough for one snapshot.
    for _ in 0..11 {
        h.one(random(), servers, true);
    }
    crash_all(&h);
    // This operation makes the servers persist a log entry.
    h.one(random(), servers, true);
    crash_all(&h);
    // If the snapshot was lost, this operation fails.
    h.one(random(), servers, true);
}
