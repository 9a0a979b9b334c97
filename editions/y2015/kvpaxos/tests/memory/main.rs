//! The course's test of lab 3B that measures memory.
//!
//! The test has its own process, which counts every allocation.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[path = "../kvpaxos/harness.rs"]
mod harness;

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{CountingAllocator, ensure, rand_value};

use crate::harness::{harness, reference};

tester::parts![("3B", 1)];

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
            let problem = format!("the servers use too much memory: {before} -> {after} bytes");
            // The Go test of 2013 only warns.
            let is_allowed = tester::RunOptions::is_before(2014);
            ensure!(is_allowed, TooCostly { expected: limit, found: after }, "{problem}");
            ctx.warn(&problem);
        }
    });
}
