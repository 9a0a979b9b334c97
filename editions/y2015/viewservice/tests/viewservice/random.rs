//! Torture tests: servers restart and stop their pings, at random and at chosen moments.

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{ensure, ensure_eq};
use viewservice::{PING_INTERVAL, View};

use crate::course::LONG;
use crate::harness::{Harness, Pinger, reference, rounds};

/// The number of pings in a run.
const STEPS: u64 = 400;

/// What a server knows, and how it behaves at present.
struct Server<'a> {
    pinger: &'a Pinger,
    /// The number that the server pings with.
    viewnum: u64,
    is_silent: bool,
}

/// Checks each view against the view before it.
#[derive(Default)]
pub(crate) struct Checker {
    pub(crate) view: View,
    /// Whether the primary has confirmed the view.
    is_confirmed: bool,
}

impl Checker {
    /// Notes that a server is about to ping with this number.
    pub(crate) fn ping(&mut self, name: &str, viewnum: u64) {
        self.is_confirmed |= name == self.view.primary && viewnum == self.view.viewnum;
    }

    /// Checks a view that the view server has reported.
    pub(crate) fn see(&mut self, view: View) {
        let View { viewnum, primary, backup } = &view;
        let before = &self.view;
        ensure!(
            *viewnum >= before.viewnum,
            Violation { index: *viewnum, expected: before.viewnum },
            "view {viewnum} follows view {}, but the number must rise (rule 9)",
            before.viewnum
        );
        if *viewnum == before.viewnum {
            ensure_eq!(
                view,
                *before,
                Violation { index: *viewnum },
                "the view has changed, but not its number (rule 9)"
            );
            return;
        }
        ensure!(
            !primary.is_empty(),
            Violation { index: *viewnum },
            "view {viewnum} has no primary (rule 9)"
        );
        if before.viewnum > 0 {
            let last = before.viewnum;
            ensure!(
                self.is_confirmed,
                Violation { index: *viewnum },
                "view {viewnum} began before the primary {:?} had pinged with {last} (rule 3)",
                before.primary
            );
            // If the view has changed twice, the primary may have confirmed a view that this test
            // has not seen.
            let had_role = *primary == before.primary || *primary == before.backup;
            ensure!(
                had_role || *viewnum > before.viewnum + 1,
                Violation { index: *viewnum, found: primary },
                "the primary of view {viewnum} is {primary:?}, which had no role in {before:?} \
                 (rule 2)"
            );
        }
        ensure!(
            primary != backup,
            Violation { index: *viewnum, found: primary },
            "in view {viewnum}, {primary:?} is its own backup (rule 9)"
        );
        *self = Checker { view, is_confirmed: false };
    }
}

/// Servers ping, stop their pings and restart at random. Each new view must follow from the
/// view before it.
#[test]
fn random_servers_X() {
    tester::test("Test: servers fail at random", |ctx| {
        ctx.checks_rules("viewservice:2,3,4,8,9,6");
        ctx.forbid_leaks();
        let h = Harness::new(ctx, reference());
        let server = |pinger| Server { pinger, viewnum: 0, is_silent: false };
        let mut servers = h.servers.each_ref().map(server);
        let mut checker = Checker::default();
        // The rates per 1000 steps at which a server restarts, and stops or resumes its pings.
        let [restarts, changes] = [5, 20].map(|most| labrt::rng().below(most));
        for _ in 0..STEPS {
            let server = &mut servers[labrt::rng().below(3) as usize];
            if labrt::rng().chance(changes, 1000) {
                server.is_silent = !server.is_silent;
            }
            if labrt::rng().chance(restarts, 1000) {
                server.viewnum = 0;
            }
            checker.see(h.view());
            if !server.is_silent {
                checker.ping(server.pinger.name, server.viewnum);
                let view = server.pinger.ping(server.viewnum);
                server.viewnum = view.viewnum;
                checker.see(view);
            }
            sleep(Duration::from_micros(labrt::rng().below(PING_INTERVAL.as_micros() as u64)));
        }
        // If no server has lost its data, the service must still work.
        if restarts == 0 {
            check_changes(&h);
        }
    });
}

/// Only the primary and one other server continue to ping. This server must become the
/// backup. When the primary restarts, the backup must replace it.
pub(crate) fn check_changes(h: &Harness) {
    let confirm = |server: &Pinger| server.ping(h.view().viewnum);
    let (mut pair, others): (Vec<_>, Vec<_>) =
        h.servers.iter().partition(|server| server.name == h.primary());
    pair.push(others[0]);
    keep_alive(h, &pair);
    pair.sort_by_key(|server| server.name != h.primary());
    let (primary, backup) = (pair[0], pair[1]);
    h.check(primary, Some(backup), h.view().viewnum);
    rounds(LONG, || {
        primary.ping(0);
        confirm(backup).primary == backup.name
    });
    let found = h.primary();
    ensure_eq!(
        found,
        backup.name,
        WrongResult { timed: true, checks_timing: found == primary.name },
        "the backup must replace the restarted primary (rules 4 and 8)"
    );
}

/// The link of the backup fails and returns, again and again. The view service must notice each
/// change as quickly as the first one.
#[test]
fn flapping_X() {
    tester::test("Test: the backup's link comes and goes", |ctx| {
        ctx.checks_rules("viewservice:1,3,4,5,8");
        let h = Harness::new(ctx, reference());
        // The first server to ping is not the first in alphabetical order.
        let [backup, primary, _] = &h.servers;
        let confirm = |server: &Pinger| drop(server.ping(h.view().viewnum));
        // The primary's 0 neither confirms view 1 nor reports a restart.
        rounds(LONG, || {
            primary.ping(0);
            backup.ping(0);
            false
        });
        h.check_rules(primary, None, 1, "rules 1, 3 and 4");
        for is_connected in [true, false].repeat(6) {
            rounds(LONG, || {
                confirm(primary);
                if is_connected {
                    confirm(backup);
                }
                false
            });
            h.check(primary, is_connected.then_some(backup), h.view().viewnum);
        }
    });
}

/// Lets these servers ping for a long time, each with the number of the current view.
pub(crate) fn keep_alive(h: &Harness, servers: &[&Pinger]) {
    rounds(LONG, || {
        servers.iter().for_each(|server| drop(server.ping(h.view().viewnum)));
        false
    });
}

/// An idle server dies, and then the backup or the primary does. The next view has no backup.
/// When its primary fails too, no server can replace it.
#[test]
fn dead_idle_server_X() {
    tester::test("Test: an idle server dies", |ctx| {
        ctx.checks_rules("viewservice:2,5,8,9");
        let h = Harness::new(ctx, reference());
        let [a, b, idle] = &h.servers;
        keep_alive(&h, &[a]);
        for survivor in [a, b] {
            keep_alive(&h, &[a, b]);
            keep_alive(&h, &[a, b, idle]);
            keep_alive(&h, &[a, b]);
            let before = h.view().viewnum;
            h.check(a, Some(b), before);
            keep_alive(&h, &[survivor]);
            // With a dead backup in between, the number would be higher.
            h.check(survivor, None, before + 1);
        }
        if ctx.cases().each_of(&[false, true]) {
            b.ping(0);
        } else {
            keep_alive(&h, &[]);
        }
        keep_alive(&h, &[a, idle]);
        let primary = h.primary();
        ensure!(
            primary == b.name,
            Violation { found: primary, timed: true },
            "the primary is {primary:?}, but it must stay {:?}: no other server has the data (rule 2)",
            b.name
        );
    });
}

/// The backup restarts so fast that it misses no ping. Only a new view tells the primary that it
/// must send the data again.
#[test]
fn restarted_backup_X() {
    tester::test("Test: the backup restarts", |ctx| {
        ctx.checks_rules("viewservice:4,2,8");
        let h = Harness::new(ctx, reference());
        let [primary, backup, _] = &h.servers;
        keep_alive(&h, &[primary]);
        keep_alive(&h, &[primary, backup]);
        let before = h.view().viewnum;
        h.check(primary, Some(backup), before);
        let mut known = 0;
        rounds(LONG, || {
            known = backup.ping(known).viewnum;
            primary.ping(h.view().viewnum);
            false
        });
        let view = h.view();
        ensure!(
            view.viewnum > before,
            Violation { index: before, found: view },
            "view {before} stays, although its backup has restarted and has lost its data (rule 4)"
        );
        h.check(primary, Some(backup), view.viewnum);

        // The backup restarts when the primary is dead. The view may have changed before that.
        keep_alive(&h, &[]);
        let before = h.primary();
        check_primary_stays(&h, backup, &before);
    });
}

/// The backup restarts while the view cannot change. The view server must remember this.
#[test]
fn early_restart_X() {
    tester::test("Test: the backup restarts before its view is confirmed", |ctx| {
        ctx.checks_rules("viewservice:4,3");
        let h = Harness::new(ctx, reference());
        let [primary, backup, _] = &h.servers;
        keep_alive(&h, &[primary]);
        let first = h.view().viewnum;
        rounds(LONG, || {
            primary.ping(first);
            backup.ping(0).backup == backup.name
        });
        h.check(primary, Some(backup), first + 1);
        for viewnum in [first + 1, 0, 0] {
            backup.ping(viewnum);
        }
        primary.ping(first + 1);
        check_primary_stays(&h, backup, primary.name);
    });
}

/// Only a backup that has restarted continues to ping. It must not replace the primary.
#[track_caller]
fn check_primary_stays(h: &Harness, backup: &Pinger, primary: &str) {
    // With the number of the view, the backup would claim that it has the data again.
    rounds(LONG, || backup.ping(0).primary != primary);
    ensure_eq!(
        h.primary(),
        primary,
        Violation { timed: true },
        "the primary, which a restarted backup must not replace (rule 4)"
    );
}

#[test]
fn outage_X() {
    tester::test("Test: a primary never confirms its view", |ctx| {
        ctx.checks_rules("viewservice:3");
        let h = Harness::new(ctx, reference());
        let [primary, backup, _] = &h.servers;
        primary.ping(0);
        keep_alive(&h, &[primary]);
        let confirmed = h.view().viewnum;
        let mut known = 0;
        for _ in 0..LONG {
            primary.ping(confirmed);
            known = backup.ping(known).viewnum;
            sleep(PING_INTERVAL);
        }
        let view = h.view();
        let context = ctx.clone();
        let outage = ctx.spawn("outage", move || tester::unstable::wait_out_outage(&context));
        while !outage.is_finished() {
            ensure_eq!(
                backup.ping(view.viewnum),
                view,
                Violation,
                "an unconfirmed view must stay (rule 3)"
            );
            sleep(PING_INTERVAL);
        }
    });
}
