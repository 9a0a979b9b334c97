//! The nine parts of the course's test of the view service.

use tester::{Context, ensure, ensure_eq};

use crate::harness::{Harness, MakeServer, reference, rounds};

/// How long most parts wait for a new view, in ping intervals: twice the time after
/// which a silent server is dead.
pub(crate) const DEATH: u64 = 2 * viewservice::DEAD_PINGS;

/// How long the other parts wait.
pub(crate) const LONG: u64 = 3 * viewservice::DEAD_PINGS;

/// A part of the test, which continues where the part before it has stopped.
type Part = fn(&Harness);

/// All parts, in order.
const PARTS: [Part; 9] = [
    first_primary,
    first_backup,
    backup_takes_over,
    restarted_server_becomes_backup,
    idle_third_server,
    restarted_primary_dead,
    dead_backup_removed,
    waits_for_ack,
    uninitialized_not_primary,
];

/// Runs the first `count` parts. The `Passed` line covers only the last of them.
fn run(ctx: &Context, make: MakeServer, count: usize) {
    let h = Harness::new(ctx, make);
    let (last, earlier) = PARTS[..count].split_last().expect("a test has at least one part");
    earlier.iter().for_each(|part| part(&h));
    ctx.count_from_here();
    last(&h);
}

/// The first server that pings becomes the primary.
fn first_primary(h: &Harness) {
    let [a, ..] = &h.servers;
    ensure_eq!(h.primary(), "", WrongResult, "the primary before any ping (rule 1)");
    rounds(DEATH, || a.ping(0).primary == a.name);
    h.check_rules(a, None, 1, "rule 1");
}

/// The second server becomes the backup.
fn first_backup(h: &Harness) {
    let [a, b, _] = &h.servers;
    let before = h.view().viewnum;
    rounds(DEATH, || {
        a.ping(1);
        b.ping(0).backup == b.name
    });
    h.check(a, Some(b), before + 1);
}

/// The primary stops its pings, and the backup takes over.
fn backup_takes_over(h: &Harness) {
    let [a, b, _] = &h.servers;
    a.ping(2);
    let before = b.ping(2).viewnum;
    rounds(DEATH, || {
        let view = b.ping(before);
        view.primary == b.name && view.backup.is_empty()
    });
    h.check(b, None, before + 1);
}

/// The old primary returns without data, and becomes the backup.
fn restarted_server_becomes_backup(h: &Harness) {
    let [a, b, _] = &h.servers;
    let before = h.view().viewnum;
    b.ping(before);
    rounds(DEATH, || {
        a.ping(0);
        let view = b.ping(before);
        view.primary == b.name && view.backup == a.name
    });
    h.check(b, Some(a), before + 1);
}

/// The primary stops its pings. The backup takes over, and the third server becomes the
/// backup.
fn idle_third_server(h: &Harness) {
    let [a, b, c] = &h.servers;
    let mut last = h.view().viewnum;
    b.ping(last);
    rounds(DEATH, || {
        c.ping(0);
        let view = a.ping(last);
        let is_done = view.primary == a.name && view.backup == c.name;
        if !is_done {
            last = view.viewnum;
        }
        is_done
    });
    h.check(a, Some(c), last + 1);
}

/// The primary restarts so fast that it misses no ping. The backup must still
/// take over, because the primary has lost its data.
fn restarted_primary_dead(h: &Harness) {
    let [a, _, c] = &h.servers;
    let before = h.view().viewnum;
    a.ping(before);
    rounds(DEATH, || {
        a.ping(0);
        c.ping(before);
        h.view().primary != a.name
    });
    let found = h.view().primary;
    ensure_eq!(
        found,
        c.name,
        WrongResult { timed: true, checks_timing: found == a.name },
        "the backup must replace the restarted primary (rules 4 and 8)"
    );
}

/// The backup stops its pings, and leaves the view.
fn dead_backup_removed(h: &Harness) {
    let [_, _, c] = &h.servers;
    rounds(LONG, || {
        c.ping(h.view().viewnum);
        false
    });
    h.check(c, None, h.view().viewnum);
}

/// The primary stops its pings before it has confirmed its view. The view must not change.
fn waits_for_ack(h: &Harness) {
    let [a, _, c] = &h.servers;
    let before = h.view().viewnum;
    rounds(LONG, || {
        a.ping(0);
        c.ping(before);
        h.view().viewnum > before
    });
    h.check(c, Some(a), before + 1);

    let unconfirmed = h.view().viewnum;
    rounds(LONG, || a.ping(unconfirmed).viewnum > unconfirmed);
    h.check_rules(c, Some(a), unconfirmed, "rule 3");
}

/// The primary and the backup stop their pings together. The third server has no data, so
/// it must not become the primary.
fn uninitialized_not_primary(h: &Harness) {
    let [a, b, c] = &h.servers;
    rounds(DEATH, || {
        let current = h.view().viewnum;
        a.ping(current);
        b.ping(0);
        c.ping(current);
        false
    });
    rounds(DEATH, || {
        b.ping(0);
        false
    });
    ensure!(
        h.view().primary != b.name,
        Violation { found: h.view(), timed: true },
        "{:?} became the primary, although it was neither the primary nor the backup (rule 2)",
        b.name
    );
}

/// Defines the test that ends with part `$count`.
macro_rules! part {
    ($name:ident, $count:expr, $title:expr) => {
        tester::lab_test!($name, $title, |ctx, make| run(ctx, make, $count), reference());
    };
}

part!(first_primary_2A, 1, "Test: First primary");
part!(first_backup_2A, 2, "Test: First backup");
part!(backup_takes_over_2A, 3, "Test: Backup takes over if primary fails");
part!(restarted_server_becomes_backup_2A, 4, "Test: Restarted server becomes backup");
part!(idle_third_server_2A, 5, "Test: Idle third server becomes backup if primary fails");
part!(restarted_primary_dead_2A, 6, "Test: Restarted primary treated as dead");
part!(dead_backup_removed_2A, 7, "Test: Dead backup is removed from view");
part!(waits_for_ack_2A, 8, "Test: Viewserver waits for primary to ack view");
part!(uninitialized_not_primary_2A, 9, "Test: Uninitialized server can't become primary");
