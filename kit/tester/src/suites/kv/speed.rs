//! Checks that a key/value service executes sequential operations fast enough.

use labrt::time::Duration;

use super::appends::{check_clnt_appends, element};
use super::clerk::Clerk;
use super::history::Harness;
use crate::{Node, Stopwatch, note_call};

const APPEND_COUNT: usize = 1000;

/// Requires at least three operations per heartbeat interval of 100 ms.
const MAX_TIME_PER_OP: Duration = Duration::from_nanos(100_000_000 / 3);

/// One client appends 1,000 times, in at most 33.33 s. In virtual time the run
/// may also use at most 33.33 s of CPU time for this.
///
/// # Panics
///
/// If this takes longer, or an element is lost.
#[track_caller]
pub fn speed<N: Node, C: Clerk>(harness: &Harness<N, C>) {
    let client = harness.make_clerk(harness.all());
    let clerk = client.clerk();
    // Wait for a first reply, so that the time of the election is not measured.
    clerk.get("x");

    let stopwatch = Stopwatch::start();
    for j in 0..APPEND_COUNT {
        let value = element(0, j);
        note_call(|| format!("append(\"x\", {value:?})"), || clerk.append("x", &value));
    }
    let taken = stopwatch.stop();

    check_clnt_appends(0, &clerk.get("x"), APPEND_COUNT);
    taken.assert_at_most(MAX_TIME_PER_OP * APPEND_COUNT as u32, APPEND_COUNT);
}
