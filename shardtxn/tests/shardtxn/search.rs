//! Tests that repeat a short workload with random schedules, delays, losses and duplicated requests
//! (dslabs lab 4, part 3, tests 8-12).

use std::sync::Arc;

use labrpc::Latency;
use labrt::thread::sleep;
use tester::{Context, Net, ensure};

use crate::harness::{Calls, Harness, MakeServer, Shape, key, ms, reference};

/// How often a test runs its steps, each time on a new system.
const ROUNDS: usize = 10;

/// The shape of most searches: one server per group.
const SMALL: Shape = Shape { groups: 2, servers: 1, max_raft_state: None };

/// Runs `steps` on new systems, each with random network settings.
fn search(ctx: &Context, make: &MakeServer, shape: Shape, steps: impl Fn(&Context, &Harness)) {
    for _ in 0..ROUNDS {
        let h = Harness::new(ctx, make.clone(), Net::Reliable, shape);
        let mut rng = labrt::rng();
        let slowest = [1, 10, 60][rng.below(3) as usize];
        h.network().set_latency(Latency::round_trip(ms(1), ms(slowest)));
        h.network().set_reliable(rng.chance(1, 2));
        h.network().set_long_reordering(rng.chance(1, 4));
        h.late().set([0, 100, 300][rng.below(3) as usize]);
        steps(ctx, &h);
    }
}

/// Returns two keys of different shards.
fn two_keys() -> [String; 2] {
    [key(1, "foo"), key(7, "foo")]
}

/// One client writes two keys of one group and reads them.
#[test]
fn single_client_single_group_search_T() {
    tester::test("Test (T): search, one client and one group", |ctx| {
        search(ctx, &reference(), Shape { groups: 1, ..SMALL }, |_, h| {
            let ([a, b], client) = (two_keys(), h.client());
            h.join(&[0]);
            client.multi_put(&[(&a, "X"), (&b, "Y")]);
            client.check(&[(&a, Some("X")), (&b, Some("Y"))]);
        });
    });
}

/// One client writes two keys. Then another group takes over all shards, before or while
/// the client reads the keys.
#[test]
fn single_client_multi_group_search_T() {
    tester::test("Test (T): search, one client and two groups", |ctx| {
        search(ctx, &reference(), SMALL, |ctx, h| {
            let ([a, b], client) = (two_keys(), h.client());
            h.join(&[0]);
            client.multi_put(&[(&a, "X"), (&b, "Y")]);
            let reader = ctx.spawn("reader", move || {
                sleep(ms(labrt::rng().below(300)));
                client.check(&[(&a, Some("X")), (&b, Some("Y"))]);
            });
            h.join(&[1]);
            h.leave(&[0]);
            reader.join();
        });
    });
}

/// One client writes two keys of different groups and exchanges the values. Then another
/// client reads them.
#[test]
fn multi_client_multi_group_search_T() {
    tester::test("Test (T): search, two clients and two groups", |ctx| {
        search(ctx, &reference(), SMALL, |_, h| {
            h.join(&[0]);
            h.join(&[1]);
            let [one, two] = h.shards_of_two_groups();
            let (a, b) = (key(one, "foo"), key(two, "foo"));
            let client = h.client();
            client.multi_put(&[(&a, "X"), (&b, "Y")]);
            client.swap(&a, &b);
            h.client().check(&[(&a, Some("Y")), (&b, Some("X"))]);
        });
    });
}

#[test]
fn single_server_random_search_T() {
    tester::test("Test (T): random search, groups of one server", |ctx| {
        random_search(ctx, reference(), 1);
    });
}

#[test]
fn multi_server_random_search_T() {
    tester::test("Test (T): random search, groups of three servers", |ctx| {
        random_search(ctx, reference(), 3);
    });
}

/// One client writes two keys while another client reads them, and while a second group
/// joins and the first one leaves. The reader sees both values or none.
fn random_search(ctx: &Context, make: MakeServer, servers: usize) {
    search(ctx, &make, Shape { servers, ..SMALL }, |ctx, h| {
        h.join(&[0]);
        let keys = Arc::new(two_keys());
        let (writer, reader) = (h.client(), h.client());
        let [written, read] = [(); 2].map(|()| Arc::clone(&keys));
        let writer = ctx.spawn("writer", move || {
            sleep(ms(labrt::rng().below(300)));
            writer.multi_put(&[(&written[0], "X"), (&written[1], "Y")]);
        });
        let reader = ctx.spawn("reader", move || {
            sleep(ms(labrt::rng().below(300)));
            Vec::from_iter(reader.multi_get(&[&read[0], &read[1]]).into_values())
        });
        h.join(&[1]);
        h.leave(&[0]);
        writer.join();
        let seen = reader.join();
        let client = h.client();
        ensure!(
            seen.is_empty() || seen == ["X", "Y"],
            WrongResult {
                key: keys[0],
                expected: ["X", "Y"],
                found: seen,
                writes: client.describe_writes(&[&keys[0], &keys[1]]),
            },
            "multi_get during a multi_put returns {seen:?}, expected both values (X and Y) or none"
        );
        client.check(&[(&keys[0], Some("X")), (&keys[1], Some("Y"))]);
    });
}
