//! Tests backpressure: calls beyond a server's concurrency limit wait at the client.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use super::*;

#[derive(Default)]
struct ConcurrencyGauge {
    current: AtomicUsize,
    peak: AtomicUsize,
}

impl ConcurrencyGauge {
    fn run<R>(&self, call: impl FnOnce() -> R) -> R {
        self.peak.fetch_max(self.current.fetch_add(1, SeqCst) + 1, SeqCst);
        let result = call();
        self.current.fetch_sub(1, SeqCst);
        result
    }
}

/// Starts a service that counts its running calls. `Hold` blocks until the sender is dropped.
fn serve_with_gauge(
    options: Options,
    limits: impl FnOnce(&mut Limits),
) -> (Serving, Arc<ConcurrencyGauge>, channel::Sender<()>) {
    let gauge = Arc::new(ConcurrencyGauge::default());
    let (release, gate) = channel::unbounded();
    let measured = Arc::clone(&gauge);
    let listener = Listener::bind(&any_port(), options).expect("the system has a free port");
    let serving = listener.with_limits(limits).serve(move |_| {
        let [counting, holding] = [(); 2].map(|()| Arc::clone(&measured));
        let gate: Receiver<()> = gate.clone();
        let service = Service::new("Load")
            .method("Count", move |(): ()| counting.run(thread::yield_now))
            .method("Hold", move |(): ()| {
                holding.run(|| _ = gate.recv_timeout(TIMEOUT));
            });
        Server::new().with_service(service)
    });
    (serving.expect("the system can start a thread"), gauge, release)
}

#[test]
fn pipelined_calls_wait_for_their_turn() {
    const CALLS: u64 = 100_000;
    let (serving, gauge, _release) = serve_with_gauge(Options::default(), |_| {});
    let socket = Arc::new(handshaken_socket(serving.address(), &Options::default()));
    let writing = Arc::clone(&socket);
    let writer = thread::spawn(move || {
        let mut bytes = Vec::new();
        for call in 0..CALLS {
            let method = "Load.Count".to_owned();
            bytes.extend(Frame::Request { call, method, argument: Vec::new() }.encode());
        }
        (&*writing).write_all(&bytes).expect("the server reads on");
    });
    let answer = Frame::Answer { call: 0, answer: Answer::Reply(Vec::new()) }.encode();
    let mut answers = vec![0; answer.len() * CALLS as usize];
    (&*socket).read_exact(&mut answers).expect("each call is answered");
    writer.join().expect("the thread does not panic");
    let peak = gauge.peak.load(SeqCst);
    assert!(peak <= 32, "{peak} calls at a time");
}

#[test]
fn a_saturated_connection_stays_open_and_queues_calls() {
    let (serving, gauge, release) = serve_with_gauge(tight_options(), |limits| {
        limits.max_connection_load.calls = 2;
        limits.max_total_load.calls = 3;
        limits.guaranteed_load.calls = 0;
    });
    let ends =
        [(); 2].map(|()| dial(serving.address(), tight_options()).expect("the server is running"));
    let calls: Vec<_> = (0..8)
        .map(|call| {
            let end = ends[call % 2].clone();
            thread::spawn(move || end.call::<_, ()>("Load.Hold", &()))
        })
        .collect();
    // During this time, the server sends only pongs. Without these pongs, the
    // clients would consider the server crashed.
    thread::sleep(tight_options().idle_timeout * 4);
    assert_eq!(gauge.current.load(SeqCst), 3);
    drop(release);
    for call in calls {
        assert_eq!(call.join().expect("the thread does not panic"), Some(()));
    }
    assert_eq!(gauge.peak.load(SeqCst), 3);
}

#[test]
fn a_first_call_does_not_wait_for_other_connections() {
    let (serving, gauge, release) =
        serve_with_gauge(tight_options(), |limits| limits.max_total_load.calls = 1);
    let [holding, other] =
        [(); 2].map(|()| dial(serving.address(), tight_options()).expect("the server is running"));
    let calls = [(); 4].map(|()| {
        let end = holding.clone();
        thread::spawn(move || end.call::<_, ()>("Load.Hold", &()))
    });
    while gauge.current.load(SeqCst) < 2 {
        thread::yield_now();
    }
    assert_eq!(other.call("Load.Count", &()), Some(()));
    assert_eq!(gauge.current.load(SeqCst), 2, "the third call waits");
    drop(release);
    for call in calls {
        assert_eq!(call.join().expect("the call does not panic"), Some(()));
    }
}

/// A connection that runs its maximum number of calls still notices that its client
/// closes it.
#[test]
fn a_full_connection_ends_when_its_client_closes_it() {
    let (serving, closes) = serve_with_limits(&any_port(), tight_options(), |limits| {
        limits.max_connection_load.calls = 1;
    });
    let mut socket = handshaken_socket(serving.address(), &tight_options());
    for call in 0..2 {
        let request = Frame::Request { call, method: "Echo.Wait".into(), argument: Vec::new() };
        socket.write_all(&request.encode()).expect("the server reads on");
    }
    drop(socket);
    closes.recv_timeout(TIMEOUT).expect("the connection ends");
}
