//! Part 4B: only a majority makes progress.
//!
//! Ported from `kvraft1/kvraft_test.go` of MIT 6.5840, 2025 and 2026. What differs:
//!
//! 1. After the partition has healed, the read of the minority's client has to return.
//!    The Go test checks only once whether the read has returned, so it does not notice a
//!    read that hangs.
//! 2. In 2026 the clerk says which server leads. Here the servers say it, as in 2025.

use std::sync::Arc;

use labrt::channel::{self, Receiver};
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::versioned::Client;
use tester::{Context, Net, ensure, fail};

use crate::generic::ELECTION_TIMEOUT;
use crate::harness::{Clerk, harness, reference};

/// How long calls may take to return after the network has healed.
const HEAL_TIMEOUT: Duration = Duration::from_secs(3);

/// Runs `work` on a client in the background. Returns a channel with its result.
#[track_caller]
fn in_background<T: Send + 'static>(
    ctx: &Context,
    client: &Arc<Client<Clerk>>,
    work: impl FnOnce(&Client<Clerk>) -> T + Send + 'static,
) -> Receiver<T> {
    let (done, result) = channel::bounded(1);
    let client = Arc::clone(client);
    ctx.spawn("client of the minority", move || {
        // The receiver is gone if the test has failed.
        let _ = done.send(work(&client));
    });
    result
}

/// The majority makes progress without the old leader. The minority makes no progress
/// until it is connected again.
#[test]
fn one_partition_4B() {
    tester::test("Test: one client (4B progress in majority)", |ctx| {
        let h = harness(ctx, reference(), 5, Net::Unreliable, None);
        let client = h.make_clerk(h.all());
        let version = client.put_at_least_once("1", "13", 0);

        let (majority, minority) = h.partition_from_leader();
        h.cluster().partition(&[&majority, &minority]);
        let of_majority = h.make_clerk(majority.iter().copied());
        let of_minority = || Arc::new(h.make_clerk(minority.iter().copied()));
        let (writer, reader) = (of_minority(), of_minority());
        let version = of_majority.put_at_least_once("1", "14", version);
        of_majority.check("1", "14", version);

        ctx.next_part("Test: no progress in minority (4B)");
        let put = move |writer: &Client<Clerk>| writer.put_at_least_once("1", "15", version);
        let written = in_background(ctx, &writer, put);
        let read = in_background(ctx, &reader, |reader| reader.get("1"));
        sleep(ELECTION_TIMEOUT);
        ensure!(
            written.is_empty(),
            Violation { key: "1" },
            "Put in minority completed: it must wait while its client reaches only 2 of 5 servers"
        );
        ensure!(
            read.is_empty(),
            Violation { key: "1" },
            "Get in minority completed: it must wait while its client reaches only 2 of 5 servers"
        );
        of_majority.check("1", "14", version);
        let version = of_majority.put_at_least_once("1", "16", version);
        of_majority.check("1", "16", version);

        ctx.next_part("Test: completion after heal (4B)");
        h.cluster().connect_living();
        let healed = labrt::time::peek();
        writer.connect(h.all());
        reader.connect(h.all());
        sleep(ELECTION_TIMEOUT);
        let written = written.recv_timeout(HEAL_TIMEOUT);
        ensure!(
            read.recv_timeout(HEAL_TIMEOUT).is_ok(),
            NoProgress { key: "1", waiting: "the reply to a get" },
            "Get did not complete within {:.1?} after the partition ended",
            labrt::time::peek() - healed
        );
        client.check(
            "1",
            "15",
            written.unwrap_or_else(|_| {
                fail!(
                    NoProgress { key: "1", waiting: "the reply to a put" },
                    "Put did not complete within {:?} after the partition ended",
                    ELECTION_TIMEOUT + HEAL_TIMEOUT
                )
            }),
        );
    });
}
