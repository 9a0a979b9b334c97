//! Tests results, isolation and the limits of two-phase commit (dslabs lab 4, part 3, tests 1-4).

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::{Context, Net, ensure, ensure_eq};

use crate::harness::{Calls, Harness, MakeServer, Shape, key, reference};

#[test]
fn single_basic_T() {
    tester::test("Test (T): one group, simple transactions", |ctx| {
        simple_calls(ctx, reference(), 1);
    });
}

#[test]
fn multi_basic_T() {
    tester::test("Test (T): two groups, simple transactions", |ctx| {
        simple_calls(ctx, reference(), 2);
    });
}

/// A client makes each kind of call once or twice.
fn simple_calls(ctx: &Context, make: MakeServer, groups: usize) {
    let h = Harness::joined(ctx, make, Net::Reliable, Shape::groups(groups));
    let client = h.client();
    // Two shards, of two groups if there are two.
    let (one, two) = match *h.shards_of_all_groups() {
        [one] => (one, one + 1),
        [one, two, ..] => (one, two),
        [] => unreachable!("there are ten shards"),
    };
    let names = ["1-1", "1-2", "2-1", "2-2", "3-1"];
    let keys: Vec<String> =
        names.iter().zip([one, two, one, two, one]).map(|(name, shard)| key(shard, name)).collect();
    let [key1_1, key1_2, key2_1, key2_2, key3_1] = &*keys else { unreachable!("five names") };

    client.multi_put(&[(key1_1, "foo1"), (key1_2, "foo2")]);
    client.check(&[(key1_1, Some("foo1")), (key1_2, Some("foo2"))]);
    client.append(key1_1, "bar1");
    client.append(key1_2, "bar2");
    client.check(&[(key1_1, Some("foo1bar1")), (key1_2, Some("foo2bar2"))]);
    client.swap(key1_1, key1_2);
    client.check(&[(key1_1, Some("foo2bar2")), (key1_2, Some("foo1bar1"))]);
    client.put(key2_1, "baz1");
    client.put(key2_2, "baz2");
    client.check(&[(key2_1, Some("baz1")), (key2_2, Some("baz2"))]);
    client.check(&[(key1_1, Some("foo2bar2")), (key2_1, Some("baz1")), (key3_1, None)]);
}

/// If two groups cannot reach each other, both still execute the transactions that
/// need only one of them. A transaction that needs both must not return.
#[test]
fn no_progress_T() {
    tester::test("Test (T): no progress when groups cannot communicate", |ctx| {
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(2));
        let client = h.client();
        let [one, two] = h.shards_of_two_groups();
        let pair = |shard| [key(shard, "1"), key(shard, "2")];
        client.multi_put(&[(&key(one, "1"), "before"), (&key(two, "1"), "before")]);
        sleep(Duration::from_secs(1));

        (0..2).for_each(|g| h.open_links(g, false));
        client.disconnect(0..h.ctrler().n());
        for [a, b] in [one, two].map(pair) {
            client.multi_put(&[(&a, "during"), (&b, "during")]);
        }
        let across = ctx.spawn("client of both groups", move || {
            client.multi_put(&[(&key(one, "1"), "across"), (&key(two, "1"), "across")]);
        });
        sleep(Duration::from_secs(5));
        ensure!(
            !across.is_finished(),
            Violation,
            "a transaction returned, although its groups are partitioned"
        );
    });
}

/// One client writes the same value to two keys of different groups. No other client
/// sees the new value of only one key. In the end, both groups restart.
#[test]
fn put_get_isolation_T() {
    tester::test("Test (T): isolation between writes and reads", |ctx| {
        const TIMES: usize = 100;
        let h = Harness::joined(ctx, reference(), Net::Reliable, Shape::groups(2));
        let [one, two] = h.shards_of_two_groups();
        let pair = move |i: usize| [one, two].map(|shard| key(shard, &i.to_string()));
        let early = pair(TIMES);
        let owner = h.client();
        owner.multi_put(&[(&early[0], "kept"), (&early[1], "kept")]);
        let clients = h.spawn(2, move |number, client| {
            for i in 0..TIMES {
                let [a, b] = pair(i);
                if number == 0 {
                    let value = tester::randstring(8);
                    client.multi_put(&[(&a, &value), (&b, &value)]);
                } else {
                    let read = client.multi_get(&[&a, &b]);
                    ensure_eq!(
                        read.get(&a),
                        read.get(&b),
                        WrongResult { key: a, writes: client.describe_writes(&[&a, &b]) },
                        "multi_get returns different values, although each multi_put gives {a:?} \
                         and {b:?} the same one; the value of {a:?}"
                    );
                }
            }
        });
        clients.into_iter().for_each(tester::Helper::join);

        // By now, only the snapshots have the first write.
        (0..2).for_each(|g| h.shutdown_group(g));
        (0..2).for_each(|g| h.start_group(g));
        for key in &early {
            let read = owner.multi_get(&[key]);
            ensure_eq!(
                read.get(key).map(String::as_str),
                Some("kept"),
                WrongResult { key, writes: owner.describe_writes(&[key]) },
                "rule 2: the value of {key:?} after a restart from a snapshot"
            );
        }
    });
}
