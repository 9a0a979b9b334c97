//! Many clients or many calls: the server may keep only a few bytes for each.

use labrpc::Latency;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::kv::{Clerk as _, Client, Harness};
use tester::{Context, Net, Node, ensure, rand_value};

use crate::ALLOCATOR;
use crate::harness::{KvClerk, MakeServer, harness, reference};
use crate::values::MEMORY_HINT;

/// The number of clients.
const CLIENTS: usize = 100_000;

/// The largest number of bytes that the server may keep for a client that has
/// put a value.
const PER_PUT: usize = 200;

/// The server must keep fewer bytes than this for a client that has only read a
/// value.
const PER_GET: usize = 10;

/// The length of a value in bytes.
const SHORT: usize = 1000;

/// The number of appends.
const APPENDS: usize = 1000;

/// How long the test waits for memory that is freed in the background.
const SETTLE_TIME: Duration = Duration::from_secs(1);

/// A server on a network that is fast enough for 100,000 sequential calls.
fn fast(ctx: &Context, make: MakeServer) -> Harness<Box<dyn Node>, KvClerk> {
    let h = harness(ctx, make, Net::Reliable);
    if labrt::clock() == labrt::Clock::Virtual {
        let [min, max] = [100, 300].map(Duration::from_micros);
        h.cluster().network().set_latency(Latency::round_trip(min, max));
    }
    h
}

/// Creates [`CLIENTS`] clients.
fn make_clients(h: &Harness<Box<dyn Node>, KvClerk>) -> Vec<Client<KvClerk>> {
    let clients = (0..CLIENTS).map(|_| h.make_clerk([0])).collect();
    sleep(SETTLE_TIME);
    clients
}

/// The average growth per client in bytes, for the failure message.
fn per_client(before: usize, after: usize) -> f64 {
    (after as f64 - before as f64) / CLIENTS as f64
}

#[test]
fn mem_put_many_clients_2() {
    tester::test_alone("Test: memory use many put clients", |ctx| {
        let h = fast(ctx, reference());
        let value = rand_value(SHORT);
        let clients = make_clients(&h);
        ctx.count_from_here();

        let before = ALLOCATOR.settled_bytes();
        for client in &clients {
            client.clerk().put("k", &value);
        }
        sleep(SETTLE_TIME);
        let after = ALLOCATOR.settled_bytes();

        let each = per_client(before, after);
        ensure!(
            after <= before + CLIENTS * PER_PUT,
            TooCostly { expected: before + CLIENTS * PER_PUT, found: after },
            "the server uses too much memory: {before} -> {after} bytes ({each:.2} per client); \
             the limit is {PER_PUT} bytes per client"
        );
        clients.into_iter().for_each(Client::delete);
    });
}

#[test]
fn mem_get_many_clients_2() {
    tester::test_alone("Test: memory use many get client", |ctx| {
        let h = fast(ctx, reference());
        let first = h.make_clerk([0]);
        first.clerk().put("0", "");
        first.delete();
        let clients = make_clients(&h);

        let before = ALLOCATOR.settled_bytes();
        for client in &clients {
            client.clerk().get("0");
        }
        sleep(SETTLE_TIME);
        let after = ALLOCATOR.settled_bytes();

        let each = per_client(before, after);
        ensure!(
            after < before + CLIENTS * PER_GET,
            TooCostly { expected: before + CLIENTS * PER_GET, found: after },
            "the server uses too much memory: {before} -> {after} bytes ({each:.2} per client); \
             expected fewer than {PER_GET} bytes per client"
        );
        clients.into_iter().for_each(Client::delete);
    });
}

#[test]
fn mem_many_appends_2() {
    tester::test_alone("Test: memory use many appends", |ctx| mem_many_appends(ctx, reference()));
}

pub(crate) fn mem_many_appends(ctx: &Context, make: MakeServer) {
    let h = harness(ctx, make, Net::Reliable);
    let value = rand_value(SHORT);
    let client = h.make_clerk([0]);

    let before = ALLOCATOR.settled_bytes();
    for _ in 0..APPENDS {
        client.clerk().append("k", &value);
    }
    sleep(SETTLE_TIME);
    let after = ALLOCATOR.settled_bytes();

    // The limit is three times the length of the value that the server has to keep.
    let limit = 3 * SHORT * APPENDS;
    ensure!(
        after < before + limit,
        TooCostly { expected: before + limit, found: after, hint: MEMORY_HINT },
        "the server uses too much memory: {before} -> {after} bytes after {APPENDS} appends of \
         {SHORT} bytes; expected a growth of less than {limit} bytes"
    );
    client.delete();
}

/// One clerk overwrites, extends and reads one key again and again, which needs no more memory.
#[test]
fn many_requests_X() {
    tester::test_alone("Test: memory does not grow with the number of requests", |ctx| {
        ctx.checks_rules("kvsrv:7");
        const ROUNDS: usize = 1000;
        let h = harness(ctx, reference(), Net::Reliable);
        let client = h.make_clerk([0]);
        let [before, after] = [10, ROUNDS].map(|rounds| {
            for _ in 0..rounds {
                client.clerk().put("k", "v");
                client.clerk().append("k", "w");
                client.clerk().get("k");
            }
            sleep(10 * SETTLE_TIME);
            ALLOCATOR.settled_bytes()
        });
        // A server that keeps an id for every call of one kind needs twice as much.
        let limit = before + 4 * ROUNDS;
        ensure!(
            after <= limit,
            TooCostly { expected: limit, found: after },
            "the server uses too much memory: {before} -> {after} bytes after {ROUNDS} puts, \
             appends and gets of one clerk and one key; the limit is {limit} (rule 7)"
        );
    });
}
