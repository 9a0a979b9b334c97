//! Part 4C: the service with snapshots.
//!
//! Ported from `kvraft1/kvraft_test.go` of MIT 6.5840, 2025 and 2026. The descriptions
//! in the titles are the course's.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::Net;

use crate::generic::{Generic, generic_test};
use crate::harness::{harness, reference};
use crate::service::LINEARIZABLE;

/// If Raft's log is larger than this number of bytes, the servers must trim it.
const MAX_RAFT_STATE: usize = 1000;

/// The largest allowed snapshot of one short value, in bytes.
const MAX_SNAPSHOT: usize = 500;

/// A server that was disconnected needs a snapshot, and can then serve the keys in the
/// snapshot.
#[test]
fn snapshot_rpc_4C() {
    tester::test("Test: InstallSnapshot RPC (4C)", |ctx| {
        let h = harness(ctx, reference(), 3, Net::Reliable, Some(MAX_RAFT_STATE));
        let client = h.make_clerk(h.all());
        let a = client.put_at_least_once("a", "A", 0);
        client.check("a", "A", a);

        h.cluster().partition(&[&[0, 1], &[2]]);
        let of_two = h.make_clerk([0, 1]);
        for i in 0..50 {
            of_two.put_at_least_once(&i.to_string(), &i.to_string(), 0);
        }
        sleep(Duration::from_secs(1));
        let b = of_two.put_at_least_once("b", "B", 0);
        h.check_log_size(MAX_RAFT_STATE);

        // Server 0 now needs server 2 for a majority, but server 2 lacks the latest entries.
        h.cluster().partition(&[&[0, 2], &[1]]);
        let of_others = h.make_clerk([0, 2]);
        let c = of_others.put_at_least_once("c", "C", 0);
        of_others.put_at_least_once("d", "D", 0);
        for (key, value, version) in [("a", "A", a), ("b", "B", b), ("1", "1", 1), ("49", "49", 1)]
        {
            of_others.check(key, value, version);
        }

        h.cluster().partition(&[&[0, 1, 2]]);
        let e = client.put_at_least_once("e", "E", 0);
        for (key, value, version) in [("c", "C", c), ("e", "E", e), ("1", "1", 1)] {
            client.check(key, value, version);
        }
    });
}

/// Snapshots hold only current values, not old ones.
#[test]
fn snapshot_size_4C() {
    tester::test("Test: snapshots, one client (4C snapshot size is reasonable)", |ctx| {
        let h = harness(ctx, reference(), 3, Net::Reliable, Some(MAX_RAFT_STATE));
        let client = h.make_clerk(h.all());
        let mut version = 0;
        for _ in 0..200 {
            for value in ["0", "1"] {
                version = client.put_at_least_once("x", value, version);
                client.check("x", value, version);
            }
        }
        h.check_log_size(MAX_RAFT_STATE);
        h.check_snapshot_size(MAX_SNAPSHOT);
    });
}

/// The default parameters of the generic tests of part 4C.
const SNAPSHOTS: Generic =
    Generic { crash: true, max_raft_state: Some(MAX_RAFT_STATE), ..Generic::DEFAULT };

generic_test!(
    snapshot_recover_4C,
    Generic { part: "4C restarts, snapshots, one client", clients: 1, ..SNAPSHOTS }
);
generic_test!(
    snapshot_recover_many_clients_4C,
    Generic { part: "4C restarts, snapshots, many clients ", clients: 20, ..SNAPSHOTS }
);
generic_test!(
    snapshot_unreliable_4C,
    Generic {
        part: "4C unreliable net, snapshots, many clients",
        net: Net::Unreliable,
        crash: false,
        ..SNAPSHOTS
    }
);
generic_test!(
    snapshot_unreliable_recover_4C,
    Generic {
        part: "4C unreliable net, restarts, snapshots, many clients",
        net: Net::Unreliable,
        ..SNAPSHOTS
    }
);
generic_test!(
    snapshot_unreliable_recover_concurrent_partition_4C,
    Generic {
        part: "4C unreliable net, restarts, partitions, snapshots, many clients",
        net: Net::Unreliable,
        partitions: true,
        ..SNAPSHOTS
    }
);
generic_test!(
    snapshot_unreliable_recover_concurrent_partition_linearizable_4C,
    Generic {
        part: "4C unreliable net, restarts, partitions, snapshots, random keys, many clients",
        max_raft_state: Some(MAX_RAFT_STATE),
        ..LINEARIZABLE
    }
);
