//! Tests the teardown of a run: calls of killed servers return `None`, and leaks are reported.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labrt::channel::unbounded;
use labrt::thread::{go, sleep};
use labrt::time::Duration;
use tester::faults::Faults;
use tester::{
    CheckResult, ChildTest, Cluster, Context, Net, Node, Setup, TestNetwork, Watch, test, watch,
};

/// A server whose only thread keeps it alive until its work is done.
struct Worker(Arc<()>);

impl Worker {
    /// The work begins when the test has ended.
    fn start(work: impl FnOnce() + Send + 'static) -> Self {
        let server = Arc::new(());
        let held = Arc::clone(&server);
        go("worker", move || {
            sleep(Duration::from_millis(500));
            work();
            drop(held);
        });
        Worker(server)
    }
}

impl Node for Worker {
    fn services(&self) -> Vec<Service> {
        Vec::new()
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        false
    }

    fn watch(&self) -> Vec<Watch> {
        vec![watch(&self.0)]
    }
}

fn ping(end: &ClientEnd) -> Option<()> {
    end.call("Worker.Ping", &())
}

/// Calls on another thread, and waits for the result. The channel never disconnects.
fn ping_in_parallel(end: ClientEnd) {
    let (results_tx, results) = unbounded();
    let sender = results_tx.clone();
    go("call", move || sender.send(ping(&end)).unwrap());
    assert_eq!(results.recv(), Ok(None));
}

fn retry_forever(end: ClientEnd) {
    while ping(&end).is_none() {}
}

/// Starts and restarts a server whose work calls a peer.
fn with_peer(ctx: &Context, work: fn(ClientEnd)) {
    ctx.forbid_leaks();
    let make = move |mut setup: Setup| Worker::start(move || work(setup.ends.remove(1)));
    Cluster::new(ctx, 2, Net::Reliable, make).restart(0);
}

/// Starts and crashes a server whose work calls another cluster. It keeps the network, as
/// the servers of shardkv do.
fn with_other_cluster(ctx: &Context, work: fn(ClientEnd)) {
    ctx.forbid_leaks();
    let network = TestNetwork::new(ctx, Net::Reliable);
    let dialer = network.clone();
    let cluster = Cluster::on(&network, "group", 1, move |_| {
        let dialer = dialer.clone();
        Worker::start(move || work(dialer.dial("controller0")))
    });
    cluster.crash(0);
}

#[test]
fn a_server_may_wait_for_its_calls_X() {
    test("Test: a peer", |ctx| with_peer(ctx, ping_in_parallel));
    test("Test: another cluster", |ctx| with_other_cluster(ctx, ping_in_parallel));
}

#[test]
fn a_server_may_use_a_clerk_that_never_gives_up_X() {
    test("Test", |ctx| with_other_cluster(ctx, retry_forever));
    test("Test: on a machine that is down", |ctx| {
        Faults::new(ctx);
        with_other_cluster(ctx, retry_forever);
    });
}

#[test]
fn a_server_that_calls_its_peer_forever_fails_X() {
    let run = || test("Test", |ctx| with_peer(ctx, retry_forever));
    let Some(output) = ChildTest::new().run(run) else { return };
    assert!(!output.passed());
    output.assert_contains(&["server 0 (incarnation 1) is still there"]);
}

#[test]
fn a_thread_that_holds_nothing_is_a_leak_X() {
    let body = |ctx: &Context| {
        ctx.forbid_leaks();
        // Threads that a test file starts do not count. A function pointer hides this file.
        let start: fn(&'static str, fn()) = go;
        Cluster::new(ctx, 1, Net::Reliable, move |_| {
            start("sleeper", || sleep(Duration::from_secs(60)));
            Worker(Arc::new(()))
        });
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_caught(&[&["a thread of server 0 is still there", "'sleeper'"]]);
}

#[test]
fn a_thread_that_holds_the_storage_of_a_machine_is_a_leak_X() {
    let body = |ctx: &Context| {
        Faults::new(ctx);
        Cluster::new(ctx, 1, Net::Reliable, |setup: Setup| {
            go("saver", move || {
                sleep(Duration::from_secs(60));
                drop(setup.persister);
            });
            Worker(Arc::new(()))
        });
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_contains(&["warning: server 0 (incarnation 1) is still there"]);
}

#[test]
fn a_leak_is_one_warning_with_its_thread_and_its_seed_X() {
    let body = |ctx: &Context| {
        // Reports leave out threads that a test file starts. A function pointer hides this file.
        let start: fn(&'static str, Box<dyn FnOnce() + Send>) = go;
        let cluster = Cluster::new(ctx, 1, Net::Reliable, move |_| {
            let server = Arc::new(());
            let held = Arc::clone(&server);
            start(
                "ticker",
                Box::new(move || {
                    let _held = held;
                    loop {
                        start("call", Box::new(|| sleep(Duration::from_secs(3))));
                        sleep(Duration::from_secs(1));
                    }
                }),
            );
            Worker(server)
        });
        cluster.restart(0);
    };
    let Some(output) = ChildTest::new().env("LAB_RUNS", "3").run(|| test("Test", body)) else {
        return;
    };
    output.assert_contains(&["LAB_SEED=0x2a cargo test", "runs=3 failures=0 unknown=0 warnings=3"]);
    for (text, count) in [("warning: ", 1), ("'ticker'", 1), ("'call'", 0)] {
        assert_eq!(output.stderr.matches(text).count(), count, "{text} in {}", output.stderr);
    }
}

#[test]
fn a_leak_does_not_hide_a_wrong_history_X() {
    let body = |ctx: &Context| {
        ctx.post_run_check(|| CheckResult::Failed("a stale read".to_owned()));
        with_peer(ctx, retry_forever);
    };
    let Some(output) = ChildTest::new().run(|| test("Test", body)) else { return };
    output.assert_caught(&[&["a stale read"]]);
}
