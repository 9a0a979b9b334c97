//! A fault that the course excludes: the failed server starts again, without its locks.

use tester::Context;

use crate::harness::Call::{Lock, Unlock};
use crate::harness::{BACKUP, Harness, MakeServer, PRIMARY, reference};

#[test]
fn restarted_primary_is_replaced() {
    tester::test("Test: the primary restarts", |ctx| restart(ctx, reference(), PRIMARY));
}

#[test]
fn restarted_backup_is_ignored() {
    tester::test("Test: the backup restarts", |ctx| restart(ctx, reference(), BACKUP));
}

fn restart(ctx: &Context, make: MakeServer, server: usize) {
    let h = Harness::new(ctx, make);
    let client = h.client();
    client.run(&[(Lock, "a", true)]);
    h.servers().restart(server);
    client.run(&[(Lock, "a", false), (Lock, "b", true)]);
    h.client().run(&[(Lock, "b", false), (Unlock, "a", true)]);
}
