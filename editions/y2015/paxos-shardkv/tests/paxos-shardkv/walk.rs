//! Tests of shard moves under randomized and targeted faults. The history of all calls must be
//! linearizable.

use labrt::thread::sleep;
use labrt::time::Duration;
use paxos_shardmaster::N_SHARDS;
use tester::Helper;
use tester::clients::{Bulk, check_change_under_load, check_dead_server};
use tester::faults::{Crashes, Faults, Kind, Parties};
use tester::kv::{Mix, append, check_concurrent_appends};
use tester::sharded::gid;
use tester::sharded::y2015::{Changes, SERVERS, ms};

use crate::harness::{reference, service};

/// The number of groups. Each joins once, and some leave.
const GROUPS: usize = 5;

#[test]
fn random_walk_X() {
    tester::test("Test: random moves and faults", |ctx| {
        ctx.checks_rules("paxos-shardkv:3,4,5,10,8");
        ctx.forbid_leaks();
        Faults::new(ctx);
        let service = service(ctx, reference(), [GROUPS, SERVERS]);
        service.late().set(labrt::rng().below(300));
        let clients = Mix::start(service.clerks());
        let (mut changes, walk) = (Changes::new(&service), service.walk(Crashes::Minority));
        for _ in walk.rounds(3) {
            walk.round_with(ms(3500), ms(1000), || changes.make_one());
        }
        clients.stop_with_extra_time(walk.allow_catch_up());
        let client = service.client();
        // Only `kill` can end the waits of these servers.
        for group in service.groups() {
            (0..group.n()).for_each(|i| group.disconnect(i));
        }
        ctx.spawn("waiting client", move || drop(client.get("k")));
        sleep(ms(1000));
    });
}

/// A shard with thousands of keys and more than a megabyte moves.
#[test]
fn sizes_X() {
    tester::test("Test: a large shard moves", |ctx| {
        ctx.checks_rules("paxos-shardkv:9,3,10");
        let service = service(ctx, reference(), [2, SERVERS]);
        service.join(0);
        let bulk = Bulk::write(service.clerks(), |_| true);
        service.join(1);
        service.leave(0);
        sleep(ms(1000));
        bulk.check(service.clerks());
    });
}

/// A shard moves back and forth while replies between the groups are delayed, so messages of one
/// handover arrive during a later one. Each client writes to the first owner and to a later one,
/// and all its requests are duplicated.
#[test]
fn back_and_forth_X() {
    tester::test("Test: a shard goes back and forth", |ctx| {
        ctx.checks_rules("paxos-shardkv:3,5,7,9");
        const MOVES: usize = 12;
        const STAY: Duration = ms(1000);
        let faults = Faults::new(ctx);
        let service = service(ctx, reference(), [2, SERVERS]);
        (0..2).for_each(|g| service.join(g));
        let shard = usize::from(b'k') % N_SHARDS;
        let ids =
            |g: usize| Parties::from_iter((0..SERVERS).map(|i| service.groups()[g].server_id(i)));
        faults.set([
            Kind::SlowReplies.of(ids(0)).against(ids(1)).up_to(4 * STAY),
            Kind::Repeated.of(ids(0) | ids(1)).against(Parties::CLIENTS).up_to(6 * STAY),
        ]);
        let clients = service.clerks().spawn_clients(MOVES, |number, client| {
            client.append("k", &format!("x {number} 0 y"));
            sleep(number as u32 * STAY);
            client.append("k", &format!("x {number} 1 y"));
            // Copies of the requests need the connections of this client.
            sleep(6 * STAY);
        });
        for step in 0..MOVES {
            service.admin().move_shard(shard, gid(step % 2));
            sleep(STAY);
        }
        faults.calm();
        clients.into_iter().for_each(Helper::join);
        check_concurrent_appends(&service.client().get("k"), &[2; MOVES]);
    });
}

#[test]
fn steady_load_X() {
    tester::test("Test: shards move under steady load", |ctx| {
        ctx.checks_rules("paxos-shardkv:12");
        let service = service(ctx, reference(), [2, SERVERS]);
        service.join(0);
        check_change_under_load(ctx, || service.client(), || service.join(1));
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage during a handover", |ctx| {
        ctx.checks_rules("paxos-shardkv:3,9,10");
        Faults::new(ctx);
        let service = service(ctx, reference(), [3, SERVERS]);
        service.check_handover_outage();
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("paxos-shardkv:5,4,10");
        Faults::new(ctx);
        let service = service(ctx, reference(), [2, SERVERS]);
        service.check_retry_at_stale_server();
    });
}

/// A request waits at a server that is cut off from its peers, while the shard leaves the group.
#[test]
fn stale_owner_X() {
    tester::test("Test: a shard leaves while a request waits", |ctx| {
        ctx.checks_rules("paxos-shardkv:4,3,10");
        let faults = Faults::new(ctx);
        let service = service(ctx, reference(), [2, SERVERS]);
        service.join(0);
        let owner = &service.groups()[0];
        let stale = Parties::from(owner.server_id(0));
        let peers = Parties::from_iter((1..owner.n()).map(|i| owner.server_id(i)));
        let client = service.client();
        client.put("k", "old");
        faults.set([
            Kind::Partition.of(stale).against(!Parties::CLIENTS),
            Kind::Partition.of(peers).against(Parties::CLIENTS),
        ]);
        let writer = ctx.spawn("writer", move || client.put("k", "new"));
        sleep(ms(1000));
        service.join(1);
        service.leave(0);
        sleep(ms(3000));
        ctx.cover("a put is pending after its group has left", !writer.is_finished());
        faults.calm();
        writer.join();
        service.client().check("k", "new");
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("paxos-shardkv:10");
        let service = service(ctx, reference(), [1, SERVERS]);
        service.join(0);
        check_dead_server(&service.groups()[0], || service.client(), &[("an append", append)]);
    });
}
