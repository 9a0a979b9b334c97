//! Values of 10 MiB: the server must free the values that it no longer needs.
//!
//! Ported from `kvsrv/test_test.go` of MIT 6.5840, 2024, the revision of 2
//! April. What differs, here and in `many.rs`:
//!
//! 1. The tests measure how many bytes the whole run has allocated and not
//!    freed. Before it measures, a Go test runs the garbage collector. A Rust
//!    test drops its own values instead.
//! 2. In the tests with 100,000 sequential calls, the network has a fifth of
//!    its usual latency, so that these tests take much less than the limit of
//!    120 seconds.
//! 3. Before it measures, a test waits for 500 ms, so that the threads of
//!    finished calls can end.
//! 4. `mem_many_appends_2` limits the growth, and not the total. In Go,
//!    `old + value` has no spare capacity. In Rust it can have as much again,
//!    which leaves no room for the tester's own memory.

use tester::kv::Clerk as _;
use tester::{Context, Net, ensure, ensure_eq, rand_value};

use crate::ALLOCATOR;
use crate::harness::{MakeServer, harness, reference};

/// One mebibyte in bytes.
const MIB: usize = 1 << 20;

/// The length of a long value in bytes.
const LONG: usize = 10 * MIB;

/// The two usual causes of too much memory.
pub(crate) const MEMORY_HINT: &str = "look for replies that no clerk needs, and for spare \
    capacity: a `String` that has grown can take twice its length. Call `shrink_to_fit` on a value \
    or a reply before you store it";

#[test]
fn mem_get_2() {
    tester::test_alone("Test: memory use get", |ctx| mem_get(ctx, reference()));
}

pub(crate) fn mem_get(ctx: &Context, make: MakeServer) {
    let h = harness(ctx, make, Net::Unreliable);
    let clients = [h.make_clerk([0]), h.make_clerk([0])];
    let clerks = clients.each_ref().map(|client| client.clerk());

    clerks[0].put("k", &rand_value(LONG));
    let lengths = clerks.map(|clerk| clerk.get("k").len());
    ensure_eq!(lengths, [LONG, LONG], WrongResult, "a get returned a value of the wrong length");
    clerks[0].put("k", "0");

    let mib = ALLOCATOR.settled_bytes() / MIB;
    ensure!(
        mib < 10,
        TooCostly { expected: 10, found: mib, hint: MEMORY_HINT },
        "the server uses too much memory: {mib} MiB after a put has replaced the long \
         value; expected less than 10 MiB"
    );
}

#[test]
fn mem_put_2() {
    tester::test_alone("Test: memory use put", |ctx| mem_put(ctx, reference()));
}

pub(crate) fn mem_put(ctx: &Context, make: MakeServer) {
    let h = harness(ctx, make, Net::Reliable);
    let clients = [h.make_clerk([0]), h.make_clerk([0])];
    clients[0].clerk().put("k", &rand_value(LONG));
    clients[1].clerk().put("k", "");

    let mib = ALLOCATOR.settled_bytes() / MIB;
    ensure!(
        mib < 10,
        TooCostly { expected: 10, found: mib, hint: MEMORY_HINT },
        "the server uses too much memory: {mib} MiB after a put has replaced the long \
         value; expected less than 10 MiB"
    );
}

#[test]
fn mem_append_2() {
    tester::test_alone("Test: memory use append", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        let clients = [h.make_clerk([0]), h.make_clerk([0])];
        for client in &clients {
            client.clerk().append("k", &rand_value(LONG));
        }

        let mib = ALLOCATOR.settled_bytes() / MIB;
        ensure!(
            mib <= 30,
            TooCostly { expected: 30, found: mib, hint: MEMORY_HINT },
            "the server uses too much memory: {mib} MiB after two appends of 10 MiB; the limit \
             is 30 MiB"
        );
    });
}
