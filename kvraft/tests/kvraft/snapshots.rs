//! Part 3B: the service with snapshots.
//!
//! Ported from `kvraft/test_test.go` of MIT 6.824, 2021 to 2023.
//!
//! From 2016 to 2018, the same tests required shorter logs.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::kv::{Generic, speed};
use tester::{Context, Net};

use crate::harness::{Harness, MakeServer, harness, reference, until_2018};
use crate::service::{LINEARIZABLE, PART_A, generic_test};

/// If Raft's log is larger than this number of bytes, the servers must trim it.
const MAX_RAFT_STATE: usize = 1000;

/// The largest allowed snapshot of one short value, in bytes.
const MAX_SNAPSHOT: usize = 500;

/// The default parameters of the tests of part B.
pub(crate) const PART_B: Generic = Generic {
    part: Some("3B"),
    net: Net::Unreliable,
    crash: true,
    max_raft_state: Some(MAX_RAFT_STATE),
    ..PART_A
};

/// Starts three servers that must trim their logs, on a reliable network.
pub(crate) fn three_servers(ctx: &Context, make: MakeServer) -> Harness {
    harness(ctx, make, 3, Net::Reliable, Some(MAX_RAFT_STATE))
}

/// The same with the shorter logs of 2016 to 2018.
pub(crate) fn three_servers_2018(ctx: &Context, make: MakeServer) -> Harness {
    until_2018(ctx, make, 3, Net::Reliable, MAX_RAFT_STATE)
}

#[test]
fn snapshot_rpc_3B() {
    tester::test("Test: InstallSnapshot RPC (3B)", |ctx| {
        snapshot_rpc(&three_servers(ctx, reference()));
    });
}

#[test]
fn snapshot_rpc_2018() {
    tester::test("Test: InstallSnapshot RPC (3B)", |ctx| {
        snapshot_rpc(&three_servers_2018(ctx, reference()));
    });
}

/// A server that was disconnected needs a snapshot, and can then serve the keys
/// in the snapshot.
fn snapshot_rpc(h: &Harness) {
    let client = h.make_clerk(h.all());
    client.put("a", "A");
    client.check("a", "A");

    h.cluster().partition(&[&[0, 1], &[2]]);
    let of_two = h.make_clerk([0, 1]);
    for i in 0..50 {
        of_two.put(&i.to_string(), &i.to_string());
    }
    sleep(Duration::from_secs(1));
    of_two.put("b", "B");
    h.check_log_size(MAX_RAFT_STATE);

    // Server 0 now needs server 2 for a majority, but server 2 lacks the latest
    // entries.
    h.cluster().partition(&[&[0, 2], &[1]]);
    let of_others = h.make_clerk([0, 2]);
    of_others.put("c", "C");
    of_others.put("d", "D");
    for (key, value) in [("a", "A"), ("b", "B"), ("1", "1"), ("49", "49")] {
        of_others.check(key, value);
    }

    h.cluster().partition(&[&[0, 1, 2]]);
    client.put("e", "E");
    for (key, value) in [("c", "C"), ("e", "E"), ("1", "1")] {
        client.check(key, value);
    }
}

#[test]
fn snapshot_size_3B() {
    tester::test("Test: snapshot size is reasonable (3B)", |ctx| {
        snapshot_size(&three_servers(ctx, reference()));
    });
}

#[test]
fn snapshot_size_2018() {
    tester::test("Test: snapshot size is reasonable (3B)", |ctx| {
        snapshot_size(&three_servers_2018(ctx, reference()));
    });
}

/// Snapshots hold only current values, not old ones.
pub(crate) fn snapshot_size(h: &Harness) {
    let client = h.make_clerk(h.all());
    for _ in 0..200 {
        for value in ["0", "1"] {
            client.put("x", value);
            client.check("x", value);
        }
    }
    h.check_log_size(MAX_RAFT_STATE);
    h.check_snapshot_size(MAX_SNAPSHOT);
}

#[test]
fn speed_3B() {
    tester::test("Test: ops complete fast enough (3B)", |ctx| {
        speed(&three_servers(ctx, reference()));
    });
}

/// Defines a generic test of part B, and its form of 2016 to 2018.
macro_rules! generic_tests {
    ($(#[$attribute:meta])* $name:ident, $(#[$its:meta])* $until_2018:ident, $parameters:expr) => {
        generic_test!($(#[$attribute])* $name, $parameters);
        tester::lab_test!(
            $(#[$its])* $until_2018,
            $parameters.title(),
            |ctx, make| generic_until_2018(ctx, make, &$parameters),
            reference()
        );
    };
}

fn generic_until_2018(ctx: &Context, make: MakeServer, generic: &Generic) {
    generic.run(&until_2018(ctx, make, generic.servers, generic.net, MAX_RAFT_STATE));
}

generic_tests!(
    snapshot_recover_3B,
    snapshot_recover_2018,
    Generic { clients: 1, net: Net::Reliable, ..PART_B }
);
generic_tests!(
    snapshot_recover_many_clients_3B,
    snapshot_recover_many_clients_2018,
    Generic { clients: 20, net: Net::Reliable, ..PART_B }
);
generic_tests!(
    snapshot_unreliable_3B,
    snapshot_unreliable_2018,
    Generic { crash: false, ..PART_B }
);
generic_tests!(snapshot_unreliable_recover_3B, snapshot_unreliable_recover_2018, PART_B);
generic_tests!(
    snapshot_unreliable_recover_concurrent_partition_3B,
    snapshot_unreliable_recover_concurrent_partition_2018,
    Generic { partitions: true, ..PART_B }
);
generic_tests!(
    snapshot_unreliable_recover_concurrent_partition_linearizable_3B,
    snapshot_unreliable_recover_concurrent_partition_linearizable_2018,
    Generic { part: Some("3B"), max_raft_state: Some(MAX_RAFT_STATE), ..LINEARIZABLE }
);
