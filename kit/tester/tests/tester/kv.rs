//! Tests of the harness of the key/value labs. The clerks here use no server:
//! they keep all values in shared memory, and some of them return wrong values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labrpc::ClientEnd;
use labrt::sync::Mutex;
use labrt::thread::sleep;
use labrt::time::Duration;
use porcupine::kv::{KvInput, KvModel};
use porcupine::{Limits, Verdict, check_operations, log};
use tester::clients::{self, check_client_outages};
use tester::faults::{Crashes, Faults};
use tester::kv::{self, Generic, Harness, Mix, PutHash};
use tester::{ChildOutput, ChildTest, Cluster, Columns, Context, Net, caught, test};

use crate::counter::{Counter, get};

/// The store that all clerks share: each key's value, and the value before it.
type Store = Arc<Mutex<BTreeMap<String, [String; 2]>>>;

/// A seeded bug in a clerk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    /// A get sometimes returns the previous value.
    StaleRead,
    /// An append sometimes returns an empty string instead of the old value.
    LosesOldValue,
    /// Every write is slow.
    Slow,
    /// An append does not return the old value, and a get omits the last element.
    OmitsLastAppend,
    /// Writes have no effect.
    DropsWrites,
    /// Writes to the keys of `kv::many_clients` never return.
    HangsOnCrowdKey,
    /// The put of the last client of `kv::many_clients` has no effect.
    DropsOneCrowdPut,
    /// All writes hang.
    Hangs,
}

/// A clerk without a server.
struct Clerk {
    store: Store,
    fault: Fault,
}

impl Clerk {
    fn misbehaves(&self, fault: Fault) -> bool {
        self.fault == fault && labrt::rng().chance(1, 10)
    }

    fn update(&self, key: &str, update: impl FnOnce(&str) -> String) -> String {
        sleep(Duration::from_millis(if self.fault == Fault::Slow { 40 } else { 1 }));
        if self.fault == Fault::HangsOnCrowdKey && key.starts_with("crowd") {
            sleep(Duration::MAX);
        }
        if self.fault == Fault::Hangs {
            sleep(Duration::from_secs(1000));
        }
        let mut store = self.store.lock();
        let values = store.entry(key.to_owned()).or_default();
        let is_dropped = self.fault == Fault::DropsWrites
            || self.fault == Fault::DropsOneCrowdPut && key == "crowd 1099";
        let after = if is_dropped { String::new() } else { update(&values[0]) };
        values[1] = std::mem::replace(&mut values[0], after);
        values[1].clone()
    }
}

impl kv::Clerk for Clerk {
    fn get(&self, key: &str) -> String {
        sleep(Duration::from_millis(1));
        let stale = self.misbehaves(Fault::StaleRead);
        let store = self.store.lock();
        let values = store.get(key).cloned().unwrap_or_default();
        let value = &values[usize::from(stale)];
        let end = if self.fault == Fault::OmitsLastAppend { value.rfind('x') } else { None };
        value[..end.unwrap_or(value.len())].to_owned()
    }

    fn put(&self, key: &str, value: &str) {
        self.update(key, |_| value.to_owned());
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        let before = self.update(key, |before| format!("{before}{value}"));
        let reply = if self.misbehaves(Fault::LosesOldValue) { String::new() } else { before };
        (self.fault != Fault::OmitsLastAppend).then_some(reply)
    }
}

fn harness(ctx: &Context, fault: Fault) -> Harness<Counter, Clerk> {
    ctx.set_columns(Columns::Operations);
    let cluster = Cluster::new(ctx, 3, Net::Reliable, Counter::make);
    let store = Store::default();
    Harness::new(cluster, move |_| Clerk { store: Arc::clone(&store), fault })
}

/// A load with all server and network faults, which cannot affect these serverless clerks.
const WORKLOAD: Generic = Generic {
    part: Some("3A"),
    clients: 4,
    servers: 3,
    crash: true,
    partitions: true,
    iteration: Duration::from_millis(100),
    ..Generic::DEFAULT
};

#[test]
fn correct_clerks_pass() {
    let body = |ctx: &Context| WORKLOAD.run(&harness(ctx, Fault::None));
    let Some(output) = ChildTest::new().run(|| test(&WORKLOAD.title(), body)) else { return };
    assert!(output.passed(), "{}", output.stderr);
    output
        .assert_contains(&["Test: restarts, partitions, many clients (3A) ...\n  ... Passed --  "]);
}

/// Without the early end, this test would time out before its history is checked.
#[test]
fn a_history_is_checked_when_the_clients_end_early() {
    let body = |ctx: &Context| {
        let is_wrong = std::env::var_os("IS_WRONG").is_some_and(|value| value == "1");
        let h = harness(ctx, if is_wrong { Fault::StaleRead } else { Fault::None });
        let _clients = Mix::start(&h);
        sleep(Duration::from_secs(1000));
    };
    let run = |is_wrong| {
        let child = ChildTest::new().env("LAB_EDITS", "end:3000000,mute:0");
        child.env("IS_WRONG", is_wrong).run(|| test("Test: early end", body))
    };
    let Some(right) = run("0") else { return };
    right.assert_contains(&["... Passed --   3."]);
    run("1").unwrap().assert_contains(&[" at 3.", "history is not linearizable"]);
}

#[test]
fn many_clients_without_replies_fail_after_ten_seconds() {
    let body = |ctx: &Context| kv::many_clients(&harness(ctx, Fault::HangsOnCrowdKey));
    let Some(output) = ChildTest::new().run(|| test("Test: crowd", body)) else { return };
    output.assert_contains(&[" at 10.", "1100 of 1100 clients wait, and none has got a reply"]);
}

#[test]
fn a_lost_put_of_one_of_many_clients_is_found() {
    let body = |ctx: &Context| kv::many_clients(&harness(ctx, Fault::DropsOneCrowdPut));
    let Some(output) = ChildTest::new().run(|| test("Test: crowd", body)) else { return };
    output.assert_caught(&[&[r#"get("crowd 1099"): expected "x", received """#], &["the same id"]]);
}

/// The harness crashes and partitions the servers as often as documented.
#[test]
fn servers_crash_and_are_partitioned() {
    let body = |ctx: &Context| {
        let h = harness(ctx, Fault::None);
        WORKLOAD.run(&h);
        assert_eq!(h.cluster().status().incarnations, [4; 3], "each server restarts three times");
        assert_eq!(h.cluster().connected(), [0, 1, 2]);

        let before = h.cluster().node(0).expect("server 0 is alive");
        let partitioner = h.start_partitioner();
        let mut seen = BTreeSet::new();
        for _ in 0..50 {
            sleep(Duration::from_secs(1));
            seen.insert([1, 2].map(|other| before.reaches(other)));
        }
        partitioner.stop();
        assert_eq!(
            seen.len(),
            4,
            "server 0 sees all four combinations of reachable peers: {seen:?}"
        );
        h.restart_all();
        assert!(before.is_killed());
    };
    let Some(output) = ChildTest::new().run(|| test("Test: faults", body)) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

/// Without faults, the test takes only the time during which the clients run.
#[test]
fn iterations_take_the_requested_time() {
    let load = Generic { crash: false, partitions: false, ..WORKLOAD };
    let body = move |ctx: &Context| {
        let (begin, iterations) = (ctx.elapsed(), 3 * load.iteration);
        load.run(&harness(ctx, Fault::None));
        let taken = ctx.elapsed() - begin;
        assert!((iterations..iterations * 11 / 10).contains(&taken), "{taken:?}");
    };
    let Some(output) = ChildTest::new().run(|| test("Test: time", body)) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn clerk_gets_its_ends_in_random_order() {
    let body = |ctx: &Context| {
        let given: Arc<Mutex<Vec<ClientEnd>>> = Arc::default();
        let cluster = Cluster::new(ctx, 3, Net::Reliable, Counter::make);
        let kept = Arc::clone(&given);
        let h = Harness::new(cluster, move |ends| {
            *kept.lock() = ends;
            Clerk { store: Store::default(), fault: Fault::None }
        });
        let index_of_server_0 = |_| {
            let _client = h.make_clerk([0]);
            let ends = given.lock().clone();
            ends.iter().position(|end| get(end).is_some()).expect("one end is connected")
        };
        let indices: BTreeSet<usize> = (0..30).map(index_of_server_0).collect();
        assert_eq!(indices.len(), 3, "{indices:?}");
    };
    let Some(output) = ChildTest::new().run(|| test("Test: order", body)) else { return };
    assert!(output.passed(), "{}", output.stderr);
}

#[test]
fn constructor_of_a_clerk_reaches_all_servers() {
    test("Test: calls in a constructor", |ctx| {
        let cluster = Cluster::new(ctx, 3, Net::Reliable, Counter::make);
        let h = Harness::new(cluster, |ends| {
            assert!(ends.iter().all(|end| get(end).is_some()), "each server replies");
            Clerk { store: Store::default(), fault: Fault::None }
        });
        h.make_clerk([0]);
    });
}

/// A get begins at the very moment at which a put has returned.
fn read_after_write(ctx: &Context, reader: usize) {
    let h = harness(ctx, Fault::DropsWrites);
    let clients = [0, 1].map(|number| {
        let mut client = h.make_clerk(h.all());
        client.record_as(number);
        client
    });
    clients[0].put("k", "v");
    clients[reader].get("k");
}

caught!(client_must_see_its_own_write, read_after_write, 0, 1, "history is not linearizable");
caught!(client_must_see_an_earlier_write, read_after_write, 1, 1, "history is not linearizable");

// Each of these tests has a faulty clerk, or a correct clerk with a wrong expectation.
caught!(
    wrong_value_is_reported_with_the_expected_one,
    |ctx, fault| WORKLOAD.run(&harness(ctx, fault)),
    Fault::StaleRead,
    1,
    "get wrong value, key ",
    "in thread 'client "
);
caught!(
    value_before_an_append_is_checked,
    |ctx, fault| WORKLOAD.run(&harness(ctx, fault)),
    Fault::LosesOldValue,
    1,
    "lacks the client's previous element \"x "
);
caught!(
    random_clients_detect_stale_reads,
    |ctx, fault| {
        let clients = Mix::start(&harness(ctx, fault));
        sleep(Duration::from_secs(1));
        clients.stop();
    },
    Fault::StaleRead,
    1,
    "history is not linearizable"
);
caught!(
    check_reports_an_unexpected_value,
    |ctx, fault| {
        let h = harness(ctx, fault);
        h.make_clerk(h.all()).check("1", "14");
    },
    Fault::None,
    1,
    "get(\"1\"): expected \"14\", received \"\""
);
caught!(
    slow_operations_are_reported,
    |ctx, fault| kv::speed(&harness(ctx, fault)),
    Fault::Slow,
    1,
    "operations completed too slowly: 1000 "
);

/// A controller that loses every join.
struct LosesJoins;

impl clients::Store for LosesJoins {
    fn create(&self, _: &str, _: &str) {}

    fn fetch(&self, _: &str) -> Option<String> {
        None
    }

    fn describe_miss(&self, key: &str) -> String {
        format!("a query misses a join of gid {key}")
    }
}

caught!(
    outage_reports_a_miss_in_the_terms_of_the_service,
    |ctx, ()| {
        Faults::new(ctx);
        check_client_outages(harness(ctx, Fault::None).cluster(), || LosesJoins, &[]);
    },
    (),
    1,
    "a query misses a join of gid 1 that had returned before: expected \"old\", received no value",
    "replies with success after its timeout"
);

#[test]
fn hint_about_a_hang_is_not_printed_for_a_wrong_result() {
    let body = |ctx: &Context| {
        ctx.report().hint_if_stuck("no retries");
        let fault = if std::env::var_os("HANGS").is_some() { Fault::Hangs } else { Fault::None };
        let client = harness(ctx, fault).make_clerk([0]);
        client.put("k", "a");
        client.check("k", "b");
    };
    let run = |child: ChildTest| child.run(|| test("Test: hints", body));
    let Some(wrong) = run(ChildTest::new()) else { return };
    assert!(!wrong.passed() && !wrong.stderr.contains("no retries"), "{}", wrong.stderr);
    run(ChildTest::new().env("HANGS", "1")).unwrap().assert_contains(&["hint: no retries"]);
}

fn put_custom_hash(clerk: &Clerk, key: &str, text: &str) -> String {
    clerk.update(key, |old| "#".repeat(old.len() + text.len()))
}

/// Writes a key twice. `is_prescribed` says whether the lab prescribes the course's hash.
fn put_hash_twice(ctx: &Context, (fault, is_prescribed): (Fault, bool)) {
    let client = harness(ctx, fault).make_clerk([0]);
    let hashes = match is_prescribed {
        true => PutHash::fnv1a(put_custom_hash),
        false => PutHash::detect(&client, put_custom_hash),
    };
    let mut value = String::new();
    (0..2).for_each(|_| hashes.write(&client, "k", "a", &mut value));
}

// 3826002220 is the published FNV-1a of "a".
caught!(put_hash_must_write, put_hash_twice, (Fault::DropsWrites, true), 1, "3826002220");
caught!(
    own_hash_must_write,
    |ctx, ()| {
        let client = harness(ctx, Fault::None).make_clerk([0]);
        PutHash::detect(&client, |clerk, key, _| kv::Clerk::get(clerk, key));
    },
    (),
    1,
    "has written no hash"
);

#[test]
fn custom_hash_passes_with_a_warning() {
    let run = || test("Test: own hash", |ctx| put_hash_twice(ctx, (Fault::None, false)));
    let Some(output) = ChildTest::new().run(run) else { return };
    assert!(output.passed(), "{}", output.stderr);
    output.assert_contains(&["warning: put_hash does not use FNV-1a"]);
}

/// Clients read each other's keys here, so only the history check can detect stale reads.
fn run_with_stale_reads(child_test: ChildTest) -> Option<ChildOutput> {
    let load = Generic { random_keys: true, ..WORKLOAD };
    child_test
        .run(move || test(&load.title(), move |ctx| load.run(&harness(ctx, Fault::StaleRead))))
}

#[test]
fn non_linearizable_history_fails_the_test() {
    let Some(output) = run_with_stale_reads(ChildTest::new()) else { return };
    assert!(!output.passed());
    output
        .assert_contains(&["    history is not linearizable\n    client ", ": no valid order of"]);
    output.assert_contains(&["\nfailed: client "]);
    let (_, rest) = output
        .stderr
        .split_once("info: wrote history visualization to ")
        .expect("the report names a page");
    let path = rest.lines().next().expect("the path is on the line");
    let page = std::fs::read_to_string(path).expect("the page is readable");
    for part in ["<html", "server 0", "down", "network", "[0, "] {
        assert!(page.contains(part), "{part:?} is missing on the page");
    }
    assert!(!page.contains("unread"), "the page shows values if the plain model is fast enough");
    std::fs::remove_file(path).expect("the page can be removed");
}

/// Twelve concurrent appends have 12! possible orders, too many for the plain model. The page must
/// show the verdict of the read-aware model.
#[test]
fn page_has_the_verdict_of_the_check() {
    let body = |ctx: &Context| {
        let h = harness(ctx, Fault::OmitsLastAppend);
        h.spawn_clients_and_wait(12, |number, client| {
            client.record_as(number);
            client.append("k", &format!("x{number}"));
        });
        let mut reader = h.make_clerk(h.all());
        reader.record_as(12);
        reader.get("k");
    };
    let bundles = tempfile::tempdir().expect("the system can create a folder");
    let child_test = ChildTest::new().env("LAB_BUNDLE", bundles.path());
    let Some(output) = child_test.run(|| test("Test: crowd", body)) else { return };
    output.assert_contains(&["    history is not linearizable\n"]);
    let file = |name| std::fs::read_to_string(bundles.path().join("latest").join(name));
    let history = log::kv::read(&file("history.edn").expect("history.edn is readable"))
        .expect("history.edn is a history");
    let plain = check_operations(&KvModel, &history, Limits::REPLAYABLE);
    assert_eq!(plain.verdict, Verdict::Unknown, "the plain model cannot decide 12! orders");
    assert!(
        file("history.html").expect("the page is readable").contains("{\"Verdict\":\"Illegal\"")
    );
}

#[test]
fn bundle_has_the_history() {
    let bundles = tempfile::tempdir().expect("the system can create a folder");
    let report = bundles.path().join("report");
    let child_test = ChildTest::new().env("LAB_RUNS", "3").env("LAB_BUNDLE", bundles.path());
    let child_test = child_test.env("LAB_REPORT", &report);
    let Some(output) = run_with_stale_reads(child_test) else { return };
    assert!(!output.passed());
    output.assert_contains(&["    history is not linearizable\n", " runs=1 failures=1 "]);
    output.assert_contains(&["\npage ", "/history.html\n"]);
    let file = |name| std::fs::read_to_string(bundles.path().join("latest").join(name));
    assert!(file("history.html").expect("the page is readable").contains("not linearizable"));
    let history = log::kv::read(&file("history.edn").expect("history.edn is readable"))
        .expect("history.edn is a history");
    let check = check_operations(&KvModel, &history, Limits::REPLAYABLE);
    assert_eq!(check.verdict, Verdict::Illegal);
    let run = std::fs::read_to_string(report).expect("the report is readable");
    let run: serde_json::Value =
        serde_json::from_str(&run).expect("the report has one line of JSON");
    assert_eq!(run["ops"], history.len(), "every operation is counted and recorded");
    let of_one_client = || history.iter().filter(|operation| operation.client == 1);
    let keys: BTreeSet<_> = of_one_client().map(|operation| operation.input.key()).collect();
    assert_eq!(keys.len(), 4, "client 1 uses the keys of all clients");
    let is_put = |input: &KvInput| matches!(input, KvInput::Put { .. });
    assert!(
        of_one_client().any(|operation| is_put(&operation.input)),
        "client 1 puts to random keys"
    );
}

#[test]
fn each_part_of_a_test_prints_its_lines() {
    let body = |ctx: &Context| {
        let h = harness(ctx, Fault::None);
        let client = h.make_clerk(h.all());
        client.put("1", "13");
        ctx.count_from_here();
        client.check("1", "13");
        ctx.next_part("Test: second part (3A)");
        sleep(Duration::from_secs(2));
    };
    let Some(output) = ChildTest::new().run(|| test("Test: first part (3A)", body)) else { return };
    assert!(output.passed());
    let lines: Vec<&str> = output.stderr.lines().skip(1).collect();
    assert_eq!(
        lines,
        [
            "Test: first part (3A) ...",
            "  ... Passed --   0.0  3     0    1",
            "Test: second part (3A) ...",
            "  ... Passed --   2.0  3     0    0",
        ]
    );
}

#[test]
fn large_data_clients_wait_for_the_first_write() {
    let body = |ctx: &Context| harness(ctx, Fault::Hangs).check_sizes(Crashes::Restart);
    let Some(output) = ChildTest::new().run(|| test("Test: sizes", body)) else { return };
    output.assert_contains(&["client 0 has been waiting", "longer than 280 seconds"]);
    assert!(!output.stderr.contains("more pending"), "{}", output.stderr);
}
