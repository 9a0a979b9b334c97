//! Tests many transactions, also with losses and moving shards (dslabs lab 4, part 3, tests 5-7).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::channel::bounded;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use shardctrler::N_SHARDS;
use tester::{Context, Helper, Net, ensure, randstring};

use crate::harness::{Calls, Client, Harness, MakeServer, Shape, key, ms, reference};

const GROUPS: usize = 3;
const CLIENTS: usize = 5;

/// How long the clients make calls.
const DURATION: Duration = Duration::from_secs(50);

/// How often a shard moves, in the test in which shards move.
const MOVE_INTERVAL: Duration = Duration::from_secs(4);

/// The longest time that a call may take.
const MAX_WAIT: Duration = Duration::from_secs(4);

/// The same if messages are lost. Losses also cause elections, so a correct solution needs more than
/// four seconds in one run of a hundred. Each further second divides this risk by about ten.
const MAX_WAIT_WITH_LOSSES: Duration = Duration::from_secs(10);

/// How many of 1000 messages the unreliable network loses.
const LOSS: u64 = 200;

/// The pause of a client between two pairs of calls. Without it, these tests would
/// take minutes of CPU time.
const PAUSE: Duration = ms(100);

/// Writes the client's own keys in some random shards, and reads them again.
fn put_and_get(ctx: &Context, number: usize, client: &Client, max_wait: Duration) {
    let mut shards = Vec::from_iter(0..N_SHARDS);
    labrt::rng().shuffle(&mut shards);
    shards.truncate(labrt::rng().between(1, N_SHARDS as u64) as usize);
    let pair = |shard| (key(shard, &number.to_string()), randstring(8));
    let pairs: Vec<(String, String)> = shards.into_iter().map(pair).collect();
    let written = Vec::from_iter(pairs.iter().map(|(key, value)| (&**key, &**value)));
    within(ctx, number, max_wait, || client.multi_put(&written));
    let expected = Vec::from_iter(written.iter().map(|&(key, value)| (key, Some(value))));
    within(ctx, number, max_wait, || client.check(&expected));
}

/// Makes a call of a client. A late one fails the test while it is still pending, because a report
/// explains the oldest pending call.
fn within(ctx: &Context, client: usize, limit: Duration, call: impl FnOnce()) {
    let (done, is_done) = bounded(1);
    let timer = ctx.spawn("timer", move || {
        ensure!(
            is_done.recv_timeout(limit).is_ok(),
            TooCostly { client, expected: limit },
            "rule 13 is broken: client {client} has waited {limit:?} for a reply"
        );
    });
    call();
    // The send fails only if the timer has failed the test.
    let _ = done.send(());
    timer.join();
}

#[test]
fn repeated_puts_gets_T() {
    tester::test("Test (T): repeated writes and reads", |ctx| {
        repeated_puts_gets(ctx, reference(), Net::Reliable, false);
    });
}

#[test]
fn repeated_puts_gets_unreliable_T() {
    tester::test("Test (T): repeated writes and reads, unreliable network", |ctx| {
        repeated_puts_gets(ctx, reference(), Net::Unreliable, false);
    });
}

#[test]
fn constant_movement_T() {
    tester::test(
        "Test (T): repeated writes and reads while shards move, unreliable network",
        |ctx| repeated_puts_gets(ctx, reference(), Net::Unreliable, true),
    );
}

/// Each client repeatedly writes and reads keys of its own.
fn repeated_puts_gets(ctx: &Context, make: MakeServer, net: Net, moves: bool) {
    ctx.checks_rules("shardtxn:2,5,13");
    let max_wait = if net == Net::Reliable { MAX_WAIT } else { MAX_WAIT_WITH_LOSSES };
    let h = Harness::joined(ctx, make, net, Shape::groups(GROUPS));
    h.network().set_loss(LOSS);
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = Arc::clone(&stop);
    let test = ctx.clone();
    let clients = h.spawn(CLIENTS, move |number, client| {
        while !stopped.load(Relaxed) {
            put_and_get(&test, number, client, max_wait);
            sleep(PAUSE);
        }
    });
    let begin = Instant::now();
    while begin.elapsed() < DURATION {
        sleep(MOVE_INTERVAL);
        if moves {
            let mut rng = labrt::rng();
            h.move_shard(rng.below(N_SHARDS as u64) as usize, rng.below(GROUPS as u64) as usize);
        }
    }
    stop.store(true, Relaxed);
    clients.into_iter().for_each(Helper::join);
}
