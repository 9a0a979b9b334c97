//! The tests of lab 3B that measure memory.
//!
//! These tests have their own process, which counts every allocation.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[path = "../kvpaxos/harness.rs"]
mod harness;

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Context, CountingAllocator, ensure, rand_value};

use crate::harness::{harness, reference};

tester::unstable::parts![("3B", 1)];

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator::new();

/// The length of a long value in bytes.
const LONG: usize = 1_000_000;

/// The number of keys with long values.
const KEYS: usize = 10;

/// The number of servers.
const SERVERS: usize = 3;

/// The servers keep the current values, but forget the instances in which they
/// agreed on them.
#[test]
fn done_3B() {
    tester::test_alone("Test: server frees Paxos log memory", |ctx| {
        let h = harness(ctx, reference(), SERVERS);
        let everywhere = h.make_clerk_for(h.all());
        let servers: Vec<_> = h.all().map(|server| h.make_clerk_for([server])).collect();
        everywhere.put("a", "aa");
        everywhere.check("a", "aa");
        let before = ALLOCATOR.settled_bytes();

        for _ in 0..2 {
            for key in 0..KEYS {
                let (name, value) = (key.to_string(), rand_value(LONG));
                everywhere.put(&name, &value);
                servers[key % SERVERS].check(&name, &value);
            }
        }
        // These operations tell all servers that all are done with the instances before.
        for _ in 0..2 {
            for server in &servers {
                server.put("a", "aa");
                server.check("a", "aa");
            }
        }
        sleep(Duration::from_secs(1));
        let after = ALLOCATOR.settled_bytes();
        let limit = before + SERVERS * KEYS * LONG * 2;
        if after > limit {
            let problem = format!(
                "the servers use too much memory: {before} -> {after} bytes, but the limit is \
                 {limit}; Paxos must forget executed instances (rule 6)"
            );
            // The Go test of 2013 only warns.
            let is_allowed = tester::unstable::RunOptions::is_before(2014);
            ensure!(is_allowed, TooCostly { expected: limit, found: after }, "{problem}");
            ctx.warn(&problem);
        }
    });
}

/// The same clerks overwrite one key again and again, so the servers need no more memory.
#[test]
fn many_requests_X() {
    tester::test_alone("Test: memory does not grow with the number of requests", |ctx| {
        ctx.checks_rules("kvpaxos:6");
        const FEW: usize = 12;
        const SOME: usize = 100;
        const MANY: usize = 1500;
        // A server that keeps an id for every put, or for every get, needs twice as much.
        const BYTES_PER_PAIR: usize = 4 * SERVERS;
        ctx.progress().extend_limit_on_progress();
        let puts_first = ctx.cases().each_of(&[true, false]);
        let base = memory_after(ctx, FEW, puts_first);
        if memory_after(ctx, SOME, puts_first) <= base + SOME * BYTES_PER_PAIR {
            return;
        }
        // Bounded memory may also grow for a while, so only a long series can fail the test.
        let found = memory_after(ctx, MANY, puts_first);
        let limit = base + MANY * BYTES_PER_PAIR;
        let hint = "call `done`, and remember only the latest request of each clerk";
        ensure!(
            found <= limit,
            TooCostly { expected: limit, found, hint },
            "the servers hold {base} bytes after {FEW} puts and gets of one key, and {found} bytes \
             after {MANY}; the limit is {limit} (rule 6)"
        );
    });
}

/// Returns how many bytes new servers hold after this many puts, and as many gets.
///
/// The simulator's own memory grows with the calls, so this counts what killing the servers frees.
fn memory_after(ctx: &Context, pairs: usize, puts_first: bool) -> usize {
    const TIME_FOR_THREADS_TO_END: Duration = Duration::from_secs(10);
    let h = harness(ctx, reference(), SERVERS);
    // A server without requests need not call `done`, so each has a clerk.
    let clerks = Vec::from_iter(h.all().map(|server| h.make_clerk_for([server])));
    clerks[0].put("k", "v");
    // One `done` covers all earlier instances, so only the last series shows a missing one.
    for is_put in [puts_first, !puts_first] {
        for clerk in clerks.iter().cycle().take(pairs) {
            if is_put { clerk.put("k", "v") } else { clerk.check("k", "v") }
        }
    }
    sleep(TIME_FOR_THREADS_TO_END);
    let with_servers = ALLOCATOR.settled_bytes();
    for server in h.all() {
        h.cluster().kill(server);
    }
    sleep(TIME_FOR_THREADS_TO_END);
    with_servers.saturating_sub(ALLOCATOR.settled_bytes())
}
