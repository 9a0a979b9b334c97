//! The tests that behave differently in the 2025 edition.
//!
//! Ported from `raft1/raft_test.go` of MIT 6.5840, 2025-04-15. Differences from
//! 2024:
//!
//! 1. Before a restart, a server is not only disconnected but shut down. The
//!    other servers continue meanwhile. A restart connects all running servers.
//!    (Go also connects the old client ends of dead servers, so the remaining
//!    threads of these servers can still send messages.)
//! 2. A restart discards the record of what the server applied.
//! 3. `SnapshotAllCrash` and `SnapshotInit` run on an unreliable network: the
//!    course still passes the argument `false`, but this argument now means
//!    "reliable" instead of "unreliable".
//!
//! The tests run the functions of `persistence` and `snapshot` with
//! `Edition::Y2025`. The titles name the network, as in the course of 2025. The
//! other tests of that year are the same as in 2024.

use tester::Net;

use crate::harness::{Edition, reference};
use crate::persistence::{churn, figure_8, persist_1, persist_2, persist_3};
use crate::snapshot::{Fault, snap_common, snapshot_all_crash, snapshot_init};

#[test]
fn persist_1_2025() {
    tester::test("Test (3C): basic persistence (reliable network)", |ctx| {
        persist_1(ctx, reference(), Edition::Y2025);
    });
}

#[test]
fn persist_2_2025() {
    tester::test("Test (3C): more persistence (reliable network)", |ctx| {
        persist_2(ctx, reference(), Edition::Y2025);
    });
}

#[test]
fn persist_3_2025() {
    tester::test(
        "Test (3C): partitioned leader and one follower crash, leader restarts (reliable network)",
        |ctx| persist_3(ctx, reference(), Edition::Y2025),
    );
}

#[test]
fn figure_8_2025() {
    tester::test("Test (3C): Figure 8 (reliable network)", |ctx| {
        figure_8(ctx, reference(), Edition::Y2025);
    });
}

#[test]
fn reliable_churn_2025() {
    tester::test("Test (3C): churn (reliable network)", |ctx| {
        churn(ctx, reference(), Net::Reliable, Edition::Y2025);
    });
}

#[test]
fn unreliable_churn_2025() {
    tester::test("Test (3C): unreliable churn (unreliable network)", |ctx| {
        churn(ctx, reference(), Net::Unreliable, Edition::Y2025);
    });
}

#[test]
fn snapshot_install_crash_2025() {
    tester::test("Test (3D): install snapshots (crash) (reliable network)", |ctx| {
        snap_common(ctx, reference(), Fault::Crash, Net::Reliable, Edition::Y2025);
    });
}

#[test]
fn snapshot_install_un_crash_2025() {
    tester::test("Test (3D): install snapshots (crash) (unreliable network)", |ctx| {
        snap_common(ctx, reference(), Fault::Crash, Net::Unreliable, Edition::Y2025);
    });
}

#[test]
fn snapshot_all_crash_2025() {
    tester::test("Test (3D): crash and restart all servers (unreliable network)", |ctx| {
        snapshot_all_crash(ctx, reference(), Net::Unreliable, Edition::Y2025);
    });
}

#[test]
fn snapshot_init_2025() {
    tester::test("Test (3D): snapshot initialization after crash (unreliable network)", |ctx| {
        snapshot_init(ctx, reference(), Net::Unreliable, Edition::Y2025);
    });
}
