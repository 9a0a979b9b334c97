//! Torture tests: hard tests beyond the course's, for any implementation.

use std::sync::Arc;

use labrpc::Latency;
use labrt::stall::{self, StallPoint};
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::clients::workload::BUSY;
use tester::clients::{Mix, Store, check_client_outages};
use tester::faults::{CALL_TIMEOUT, Class, Crashes, Faults, Kind, Parties, Walk};
use tester::versioned::{KvError, check_certain_results, check_unusual_arguments};
use tester::{Amount, Context, Helper, Net, ensure, ensure_eq, ms};

use crate::harness::{MakeServer, harness, reference};
use crate::lock::holders::Holders;

/// The number of clients that use the same locks.
const LOCK_CLIENTS: usize = 5;

/// How often each client acquires a lock.
const ROUNDS: usize = 20;

/// With this many locks, fewer than one run in 10,000 gives no loser of a race a `Maybe`.
const NEW_LOCKS: usize = 60;

/// How long a slow client holds its locks, and how long a partition lasts.
const SLOW: Duration = Duration::from_secs(35);

/// Clients use the same few keys, and their requests can arrive again much later.
#[test]
fn shared_keys_X() {
    tester::test("Test: shared keys, late requests", |ctx| {
        ctx.checks_rules("kvsrv1:7,3,4");
        let h = harness(ctx, reference(), Net::Unreliable);
        let clients = Mix::start(&h);
        sleep(Duration::from_secs(10));
        clients.stop();
    });
}

/// Puts with the same version and the same value arrive together, and no message is lost.
#[test]
fn races_X() {
    tester::test("Test: puts race", |ctx| {
        ctx.checks_rules("kvsrv1:1,2,5,9");
        let h = harness(ctx, reference(), Net::Reliable);
        h.cluster().network().set_latency(Latency::round_trip(ms(1), ms(1)));
        for version in 0..50 {
            // At first each thread stalls before each lock, so all handlers pass one lock before any
            // takes the next. Only the first race creates the key, so it must not depend on luck.
            stall::set((version < 2).then(|| Arc::new(|_: &StallPoint| ms(1)) as _));
            let puts = h.spawn_clients(4, move |_, client| client.put("k", "same", version));
            let mut results = Vec::from_iter(puts.into_iter().map(Helper::join));
            results.sort_by_key(Result::is_err);
            let mut expected = vec![Err(KvError::WrongVersion); results.len()];
            expected[0] = Ok(());
            ensure_eq!(
                results,
                expected,
                WrongResult { key: "k" },
                "the results of concurrent puts with version {version}"
            );
        }
    });
}

/// Clients briefly hold one or both of two locks, so the locks often change hands while messages
/// are lost. The test counts the holders itself instead of asking the server, so it detects a
/// second holder at once. In half of the runs, one holder is very slow.
#[test]
fn locks_X() {
    tester::test("Test: locks that often get another holder", |ctx| {
        ctx.checks_rules("kvsrv1:6,9");
        locks(ctx, reference());
    });
}

fn locks(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    ctx.set_limit(Duration::from_secs(120) + SLOW);
    let slow_round = labrt::rng().below(2 * ROUNDS as u64) as usize;
    ctx.cover("the holder of a lock is slow", slow_round < ROUNDS);
    let h = harness(ctx, make, Net::Unreliable);
    let holders = Holders::new(ctx);
    let clients = h.spawn_clients(LOCK_CLIENTS, move |number, client| {
        client.record_as(number);
        let clerk = holders.watch(client, format!("client {number}"));
        let locks = ["a", "b"].map(|name| clerk.new_lock(name));
        for round in 0..ROUNDS {
            // All clients that need both locks acquire them in the same order, so there is no
            // deadlock.
            let wanted = [0..=0, 1..=1, 0..=1][labrt::rng().below(3) as usize].clone();
            for at in wanted.clone() {
                clerk.acquire(&locks[at]);
                holders.check(None);
            }
            let is_slow = (number, round) == (0, slow_round);
            sleep(if is_slow { SLOW } else { Duration::from_millis(labrt::rng().below(20)) });
            for at in wanted {
                clerk.release(&locks[at]);
            }
        }
    });
    let walk = Walk::new(ctx).over(h.cluster(), Crashes::Never).without(Class::Doubles);
    walk.round(Duration::from_secs(5));
    clients.into_iter().for_each(Helper::join);
}

/// Two clients race for a lock that has no key yet, while many replies get lost. So the put that
/// creates the key often returns `Maybe`, to the winner or to the loser. In the other tests, this
/// put happens only twice.
#[test]
fn new_locks_X() {
    tester::test("Test: new locks, lost replies", |ctx| {
        ctx.checks_rules("kvsrv1:6,9");
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        // Both clients read before either writes. The latency also bounds the cost of polling.
        h.cluster().network().set_latency(Latency::round_trip(ms(40), ms(40)));
        for number in 0..Amount::Operations.up_to(NEW_LOCKS) {
            ctx.set_limit(ctx.elapsed() + 2 * CALL_TIMEOUT);
            faults.calm();
            faults.inject(Kind::LostReplies.per_mille(330).up_to(ms(10)), ms(1000));
            let key = format!("lock{number}");
            let holders = Holders::new(ctx);
            h.spawn_clients_and_wait(2, move |number, client| {
                let clerk = holders.watch(client, format!("client {number}"));
                let lock = clerk.new_lock(&key);
                clerk.acquire(&lock);
                holders.check(None);
                sleep(ms(300));
                clerk.release(&lock);
            });
        }
    });
}

/// Clients use the same few keys, while messages and threads have all kinds of faults.
#[test]
fn walk_X() {
    tester::test("Test: random faults", |ctx| {
        ctx.checks_rules("kvsrv1:3,4,7,10,8");
        ctx.forbid_leaks();
        walk(ctx, reference());
    });
}

fn walk(ctx: &Context, make: MakeServer) {
    Faults::new(ctx);
    harness(ctx, make, Net::Reliable).walk(4, Crashes::Never);
}

/// For a long time the server gets all requests, but the client gets no reply.
#[test]
fn one_way_X() {
    tester::test("Test: no reply reaches the client", |ctx| {
        ctx.checks_rules("kvsrv1:4,5,10");
        let faults = Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        let client = h.make_clerk([0]);
        faults.inject(Kind::OneWay.of(Parties::CLIENTS).against(!Parties::CLIENTS), SLOW);
        let result = client.put("k", "v", 0);
        ensure!(
            matches!(result, Ok(()) | Err(KvError::Maybe)),
            WrongResult { found: result },
            "put(\"k\", .., 0) of a new key, with lost replies: expected Ok or Maybe, received \
             {result:?}"
        );
    });
}

#[test]
fn certain_results_X() {
    tester::test("Test: a result that is certain does not become Maybe", |ctx| {
        ctx.checks_rules("kvsrv1:5");
        Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        check_certain_results(h.cluster(), &h.make_clerk([0]));
    });
}

#[test]
fn sizes_X() {
    tester::test("Test: many keys, large values, odd texts", |ctx| {
        ctx.checks_rules("kvsrv1:9,10");
        harness(ctx, reference(), Net::Reliable).check_sizes(Crashes::Never);
    });
}

#[test]
fn unusual_arguments_X() {
    tester::test("Test: empty strings, versions that do not exist yet", |ctx| {
        ctx.checks_rules("kvsrv1:11");
        check_unusual_arguments(&harness(ctx, reference(), Net::Reliable).make_clerk([0]));
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage", |ctx| {
        ctx.checks_rules("kvsrv1:10,5");
        Faults::new(ctx);
        let h = harness(ctx, reference(), Net::Reliable);
        check_client_outages(h.cluster(), || h.make_clerk(h.all()), &[Store::create]);
    });
}

#[test]
fn slow_holder_X() {
    tester::test("Test: a client holds a lock for a long time", |ctx| {
        ctx.checks_rules("kvsrv1:6,9");
        let h = harness(ctx, reference(), Net::Reliable);
        // The latency bounds the cost of a client that polls without a pause.
        h.cluster().network().set_latency(Latency::round_trip(ms(20), ms(20)));
        let client = h.make_clerk([0]);
        let holders = Arc::new(Holders::new(ctx));
        let clerk = holders.watch(&client, "the test".to_owned());
        let lock = clerk.new_lock("a");
        clerk.acquire(&lock);
        let shared = Arc::clone(&holders);
        let waiters = h.spawn_clients(1, move |number, client| {
            let clerk = shared.watch(client, format!("client {number}"));
            clerk.acquire(&clerk.new_lock("a"));
            shared.check(None);
        });
        tester::unstable::wait_out_outage(ctx);
        clerk.release(&lock);
        waiters.into_iter().for_each(Helper::join);
    });
}

#[test]
fn sweep_late_requests_X() {
    tester::test("Test: systematic faults, late requests", |ctx| {
        ctx.checks_rules("kvsrv1:7,3,11");
        Faults::new(ctx);
        harness(ctx, reference(), Net::Reliable).sweep_late_requests(|client| {
            for _ in 0..2 {
                let version = client.get(BUSY).map_or(0, |(_, version)| version);
                // The history has the result.
                _ = client.put(BUSY, &tester::randstring(4), version);
            }
        });
    });
}
