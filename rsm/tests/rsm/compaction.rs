//! The exact sizes at which this implementation takes snapshots.

use std::sync::Arc;

use labrt::Clock;
use labrt::storage::Persister;
use labrt::sync::Mutex;
use tester::{Context, Factory, ensure};

use crate::counter::Counter;
use crate::harness::{Harness, RsmServer, SERVERS, Server};
use crate::snapshots::MAX_RAFT_STATE;

/// The largest size of a log entry, in bytes.
const ENTRY: usize = 32;

/// What the servers save, by server.
type Saved = Arc<Mutex<Vec<Arc<Persister>>>>;

/// Starts three servers, whose snapshots have `ballast` bytes more than necessary.
fn start(ctx: &Context, ballast: usize) -> (Harness, Saved) {
    let saved = Saved::default();
    let persisters = Arc::clone(&saved);
    let make = Factory::new(move |setup: tester::Setup, max_raft_state| -> Box<dyn Server> {
        persisters.lock().push(Arc::clone(&setup.persister));
        let counter = Counter { ballast, ..Counter::default() };
        Box::new(RsmServer::make(setup, max_raft_state, counter))
    });
    (Harness::new(ctx, make, Some(MAX_RAFT_STATE)), saved)
}

/// Asserts the size of the logs after `incs` operations. A server may keep `due` bytes
/// of entries that it has executed, and also the entry that it is executing now.
///
/// A server cannot drop entries that it has not executed. In virtual time every
/// thread gets its turn, so only few entries wait for their execution. So in
/// virtual time the test also limits the size of the whole log. In real time,
/// the system may stop a follower's state machine for some milliseconds, while
/// the follower's Raft receives dozens of operations. So in real time the test
/// uses the course's limit for the whole log.
#[track_caller]
fn assert_trimmed(h: &Harness, saved: &Saved, incs: u64, due: usize) {
    for server in 0..SERVERS {
        // Read the number of executed operations first. If the server executes more
        // entries before the size is read, the check is only less strict.
        let executed = h.server(server).count();
        let size = saved.lock()[server].raft_state_size();
        let waiting = (incs - executed) as usize * ENTRY;
        let most = due + 2 * ENTRY + waiting;
        ensure!(
            size <= most,
            TooCostly { servers: [server], expected: most, found: size },
            "S{server}: {size} bytes of log, {waiting} of them not executed; the limit is {most}"
        );
        let most = match labrt::clock() {
            Clock::Virtual => due + MAX_RAFT_STATE,
            Clock::Real => 8 * MAX_RAFT_STATE,
        };
        ensure!(
            size < most,
            TooCostly { servers: [server], expected: most, found: size },
            "S{server}: {size} bytes of log; expected less than {most}"
        );
    }
}

#[test]
fn a_small_state_is_written_at_the_limit() {
    tester::test("Test: a small state", |ctx| {
        let (h, saved) = start(ctx, 0);
        for incs in 1..=300 {
            h.inc();
            assert_trimmed(&h, &saved, incs, MAX_RAFT_STATE);
        }
    });
}

#[test]
fn a_large_state_is_written_less_often() {
    tester::test("Test: a large state", |ctx| {
        let (h, saved) = start(ctx, 80_000);
        let mut longest = 0;
        for incs in 1..=300 {
            h.inc();
            assert_trimmed(&h, &saved, incs, 5 * MAX_RAFT_STATE);
            longest = longest.max(h.cluster().log_size());
        }
        ensure!(
            longest > 3 * MAX_RAFT_STATE,
            TooCostly { found: longest },
            "the longest log has {longest} bytes; with a large snapshot, expected more than {}",
            3 * MAX_RAFT_STATE
        );
        ensure!(
            h.cluster().snapshot_size() > 80_000,
            WrongResult { found: h.cluster().snapshot_size() },
            "the snapshot is too small for the state: {} bytes, expected more than 80000",
            h.cluster().snapshot_size()
        );
    });
}
