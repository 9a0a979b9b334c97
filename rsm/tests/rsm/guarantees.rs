//! Behaviour that only this implementation guarantees.

use std::sync::Arc;

use labrpc::Network;
use labrt::thread::sleep;
use rsm::Rsm;
use tester::{ensure_eq, wait_for};

use crate::counter::{Counter, Op};
use crate::harness::{Harness, SERVERS, TIMEOUT, ms, reference};

/// A leader that is cut off does not reject its callers.
#[test]
fn callers_get_replies_when_the_majority_reconnects() {
    tester::test("Test: a majority reconnects", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        let count = h.inc();
        let leader = h.server(h.leader());
        // Cut off every server from all others, so that none of them can become a new
        // leader.
        h.cluster().partition(&[]);
        let caller = ctx.spawn("caller", move || leader.submit(Op::Inc));
        sleep(ms(50));
        h.cluster().heal();
        ensure_eq!(caller.join(), Some(count + 1), WrongResult, "the reply of a caller");
    });
}

/// After a restart the servers do not know which entries are committed. The
/// servers execute these entries without any new call from a client, because
/// the new leader proposes an entry of its own term.
#[test]
fn a_new_leader_commits_old_entries() {
    tester::test("Test: restart without clients", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        for count in 1..=10 {
            ensure_eq!(h.inc(), count, WrongResult, "the count");
        }
        h.shut_down();
        h.start();
        h.check_count(10, SERVERS);
    });
}

/// A failure can stop a server while the server holds its lock, and reports
/// must still work.
#[test]
fn a_peek_never_waits() {
    tester::test("Test: a peek", |_| {
        // A single server calls no other server.
        let end = Network::new().make_end("0");
        let rsm = Rsm::make(vec![end], 0, Arc::default(), None, Counter::default());
        wait_for("a leader", TIMEOUT, || rsm.submit(&Op::Inc).ok());
        // The applier may still hold the lock when the reply arrives.
        sleep(ms(1));
        let peek = || rsm.peek(Counter::get);
        ensure_eq!(
            [peek(), rsm.query(|_| peek())],
            [Some(1), None],
            WrongResult,
            "the results of two peeks"
        );
        rsm.kill();
    });
}
