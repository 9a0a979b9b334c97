//! After the cleanup of a network, calls silently end their threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrpc::{ClientEnd, Network, Server, Service};
use labrt::channel::{self, RecvTimeoutError};
use labrt::thread;
use labrt::time::Duration;

use crate::junk_server::JunkNet;

/// How long a test waits for a thread to end.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Runs `body` on a thread, and returns a channel and a flag. The channel
/// disconnects when the thread returns or unwinds. The flag is true if `body`
/// has returned.
fn spawn_watched(body: impl FnOnce() + Send + 'static) -> (channel::Receiver<()>, Arc<AtomicBool>) {
    let (alive, ended) = channel::bounded::<()>(0);
    let returned = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&returned);
    thread::spawn(move || {
        let _alive = alive;
        body();
        flag.store(true, Relaxed);
    });
    (ended, returned)
}

#[track_caller]
fn assert_ended_quietly((ended, returned): (channel::Receiver<()>, Arc<AtomicBool>)) {
    let end = ended.recv_timeout(TIMEOUT);
    assert_eq!(end, Err(RecvTimeoutError::Disconnected), "the thread still runs");
    assert!(!returned.load(Relaxed), "a call returned after the cleanup");
}

#[test]
fn call_after_cleanup_ends_its_thread() {
    tester::test("Test: cleanup ends a clerk that was left over", |_| {
        let (net, end) = JunkNet::with_client();
        let clerk =
            spawn_watched(
                move || while end.call::<_, i64>("JunkServer.Handler1", "1").is_some() {},
            );
        thread::sleep(Duration::from_millis(20));
        let before = net.network.total_count();
        assert!(before > 0, "the clerk has not made a call");
        net.network.cleanup();
        assert_ended_quietly(clerk);
        let after = net.network.total_count();
        thread::sleep(Duration::from_millis(20));
        assert_eq!(net.network.total_count(), after, "the network accepted a call after cleanup");
    });
}

#[test]
fn cleanup_does_not_fail_a_clerk_that_waits_for_its_threads() {
    tester::test("Test: cleanup ends a clerk with two threads", |_| {
        let (net, end) = JunkNet::with_client();
        net.network.cleanup();
        assert_ended_quietly(spawn_watched(move || {
            let call = thread::spawn(move || end.call::<_, i64>("JunkServer.Handler1", "1"));
            call.join().expect("a call returns");
        }));
    });
}

#[test]
fn network_without_handles_is_closed() {
    tester::test("Test: an end outlives its network", |_| {
        let network = Network::new();
        let end = network.make_end("e");
        drop(network);
        assert_ended_quietly(spawn_watched(move || {
            let _: Option<()> = end.call("A.B", &());
        }));
    });
}

/// Ends must not keep their network alive. A network owns its servers, and
/// servers own ends. If ends also owned their network, all three would form a
/// cycle that is never freed.
#[test]
fn dropped_network_frees_its_servers() {
    tester::test("Test: no circle of network, server and ends", |_| {
        let network = Network::new();
        let owner: Arc<ClientEnd> = Arc::new(network.make_end("e"));
        let weak = Arc::downgrade(&owner);
        let service = Service::new("Owner").method("Ends", move |(): ()| Arc::strong_count(&owner));
        network.add_server("s", Server::new().with_service(service));
        assert!(weak.upgrade().is_some());
        drop(network);
        assert!(weak.upgrade().is_none(), "the server is leaked");
    });
}

/// A handler that calls into a closed network ends its thread. The caller of
/// the handler will never get a reply, so its thread ends too.
#[test]
fn cleanup_that_ends_a_handler_ends_its_caller() {
    tester::test("Test: cleanup in the middle of a nested call", |_| {
        let network = Network::new();
        let inner = network.make_end("inner");
        let (started_tx, started) = channel::unbounded();
        let service = Service::new("Outer").method("Call", move |(): ()| {
            started_tx.send(()).expect("the test waits");
            thread::sleep(Duration::from_millis(50));
            inner.call::<_, u64>("Inner.Call", &())
        });
        network.add_server("s", Server::new().with_service(service));
        let outer = network.make_end("outer");
        network.connect("outer", "s");
        network.enable("outer", true);
        let caller = spawn_watched(move || {
            let _: Option<Option<u64>> = outer.call("Outer.Call", &());
        });
        started.recv().expect("the handler starts");
        network.cleanup();
        assert_ended_quietly(caller);
    });
}

/// If a call is in progress when the network closes, it still returns.
#[test]
fn accepted_call_survives_cleanup() {
    tester::test("Test: cleanup leaves accepted calls alone", |_| {
        let network = Network::new();
        let (started_tx, started) = channel::unbounded();
        let service = Service::new("Slow").method("Call", move |(): ()| {
            started_tx.send(()).expect("the test waits");
            thread::sleep(Duration::from_millis(250));
            7u64
        });
        network.add_server("s", Server::new().with_service(service));
        let end = network.make_end("e");
        network.connect("e", "s");
        network.enable("e", true);
        let caller = thread::spawn(move || end.call::<_, u64>("Slow.Call", &()));
        started.recv().expect("the handler starts");
        network.cleanup();
        assert_eq!(caller.join().expect("the call returns"), Some(7));
    });
}

#[test]
fn crashed_caller_does_not_keep_the_server_alive() {
    tester::test_in_virtual_time("Test: callers crash during their calls", |_| {
        let (net, end) = JunkNet::with_client();
        // Some of the callers wait for a lost request, and the others for a reply.
        net.network.set_reliable(false);
        let callers = thread::Process::new();
        for _ in 0..100 {
            let end = end.clone();
            callers
                .run(|| thread::spawn(move || end.call::<i64, String>("JunkServer.Handler2", &1)));
        }
        thread::sleep(Duration::from_millis(5));
        callers.crash();
        net.network.delete_server("server99");
        thread::sleep(TIMEOUT);
        assert_eq!(Arc::strong_count(&net.junk), 1);
    });
}
