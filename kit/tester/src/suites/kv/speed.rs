//! Checks that a key/value service executes operations fast enough.

use labrt::time::{Duration, Instant};

use super::appends::{check_clnt_appends, element};
use super::clerk::Clerk;
use super::history::{Client, Harness};
use crate::unstable::note_call;
use crate::{Node, Stopwatch, ensure};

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

/// Checks that the service executes at least 30 calls per second, for each kind of call. The rules
/// do not say how many clients call, so it is enough if either one client or ten reach this rate.
#[track_caller]
pub fn check_call_rates<N: Node, C: Clerk>(harness: &Harness<N, C>) {
    const CALLS: usize = 30;
    let check = |name: &str, call: fn(&Client<C>)| {
        let time_with = |clients: usize| {
            let times = harness.spawn_clients_and_wait(clients, move |_, client| {
                // A clerk's first call may have to find the server.
                call(client);
                let begin = Instant::now();
                (0..CALLS).for_each(|_| call(client));
                begin.elapsed()
            });
            times.into_iter().max().unwrap_or_default() / (clients * CALLS) as u32
        };
        let found = time_with(1);
        ensure!(
            found <= MAX_TIME_PER_OP || time_with(10) <= MAX_TIME_PER_OP,
            TooCostly { expected: MAX_TIME_PER_OP, found, timed: true },
            "without faults, each {name} takes {found:.0?}, so the service executes fewer than 30 \
             per second, even with ten clients"
        );
    };
    check("put", |client| client.put("rate", "x"));
    check("append", |client| drop(client.append("rate", "x")));
    check("get", |client| drop(client.get("rate")));
}
