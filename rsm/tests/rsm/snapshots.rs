//! Part 4C: snapshots keep the log short, and no operation is lost.

use tester::{Context, ensure, ensure_eq, fail, wait_for_ok};

use crate::client::Callers;
use crate::counter::Op;
use crate::harness::{Harness, MakeServer, SERVERS, TIMEOUT, reference};

/// The limit in the course's tests: if Raft's log has more bytes, the servers must trim
/// it.
pub(crate) const MAX_RAFT_STATE: usize = 1000;

/// Fails the test if the log of a server is longer than `factor` times the limit.
#[track_caller]
fn check_log_size(h: &Harness, factor: usize) {
    let size = h.cluster().log_size();
    if size > factor * MAX_RAFT_STATE {
        fail!(
            TooCostly { expected: factor * MAX_RAFT_STATE, found: size },
            "logs were not trimmed ({size} > {factor}*{MAX_RAFT_STATE})\n\
             Raft's saved state has {size} bytes; the limit is {factor} times `max_raft_state`"
        );
    }
}

#[test]
fn snapshot_4C() {
    tester::test("Test creating and restoring snapshot (reliable network)", |ctx| {
        snapshot(ctx, reference());
    });
}

pub(crate) fn snapshot(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, Some(MAX_RAFT_STATE));
    (0..100).for_each(|_| _ = h.inc());
    h.check_count(100, SERVERS);
    check_log_size(&h, 2);
    h.shut_down();
    h.start();
    h.inc();
    h.check_count(101, SERVERS);
}

#[test]
fn the_log_stays_short_and_nothing_is_lost_X() {
    tester::test("Test: snapshots and restarts", |ctx| {
        ctx.checks_rules("rsm:7,11");
        let h = Harness::new(ctx, reference(), Some(MAX_RAFT_STATE));
        let mut count = 0;
        for _ in 0..3 {
            for _ in 0..100 {
                let new = h.inc();
                ensure!(
                    new > count,
                    WrongResult { found: (count, new) },
                    "submit(Inc) returned the count {new}; expected more than {count}, which an \
                     earlier call returned"
                );
                count = new;
            }
            check_log_size(&h, 8);
            h.shut_down();
            h.start();
        }
        // The new leader may be unable to commit the old operations until it adds an
        // operation in its own term.
        let new = h.inc();
        ensure!(
            new > count,
            WrongResult { found: (count, new) },
            "after a restart of all servers, submit(Inc) returned the count {new}; expected more \
             than {count}"
        );
        h.check_count(new, SERVERS);
    });
}

/// Many callers arrive at once. So the log grows far beyond the limit before the servers
/// can execute the operations.
#[test]
fn the_log_shrinks_after_a_burst_X() {
    tester::test("Test: snapshots after a burst", |ctx| {
        ctx.checks_rules("rsm:11,12");
        let h = Harness::new(ctx, reference(), Some(MAX_RAFT_STATE));
        h.inc();
        let (client, servers) = (h.client().clone(), h.all());
        Callers::spawn(ctx, 150, move || client.submit(Op::Null, &servers)).all(TIMEOUT);
        wait_for_ok("the servers to trim their logs", TIMEOUT, || {
            h.inc();
            let size = h.cluster().log_size();
            (size <= 2 * MAX_RAFT_STATE).then_some(()).ok_or_else(|| {
                format!("a log has {size} bytes; the limit is {}", 2 * MAX_RAFT_STATE)
            })
        });
    });
}

#[test]
fn without_a_limit_no_snapshot_is_taken_X() {
    tester::test("Test: no snapshots", |ctx| {
        ctx.checks_rules("rsm:11");
        let h = Harness::new(ctx, reference(), None);
        (0..100).for_each(|_| _ = h.inc());
        ensure_eq!(
            h.cluster().snapshot_size(),
            0,
            Violation,
            "the size of the snapshot without `max_raft_state`"
        );
    });
}

#[test]
fn a_server_that_was_disconnected_catches_up_from_a_snapshot_X() {
    tester::test("Test: a snapshot for a peer", |ctx| {
        ctx.checks_rules("rsm:7,1,12");
        let h = Harness::new(ctx, reference(), Some(MAX_RAFT_STATE));
        let away = (h.leader() + 1) % SERVERS;
        h.cluster().disconnect(away);
        (0..200).for_each(|_| _ = h.inc());
        h.cluster().connect(away);
        // The returning server may depose the leader. The next leader may be unable to commit
        // the old operations until it adds an operation in its own term, so submit more.
        let count = h.inc();
        let what =
            format!("server {away}, which is connected again, to count to more than {count}");
        wait_for_ok(&what, TIMEOUT, || {
            h.inc();
            let found = h.server(away).count();
            (found > count).then_some(()).ok_or_else(|| format!("its count is {found}"))
        });
        h.check_count(h.inc(), SERVERS);
    });
}
