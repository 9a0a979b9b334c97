//! The course's test of lab 2 of 2025 and 2026 that measures memory. It has its own
//! binary, which counts every allocation. What differs from Go:
//!
//! 1. Before it measures, the test waits for another 500 ms, so that the threads of finished
//!    calls can end.
//! 2. One test serves both years: it has the 100,000 clients of 2025, and the limit of 2026.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[path = "../kvsrv1/harness.rs"]
mod harness;

use labrpc::Latency;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::versioned::{Clerk as _, KvError};
use tester::{Net, ensure, ensure_eq, rand_value};

use harness::{harness, reference};

tester::unstable::parts![("2", 1)];

#[global_allocator]
static ALLOCATOR: tester::CountingAllocator = tester::CountingAllocator::new();

/// The number of clients in 2025. In 2026 there are 20,000.
const CLIENTS: usize = 100_000;

/// The largest number of bytes that the server may keep for each client, as in 2026.
/// In 2025 it was 200.
const PER_CLIENT: usize = 10;

/// The length of the value in bytes.
const LENGTH: usize = 1000;

/// How long the test waits for memory that is freed in the background.
const SETTLE_TIME: Duration = Duration::from_secs(1);

#[test]
fn mem_put_many_clients_reliable_2() {
    tester::test_alone("Test: memory use many put clients", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        if labrt::clock() == labrt::Clock::Virtual {
            // With the usual latency, the sequential calls would take longer than 120 s.
            let [min, max] = [100, 300].map(Duration::from_micros);
            h.cluster().network().set_latency(Latency::round_trip(min, max));
        }
        let value = rand_value(LENGTH);
        let clients: Vec<_> = (0..CLIENTS).map(|_| h.make_clerk([0])).collect();
        for client in &clients {
            ensure_eq!(
                client.clerk().put("k", "", 1),
                Err(KvError::NoKey),
                WrongResult { key: "k" }
            );
        }
        ctx.count_from_here();

        sleep(SETTLE_TIME);
        let before = ALLOCATOR.settled_bytes();
        for (client, version) in clients.iter().zip(0..) {
            ensure_eq!(client.clerk().put("k", &value, version), Ok(()), WrongResult { key: "k" });
        }
        sleep(SETTLE_TIME);
        let after = ALLOCATOR.settled_bytes();

        let each = (after as f64 - before as f64) / CLIENTS as f64;
        ensure!(
            after <= before + CLIENTS * PER_CLIENT,
            TooCostly { expected: before + CLIENTS * PER_CLIENT, found: after },
            "the server uses too much memory: {before} -> {after} bytes ({each:.2} per client); \
             the limit is {PER_CLIENT} bytes per client"
        );
    });
}
