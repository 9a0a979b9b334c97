//! Tests that reports show the values behind encoded bytes.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::codec::{decode, encode};
use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;
use labrt::sync::Mutex;
use labrt::thread::{self, sleep};
use serde::{Serialize, Serializer};
use tester::{ChildTest, Cluster, Context, Net, fail, ms};

/// Keeps and saves the bytes that it gets. It loses them in a restart.
struct Keeper {
    data: Mutex<Vec<u8>>,
    disk: Arc<Persister>,
}

impl Keeper {
    fn services(self: &Arc<Self>) -> Vec<Service> {
        let keeper = Arc::clone(self);
        vec![Service::new("Keeper").method("Keep", move |(data, _): (Vec<u8>, u64)| {
            // After the first save, such a long state is described only if a restart reads it.
            let log = vec![7_u64; 20 + data.len()];
            keeper.disk.save(encode(&(data.len(), None::<u64>, log)), data.clone());
            *keeper.data.lock() = data;
        })]
    }

    fn describe(&self) -> String {
        self.data.try_lock().map(|data| format!("data={:?}", *data)).unwrap_or_default()
    }
}

tester::node! {
    struct KeeperNode(Keeper) without kill, is_leader;
}

fn start(ctx: &Context) -> (Cluster<KeeperNode>, ClientEnd) {
    let cluster = Cluster::new(ctx, 1, Net::Reliable, |setup| {
        KeeperNode(Arc::new(Keeper { data: Mutex::default(), disk: setup.persister }))
    });
    let clerk = cluster.clerk_ends();
    clerk.connect([0]);
    (cluster, clerk.ends().remove(0))
}

fn keep(end: &ClientEnd, bytes: Vec<u8>) {
    assert_eq!(end.call("Keeper.Keep", &(bytes, 99_u64)), Some(()));
}

/// Runs a test in a child process, and checks its output. A macro keeps the test's name.
macro_rules! expect {
    ($child:expr, $body:expr, $texts:expr) => {{
        let Some(output) = $child.run(|| tester::test("Test: values", $body)) else {
            return;
        };
        let text = Vec::from_iter(output.stderr.split_whitespace()).join(" ");
        for part in $texts {
            assert!(text.contains(part), "{part:?} is missing in:\n{}", output.stderr);
        }
    }};
}

fn search(words: &str) -> ChildTest {
    ChildTest::new().env("LAB_GREP", words).env("LAB_GREP_ALL", "1")
}

#[derive(Serialize)]
enum Op {
    Install { shard: Vec<u8> },
}

#[test]
fn a_search_finds_nested_values_in_messages_states_and_saves() {
    let body = |ctx: &Context| {
        let (cluster, end) = start(ctx);
        keep(&end, encode(&(1_u64, 2_u64)));
        let shard = encode(&BTreeMap::from([("k0", ("v", 86_u64))]));
        keep(&end, encode(&Op::Install { shard }));
        cluster.restart(0);
    };
    let op = r#"{Install={shard={k0=["v", 86]}}}"#;
    let call = format!("S0 Keep [{op}, 99] ⇒ () | S0: data [1, 2] → {op}");
    let saved = format!("| saved: state=[47, None, [{}7]], snapshot={op}", "7, ".repeat(66));
    expect!(search("86"), body, [&call, &saved]);
}

#[test]
fn a_search_has_each_save_once_on_a_machine_that_can_fail() {
    let body = |ctx: &Context| {
        tester::faults::Faults::new(ctx);
        let (_cluster, end) = start(ctx);
        keep(&end, vec![1]);
    };
    expect!(search("saves"), body, ["1 match in"]);
}

#[test]
fn bytes_stay_bytes_if_their_value_is_in_doubt() {
    let body = |ctx: &Context| {
        let (_cluster, end) = start(ctx);
        keep(&end, encode(&(5_u8, BTreeMap::<u64, u64>::new())));
        keep(&end, encode(&(5_u8, 0_u64)));
        keep(&end, [encode(&(6_u8, 1_u8)), vec![2]].concat());
        // This is the encoding of the value's bytes, and not of the value.
        keep(&end, encode(&encode(&(7_u8, 1_u8))));
    };
    let calls = [
        "Keep [[5, {}], 99]",
        "Keep [[5, 0, 0, 0, 0, 0, 0, 0, 0], 99]",
        "Keep [[6, 1, 2], 99]",
        "Keep [[2, 0, 0, 0, 0, 0, 0, 0, 7, 1], 99]",
    ];
    expect!(search("Keep"), body, calls);
}

#[test]
fn a_long_value_keeps_the_key_of_the_failure() {
    let body = |ctx: &Context| {
        let (cluster, end) = start(ctx);
        let data = BTreeMap::from_iter((0..900_u64).map(|n| (format!("k{n}"), ("v", n))));
        keep(&end, encode(&data));
        cluster.restart(0);
        fail!(Violation { servers: [0], key: "k77" }, "the data is lost");
    };
    let texts = [r#"more ..., k77=["v", 77], ... "#, r#"snapshot={..} with k77=["v", 77]"#];
    expect!(ChildTest::new(), body, texts);
}

/// A number whose `Serialize` takes its lock.
struct Locked(Arc<Mutex<u64>>);

impl Serialize for Locked {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        let number = *self.0.lock();
        // Let the other thread change the number, or take the lock. A report reads in real mode.
        if labrt::clock() == labrt::Clock::Virtual {
            sleep(ms(3));
        }
        (number, number).serialize(out)
    }
}

#[test]
fn a_value_behind_a_lock_changes_no_run_and_is_never_shown_wrongly() {
    let body = |ctx: &Context| {
        let (_cluster, end) = start(ctx);
        let number = Locked(Arc::new(Mutex::new(1)));
        let shared = Arc::clone(&number.0);
        thread::spawn(move || {
            sleep(ms(1));
            *shared.lock() = 2;
            sleep(ms(100));
            let _held = shared.lock();
            sleep(ms(100));
        });
        let changed = encode(&number);
        assert_eq!(decode(&changed), Ok((1_u64, 1_u64)));
        sleep(ms(97));
        let held = encode(&number);
        keep(&end, changed);
        keep(&end, held);
    };
    expect!(search("Keep"), body, ["2 matches", "Keep [[1, 0, 0, 0,", "Keep [[2, 0, 0, 0,"]);
}
