//! Tests in which all servers crash and restart.

use std::sync::Arc;

use labrt::thread::{sleep, yield_now};
use labrt::time::Duration;
use tester::unstable::{OnLeak, RunOptions};
use tester::{Context, ensure_eq};

use crate::client::Callers;
use crate::counter::Op;
use crate::harness::{Harness, MakeServer, SERVERS, ms, reference};
use crate::snapshots::MAX_RAFT_STATE;

/// The number of operations before the restart.
const INCS: u64 = 100;

/// The number of callers at the moment of the crash.
const CALLERS: usize = 100;

/// How long after the crash the callers must have returned. The course's clients try
/// for ten seconds.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(11);

#[test]
fn restart_replay_4A() {
    tester::test("Test Restart (reliable network)", |ctx| {
        replay(&Harness::new(ctx, reference(), None));
    });
}

/// The servers execute the whole log again after a restart.
fn replay(h: &Harness) {
    for count in 1..=INCS {
        h.inc_to(count, SERVERS);
    }
    h.shut_down();
    sleep(Duration::from_secs(1));
    h.start();
    h.inc_to(INCS + 1, 1);
    sleep(Duration::from_secs(1));
    h.check_count(INCS + 1, SERVERS);
}

#[test]
fn shutdown_4A() {
    tester::test("Test Shutdown (reliable network)", |ctx| {
        shut_down_under_load(ctx, &Harness::new(ctx, reference(), None));
    });
}

/// Crashes all servers while clients submit operations.
pub(crate) fn shut_down_under_load(ctx: &Context, h: &Harness) {
    let (client, servers) = (h.client().clone(), h.all());
    let mut nulls = Callers::spawn(ctx, CALLERS, move || client.submit(Op::Null, &servers));
    sleep(ms(20));
    h.shut_down();
    // Outside a workspace there is no year, so the stricter check applies.
    if RunOptions::year().is_none_or(|year| year < 2026) {
        nulls.all_after_kill(SHUTDOWN_TIMEOUT);
        return;
    }
    let missing = CALLERS - nulls.within(SHUTDOWN_TIMEOUT).len();
    if missing > 0 {
        ctx.warn(&format!(
            "{missing} of {CALLERS} callers have not returned in {SHUTDOWN_TIMEOUT:?} after `kill` \
             (rule 6)\nMIT's tests allow this, but `shutdown_ends_submissions_X` does not"
        ));
        // These callers hold their servers, which needs no second warning.
        ctx.state().set_on_leak(OnLeak::Ignore);
    }
}

#[test]
fn restart_submit_4A() {
    tester::test("Test Restart and submit (reliable network)", |ctx| {
        let h = Harness::new(ctx, reference(), None);
        replay(&h);
        shut_down_under_load(ctx, &h);
        h.start();
        h.check_count(h.inc(), SERVERS);
    });
}

/// In the course's test of a shutdown, the servers have no leader yet, so no caller
/// waits for a reply. Here all callers wait, because their leader has no majority.
#[test]
fn shutdown_ends_submissions_X() {
    tester::test("Test: shutdown while callers wait", |ctx| {
        ctx.checks_rules("rsm:6,9");
        ctx.forbid_leaks();
        shutdown_ends_submissions(ctx, reference());
    });
}

pub(crate) fn shutdown_ends_submissions(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, Some(MAX_RAFT_STATE));
    // Some threads start only when a server takes or gets a snapshot.
    let away = (h.leader() + 1) % SERVERS;
    h.cluster().shutdown(away);
    for _ in 0..INCS {
        h.inc();
    }
    h.cluster().restart(away);
    sleep(ms(1000));
    let leader = h.leader();
    let server = h.server(leader);
    h.cluster().disconnect(leader);
    let killed = Arc::clone(&server);
    let nulls = Callers::spawn(ctx, CALLERS, move || server.submit(Op::Null));
    sleep(ms(100));
    h.shut_down();
    ensure_eq!(
        nulls.all_after_kill(SHUTDOWN_TIMEOUT),
        [None; CALLERS],
        WrongResult,
        "the results of `submit` on a server that shuts down (None is NotLeader)"
    );
    let late = Callers::spawn(ctx, 1, move || killed.submit(Op::Null));
    ensure_eq!(
        late.all_after_kill(SHUTDOWN_TIMEOUT),
        [None],
        WrongResult,
        "the result of `submit` after the shutdown (None is NotLeader)"
    );
}

/// The test kills the leader while callers submit. So Raft may accept an
/// operation and close its channel before the caller has begun to wait.
#[test]
fn shutdown_overtakes_callers_X() {
    tester::test("Test: shutdown while callers arrive", |ctx| {
        ctx.checks_rules("rsm:6");
        let h = Harness::new(ctx, reference(), None);
        for _ in 0..5 {
            let id = h.leader();
            let leader = h.server(id);
            let server = Arc::clone(&leader);
            let nulls = Callers::spawn(ctx, 10, move || server.submit(Op::Null));
            yield_now();
            tester::unstable::note_kill(id);
            leader.kill();
            nulls.all_after_kill(SHUTDOWN_TIMEOUT);
            h.shut_down();
            h.start();
        }
    });
}
