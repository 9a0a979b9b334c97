//! The bodies of the tests in `tests/shardtxn/disorder.rs`.

use std::sync::Arc;

use labrpc::Latency;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::clients::parties;
use tester::faults::{Faults, Kind};
use tester::{Amount, Context, Helper, Net, ensure, ensure_eq};

use crate::bank::Bank;
use crate::{Call, Calls, Harness, N_SHARDS, Shape, Solution, gid, key, ms};

/// Many messages between clients and groups are lost, duplicated, delayed or reordered.
pub fn late_messages(ctx: &Context, solution: Solution) {
    let h = Harness::joined(ctx, solution, Net::Unreliable, Shape::groups(3));
    let bank = Bank::open(&h, 6, ms(20));
    for round in 0..Amount::Operations.up_to(10) {
        h.late().set([300, 1000][round % 2]);
        h.network()
            .set_latency(Latency::round_trip(ms(1), ms([1, 60][labrt::rng().below(2) as usize])));
        h.network().set_long_reordering(labrt::rng().chance(1, 4));
        sleep(ms(1000));
    }
    h.late().set(0);
    h.network().set_latency(Latency::default());
    h.network().set_long_reordering(false);
    h.network().set_reliable(true);
    bank.close(&h);
    h.check_no_locks();
}

/// Shards move all the time, so configurations begin in each phase of transactions. The
/// network loses replies, so clients send their requests again, often to the next owner.
pub fn moving_shards(ctx: &Context, solution: Solution) {
    const GROUPS: usize = 3;
    let h = Harness::joined(ctx, solution, Net::Unreliable, Shape::groups(GROUPS));
    let bank = Bank::open(&h, 6, ms(40));
    for _ in 0..Amount::Operations.up_to(60) {
        let mut rng = labrt::rng();
        h.move_shard(rng.below(N_SHARDS as u64) as usize, rng.below(GROUPS as u64) as usize);
        sleep(ms(rng.below(150)));
    }
    h.network().set_reliable(true);
    bank.close(&h);
    h.check_no_locks();
}

/// A group leaves while many clients execute long transactions with both groups. So there
/// is always a locked key in a shard that leaves. The group must hand over its shards
/// nevertheless.
pub fn leave_under_load(ctx: &Context, solution: Solution) {
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(2));
    let reader = Arc::new(h.client());
    for leaving in [0, 1] {
        h.let_groups_catch_up();
        let shards = h.shards_of_all_groups();
        h.network().set_latency(Latency::round_trip(ms(20), ms(30)));
        let end = Instant::now() + Duration::from_secs(5);
        let clients = h.spawn(20, move |number, client| {
            let keys = Vec::from_iter(shards.iter().map(|&shard| key(shard, &number.to_string())));
            while Instant::now() < end {
                client.multi_put(&Vec::from_iter(keys.iter().map(|key| (&**key, "busy"))));
            }
        });
        sleep(ms(500));
        h.check_leave(leaving, ms(3000), &reader);
        clients.into_iter().for_each(Helper::join);
        h.network().set_latency(Latency::default());
        h.start_group(leaving);
        h.join(&[leaving]);
    }
    h.check_no_locks();
}

/// One client writes two keys of different groups in turn. At most one of them is ever "1".
/// The keys often get an old value back while the network loses a part of a read, and
/// delivers its repetition later.
pub fn flipping_values(ctx: &Context, solution: Solution) {
    const PHASE: Duration = Duration::from_secs(10);
    let h = Harness::joined(ctx, solution, Net::Unreliable, Shape::groups(2));
    let keys = Vec::from_iter(h.shards_of_all_groups().into_iter().map(|shard| key(shard, "flip")));
    let end = Instant::now() + 2 * PHASE;
    let clients = h.spawn(9, move |number, client| {
        while Instant::now() < end {
            if number == 0 {
                for key in &keys {
                    client.put(key, "1");
                    sleep(ms(30));
                    client.put(key, "0");
                }
            } else {
                let keys = Vec::from_iter(keys.iter().map(|key| &**key));
                let read = client.multi_get(&keys);
                let ones = read.values().filter(|value| *value == "1").count();
                ensure!(
                    ones <= 1,
                    WrongResult {
                        key: keys[0],
                        found: read,
                        writes: client.describe_writes(&keys)
                    },
                    "multi_get returned {read:?}, but at most one key has the value \"1\" at \
                         any time"
                );
            }
        }
    });
    sleep(PHASE);
    // From now on, only calls between groups get lost. So the writer is much faster than
    // the readers, and can change both keys between the parts of one read.
    h.network().set_reliable(true);
    while Instant::now() < end {
        for (open, time) in [(false, ms(2)), (true, ms(4))] {
            (0..h.count()).for_each(|g| h.open_links(g, open));
            sleep(time);
        }
    }
    clients.into_iter().for_each(Helper::join);
}

/// After a transaction has returned, a client reads its keys one by one. The groups may not
/// have heard of the commit yet, because some messages take longer than others. A second
/// client reads all the time, and must not see an old value after a new one.
pub fn single_reads(ctx: &Context, solution: Solution) {
    const WRITES: u64 = 100;
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(2));
    let keys = Vec::from_iter(h.shards_of_all_groups().into_iter().map(|shard| key(shard, "new")));
    h.network().set_latency(Latency::round_trip(ms(1), ms(20)));
    let client = h.client();
    let watched = keys.clone();
    let watchers = h.spawn(1, move |_, client| {
        let mut newest = 0;
        while newest < WRITES {
            for key in &watched {
                let read = client.make(Call::Get(key.clone()));
                let found = read.get(key).and_then(|value| value.parse().ok()).unwrap_or(0);
                ensure!(
                    found >= newest,
                    WrongResult {
                        key,
                        expected: newest,
                        found,
                        writes: client.describe_writes(&[key]),
                    },
                    "get({key:?}) sees transaction {found}, but an earlier get has seen the \
                         newer transaction {newest}"
                );
                newest = found;
            }
        }
    });
    for i in 1..=WRITES {
        let value = i.to_string();
        client.multi_put(&Vec::from_iter(keys.iter().map(|key| (&**key, &*value))));
        for key in &keys {
            let read = client.make(Call::Get(key.clone()));
            ensure_eq!(
                read[key],
                value,
                WrongResult { key, writes: client.describe_writes(&[key]) },
                "get({key:?}) after multi_put has returned"
            );
        }
    }
    watchers.into_iter().for_each(Helper::join);
}

/// Two transactions begin in different groups, and each locks a key that the other needs. So one
/// of them must abort.
pub fn crossed_locks(ctx: &Context, solution: Solution) {
    const DELAY_MS: u64 = 300;
    let faults = Faults::new(ctx);
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(2));
    (0..5).for_each(|shard| h.move_shard(shard, shard % 2));
    h.let_groups_catch_up();
    // The coordinators differ, whether they own the lowest shard or the highest one.
    let [k0, k1, k2, k3, k4] = [0, 1, 2, 3, 4].map(|shard| key(shard, "k"));
    let own = key(1, "own");
    let writers = [([&k0, &k1, &k2, &k4], "outer"), ([&own, &k1, &k2, &k3], "inner")];
    let writers = writers.map(|(keys, value)| {
        let client = h.client();
        client.multi_get(&[&k0, &k1]);
        (client, Call::MultiPut(keys.map(|key| (key.clone(), value.to_owned())).into()))
    });

    // The groups' first requests to each other arrive together, at the next multiple of the
    // delay. By then, each coordinator has locked its own keys.
    sleep(ms(4 * DELAY_MS - labrt::time::peek().as_millis() as u64 % DELAY_MS));
    for g in [0, 1] {
        let burst = Kind::Bursts.of(parties(h.group(g))).against(parties(h.group(1 - g)));
        faults.inject(burst.up_to(ms(DELAY_MS)), ms(DELAY_MS));
    }
    ctx.report()
        .hint_if_stuck("each transaction may hold a lock that the other needs; one must abort");
    let writers = writers.map(|(client, call)| ctx.spawn("writer", move || client.make(call)));
    writers.into_iter().for_each(|writer| drop(writer.join()));

    let client = h.client();
    let [outer, inner] = [Some("outer"), Some("inner")];
    client.check(&[(&k0, outer), (&k4, outer), (&own, inner), (&k3, inner)]);
    let read = client.multi_get(&[&k1]);
    let last = if read.get(&k1).map(String::as_str) == outer { outer } else { inner };
    client.check(&[(&k1, last), (&k2, last)]);
}

/// A group cannot reach the others for some time. Meanwhile clients can use the other
/// groups, except for the keys of the transactions that need the lost group.
pub fn cut_off_group(ctx: &Context, solution: Solution) {
    let h = Harness::joined(ctx, solution, Net::Reliable, Shape::groups(3));
    let bank = Bank::open(&h, 6, ms(20));
    for round in 0..6 {
        sleep(ms(labrt::rng().between(100, 300)));
        let lost = round % 3;
        h.open_links(lost, false);
        let config = h.config();
        let others = |shard: &usize| config.shards[*shard] != gid(lost);
        let free: Vec<String> = (0..N_SHARDS)
            .filter(others)
            .map(|shard| key(shard, &format!("new in round {round}")))
            .collect();
        let begin = Instant::now();
        let client = h.client();
        for _ in 0..Amount::Operations.up_to(5) {
            client.multi_put(&Vec::from_iter(free.iter().map(|key| (&**key, "free"))));
        }
        ensure!(
            begin.elapsed() < ms(2000),
            NoProgress { waiting: "the other groups" },
            "while a group is cut off, calls to the others took {:.1?}, expected less than 2s",
            begin.elapsed()
        );
        sleep(ms(labrt::rng().below(2000)));
        h.open_links(lost, true);
    }
    bank.close(&h);
    h.check_no_locks();
}
