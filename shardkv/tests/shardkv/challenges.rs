//! The two challenges: groups delete the shards that they have handed over, and
//! a change blocks only the shards that it moves.
//!
//! `lab` knows from the name of this module that its torture test is optional.

use labrt::thread::sleep;
use tester::faults::SaveAlarm;
use tester::kv::Client;
use tester::{Context, Net, ensure};

use crate::harness::{
    Harness, KEYS, KvClerk, MakeServer, TIME_PER_CONFIG, Table, ms, reference, servers,
};

/// Groups delete the shards that they hand over, and delete them from the saved
/// state too.
#[test]
fn challenge_1_delete_4B() {
    tester::test("Test (4B): shard deletion (challenge 1)", |ctx| {
        challenge_1_delete(ctx, reference());
    });
}

pub(crate) fn challenge_1_delete(ctx: &Context, make: MakeServer) {
    delete_while(ctx, make, |_| {}, |_| {});
}

/// Groups delete the shards that they hand over, even if groups crash during
/// the changes.
#[test]
fn deletion_with_crashes_X() {
    tester::test("Test: shard deletion with crashes", |ctx| {
        ctx.checks_rules("shardkv:9,8,17");
        let saves = SaveAlarm::new();
        let crash = |h: &Harness| {
            for _ in 0..2 {
                saves.wait_for_save(labrt::rng().between(1, 40), ms(300));
                let g = labrt::rng().below(3) as usize;
                h.shutdown_group(g);
                h.start_group(g);
            }
        };
        // A successful get does not prove that the groups have caught up (rule 17).
        let catch_up = |h: &Harness| {
            let earlier_changes = h.ctrler().config().num as u32 - 1;
            sleep(ms(10_000) + TIME_PER_CONFIG * earlier_changes);
        };
        delete_while(ctx, saves.watch(reference()), crash, catch_up);
    });
}

/// Moves shards back and forth, and checks how much the groups save in the end.
/// `disturb` runs during the changes, and `catch_up` before the last one.
fn delete_while(
    ctx: &Context,
    make: MakeServer,
    disturb: impl Fn(&Harness),
    catch_up: impl Fn(&Harness),
) {
    /// The number of characters in a value.
    const LENGTH: usize = 1000;
    /// How many keys there are. The test reads the first three of them between
    /// the changes.
    const MANY: usize = 3 * KEYS;
    // With the limit 1, a server takes a snapshot after every entry.
    let h = Harness::new(ctx, make, Net::Reliable, Some(1));
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    let table = Table::put(&client, MANY, LENGTH);
    let check_some = || (0..3).for_each(|i| client.check(&i.to_string(), &table.0[i]));
    check_some();

    for _ in 0..2 {
        h.ctrler().join(&[1]);
        h.ctrler().leave(&[0]);
        h.ctrler().join(&[2]);
        disturb(&h);
        sleep(ms(3000));
        check_some();
        h.ctrler().leave(&[1]);
        h.ctrler().join(&[0]);
        h.ctrler().leave(&[2]);
        disturb(&h);
        sleep(ms(3000));
        check_some();
    }
    h.ctrler().join(&[1]);
    catch_up(&h);
    h.ctrler().join(&[2]);
    for _ in 0..3 {
        sleep(ms(1000));
        check_some();
    }

    let total: usize = h.groups().iter().map(|group| group.total_saved()).sum();
    // Each of the three servers may save 6000 bytes and the values of all 30 keys.
    // The test reads three of these keys again and again. Their values may be saved twice,
    // because a server may also save its replies.
    let most = servers() * ((MANY - 3) * LENGTH + 2 * 3 * LENGTH + 6000);
    ensure!(
        total <= most,
        TooCostly { expected: most, found: total },
        "snapshots and logs keep too much: all servers together have saved {total} bytes, but the \
         limit is {most} bytes"
    );
    table.check(&client);
}

/// Fails unless all these keys have `value`. Then writes the value `new` to each
/// key.
#[track_caller]
fn check_and_replace(client: &Client<KvClerk>, keys: &[String], value: &str, new: &str) {
    for key in keys {
        client.check(key, value);
        client.put(key, new);
        client.check(key, new);
    }
}

/// Shards that a change does not affect are served, even if the change cannot
/// be completed.
#[test]
fn challenge_2_unaffected_4B() {
    tester::test("Test (4B): unaffected shard access (challenge 2)", |ctx| {
        challenge_2_unaffected(ctx, reference());
    });
}

pub(crate) fn challenge_2_unaffected(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, Net::Unreliable, Some(100));
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0]);
    (0..KEYS).for_each(|i| client.put(&i.to_string(), "100"));

    h.ctrler().join(&[1]);
    let own = h.ctrler().keys_of(1);
    sleep(ms(1000));
    own.iter().for_each(|key| client.put(key, "101"));

    // Group 1 now gains shards that can never arrive.
    h.shutdown_group(0);
    h.ctrler().leave(&[0]);
    sleep(ms(1000));
    check_and_replace(&client, &own, "101", "101-1");
}

/// A group serves a shard that has arrived, although other shards of the same
/// change have not arrived.
#[test]
fn challenge_2_partial_4B() {
    tester::test("Test (4B): partial migration shard access (challenge 2)", |ctx| {
        challenge_2_partial(ctx, reference());
    });
}

pub(crate) fn challenge_2_partial(ctx: &Context, make: MakeServer) {
    let h = Harness::new(ctx, make, Net::Unreliable, Some(100));
    let client = h.ctrler().make_clerk();
    h.ctrler().join(&[0, 1, 2]);
    sleep(ms(1000));
    (0..KEYS).for_each(|i| client.put(&i.to_string(), "100"));
    let moved = h.ctrler().keys_of(2);

    // Group 1 gains all shards, but those of group 0 cannot arrive.
    h.shutdown_group(0);
    h.ctrler().leave(&[0, 2]);
    sleep(ms(1000));
    check_and_replace(&client, &moved, "100", "100-2");
}
