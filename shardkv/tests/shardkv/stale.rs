//! Tests that deposed leaders and former shard owners never return stale values.

use labrt::thread::sleep;
use labrt::time::Duration;
use shardkv::Clerk;
use tester::clients::{check_dead_server, check_reads_at_old_leaders};
use tester::faults::{Faults, Kind, Parties, SaveAlarm, twins};
use tester::kv::append;
use tester::sharded::{check_handover_outage, check_retry_at_stale_server};
use tester::{Amount, Net, wait_for};

use crate::harness::{Harness, KEYS, Table, ms, reference, servers, shard_of};

/// How long the test waits for the leader of a group that has just replied.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The leader of a group is cut off from the other servers, but not from the
/// clients. Meanwhile the others hand the shards over, and the next owner executes
/// writes.
#[test]
fn deposed_leader_X() {
    tester::test("Test: a deposed leader talks to clients", |ctx| {
        ctx.checks_rules("shardkv:1 kvraft:7");
        Amount::Servers.need(3);
        let h = Harness::new(ctx, reference(), Net::Reliable, Some(1000));
        h.ctrler().join(&[0]);
        // Each reader first writes a value, because the reply shows it which server is the
        // leader.
        let mut readers = Vec::from_iter((0..KEYS).map(|_| h.ctrler().make_clerk()));
        for (i, reader) in readers.iter_mut().enumerate() {
            reader.record_as(i);
            reader.put(&i.to_string(), "old");
        }
        let leader = wait_for("a leader of group 0", TIMEOUT, || h.group(0).leader());
        h.group(0).disconnect(leader);
        h.ctrler().join(&[1]);
        h.ctrler().leave(&[0]);
        // A call of the next owner may wait at the deposed leader, and so may the handover.
        let writer = h.ctrler().clerks().spawn_clients(1, |_, client| {
            client.record_as(KEYS);
            (0..KEYS).for_each(|key| client.put(&key.to_string(), "new"));
        });
        ctx.wait_during_fault("the next owner executes writes during the cut", &writer);

        let read = |(i, reader): (usize, tester::kv::Client<_>)| {
            ctx.spawn(format!("client {i}"), move || {
                reader.get(&i.to_string());
                reader.append(&i.to_string(), "er");
            })
        };
        let readers: Vec<_> = readers.into_iter().enumerate().map(read).collect();
        sleep(ms(2000));
        h.group(0).connect(leader);
        readers.into_iter().chain(writer).for_each(tester::Helper::join);
        let mut checker = h.ctrler().make_clerk();
        checker.record_as(KEYS);
        (0..KEYS).for_each(|key| drop(checker.get(&key.to_string())));
    });
}

/// The groups lose contact during a handover: at its first save, in the next
/// round at its second save, and so on. In some rounds both groups then have
/// the shard. One client writes at the new owner, and another one asks the old.
#[test]
fn interrupted_handovers_X() {
    tester::test("Test: groups lose contact in each step", |ctx| {
        ctx.checks_rules("shardkv:1,2");
        /// Four commands, which each of a group's three servers saves: the configuration in
        /// both groups, the arrival of the shard, and its deletion.
        const SAVES: usize = 4 * 3;
        let saves = SaveAlarm::new();
        let h = Harness::with(ctx, saves.watch(reference()), Net::Reliable, None, 2);
        h.ctrler().join(&[0, 1]);
        h.ctrler().move_shard(shard_of("2"), 0);
        let open_links =
            |open| (0..2).for_each(|g| (0..servers()).for_each(|i| h.open_links(g, i, open)));
        for round in 1..=SAVES {
            let [mut reader, mut writer] = [(); 2].map(|()| h.ctrler().make_clerk());
            reader.record_as(0);
            writer.record_as(1);
            // From this call on, the reader knows the old owner.
            reader.get("2");
            sleep(ms(200));
            h.ctrler().move_shard(shard_of("2"), round % 2);
            saves.wait_for_save(round as u64, ms(500));
            open_links(false);
            let writer = ctx.spawn("client 1", move || writer.put("2", &round.to_string()));
            sleep(ms(300));
            let reader = ctx.spawn("client 0", move || reader.get("2"));
            sleep(ms(100));
            open_links(true);
            writer.join();
            reader.join();
        }
    });
}

/// A leader's call to the next owner of a shard takes seconds. Meanwhile another leader completes
/// this handover. When the reply comes, the first server leads again, and a second shard is
/// leaving for the same group. The reply does not confirm that shard.
#[test]
fn late_confirmation_X() {
    tester::test("Test: a confirmation comes during the next handover", |ctx| {
        ctx.checks_rules("shardkv:8,18");
        Amount::Servers.need(3);
        const DELAY: Duration = Duration::from_secs(8);
        let faults = Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, None, 2);
        h.ctrler().join(&[0, 1]);
        (0..2).for_each(|shard| h.ctrler().move_shard(shard, 0));
        let table = Table::put(&h.ctrler().make_clerk(), KEYS, 20);
        // A burst comes at each multiple of the delay.
        sleep(DELAY - ms((labrt::time::peek().as_millis() % DELAY.as_millis()) as u64));
        let [givers, receivers] =
            [0, 1].map(|g| Parties::from_iter((0..servers()).map(|i| h.group(g).server_id(i))));
        let leader = wait_for("a leader of group 0", TIMEOUT, || h.group(0).leader());
        let first = Parties::from(h.group(0).server_id(leader));
        let others = givers & !first;

        faults.set([Kind::Bursts.of(receivers).against(first).up_to(DELAY)]);
        h.ctrler().move_shard(0, 1);
        sleep(ms(500));
        faults.set([Kind::Partition.of(first).against(others)]);
        sleep(ms(2000));
        faults.set([]);
        sleep(ms(500));
        // Only the first server can win an election, and no new request reaches the receivers.
        let deaf = [(givers, others), (receivers, givers)];
        faults.set(deaf.map(|(servers, callers)| Kind::Deaf.of(servers).against(callers)));
        h.ctrler().move_shard(1, 1);
        sleep(DELAY - ms(2000));
        faults.calm();
        table.check(&h.ctrler().make_clerk());
    });
}

/// New clients of two leaders make their first calls at the same time. Each append must take
/// effect, although the old leader sees a similar request at its index.
#[test]
fn twins_X() {
    tester::test("Test: new clients of two leaders", |ctx| {
        ctx.checks_rules("shardkv:6 kvraft:4");
        Amount::Servers.need(3);
        let h = Harness::with(ctx, reference(), Net::Reliable, None, 1);
        h.ctrler().join(&[0]);
        let (checker, mut keys) = (h.ctrler().make_clerk(), 0..);
        checker.put("k", "");
        for _ in 0..5 {
            let new_clerk = || {
                let links = h.links();
                (Clerk::new(links.to_all(h.ctrler().cluster().names()), links.make_end()), links)
            };
            let clients = twins(h.group(0), new_clerk, |leader, (clerk, links)| {
                let key = format!("k{}", keys.next().expect("there is no end"));
                let others = h.group(0).names().iter().enumerate().filter(|(i, _)| *i != leader);
                others.for_each(|(_, name)| links.open(name.as_str(), false));
                let own = key.clone();
                (links, key, ctx.spawn("client", move || clerk.append(&own, "x")))
            });
            for (links, key, client) in clients {
                links.open_all(true);
                client.join();
                checker.check(&key, "x");
            }
        }
    });
}

#[test]
fn stale_reads_X() {
    tester::test("Test: reads at leaders that have been replaced", |ctx| {
        ctx.checks_rules("shardkv:22");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, None, 1);
        h.ctrler().join(&[0]);
        check_reads_at_old_leaders(h.group(0), || h.ctrler().make_clerk());
    });
}

#[test]
fn waiting_calls_X() {
    tester::test("Test: another command gets the index of a waiting call", |ctx| {
        ctx.checks_rules("shardkv:8,18 kvraft:4");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, None, 2);
        let client = || h.ctrler().make_clerk();
        h.check_waiting_calls(h.ctrler().changer(), client, |client, key, text| {
            _ = client.append(key, text);
        });
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage during a handover", |ctx| {
        ctx.checks_rules("shardkv:2,8,18 kvraft:8");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Some(1000), 3);
        h.ctrler().join(&[0, 1, 2]);
        let move_shard = |shard, g| h.ctrler().move_shard(shard, g);
        check_handover_outage(h.groups(), move_shard, || h.ctrler().make_clerk(), append);
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("shardkv:6,5,18");
        Faults::new(ctx);
        let h = Harness::with(ctx, reference(), Net::Reliable, Some(1000), 2);
        h.ctrler().join(&[0, 1]);
        let move_shard = |shard, g| h.ctrler().move_shard(shard, g);
        check_retry_at_stale_server(h.groups(), move_shard, || h.ctrler().make_clerk(), append);
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("shardkv:18");
        let h = Harness::with(ctx, reference(), Net::Reliable, None, 1);
        h.ctrler().join(&[0]);
        check_dead_server(h.group(0), || h.ctrler().make_clerk(), &[("an append", append)]);
    });
}
