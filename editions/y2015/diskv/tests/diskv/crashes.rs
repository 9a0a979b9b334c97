//! Tests that crash a server during a disk write or after a reply, while clients append to a key.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::faults::{Crashes, Kind, Parties, Walk};
use tester::kv::check_concurrent_appends;
use tester::scenario::test_cases;
use tester::sharded::y2015::{Command, SERVERS, ms};
use tester::{Context, Helper};

use crate::harness::{Harness, Loss, MakeServer, Servers, Storage, reference};
use crate::lost_disks::{Appenders, element};
use crate::values::Background;

/// The number of clients.
const CLIENTS: usize = 4;

/// How often each client appends: 200 operations in total.
const APPENDS: usize = 50;

/// A server makes fewer changes to its disk than this during the operations.
const CHANGES: u64 = 700;

/// A server makes fewer changes to its disk than this for one append.
const APPEND_CHANGES: usize = 16;

/// A server makes about this many changes to its disk until it has recovered from a crash. The
/// first ones may replace its files.
const RECOVERY: [u64; 2] = [2, 30];

/// How often two proposers start at the same time.
const ROUNDS_TOGETHER: u64 = 60;

/// Restarts a crashed server, and sometimes crashes it again during recovery.
fn recover(servers: &Servers<'_>, victim: usize) {
    let loss = if labrt::rng().chance(1, 2) { Loss::Kept } else { Loss::Lost };
    servers.kill(victim, loss);
    sleep(ms(labrt::rng().below(500)));
    if labrt::rng().chance(1, 2) {
        let changes = RECOVERY[labrt::rng().below(2) as usize];
        servers.restart_until(victim, labrt::rng().below(changes));
        sleep(ms(labrt::rng().below(500)));
        servers.kill(victim, Loss::Kept);
    }
    servers.restart(victim);
}

/// Server 1 crashes at each change of one append in turn, and then answers instead of server 0.
/// Nothing happens while it is down, so it has no reason to replace its files with good copies.
fn quiet_crashes(h: &Harness, servers: &Servers<'_>) {
    let client = h.client();
    for changes in 0..APPEND_CHANGES {
        servers.fail_after(1, changes as u64);
        client.append("quiet", &element(0, changes));
        sleep(ms(500));
        servers.kill_all(&[0, 1], Loss::Kept);
        servers.restart(1);
        check_concurrent_appends(&client.get("quiet"), &[changes + 1]);
        servers.restart(0);
        sleep(ms(500));
    }
}

#[test]
fn crash_point_X() {
    tester::test("Test: a crash at any change of a disk", |ctx| {
        ctx.checks_rules("diskv:1,2,3,5,9,11");
        ctx.forbid_leaks();
        crash_point(ctx, reference(), Storage::Memory);
    });
}

/// No append may be lost, and the disks of any two servers must have them all. One disk alone
/// may lack some, so the group must then stop.
fn crash_point(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    quiet_crashes(&h, &servers);
    let victim = labrt::rng().below(SERVERS as u64) as usize;
    servers.fail_after(victim, labrt::rng().below(CHANGES));
    let clients = h.service.clerks().spawn_clients(CLIENTS, |number, client| {
        (0..APPENDS).for_each(|count| _ = client.append("k", &element(number, count)));
    });
    while !servers.has_failed(victim) && !clients.iter().all(|client| client.is_finished()) {
        sleep(ms(1));
    }
    recover(&servers, victim);
    clients.into_iter().for_each(|client| client.join());

    // Let the server copy what it has lost.
    sleep(ms(2000));
    servers.kill_all(&[0, 1, 2], Loss::Kept);
    servers.restart_all(&[0, 1, 2]);
    let client = h.client();
    for i in 0..SERVERS {
        servers.kill(i, Loss::Kept);
        check_concurrent_appends(&client.get("k"), &[APPENDS; CLIENTS]);
        servers.restart(i);
    }

    servers.kill_all(&[0, 1], Loss::Lost);
    servers.restart_all(&[0, 1]);
    Background::get(&h, "k").check_waits("a majority has lost its disks (rule 5)");
}

/// Two proposers cannot reach each other, so the third server decides between them. It often
/// crashes right after a reply, and its requests overtake each other. If it forgets a promise, it
/// accepts the proposals of both.
#[test]
fn promises_X() {
    tester::test("Test: a voter restarts between two proposers", |ctx| {
        ctx.checks_rules("diskv:1,12");
        let h = Harness::one_group(ctx, reference(), SERVERS, Storage::Memory);
        let (client, cluster) = (h.client(), h.group(0));
        let [left, right, voter] = [0, 1, 2].map(|i| cluster.cluster().server_id(i));
        client.put("k", "");
        let walk = h.service.walk(Crashes::Restart);
        ctx.explain(format!(
            "S{left} and S{right} could not reach each other, and S{voter} restarted between their \
             requests"
        ));
        propose_together(ctx, &h, &walk, [left, right, voter]);
        let from_clients =
            |servers: Parties| Kind::LostRequests.of(servers).against(Parties::CLIENTS);
        walk.faults().set([
            Kind::Bridge.of(left).against(right),
            Kind::CrashAfterReply.of(voter).per_mille(500),
            Kind::SlowRequests.of(voter).up_to(ms(100)),
            // The clerks may all prefer the same server. These losses spread them over the
            // proposers.
            from_clients(voter.into()).up_to(ms(10)),
            from_clients(Parties::from_iter([left, right])).per_mille(500).up_to(ms(10)),
        ]);
        let appenders = Appenders::start(&h, "k");
        walk.run(ms(20_000));
        walk.heal();
        let counts = appenders.stop();
        check_concurrent_appends(&client.get("k"), &counts);
    });
}

/// Both proposers start an append at once. Their requests reach the voter in bursts, so they are
/// in the same phase, and the voter restarts between any two bursts.
fn propose_together(ctx: &Context, h: &Harness, walk: &Walk<'_>, servers: [usize; 3]) {
    const BURST_INTERVAL_MS: u64 = 60;
    let [left, right, voter] = servers.map(Parties::from);
    let lose = |to: Parties, from: Parties| Kind::LostRequests.of(to).against(from).up_to(ms(1));
    let clients = [0, 1, 2].map(|_| Arc::new(h.client()));
    for round in walk.rounds(ROUNDS_TOGETHER) {
        let append = |number: usize| {
            let client = Arc::clone(&clients[number]);
            let write = move || _ = client.append(&format!("k{round}"), &element(number, 0));
            ctx.spawn(format!("writer {number}"), write)
        };
        // The voter misses an instance and calls nobody, so it cannot compete in the next one.
        let silence = lose(left | right, voter);
        walk.faults().set([silence, lose(voter, Parties::ALL)]);
        let mut writers = vec![append(0)];
        walk.run(ms(200));
        for (number, other) in [(1, right), (2, left)] {
            walk.faults().set([
                silence,
                lose(left, right),
                lose(right, left),
                lose(other | voter, Parties::CLIENTS),
                Kind::Bursts.of(voter).up_to(ms(BURST_INTERVAL_MS)),
            ]);
            writers.push(append(number));
            walk.run(ms(10));
        }
        // Bursts arrive at the multiples of their interval. The voter crashes 10 ms after each.
        for _ in 0..4 {
            let since_burst = labrt::time::peek().as_millis() as u64 % BURST_INTERVAL_MS;
            walk.run(ms(BURST_INTERVAL_MS - since_burst + 10));
            walk.faults().inject(Kind::Crash.of(voter), Duration::ZERO);
        }
        walk.heal();
        writers.into_iter().for_each(Helper::join);
        check_concurrent_appends(&clients[0].get(&format!("k{round}")), &[1; 3]);
    }
}

/// Two servers decide an append. One of them is then alone, and crashes at each further change of
/// its disk in turn. Afterwards it reaches only the server that has missed the append.
#[test]
fn lonely_crashes_X() {
    tester::test("Test: the only server that knows an append crashes", |ctx| {
        ctx.checks_rules("diskv:1,2,3");
        let h = Harness::one_group(ctx, reference(), SERVERS, Storage::Memory);
        let servers = h.group(0);
        let client = h.client();
        let walk = h.service.walk(Crashes::Restart);
        let cut_off = |some: &[usize]| {
            let ids = Parties::from_iter(some.iter().map(|&i| servers.cluster().server_id(i)));
            walk.faults().set([Kind::Partition.of(ids).against(Parties::ALL)]);
        };
        for changes in 0..APPEND_CHANGES / 2 {
            cut_off(&[2]);
            client.append("k", &element(0, changes));
            cut_off(&[0, 2]);
            servers.fail_after(1, changes as u64);
            walk.run(ms(500));
            cut_off(&[0]);
            let reader = h.client();
            let read = ctx.spawn("reader", move || {
                check_concurrent_appends(&reader.get("k"), &[changes + 1]);
            });
            walk.run(ms(500));
            walk.heal();
            read.join();
            sleep(ms(500));
        }
    });
}

#[test]
fn isolated_restarts_X() {
    let title = "Test: servers restart after a reply or a save, and work alone";
    test_cases(title, Command::ALL.to_vec(), |ctx, command| {
        ctx.checks_rules("diskv:1,2,3,12,13");
        let h = Harness::new(ctx, reference(), command.size(), Storage::Memory);
        h.service.check_isolated_witness(command, Crashes::Restart);
    });
}
