//! The bodies of the tests in `tests/shardtxn/walk.rs`.

use labrpc::Latency;
use labrt::thread::sleep;
use tester::faults::{Faults, one_of};
use tester::sharded::{Member, gid};
use tester::{Context, Helper, Net};

use crate::bank::Bank;
use crate::{Call, Calls, Client, Harness, MakeServer, Shape, Solution, key, ms};

/// How many groups take part.
const GROUPS: usize = 3;

/// Starts a system with a random limit for the logs. All groups have joined.
fn system(ctx: &Context, mut solution: Solution) -> Harness {
    Faults::new(ctx);
    let max_raft_state = one_of(&[None, Some(1), Some(1000)]);
    // One group always takes snapshots, because some threads start only then.
    let make = solution.servers;
    solution.servers = MakeServer::new(move |setup, mut member: Member| {
        if member.gid == gid(0) {
            member.max_raft_state.get_or_insert(100);
        }
        make.make(setup, member)
    });
    let shape = Shape { max_raft_state, ..Shape::groups(GROUPS) };
    let h = Harness::joined(ctx, solution, Net::Reliable, shape);
    h.late().set(30);
    h
}

/// Runs rounds of random reconfigurations and faults, then heals all faults.
fn walk(h: &Harness, rounds: u64) {
    h.walk(h.ctrler(), (0..GROUPS).collect(), rounds, h.changer());
}

/// Clients transfer money during random faults. Afterwards all balances are correct, and no lock is
/// left.
pub fn bank_walk(ctx: &Context, solution: Solution) {
    ctx.forbid_leaks();
    let h = system(ctx, solution);
    let bank = Bank::open(&h, 6, ms(100));
    walk(&h, 3);
    bank.close(&h);
    h.check_no_locks();
}

/// Makes a random call. Many calls write the same few values. So a key often gets an old
/// value back, which must not deceive a reader.
fn random_call(client: &Client, number: usize, count: usize) {
    let mut rng = labrt::rng();
    let mut shards = [1, 3, 6, 8];
    rng.shuffle(&mut shards);
    let [a, b, c, _] = shards.map(|shard| key(shard, "text"));
    let [from, to, ..] = shards.map(|shard| key(shard, "number"));
    let text = match rng.chance(1, 2) {
        true => ["x", "y"][rng.below(2) as usize].to_owned(),
        false => format!("{number}.{count} "),
    };
    client.make(match rng.below(15) {
        0..=3 => Call::Get(a),
        4 => Call::Put(a, text),
        5 => Call::Append(a, text),
        6..=8 => Call::MultiGet(vec![a, b, c]),
        9 | 10 => Call::MultiPut(vec![(a, text.clone()), (b, text)]),
        11 => Call::MultiPut(vec![(a, text.clone()), (b, text.clone()), (c, text)]),
        12 => Call::Swap(a, b),
        13 => Call::MultiPut(vec![(from, "7".to_owned())]),
        _ => Call::Transfer(from, to, rng.below(5)),
    });
}

/// Clients make a few calls of all kinds during a short period of random faults. The history of the
/// whole store must be linearizable.
pub fn whole_store_walk(ctx: &Context, solution: Solution) {
    const CLIENTS: usize = 5;
    let h = system(ctx, solution);
    let clients = h.spawn(CLIENTS, |number, client| {
        client.record_as(number);
        for count in 0..25 {
            random_call(client, number, count);
            sleep(ms(labrt::rng().below(60)));
        }
    });
    walk(&h, 1);
    clients.into_iter().for_each(Helper::join);
    let mut reader = h.client();
    reader.record_as(CLIENTS);
    for name in ["text", "number"] {
        reader.make(Call::MultiGet([1, 3, 6, 8].map(|shard| key(shard, name)).into()));
    }
}

/// As [`whole_store_walk`], but without faults. So all clients make calls at the same time. Some
/// messages take longer than others, so the groups of a transaction commit it at different
/// times.
pub fn whole_store(ctx: &Context, solution: Solution) {
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(GROUPS));
    h.network().set_latency(Latency::round_trip(ms(1), ms(20)));
    let clients = h.spawn(4, |number, client| {
        client.record_as(number);
        (0..50).for_each(|count| random_call(client, number, count));
    });
    clients.into_iter().for_each(Helper::join);
}
