//! Tests of the basic key/value operations, on reliable and unreliable networks.
//!
//! Ported from `kvpaxos/test_test.go` of MIT 6.824, 2015, as are `partition.rs`
//! and the binary `memory`. What differs:
//!
//! 1. After the run, the tests of partitions also check that the history of all
//!    calls is linearizable.
//! 2. Before it measures, the test of memory waits for another 500 ms, so that
//!    the threads of finished calls can end.
//! 3. In virtual time, the messages of `hole_3B` take 2 to 6 ms. Its clients never pause.
//! 4. The tests of 2014 accept a hash other than FNV-1a, with a warning.

use std::sync::Arc;

use labrt::thread::sleep;
use labrt::time::Duration;
use tester::kv::{Client, check_concurrent_appends};
use tester::{Context, ensure};

use crate::harness::{KvClerk, MakeServer, harness, reference};

/// The number of servers.
const SERVERS: usize = 3;

/// The number of clerks that the tests create at the same time.
const CLERKS: usize = 15;

/// The edition of the course.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edition {
    /// 2013: the service has no appends.
    First,
    /// 2014: the service has PutHash instead of appends.
    Hashes,
    /// 2015.
    Last,
}

/// Runs `work` in as many threads as there are clerks, and waits for them.
fn with_clerks(
    ctx: &Context,
    clerks: Vec<Arc<Client<KvClerk>>>,
    work: impl Fn(usize, &Client<KvClerk>) + Send + Sync + 'static,
) {
    let work = Arc::new(work);
    let spawn = |(number, clerk): (usize, Arc<Client<KvClerk>>)| {
        let work = Arc::clone(&work);
        ctx.spawn(format!("client {number}"), move || work(number, &clerk))
    };
    let threads: Vec<_> = clerks.into_iter().enumerate().map(spawn).collect();
    threads.into_iter().for_each(|thread| thread.join());
}

/// Fails the test if the servers return different values of a key.
#[track_caller]
fn check_same(servers: &[Arc<Client<KvClerk>>], key: &str) {
    let values: Vec<String> = servers.iter().map(|clerk| clerk.get(key)).collect();
    ensure!(
        values.iter().all(|value| *value == values[0]),
        WrongResult { key, found: values },
        "the servers differ in get({key:?}), although all writes have returned; from S0 on, they \
         return {values:?}"
    );
}

/// A value put at one server is seen at all servers.
fn put_and_get(everywhere: &Client<KvClerk>, servers: &[Arc<Client<KvClerk>>]) {
    everywhere.put("a", "aa");
    everywhere.check("a", "aa");
    servers[1].put("a", "aaa");
    servers[2].check("a", "aaa");
    servers[1].check("a", "aaa");
    everywhere.check("a", "aaa");
}

/// In each round, many new clerks put and read the same key.
fn concurrent_clients(
    ctx: &Context,
    servers: &[Arc<Client<KvClerk>>],
    make_clerk: impl Fn() -> Client<KvClerk>,
) {
    for _ in 0..20 {
        with_clerks(ctx, (0..CLERKS).map(|_| Arc::new(make_clerk())).collect(), |_, clerk| {
            if labrt::rng().chance(1, 2) {
                clerk.put("b", &labrt::rng().next_u64().to_string());
            } else {
                clerk.get("b");
            }
        });
        check_same(servers, "b");
    }
}

#[test]
fn basic_3B() {
    tester::test("Test: Basic put/append/get", |ctx| basic(ctx, reference(), Edition::Last));
}

#[test]
fn basic_2014() {
    tester::test("Test: Basic put/puthash/get", |ctx| basic(ctx, reference(), Edition::Hashes));
}

#[test]
fn basic_2013() {
    tester::test("Test: Basic put/get", |ctx| basic(ctx, reference(), Edition::First));
}

fn basic(ctx: &Context, make: MakeServer, edition: Edition) {
    let h = harness(ctx, make, SERVERS);
    let everywhere = h.make_clerk_for(h.all());
    let servers = h.all().map(|server| Arc::new(h.make_clerk_for([server]))).collect::<Vec<_>>();
    match edition {
        Edition::First => {}
        Edition::Hashes => {
            KvClerk::hashes(&everywhere).write(&everywhere, "a", "x", &mut String::new());
        }
        Edition::Last => {
            everywhere.append("app", "x");
            everywhere.append("app", "y");
            everywhere.check("app", "xy");
        }
    }
    put_and_get(&everywhere, &servers);

    ctx.next_part("Test: Concurrent clients");
    let any_server = || labrt::rng().below(SERVERS as u64) as usize;
    concurrent_clients(ctx, &servers, || h.make_clerk_for([any_server()]));
    sleep(Duration::from_secs(1));
}

#[test]
fn unreliable_3B() {
    tester::test("Test: Basic put/get, unreliable", |ctx| {
        unreliable(ctx, reference(), Edition::Last);
    });
}

#[test]
fn unreliable_2014() {
    tester::test("Test: Basic PutHash/get, unreliable", |ctx| {
        unreliable(ctx, reference(), Edition::Hashes);
    });
}

#[test]
fn unreliable_2013() {
    tester::test("Test: Basic put/get, unreliable (2013)", |ctx| {
        unreliable(ctx, reference(), Edition::First);
    });
}

fn unreliable(ctx: &Context, make: MakeServer, edition: Edition) {
    let h = harness(ctx, make, SERVERS);
    let everywhere = h.make_clerk_for(h.all());
    let hashes = Arc::new((edition == Edition::Hashes).then(|| KvClerk::hashes(&everywhere)));
    h.cluster().set_servers_reliable(false);
    let servers = h.all().map(|server| Arc::new(h.make_clerk_for([server]))).collect::<Vec<_>>();
    put_and_get(&everywhere, &servers);

    ctx.next_part("Test: Sequence of puts, unreliable");
    let clerks = |count| (0..count).map(|_| Arc::new(h.make_clerk(h.all()))).collect();
    for _ in 0..6 {
        let hashes = Arc::clone(&hashes);
        with_clerks(ctx, clerks(5), move |number, clerk| {
            let key = number.to_string();
            let mut expected = clerk.get(&key);
            for text in ["0", "1", "2"] {
                if let Some(hashes) = &*hashes {
                    hashes.write(clerk, &key, text, &mut expected);
                } else if edition == Edition::First {
                    clerk.put(&key, text);
                    expected = text.to_owned();
                } else {
                    clerk.append(&key, text);
                    expected.push_str(text);
                }
            }
            sleep(Duration::from_millis(100));
            clerk.check(&key, &expected);
            clerk.check(&key, &expected);
        });
    }

    ctx.next_part("Test: Concurrent clients, unreliable");
    concurrent_clients(ctx, &servers, || h.make_clerk(h.all()));

    if edition == Edition::Last {
        ctx.next_part("Test: Concurrent Append to Same Key, unreliable");
        everywhere.put("k", "");
        with_clerks(ctx, clerks(5), |number, clerk| {
            for j in 0..5 {
                clerk.append("k", &format!("x {number} {j} y"));
            }
        });
        check_concurrent_appends(&everywhere.get("k"), &[5; 5]);
        check_same(&servers, "k");
    }
    sleep(Duration::from_secs(1));
}
