//! Tests that the primary and the backup agree after concurrent writes to the same keys.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use tester::kv::check_concurrent_appends;
use tester::{Context, ensure, ensure_eq};

use crate::harness::{Harness, MakeServer, SECOND, reference};

const CLIENTS: usize = 3;

/// The keys of the tests that put.
const KEYS: [&str; 2] = ["0", "1"];

/// The number of appends of each client.
const APPENDS: usize = 50;

/// Kills the primary, and returns the values of the keys before and after.
fn values_of_both(h: &Harness, keys: &[&str]) -> [Vec<String>; 2] {
    let client = h.client();
    let read = || keys.iter().map(|key| client.get(key)).collect::<Vec<_>>();
    let before = read();
    let (primary, backup) = h.roles();
    h.servers().kill(primary);
    h.wait_for_primary(10, backup);
    [before, read()]
}

#[test]
fn concurrent_same_2B() {
    tester::test("Test: Concurrent Put()s to the same key", |ctx| {
        concurrent_same(ctx, reference(), true);
    });
}

#[test]
fn concurrent_same_unreliable_2B() {
    tester::test("Test: Concurrent Put()s to the same key; unreliable", |ctx| {
        concurrent_same(ctx, reference(), false);
    });
}

/// Clients put random values to the same keys.
fn concurrent_same(ctx: &Context, make: MakeServer, reliable: bool) {
    let h = Harness::started(ctx, make, 2, reliable);
    let client = h.client();
    KEYS.iter().for_each(|key| client.put(key, "x"));
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = Arc::clone(&stop);
    let clients = h.clerks().spawn_clients(CLIENTS, move |_, client| {
        while !stopped.load(Ordering::Relaxed) {
            let mut rng = labrt::rng();
            let key = KEYS[rng.below(KEYS.len() as u64) as usize];
            client.put(key, &rng.next_u64().to_string());
        }
    });
    sleep(5 * SECOND);
    stop.store(true, Ordering::Relaxed);
    clients.into_iter().for_each(|client| client.join());

    let [primary, backup] = values_of_both(&h, &KEYS);
    for ((key, expected), found) in KEYS.into_iter().zip(primary).zip(backup) {
        ensure!(
            !expected.is_empty(),
            WrongResult { key },
            "get({key:?}) at the primary: expected the value of a put, received \"\""
        );
        ensure!(
            found == expected,
            WrongResult { key, expected, found },
            "key {key:?} is {expected:?} on the primary and {found:?} on the backup\n\
             both must execute the same writes in the same order (rules 1 and 3)"
        );
    }
}

/// Clients append to the same key.
#[test]
fn concurrent_same_append_2B() {
    tester::test("Test: Concurrent Append()s to the same key", |ctx| {
        let h = Harness::started(ctx, reference(), 2, true);
        h.clerks().spawn_clients_and_wait(CLIENTS, |i, client| {
            (0..APPENDS).for_each(|n| drop(client.append("k", &format!("x {i} {n} y"))));
        });
        let [primary, backup] = values_of_both(&h, &["k"]);
        check_concurrent_appends(&primary[0], &[APPENDS; CLIENTS]);
        check_concurrent_appends(&backup[0], &[APPENDS; CLIENTS]);
        ensure_eq!(
            backup[0],
            primary[0],
            WrongResult { key: "k" },
            "key \"k\" on the backup, which must have the primary's order of appends (rule 3)"
        );
    });
}
