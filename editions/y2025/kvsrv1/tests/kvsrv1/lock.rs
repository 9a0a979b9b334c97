//! Tests of the lock that is built on the key/value server.
//!
//! Ported from `kvsrv1/lock/lock_test.go` of MIT 6.5840, 2025 and 2026. What differs:
//!
//! 1. The clients' calls are recorded, and the history is checked.
//! 2. In 2025 all clients use one lock. Here they also use a second lock, as in 2026.

pub(crate) mod holders;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::versioned::{Client, KvError};
use tester::{Context, Helper, Net, fail, randstring};

use self::holders::Holders;
use crate::harness::{Clerk, MakeServer, harness, reference};

/// How long the clients of the larger tests run.
const RUNNING_TIME: Duration = Duration::from_secs(2);

/// How long a client holds the lock in each round.
const HOLDING_TIME: Duration = Duration::from_millis(10);

/// The length of a lock's name.
const NAME_LENGTH: usize = 12;

/// One client acquires and releases a lock.
#[test]
fn reliable_basic_2() {
    tester::test("Test: a single Acquire and Release", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        let client = h.make_clerk([0]);
        let holders = Holders::new(ctx);
        let clerk = holders.watch(&client, "the test".to_owned());
        let lock = clerk.new_lock(&randstring(NAME_LENGTH));
        clerk.acquire(&lock);
        clerk.release(&lock);
    });
}

/// One client holds two locks at the same time, and acquires them in both orders.
#[test]
fn reliable_nested_2() {
    tester::test("Test: one client, two locks", |ctx| {
        let h = harness(ctx, reference(), Net::Reliable);
        let client = h.make_clerk([0]);
        let holders = Holders::new(ctx);
        let clerk = holders.watch(&client, "the test".to_owned());
        let [a, b] = [(); 2].map(|()| clerk.new_lock(&randstring(NAME_LENGTH)));
        clerk.acquire(&a);
        clerk.acquire(&b);
        clerk.release(&b);
        clerk.release(&a);
        clerk.acquire(&b);
        clerk.acquire(&a);
        clerk.release(&a);
        clerk.acquire(&a);
        clerk.release(&b);
        clerk.release(&a);
    });
}

/// Clients acquire the same lock again and again. Each client checks that no other
/// client has the lock at the same time.
fn lock_clients(ctx: &Context, make: MakeServer, clients: usize, net: Net) {
    let h = harness(ctx, make, net);
    let names = [(); 2].map(|()| randstring(NAME_LENGTH));
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = Arc::clone(&stop);
    let holders = Holders::new(ctx);
    let threads = h.spawn_clients(clients, move |number, client| {
        client.record_as(number);
        let clerk = holders.watch(client, format!("client {number}"));
        let [lock, second] = names.each_ref().map(|name| clerk.new_lock(name));
        clerk.acquire(&lock);
        clerk.acquire(&second);
        clerk.release(&lock);
        clerk.release(&second);
        // Only the first of these puts creates the key.
        let _ = client.put("l0", "", 0);
        while !stopped.load(Ordering::Relaxed) {
            clerk.acquire(&lock);
            if let Err(found) = use_alone(client, number) {
                // This tells a faulty lock from a faulty clerk.
                holders.check(Some(&format!("client {number} uses the guarded key, but {found}")));
                let hint = "the mistake is probably in the clerk or the server (rules 3 to 5)";
                fail!(
                    WrongResult { key: "l0", client: number, found, hint },
                    "only client {number} holds the lock that guards \"l0\", but {found}"
                );
            }
            clerk.release(&lock);
        }
    });
    sleep(RUNNING_TIME);
    stop.store(true, Ordering::Relaxed);
    threads.into_iter().for_each(Helper::join);
}

/// Marks the key "l0" for some time. Fails on any result that exclusive access rules out.
fn use_alone(client: &Client<Clerk>, number: usize) -> Result<(), String> {
    let version = match client.get("l0") {
        Ok((holder, version)) if holder.is_empty() => version,
        found => return Err(format!("get returns {found:?} instead of an empty value")),
    };
    let put = |value: &str, version| match client.put("l0", value, version) {
        Ok(()) | Err(KvError::Maybe) => Ok(()),
        result => Err(format!("put returns {result:?} instead of Ok or Maybe")),
    };
    put(&number.to_string(), version)?;
    sleep(HOLDING_TIME);
    put("", version + 1)
}

/// Defines a test with this number of clients.
macro_rules! lock_clients_test {
    ($(#[$attribute:meta])* $name:ident, $clients:literal, $net:expr) => {
        tester::lab_test!(
            $(#[$attribute])* $name,
            concat!("Test: ", $clients, " lock clients"),
            |ctx, make| lock_clients(ctx, make, $clients, $net),
            reference()
        );
    };
}

lock_clients_test!(one_client_reliable_2, 1, Net::Reliable);
lock_clients_test!(many_clients_reliable_2, 10, Net::Reliable);
lock_clients_test!(one_client_unreliable_2, 1, Net::Unreliable);
lock_clients_test!(many_clients_unreliable_2, 10, Net::Unreliable);
