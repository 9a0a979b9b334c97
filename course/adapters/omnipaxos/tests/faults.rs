//! Clients use a register on OmniPaxos while servers crash and the network fails.

use on_omnipaxos::Omni;
use replica::Links;
use tester::ChildTest;

#[test]
fn without_snapshots() {
    replica::test::<Omni<false>>(3, Links::Sessions);
}

#[test]
#[ignore = "version 0.2.4 loses decided entries"]
fn with_snapshots() {
    replica::test::<Omni<true>>(3, Links::Sessions);
}

/// A follower that catches up by a delta snapshot loses the entries before it.
///
/// The cause is in `src/storage/internal_storage.rs` of OmniPaxos 0.2.4. Line 331 raises the
/// follower's decided index. Only then does line 345 snapshot its own log, up to that index. The
/// log is shorter, so `get_entries` (line 385) returns nothing, as its contract demands. The delta
/// is merged into a snapshot that lacks these entries. With the snapshot taken before line 331,
/// `with_snapshots` passes.
#[test]
fn snapshots_lose_decided_entries() {
    let child = ChildTest::new().env("LAB_RUNS", "20");
    let Some(output) = child.run(|| replica::test::<Omni<true>>(3, Links::Sessions)) else {
        return;
    };
    output.assert_contains(&[
        "the servers disagree",
        " lacks ",
        "by a snapshot, at omnipaxos/src/lib.rs",
    ]);
}
