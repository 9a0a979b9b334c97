//! Tests of recovery after servers lose their disks.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use tester::kv::{Client, check_concurrent_appends};
use tester::sharded::y2015::{SERVERS, ms};
use tester::{Context, Helper, ensure, ensure_eq, randstring};

use crate::harness::{Harness, KvClerk, Loss, MakeServer, Servers, Storage, reference};
use crate::values::{Background, Pair};

/// The number of servers in the tests with a larger group.
const MANY: usize = 5;

/// One server after the other loses its disk.
fn lose_in_turn(servers: &Servers<'_>, pair: &mut Pair, victims: std::ops::Range<usize>) {
    for i in victims {
        pair.check();
        servers.kill(i, Loss::Lost);
        sleep(ms(1000));
        pair.change();
        servers.restart(i);
        pair.append();
        sleep(ms(10));
        pair.append();
        sleep(ms(2000));
    }
    pair.check();
}

/// One server after the other loses its disk, and copies the data from the others.
pub(crate) fn one_lost_disk(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    let mut pair = Pair::new(h.client());
    pair.warm_up();
    lose_in_turn(&servers, &mut pair, 0..SERVERS);
}

/// Like `one_lost_disk`, but in a larger group with one server down throughout.
pub(crate) fn one_lost_one_down(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, MANY, storage);
    let servers = h.group(0);
    let mut pair = Pair::new(h.client());
    pair.warm_up();
    servers.kill(0, Loss::Kept);
    lose_in_turn(&servers, &mut pair, 1..MANY);
    servers.restart(0);
    let client = h.client();
    client.put("a", "b");
    sleep(ms(1000));
    client.put("a", "c");
    client.check("a", "c");
    pair.check();
}

/// Clients that append to one key until `stop` is called.
pub(crate) struct Appenders {
    stop: Arc<AtomicBool>,
    clients: Vec<Helper<usize>>,
}

impl Appenders {
    pub(crate) fn start(h: &Harness, key: &str) -> Self {
        let (stop, key) = (Arc::new(AtomicBool::new(false)), key.to_owned());
        let stopped = Arc::clone(&stop);
        let clients = h.service.clerks().spawn_clients(5, move |number, client| {
            let is_running = |count| count < 5 || !stopped.load(Ordering::Relaxed);
            let mut count = 0;
            while is_running(count) {
                client.append(&key, &element(number, count));
                count += 1;
                sleep(ms(200));
            }
            count
        });
        Appenders { stop, clients }
    }

    /// Stops the clients, and returns how often each one has appended.
    pub(crate) fn stop(self) -> Vec<usize> {
        self.stop.store(true, Ordering::Relaxed);
        self.clients.into_iter().map(Helper::join).collect()
    }
}

/// Returns the text of a client's append number `count`.
pub(crate) fn element(client: usize, count: usize) -> String {
    format!("x {client} {count} y")
}

/// Servers crash, first with and then without their disks, while clients append to one key.
pub(crate) fn concurrent_crash(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    let (client, key) = (h.client(), randstring(10));
    client.put(&key, "");
    let appenders = Appenders::start(&h, &key);
    for loss in [Loss::Kept, Loss::Lost] {
        for i in 0..SERVERS {
            servers.kill(i, loss);
            sleep(ms(1000));
            client.get(&key);
            servers.restart(i);
            sleep(ms(3000));
            client.get(&key);
        }
    }
    sleep(ms(2000));
    let counts = appenders.stop();
    let value = client.get(&key);
    check_concurrent_appends(&value, &counts);
    for i in 0..SERVERS {
        servers.kill(i, Loss::Kept);
        client.check(&key, &value);
        servers.restart(i);
        client.check(&key, &value);
        sleep(ms(3000));
        client.check(&key, &value);
    }
}

/// As in the course, an append may take any time.
pub(crate) fn simultaneous(ctx: &Context, make: MakeServer, storage: Storage) {
    crash_during_appends(ctx, make, storage, Background::join);
}

/// Each append must return before the next round is due.
pub(crate) fn simultaneous_in_time(ctx: &Context, make: MakeServer, storage: Storage) {
    crash_during_appends(ctx, make, storage, |append| {
        ensure!(
            append.is_done(),
            NoProgress { waiting: "the reply to an append" },
            "an append still waits 2.2 s after the restart of the crashed server (rule 8)"
        );
    });
}

/// One server after the other crashes during an append, with or without its disk. The network
/// is unreliable. `finish` gets the append at the end of its round.
fn crash_during_appends(ctx: &Context, make: MakeServer, storage: Storage, finish: fn(Background)) {
    // The pauses alone take 165 seconds. The course has only Go's limit of ten minutes.
    ctx.set_limit(ms(600_000));
    let h = Harness::one_group(ctx, make, SERVERS, storage);
    let servers = h.group(0);
    servers.cluster().set_servers_reliable(false);
    let (client, key) = (h.client(), randstring(10));
    client.put(&key, "");
    for round in 0..50 {
        let append = Background::append(&h, &key, &element(0, round));
        sleep(ms(labrt::rng().below(200)));
        let loss = if labrt::rng().chance(1, 2) { Loss::Kept } else { Loss::Lost };
        servers.kill(round % SERVERS, loss);
        sleep(ms(1000));
        // The value need not have an append that is still in progress.
        let count = round + usize::from(append.is_done());
        check_concurrent_appends(&client.get(&key), &[count]);
        servers.restart(round % SERVERS);
        sleep(ms(2200));
        finish(append);
    }
}

/// Appends to a key, and returns the value.
fn append_some(client: &Client<KvClerk>, key: &str, count: u64) -> String {
    let more: Vec<String> = (0..count).map(|_| randstring(10)).collect();
    more.iter().for_each(|more| _ = client.append(key, more));
    more.concat()
}

/// Three of five servers run, but two of them have lost their disks, and the third misses the
/// last appends. They must not continue before the other two are back.
pub(crate) fn rejoin_mix_1(ctx: &Context, make: MakeServer, storage: Storage) {
    rejoin_after(ctx, make, storage, || sleep(ms(300)));
}

#[test]
fn lost_disks_wait_X() {
    tester::test("Test: servers without their disks wait through a long outage", |ctx| {
        ctx.checks_rules("diskv:4,10");
        rejoin_after(ctx, reference(), Storage::Memory, || tester::unstable::wait_out_outage(ctx));
    });
}

fn rejoin_after(ctx: &Context, make: MakeServer, storage: Storage, wait: impl FnOnce()) {
    let h = Harness::one_group(ctx, make, MANY, storage);
    let servers = h.group(0);
    let (client, key) = (h.client(), randstring(10));
    let mut value = append_some(&client, &key, 7 + labrt::rng().below(7));
    sleep(ms(300));
    client.check(&key, &value);
    servers.kill(0, Loss::Kept);
    value.push_str(&append_some(&client, &key, 2));
    sleep(ms(300));
    client.check(&key, &value);
    sleep(ms(300));

    servers.kill_all(&[1, 2], Loss::Lost);
    servers.kill_all(&[3, 4], Loss::Kept);
    servers.restart_all(&[0, 1, 2]);
    wait();
    let get = Background::get(&h, &key);
    get.check_waits("no majority has its disks (rules 4 and 5)");
    servers.restart_all(&[3, 4]);
    value.push_str(&append_some(&client, &key, 1));
    client.check(&key, &value);
    get.join();
}

/// One of five servers loses its disk. Two of the others have missed many appends.
pub(crate) fn rejoin_mix_3(ctx: &Context, make: MakeServer, storage: Storage) {
    let h = Harness::one_group(ctx, make, MANY, storage);
    let servers = h.group(0);
    let (client, key) = (h.client(), randstring(10));
    let mut value = append_some(&client, &key, 7 + labrt::rng().below(7));
    sleep(ms(300));
    client.check(&key, &value);
    servers.kill_all(&[1, 2], Loss::Kept);
    value.push_str(&append_some(&client, &key, 100 + labrt::rng().below(7)));

    servers.kill(0, Loss::Lost);
    sleep(ms(50));
    servers.restart_all(&[1, 2]);
    sleep(ms(1));
    servers.restart(0);
    let [first, second] = [randstring(10), randstring(10)];
    let one = Background::append(&h, &key, &first);
    sleep(ms(10));
    let other = Background::append(&h, &key, &second);
    one.join();
    other.join();
    let found = client.get(&key);
    // The two appends may have either order.
    let [a, b] = if found.ends_with(&first) { [second, first] } else { [first, second] };
    ensure_eq!(found, format!("{value}{a}{b}"), WrongResult { key }, "get({key:?})");
}
