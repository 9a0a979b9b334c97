//! Randomized fault tests: clients share a few keys while shards move, servers crash and disks are
//! lost. The history of all calls must be linearizable.

use labrt::thread::sleep;
use tester::clients::check_dead_server;
use tester::faults::Crashes;
use tester::kv::{Mix, append};
use tester::sharded::y2015::{Changes, SERVERS, ms};

use crate::harness::{Harness, Loss, Servers, Storage, reference};

/// The number of groups.
const GROUPS: usize = 3;

/// The number of rounds of faults.
const ROUNDS: u64 = 3;

/// Crashes a random server of a group during a disk write, and restarts it with an empty disk.
fn lose_disk(servers: &Servers<'_>) {
    let victim = labrt::rng().below(SERVERS as u64) as usize;
    servers.fail_after(victim, labrt::rng().below(40));
    sleep(ms(labrt::rng().below(300)));
    servers.kill(victim, Loss::Lost);
    sleep(ms(labrt::rng().below(1000)));
    servers.restart(victim);
}

#[test]
fn random_walk_X() {
    tester::test("Test: random moves and crashes", |ctx| {
        ctx.checks_rules("diskv:1,2,5,11,12");
        let h = Harness::new(ctx, reference(), [GROUPS, SERVERS], Storage::Memory);
        h.service.late().set(labrt::rng().below(300));
        let clients = Mix::start(h.service.clerks());
        let (mut changes, walk) = (Changes::new(&h.service), h.service.walk(Crashes::Restart));
        for _ in walk.rounds(ROUNDS) {
            walk.round_with(ms(2500), ms(2000), || changes.make_one());
            // A disk may get lost only while the other servers of its group are healthy, and they
            // may fail again only after its server has recovered.
            sleep(ms(3000));
            lose_disk(&h.group(labrt::rng().below(GROUPS as u64) as usize));
            sleep(ms(2000));
        }
        clients.stop_with_extra_time(walk.allow_catch_up());
    });
}

#[test]
fn outage_X() {
    tester::test("Test: a long outage during a handover", |ctx| {
        ctx.checks_rules("diskv:10,12");
        let h = Harness::new(ctx, reference(), [3, SERVERS], Storage::Memory);
        h.service.check_handover_outage();
    });
}

#[test]
fn stale_server_X() {
    tester::test("Test: a retry reaches a server that has missed two moves", |ctx| {
        ctx.checks_rules("diskv:12 paxos-shardkv:5");
        let h = Harness::new(ctx, reference(), [2, SERVERS], Storage::Memory);
        h.service.check_retry_at_stale_server();
    });
}

#[test]
fn dead_server_X() {
    tester::test("Test: one server stays down", |ctx| {
        ctx.checks_rules("diskv:12 paxos-shardkv:10");
        let h = Harness::one_group(ctx, reference(), SERVERS, Storage::Memory);
        check_dead_server(h.group(0).cluster(), || h.client(), &[("an append", append)]);
    });
}
