//! Tests of network partitions: the majority makes progress, and the minority waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrpc::Latency;
use labrt::Clock;
use labrt::thread::sleep;
use labrt::time::Duration;
use tester::kv::Client;
use tester::{Context, Helper, ensure, wait_for};

use crate::harness::{Harness, KvClerk, harness, reference};

/// The number of servers.
const SERVERS: usize = 5;

/// The number of clients under load.
const CLIENTS: usize = 10;

/// Makes a clerk that knows only these servers. The check of the history
/// includes its calls.
fn recorded_clerk(
    h: &Harness,
    number: usize,
    servers: impl IntoIterator<Item = usize>,
) -> Arc<Client<KvClerk>> {
    let mut clerk = h.make_clerk_for(servers);
    clerk.record_as(number);
    Arc::new(clerk)
}

/// Waits until a background call has returned.
#[track_caller]
fn finish<T>(call: Helper<T>, what: &str, limit: Duration) -> T {
    wait_for(what, limit, || call.is_finished().then_some(()));
    call.join()
}

/// Fails if a background call has returned from a server in the minority.
#[track_caller]
fn check_waits<T>(call: &Helper<T>, method: &str, server: usize) {
    ensure!(
        !call.is_finished(),
        Violation,
        "{method} in minority completed: it must wait while S{server} reaches no majority (rule 2)"
    );
}

#[test]
fn partition_3B() {
    tester::test("Test: No partition", |ctx| {
        let h = harness(ctx, reference(), SERVERS);
        let clerks = h.all().map(|server| recorded_clerk(&h, server, [server])).collect::<Vec<_>>();
        h.cluster().heal();
        clerks[0].put("1", "12");
        clerks[2].put("1", "13");
        clerks[3].check("1", "13");

        ctx.next_part("Test: Progress in majority");
        h.cluster().partition(&[&[2, 3, 4], &[0, 1]]);
        clerks[2].put("1", "14");
        clerks[4].check("1", "14");

        ctx.next_part("Test: No progress in minority");
        let (writer, reader) = (Arc::clone(&clerks[0]), Arc::clone(&clerks[1]));
        let put = ctx.spawn("put in the minority", move || writer.put("1", "15"));
        let get = ctx.spawn("get in the minority", move || reader.get("1"));
        sleep(Duration::from_secs(1));
        check_waits(&put, "Put", 0);
        check_waits(&get, "Get", 1);
        clerks[4].check("1", "14");
        clerks[3].put("1", "16");
        clerks[4].check("1", "16");

        ctx.next_part("Test: Completion after heal");
        h.cluster().partition(&[&[0, 2, 3, 4], &[1]]);
        finish(put, "the Put after the heal", Duration::from_secs(3));
        check_waits(&get, "Get", 1);
        clerks[4].check("1", "15");
        clerks[0].check("1", "15");

        h.cluster().partition(&[&[0, 1, 2], &[3, 4]]);
        finish(get, "the Get after the heal", Duration::from_secs(10));
        clerks[1].check("1", "15");
    });
}

/// Appends to or puts a client's own key, and reads it, until `stopped` is set.
fn use_own_key(
    number: usize,
    clerks: &[Arc<Client<KvClerk>>],
    stopped: &AtomicBool,
    write: impl Fn(&Client<KvClerk>, &str, &mut String),
) {
    let (key, mut last) = (number.to_string(), String::new());
    clerks[0].put(&key, &last);
    while !stopped.load(Ordering::Relaxed) {
        let clerk = &clerks[labrt::rng().below(clerks.len() as u64) as usize];
        if labrt::rng().chance(1, 2) {
            write(clerk, &key, &mut last);
        } else {
            clerk.check(&key, &last);
        }
    }
}

/// The majority makes progress although operations of the minority are
/// half-finished.
#[test]
fn hole_3B() {
    tester::test("Test: Tolerates holes in paxos sequence", |ctx| {
        let h = harness(ctx, reference(), SERVERS);
        if labrt::clock() == Clock::Virtual {
            // The clients make calls without a pause. Slow messages keep the number of calls as low
            // as in Go.
            let [min, max] = [2, 6].map(Duration::from_millis);
            h.cluster().network().set_latency(Latency::round_trip(min, max));
        }
        for _ in 0..5 {
            h.cluster().heal();
            let majority = recorded_clerk(&h, CLIENTS, [2]);
            majority.put("q", "q");

            let stop = Arc::new(AtomicBool::new(false));
            let spawn = |number| {
                let clerks = [0, 1].map(|server| recorded_clerk(&h, number, [server]));
                let stopped = Arc::clone(&stop);
                ctx.spawn(format!("client {number}"), move || {
                    use_own_key(number, &clerks, &stopped, put);
                })
            };
            let clients: Vec<_> = (0..CLIENTS).map(spawn).collect();
            sleep(Duration::from_secs(3));

            h.cluster().partition(&[&[2, 3, 4], &[0, 1]]);
            majority.check("q", "q");
            majority.put("q", "qq");
            majority.check("q", "qq");

            h.cluster().heal();
            stop.store(true, Ordering::Relaxed);
            clients.into_iter().for_each(|client| client.join());
            majority.check("q", "qq");
        }
    });
}

/// Replaces the value of a key by a random text.
fn put(clerk: &Client<KvClerk>, key: &str, value: &mut String) {
    *value = labrt::rng().next_u64().to_string();
    clerk.put(key, value);
}

/// Appends a random text to the value of a key.
fn append(clerk: &Client<KvClerk>, key: &str, value: &mut String) {
    let text = labrt::rng().next_u64().to_string();
    clerk.append(key, &text);
    value.push_str(&text);
}

#[test]
fn many_partition_3B() {
    tester::test("Test: Many clients, changing partitions", |ctx| {
        many_partition(ctx, &harness(ctx, reference(), SERVERS), true, append);
    });
}

#[test]
fn many_partition_2013() {
    tester::test("Test: Many clients with Put, changing partitions", |ctx| {
        many_partition(ctx, &harness(ctx, reference(), SERVERS), true, put);
    });
}

/// Clients use their own keys while the servers lose messages, and random
/// partitions separate them.
///
/// `write` changes the value of a key, and the expected value in the same way. A client's
/// calls are checked as one history if `recorded`.
fn many_partition(
    ctx: &Context,
    h: &Harness,
    recorded: bool,
    write: impl Fn(&Client<KvClerk>, &str, &mut String) + Send + Sync + 'static,
) {
    let write = Arc::new(write);
    h.cluster().set_servers_reliable(false);
    let stop = Arc::new(AtomicBool::new(false));
    let spawn = |number| {
        let mut clerk = h.make_clerk(h.all());
        if recorded {
            clerk.record_as(number);
        }
        let (stopped, write) = (Arc::clone(&stop), Arc::clone(&write));
        ctx.spawn(format!("client {number}"), move || {
            use_own_key(number, &[Arc::new(clerk)], &stopped, &*write);
        })
    };
    let clients: Vec<_> = (0..CLIENTS).map(spawn).collect();
    let begin = ctx.elapsed();
    while ctx.elapsed() - begin < Duration::from_secs(20) {
        h.cluster().partition_at_random(3);
        sleep(Duration::from_millis(labrt::rng().below(200)));
    }
    h.cluster().heal();
    stop.store(true, Ordering::Relaxed);
    clients.into_iter().for_each(|client| client.join());
}

#[test]
fn many_partition_2014() {
    tester::test("Test: Many clients with PutHash, changing partitions", |ctx| {
        let h = harness(ctx, reference(), SERVERS);
        let hashes = KvClerk::hashes(&h.make_clerk(h.all()));
        many_partition(ctx, &h, false, move |clerk, key, value| {
            hashes.write_random(clerk, key, value);
        });
    });
}
