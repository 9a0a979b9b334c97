//! Tests that repeatedly crash and restart servers while clients use the service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Instant;
use tester::Context;
use tester::kv::{Client, PutHash, check_concurrent_appends};
use viewservice::{DEAD_PINGS, PING_INTERVAL};

use crate::harness::{Harness, MakeServer, PbClerk, SECOND, ms, reference};

const SERVERS: usize = 3;
const CLIENTS: usize = 2;

/// The number of keys of each client.
const KEYS: u64 = 10;

/// What each client does.
#[derive(Clone, Copy)]
enum Work {
    /// Puts random values to keys of its own, and reads them.
    OwnKeys,
    /// Appends to a key that all clients use.
    Appends,
    /// Changes a key of its own, and checks the old value.
    Hashes,
}

#[test]
fn repeated_crash_2B() {
    tester::test("Test: Repeated failures/restarts", |ctx| {
        repeated_crash(ctx, reference(), true, Work::OwnKeys);
    });
}

#[test]
fn repeated_crash_unreliable_2B() {
    tester::test(
        "Test: Repeated failures/restarts with concurrent updates to same key; unreliable",
        |ctx| repeated_crash(ctx, reference(), false, Work::Appends),
    );
}

#[test]
fn repeated_crash_unreliable_2013() {
    tester::test("Test: Repeated failures/restarts; unreliable", |ctx| {
        repeated_crash(ctx, reference(), false, Work::OwnKeys);
    });
}

#[test]
fn repeated_crash_unreliable_2014() {
    tester::test("Test: Repeated failures/restarts with PutHash; unreliable", |ctx| {
        repeated_crash(ctx, reference(), false, Work::Hashes);
    });
}

/// Kills a random server and restarts it without data, for 20 seconds. At any time, one
/// server has the data.
fn repeated_crash(ctx: &Context, make: MakeServer, reliable: bool, work: Work) {
    let h = Harness::started(ctx, make, SERVERS, reliable);
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = Arc::clone(&stop);
    let clients = h.clerks().spawn_clients(CLIENTS, move |i, client| {
        let is_stopped = || stopped.load(Ordering::Relaxed);
        match work {
            Work::OwnKeys => use_own_keys(i, client, is_stopped),
            Work::Appends => append(i, client, is_stopped),
            Work::Hashes => hash(i, client, is_stopped),
        }
    });
    let start = Instant::now();
    while start.elapsed() < 20 * SECOND {
        let server = labrt::rng().below(SERVERS as u64) as usize;
        h.servers().kill(server);
        // Wait for a new view, and until its backup has the data.
        sleep(2 * DEAD_PINGS as u32 * PING_INTERVAL);
        // As in Go, a restarted server loses no messages.
        h.servers().set_server_reliable(server, true);
        h.servers().restart(server);
        sleep(2 * DEAD_PINGS as u32 * PING_INTERVAL);
    }
    stop.store(true, Ordering::Relaxed);
    let counts: Vec<usize> = clients.into_iter().map(|client| client.join()).collect();

    let client = h.client();
    if let Work::Appends = work {
        check_concurrent_appends(&client.get("0"), &counts);
    }
    client.put("aaa", "bbb");
    client.check("aaa", "bbb");
}

/// Puts random values to keys that no other client uses, and reads them.
pub(crate) fn use_own_keys(
    i: usize,
    client: &Client<PbClerk>,
    is_stopped: impl Fn() -> bool,
) -> usize {
    let mut values = BTreeMap::<String, String>::new();
    while !is_stopped() {
        let key = (i as u64 * 1_000_000 + labrt::rng().below(KEYS)).to_string();
        if let Some(value) = values.get(&key) {
            client.check(&key, value);
        }
        let value = labrt::rng().next_u64().to_string();
        client.put(&key, &value);
        values.insert(key, value);
        sleep(ms(10));
    }
    values.len()
}

fn append(i: usize, client: &Client<PbClerk>, is_stopped: impl Fn() -> bool) -> usize {
    let mut count = 0;
    while !is_stopped() {
        client.append("0", &format!("x {i} {count} y"));
        count += 1;
        sleep(ms(10));
    }
    count
}

fn hash(i: usize, client: &Client<PbClerk>, is_stopped: impl Fn() -> bool) -> usize {
    let (mut count, key, mut value) = (0, i.to_string(), String::new());
    let hashes = PutHash::fnv1a(PbClerk::put_hash);
    while !is_stopped() {
        hashes.write_random(client, &key, &mut value);
        client.check(&key, &value);
        count += 1;
        sleep(ms(10));
    }
    count
}
