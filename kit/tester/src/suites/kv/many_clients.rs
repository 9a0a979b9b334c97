//! Checks that servers still detect duplicate requests after serving over a thousand clients.

use labrt::Clock;
use labrt::channel::{bounded, unbounded};
use labrt::thread::sleep;
use labrt::time::Duration;

use super::clerk::Clerk;
use super::history::{Harness, Mix};
use crate::clients::snapshot_restore::check_value_with_hint;
use crate::ensure;
use crate::{Helper, Node};

/// The number of clients that write once. A buggy server may remember only its latest 1,024.
const CLIENT_COUNT: usize = 1100;

/// The number of clients that read the crowd's keys afterwards.
const READER_COUNT: usize = 10;

const LOST_PUT_HINT: &str = "if two clerks have the same id, the servers take the put of one for a \
                             retry of the other's; LAB_GREP with the put's id finds both";

/// How long the test waits for the next reply to any client of the crowd. If the servers
/// cannot keep up with the retries, their logs grow fast, and so does the CPU time of the run.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// The limit on concurrent calls with the real clock. Without it, the machine's load would decide
/// whether the servers keep up with the retries.
const MAX_REAL_CONCURRENCY: usize = 50;

/// Runs many clients that put one key each, while a few others keep using keys of their own. The
/// servers must execute each put, and still recognise late duplicates of those few clients' requests.
///
/// # Panics
///
/// If a client gets no reply, or if a put has no effect.
#[track_caller]
pub fn many_clients<N: Node, C: Clerk>(harness: &Harness<N, C>) {
    let clients = Mix::start(harness);
    // With throttling, servers that keep up in real time could fall behind.
    labrt::work::set_throttling(false);
    let (replied, replies) = unbounded();
    let permits = (labrt::clock() == Clock::Real).then(|| bounded(MAX_REAL_CONCURRENCY));
    let crowd = harness.spawn_clients(CLIENT_COUNT, move |number, client| {
        permits.iter().for_each(|(take, _)| _ = take.send(()));
        client.put(&key_of(number), "x");
        permits.iter().for_each(|(_, give_back)| _ = give_back.recv());
        // The send fails if the test has failed, because then the receiver is gone.
        let _ = replied.send(());
    });
    for waiting in (1..=CLIENT_COUNT).rev() {
        ensure!(
            replies.recv_timeout(REPLY_TIMEOUT).is_ok(),
            NoProgress { waiting: "the reply to a put" },
            "{waiting} of {CLIENT_COUNT} clients wait, and none has got a reply for {REPLY_TIMEOUT:?}"
        );
    }
    crowd.into_iter().for_each(Helper::join);
    labrt::work::set_throttling(true);
    sleep(Duration::from_secs(3));
    clients.stop();
    check_puts(harness);
}

fn check_puts<N: Node, C: Clerk>(harness: &Harness<N, C>) {
    let mut readers = Vec::new();
    for first in 0..READER_COUNT {
        let reader = harness.make_clerk(harness.all());
        readers.push(harness.cluster().context().spawn(format!("reader {first}"), move || {
            for client in (first..CLIENT_COUNT).step_by(READER_COUNT) {
                check_value_with_hint(&reader, &key_of(client), "x", || Some(LOST_PUT_HINT));
            }
        }));
    }
    readers.into_iter().for_each(Helper::join);
}

fn key_of(client: usize) -> String {
    format!("crowd {client}")
}
