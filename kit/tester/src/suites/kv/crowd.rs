//! Clients that write once, while others use the same few keys.

use labrt::Clock;
use labrt::channel::{bounded, unbounded};
use labrt::thread::sleep;
use labrt::time::Duration;

use super::calls::{Harness, Mix};
use super::clerk::Clerk;
use crate::ensure;
use crate::{Helper, Node};

/// The number of clients that write once. A server with a mistake may remember
/// only its latest 1,024 clients. This number is larger, so that such a server
/// forgets some clients and the test can fail.
const CROWD: usize = 1100;

/// How long the test waits for the next reply to any client of the crowd. If the servers
/// cannot keep up with the retries, their logs grow fast, and so does the CPU time of the run.
const PATIENCE: Duration = Duration::from_secs(10);

/// How many clients of the crowd wait at a time on the real clock. There the machine's load would
/// decide whether the servers keep up with the retries of all of them.
const REAL_WAVE: usize = 50;

/// A few clients use the same keys again and again, while a crowd of other
/// clients writes once each. Old requests of the few clients can arrive a
/// second time, and the servers must still recognise them.
///
/// # Panics
///
/// If a client gets no reply.
#[track_caller]
pub fn crowd<N: Node, C: Clerk>(harness: &Harness<N, C>) {
    let clients = Mix::start(harness);
    // With delayed requests, servers could fall behind that keep up in real time.
    labrt::work::set_throttling(false);
    let (replied, replies) = unbounded();
    let turns = (labrt::clock() == Clock::Real).then(|| bounded(REAL_WAVE));
    let crowd = harness.spawn_clients(CROWD, move |_, client| {
        turns.iter().for_each(|(take, _)| _ = take.send(()));
        client.put("crowd", "");
        turns.iter().for_each(|(_, give_back)| _ = give_back.recv());
        // The send fails if the test has failed, because then the receiver is gone.
        let _ = replied.send(());
    });
    let hint = "perhaps the retries arrive faster than the servers execute them";
    for waiting in (1..=CROWD).rev() {
        ensure!(
            replies.recv_timeout(PATIENCE).is_ok(),
            NoProgress { key: "crowd", waiting: "the reply to a put", hint },
            "{waiting} of {CROWD} clients wait, and none has got a reply for {PATIENCE:?}"
        );
    }
    crowd.into_iter().for_each(Helper::join);
    labrt::work::set_throttling(true);
    sleep(Duration::from_secs(3));
    clients.stop();
}
