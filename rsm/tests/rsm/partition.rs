//! Leaders that are cut off from the other servers.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::{Duration, peek};
use tester::unstable::Shared;
use tester::{Context, fail};

use crate::client::Callers;
use crate::counter::Op;
use crate::harness::{Harness, MakeServer, SERVERS, TIMEOUT, ms, reference};

/// How long the callers of a leader without a majority must wait, and how soon they
/// must return after the partition has healed.
const SECOND: Duration = Duration::from_secs(1);

/// The number of callers of a leader without a majority.
const CALLERS: usize = 100;

#[test]
fn leader_failure_4A() {
    tester::test("Test Leader Failure (reliable network)", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        h.check_count(h.inc(), SERVERS);

        let leader = h.leader();
        h.cluster().disconnect(leader);
        let count = h.inc();
        h.check_count(count, SERVERS - 1);

        h.cluster().connect(leader);
        h.check_count(count, SERVERS);
    });
}

/// As in the course, it is enough if one caller waits.
#[test]
fn leader_partition_4A() {
    tester::test("Test Leader Partition (reliable network)", |ctx| {
        leader_partition(ctx, reference());
    });
}

pub(crate) fn leader_partition(ctx: &Context, make: MakeServer) {
    cut_off_leader(ctx, make, None, 1);
}

/// Submits operations to a leader without a majority. At least `waiting` callers must wait
/// during the partition. All callers must be rejected.
fn cut_off_leader(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>, waiting: usize) {
    let h = Harness::new(ctx, make, max_raft_state);
    h.check_count(h.inc(), SERVERS);

    // A leader without a majority cannot know whether its operations will be committed,
    // so its callers wait.
    let leader = h.leader();
    let (majority, minority) = h.cluster().make_partition(leader);
    h.cluster().partition(&[&majority, &minority]);
    let old = h.server(leader);
    let mut decs = Callers::spawn(ctx, CALLERS, move || old.submit(Op::Dec));
    sleep(ms(10));
    let count = h.inc_among(&majority);
    let early = decs.within(SECOND);
    if let Some(reply @ Some(value)) = early.iter().find(|reply| reply.is_some()) {
        fail!(
            Violation { servers: [leader], found: reply },
            "`submit` on S{leader} returned Ok({value}), but it must not succeed without a majority"
        );
    }
    if CALLERS - early.len() < waiting {
        let rejected = early.len();
        fail!(
            Violation { servers: [leader], found: rejected },
            "{rejected} of {CALLERS} callers in the minority have not waited\n`submit` on \
             S{leader} returned NotLeader during the partition; at least {waiting} must wait"
        );
    }

    // Now the old leader learns that its term is over.
    h.cluster().connect(leader);
    if let Some(reply) = decs.all(SECOND).into_iter().flatten().next() {
        fail!(
            Violation { servers: [leader], found: reply },
            "`submit` on S{leader} returned Ok({reply}) after the partition, but no majority has \
             received its operation; expected NotLeader"
        );
    }
    h.check_count(count, SERVERS);
}

/// The servers take a snapshot after each operation. So after the partition, the old
/// leader gets a snapshot, and no entry that replaces the entries of its callers.
#[test]
fn leader_partition_with_snapshots_X() {
    tester::test("Test: a leader without a majority, with snapshots", |ctx| {
        ctx.checks_rules("rsm:4,5");
        leader_partition_with_snapshots(ctx, reference());
    });
}

pub(crate) fn leader_partition_with_snapshots(ctx: &Context, make: MakeServer) {
    cut_off_leader(ctx, make, Some(1), CALLERS);
}

#[test]
fn outage_X() {
    tester::test("Test: a leader is cut off for a long time", |ctx| {
        ctx.checks_rules("rsm:5,4,12");
        let h = Harness::new(ctx, reference(), None);
        h.check_count(h.inc(), SERVERS);
        let leader = h.leader();
        h.cluster().disconnect(leader);
        let old = h.server(leader);
        let (start, end) = (peek(), Arc::new(Shared::new(Duration::ZERO)));
        let returned = Arc::clone(&end);
        let mut caller = Callers::spawn(ctx, 1, move || {
            let reply = old.submit(Op::Dec);
            returned.with(|time| *time = peek());
            reply
        });
        let count = h.inc();
        tester::unstable::wait_out_outage(ctx);
        let hint = "the operation may yet be committed, so its caller must wait without a timeout";
        // Some Rafts step down without a majority, which is a reason to reject the caller.
        if let Some(reply) = caller.within(SECOND).pop()
            && h.server(leader).is_leader()
        {
            let reply = reply.map_or("NotLeader".to_owned(), |value| format!("Ok({value})"));
            fail!(
                Violation { servers: [leader], hint },
                "`submit` on S{leader} at {start:.3?} returned {reply} after {:.1?}, but it must \
                 wait: S{leader} is cut off and still leads",
                end.get().saturating_sub(start)
            );
        }
        h.cluster().connect(leader);
        caller.all(TIMEOUT);
        h.check_count(count, SERVERS);
    });
}
