//! A long randomized fault test: reconfigurations and faults of all kinds happen in random order
//! while clients read and write. The history of all calls must be linearizable.

use tester::faults::{Faults, one_of};
use tester::kv::Client;
use tester::{Context, Net, randstring};

use crate::harness::{Harness, KvClerk, MakeServer, Mix, ms, reference};

/// How many groups take part.
pub(crate) const GROUPS: usize = 4;

/// How many clients there are, and how many keys. Most shards have two keys.
/// Every client uses all keys, so it is possible that all clients wait in calls
/// for one key.
pub(crate) const CLIENTS: usize = 16;

/// How many rounds of faults there are.
const ROUNDS: u64 = 3;

/// Makes one call. Many calls write the same text, so clients often repeat an
/// append or a put.
pub(crate) fn repetitive_call(client: &Client<KvClerk>, key: &str) {
    let mut rng = labrt::rng();
    let new = if rng.chance(1, 3) { "x".to_owned() } else { randstring(4) };
    match rng.below(10) {
        0..=4 => drop(client.append(key, &new)),
        5 => client.put(key, &new),
        _ => drop(client.get(key)),
    }
}

/// Injects random faults and reconfigurations, heals all faults, and waits for the clients.
pub(crate) fn walk(ctx: &Context, make: MakeServer, max_raft_state: Option<usize>) -> Harness {
    Faults::new(ctx);
    let h = Harness::with(ctx, make, Net::Reliable, max_raft_state, GROUPS);
    h.late().set(30);
    h.ctrler().join(&[0]);
    let mix = Mix::start(&h, CLIENTS, ms(60), repetitive_call);
    h.walk(h.ctrler().cluster(), vec![0], ROUNDS, h.ctrler().changer());
    mix.join();
    h
}

#[test]
fn random_walk_X() {
    tester::test("Test: random changes and faults", |ctx| {
        ctx.checks_rules("shardkv:1,6,14,18");
        random_walk(ctx, reference());
    });
}

pub(crate) fn random_walk(ctx: &Context, make: MakeServer) {
    let h = walk(ctx, make, one_of(&[None, Some(1), Some(100), Some(1000)]));
    let mut client = h.ctrler().make_clerk();
    client.record_as(CLIENTS);
    (0..CLIENTS).for_each(|key| drop(client.get(&key.to_string())));
}
