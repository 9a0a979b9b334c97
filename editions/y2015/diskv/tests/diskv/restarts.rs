//! Tests of persistence and disk usage, in which servers restart with their disks intact.

use labrt::thread::sleep;
use tester::sharded::gid;
use tester::sharded::y2015::{SERVERS, ms};
use tester::{Context, ensure, randstring};

use crate::harness::{Harness, Loss, MakeServer, Storage, reference};
use crate::values::{Background, Pair};

/// The limit for the files of a cluster with little data, in bytes.
const SMALL: usize = 20_000;

/// The servers of the group.
const ALL: [usize; SERVERS] = [0, 1, 2];

/// All servers restart, and the data is still there.
pub(crate) fn basic_persistence(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    let (client, key) = (h.client(), randstring(10));
    client.append(&key, "x");
    client.append(&key, "y");
    client.check(&key, "xy");

    servers.kill_all(&ALL, Loss::Kept);
    let get = Background::get(&h, &key);
    get.check_waits("all servers are dead");
    servers.restart_all(&ALL);
    sleep(ms(2000));
    client.append(&key, "z");
    client.check(&key, "xyz");
    get.join();
}

/// One server after the other restarts.
pub(crate) fn one_restart(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    let mut pair = Pair::new(h.client());
    pair.change();
    for i in 0..SERVERS {
        pair.check();
        servers.kill(i, Loss::Kept);
        sleep(ms(1000));
        pair.change();
        servers.restart(i);
        sleep(ms(2000));
    }
    pair.check();
}

#[track_caller]
fn check_space(h: &Harness, limit: usize) {
    let space = h.space();
    ensure!(
        space <= limit,
        TooCostly { expected: limit, found: space },
        "the servers use {space} bytes on their disks, the limit is {limit} (rule 6)"
    );
}

/// Clients change few keys many times. Each round appends `growth` characters to a key. The
/// servers may not use much more space than the data needs.
fn disk_use(ctx: &Context, make: MakeServer, storage: Storage, growth: usize) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    let client = h.client();
    let [k1, k2, k3, k4] = [(); 4].map(|()| randstring(10));
    let [v1, mut v2, mut v3, v4] = [(); 4].map(|()| randstring(10));
    client.append(&k1, &v1);
    client.put(&k2, &v2);
    client.put(&k3, &v3);
    client.append(&k4, &v4);
    let rounds = 100 + labrt::rng().below(20) as usize;
    for _ in 0..rounds {
        v2 = randstring(1000);
        client.put(&k2, &v2);
        let more = randstring(growth);
        client.append(&k3, &more);
        v3.push_str(&more);
        client.check(&k4, &v4);
    }
    sleep(ms(100));
    v2 = randstring(1000);
    client.put(&k2, &v2);
    sleep(ms(100));
    client.append(&k3, "x");
    v3.push('x');
    sleep(ms(100));
    client.check(&k4, &v4);

    // Give the servers time to replace their journals.
    sleep(ms(2100));
    let grown = if growth > 1 { SERVERS * rounds * growth } else { 0 };
    check_space(&h, grown + SMALL);
    servers.kill_all(&ALL, Loss::Kept);
    check_space(&h, grown + SMALL);
    servers.restart_all(&ALL);
    sleep(ms(1000));
    client.check(&k3, &v3);
    sleep(ms(100));
    client.check(&k2, &v2);
    sleep(ms(1100));
    client.check(&k1, &v1);
    check_space(&h, grown + SMALL);
}

/// The data stays small.
pub(crate) fn small_disk_use(ctx: &Context, make: MakeServer, storage: Storage) {
    disk_use(ctx, make, storage, 1);
}

/// One value grows by 1,000 characters in each round.
pub(crate) fn append_use(ctx: &Context, make: MakeServer, storage: Storage) {
    disk_use(ctx, make, storage, 1000);
}

/// A group restarts during a handover that cannot complete, because the other group is down: first
/// the old owner, then the new one. Its disks must still have the shard, or say that it is missing.
#[test]
fn restart_during_handover_X() {
    tester::test("Test: a group restarts while its handover is pending", |ctx| {
        ctx.checks_rules("diskv:2,12 paxos-shardkv:3");
        let h = Harness::new(ctx, reference(), [2, SERVERS], Storage::Memory);
        let client = h.client();
        (0..2).for_each(|g| h.service.join(g));
        // The keys "2", "3" and "4" are in the shards 0, 1 and 2.
        for (shard, key, g) in [(0, "2", 0), (1, "3", 0), (2, "4", 1)] {
            h.service.admin().move_shard(shard, gid(g));
            client.put(key, "x");
        }
        for new_owner in [1, 0] {
            sleep(ms(3000));
            h.group(1).kill_all(&ALL, Loss::Kept);
            h.service.admin().move_shard(0, gid(new_owner));
            sleep(ms(2000));
            // More writes let the group forget the instance with the configuration. They need a
            // thread, because a group may serve nothing during a handover.
            let writer = h.client();
            let writes = ctx.spawn("writer", move || (0..10).for_each(|_| writer.put("3", "y")));
            sleep(ms(3000));
            h.group(0).kill_all(&ALL, Loss::Kept);
            (0..2).for_each(|g| h.group(g).restart_all(&ALL));
            ctx.set_limit(ctx.elapsed() + ms(120_000));
            writes.join();
            // A new clerk asks the new owner.
            h.client().check("2", "x");
        }
    });
}
