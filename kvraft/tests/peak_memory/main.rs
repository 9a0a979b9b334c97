//! Checks how much memory the service, its clients and the check of their
//! history need.
//!
//! The test has its own process, which counts every allocation.

#[path = "../kvraft/harness.rs"]
mod harness;

use labrt::Clock;
use labrt::time::Duration;
use tester::kv::Generic;
use tester::{CheckResult, CountingAllocator};

use crate::harness::{generic, reference};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator::new();

/// How many bytes may be in use at the same time.
const LIMIT: usize = 100_000_000;

/// Five clients make calls without a pause. They run for five seconds in total,
/// in three iterations.
fn load() -> Generic {
    // In real time the clients make ten times as many calls as in virtual time, and even more on a
    // faster machine. So limit Raft's state: otherwise the logs of the five servers would take most
    // of the measured memory.
    let max_raft_state = (labrt::clock() == Clock::Real).then_some(1000);
    let iteration = Duration::from_secs(5) / 3;
    Generic { clients: 5, servers: 5, iteration, max_raft_state, ..Generic::default() }
}

/// Servers, log, history and checker share one copy of each value, so together
/// they need little memory.
#[test]
fn five_clients_need_less_than_100_mb() {
    tester::test_alone("Test: memory use of five clients", |ctx| {
        tester::unstable::processes::needs_threads("it measures the peak of one process");
        generic(ctx, reference(), &load());
        // The check of the history was added first, so it runs before this check.
        ctx.state().post_run_check_with(|| {
            let peak = ALLOCATOR.peak_bytes();
            let message = format!("{peak} bytes were in use at the same time, limit {LIMIT}");
            let result =
                if peak < LIMIT { CheckResult::Passed } else { CheckResult::Failed(message) };
            (result, tester::finding!(TooCostly { expected: LIMIT, found: peak }))
        });
    });
}
