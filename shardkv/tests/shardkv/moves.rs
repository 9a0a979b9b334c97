//! Tests in which shards move while no client writes.

use labrt::channel::unbounded;
use labrt::thread::sleep;
use tester::kv::Client;
use tester::{Amount, Context, Net, ensure, ensure_eq};

use crate::harness::{
    CtrlerHarness, Harness, KEYS, KvClerk, MakeServer, Table, ms, reference, until_quiet,
};

/// Reads each key with a new clerk of this controller. The five keys in
/// `served` must have their values. The reads of the other keys must not
/// return.
#[track_caller]
fn check_served(controller: &CtrlerHarness, table: &Table, served: &[String]) {
    let (answers_tx, answers) = unbounded();
    let _readers = controller.clerks().spawn_clients(KEYS, move |i, client| {
        // The send fails if the read returns only after the check. This is allowed, so ignore the
        // error.
        let _ = answers_tx.send((i, client.get(&i.to_string())));
    });
    let mut answers = until_quiet(&answers);
    for (i, value) in &answers {
        ensure_eq!(*value, table.0[*i], WrongResult { key: i }, "get(\"{i}\")");
    }
    ensure_eq!(
        answers.len(),
        KEYS / 2,
        WrongResult,
        "the number of gets that return while the clerks reach only one of two groups"
    );
    answers.sort_unstable();
    ensure!(
        answers.iter().map(|(i, _)| i.to_string()).eq(served.iter().cloned()),
        WrongResult { expected: served, found: answers },
        "the clerks reach only the group of the keys {served:?}, but these gets have returned \
         (key, value): {answers:?}"
    );
}

/// Starts the groups, makes two of them join, and gives every key a value.
fn two_groups(ctx: &Context, make: MakeServer) -> (Harness, Client<KvClerk>, Table) {
    let h = Harness::new(ctx, make, Net::Reliable, None);
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    h.ctrler().join(&[1]);
    let table = Table::put(&client, KEYS, 20);
    table.check(&client);
    (h, client, table)
}

#[test]
fn static_shards_4B() {
    tester::test("Test (4B): static shards", |ctx| static_shards(ctx, reference()));
}

pub(crate) fn static_shards(ctx: &Context, make: MakeServer) {
    let (h, client, table) = two_groups(ctx, make);

    // Without group 1, only the keys of group 0 are served.
    let served = h.ctrler().keys_of(0);
    h.shutdown_group(1);
    h.check_logs();
    check_served(h.ctrler(), &table, &served);

    h.start_group(1);
    table.check(&client);
}

#[test]
fn rejection_4B() {
    tester::test("Test (4B): rejection", |ctx| rejection(ctx, reference()));
}

pub(crate) fn rejection(ctx: &Context, make: MakeServer) {
    let (h, _, table) = two_groups(ctx, make);

    // Clerks of another controller ask one group for all keys. The group serves
    // only the shards that its own controller has assigned to it.
    let wrong = h.another_controller();
    wrong.join(&[0]);
    check_served(&wrong, &table, &h.ctrler().keys_of(0));
}

#[test]
fn join_leave_4B() {
    tester::test("Test (4B): join then leave", |ctx| join_leave(ctx, reference()));
}

pub(crate) fn join_leave(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, Net::Reliable, None);
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    let mut table = Table::put(&client, KEYS, 5);
    table.check(&client);

    h.ctrler().join(&[1]);
    table.check_and_append(&client, 5);
    h.ctrler().leave(&[0]);
    table.check_and_append(&client, 5);

    // Give the shards time to move.
    sleep(ms(1000));
    h.check_logs();
    h.shutdown_group(0);
    table.check(&client);
}

#[test]
fn snapshot_4B() {
    tester::test("Test (4B): snapshots, join, and leave", |ctx| snapshot(ctx, reference(), 8));
}

#[test]
fn snapshot_2018() {
    tester::test("Test (4B): snapshots, join, and leave", |ctx| snapshot(ctx, reference(), 2));
}

/// A log may be `log_factor` times as long as the limit: 2 until 2018, and 8 since 2020.
fn snapshot(ctx: &Context, make: MakeServer, log_factor: usize) {
    let h = Harness::new(ctx, make, Net::Reliable, Some(1000));
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    let mut table = Table::put(&client, 3 * KEYS, 20);
    table.check(&client);

    h.ctrler().join(&[1]);
    h.ctrler().join(&[2]);
    h.ctrler().leave(&[0]);
    table.check_and_append(&client, 20);
    h.ctrler().leave(&[1]);
    h.ctrler().join(&[0]);
    table.check_and_append(&client, 20);

    sleep(ms(1000));
    table.check(&client);
    sleep(ms(1000));
    h.check_logs_within(log_factor);

    h.restart_all();
    table.check(&client);
}

#[test]
fn miss_change_4B() {
    tester::test("Test (4B): servers miss configuration changes", |ctx| {
        miss_change(ctx, reference());
    });
}

pub(crate) fn miss_change(ctx: &Context, make: MakeServer) {
    Amount::Servers.need(3);
    let h = Harness::new(ctx, make, Net::Reliable, Some(1000));
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    let mut table = Table::put(&client, KEYS, 20);
    table.check(&client);

    h.ctrler().join(&[1]);
    (0..3).for_each(|g| h.shutdown_server(g, 0));
    h.ctrler().join(&[2]);
    h.ctrler().leave(&[1]);
    h.ctrler().leave(&[0]);
    table.check_and_append(&client, 20);
    h.ctrler().join(&[1]);
    table.check_and_append(&client, 20);
    (0..3).for_each(|g| h.start_server(g, 0));
    table.check_and_append(&client, 20);

    sleep(ms(2000));
    (0..3).for_each(|g| h.shutdown_server(g, 1));
    h.ctrler().join(&[0]);
    h.ctrler().leave(&[2]);
    table.check_and_append(&client, 20);
    (0..3).for_each(|g| h.start_server(g, 1));
    table.check(&client);
}
