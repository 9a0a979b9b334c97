//! Tests the latency of sequential puts.
//!
//! Ported from `kvraft1/kvraft_test.go` of MIT 6.5840, 2025 and 2026. What differs: in 2025
//! there is no limit for a single put. In 2026 a put of 500 ms ends the process, because
//! the statistics have no room for it. Here such a put fails the test. In virtual time the
//! limit for all puts also holds for the CPU time of the run.

use labrt::time::{Duration, Instant};
use tester::{Context, Net, Stopwatch, ensure, ensure_eq};

use crate::harness::{MakeServer, harness, reference};

/// The number of puts.
const PUTS: u64 = 1000;

/// The time limit per put on average. With this limit, a server must execute at least
/// three operations in each heartbeat interval of 100 ms.
const AVERAGE_LIMIT: Duration = Duration::from_nanos(100_000_000 / 3);

/// The time limit of each single put.
const SINGLE_LIMIT: Duration = Duration::from_millis(500);

#[test]
fn speed_4B() {
    tester::test("Test: one client (4B speed)", |ctx| speed(ctx, reference(), None));
}

#[test]
fn speed_4C() {
    tester::test("Test: snapshots, one client (4C speed)", |ctx| {
        speed(ctx, reference(), Some(1000));
    });
}

/// One client puts 1,000 times to one key.
fn speed(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>) {
    let h = harness(ctx, make, 3, Net::Reliable, max_raft_state);
    let client = h.make_clerk(h.all());
    // Wait for a first reply, so that the time of the election is not measured.
    let _ = client.get("x");

    let stopwatch = Stopwatch::start();
    for version in 0..PUTS {
        let start = Instant::now();
        ensure_eq!(
            client.put("k", &version.to_string(), version),
            Ok(()),
            WrongResult { key: "k" },
            "put(\"k\", .., {version})"
        );
        let taken = start.elapsed();
        ensure!(
            taken < SINGLE_LIMIT,
            TooCostly { expected: SINGLE_LIMIT, found: taken, key: "k", waiting: "a put" },
            "put(\"k\", .., {version}) took {taken:?}, but must take less than {SINGLE_LIMIT:?}"
        );
    }
    let taken = stopwatch.stop();

    client.check("k", &(PUTS - 1).to_string(), PUTS);
    taken.assert_at_most(AVERAGE_LIMIT * PUTS as u32, PUTS as usize);
}
