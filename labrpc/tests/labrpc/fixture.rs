//! The fixture for timing tests: a server that sleeps on demand, timed calls, and tolerances.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrpc::{ClientEnd, Latency, Network, Server, Service};
use labrt::time::{Duration, Instant};
use labrt::{Clock, thread};

/// How far a share or a mean may be off, in standard deviations.
pub(crate) const MAX_SIGMAS: f64 = 5.0;

pub(crate) const PAYLOAD_BYTES: u64 = 8;

/// What the caller observes of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallResult {
    pub(crate) answered: bool,
    pub(crate) elapsed: Duration,
}

/// A network without latency, and a server that sleeps on demand.
pub(crate) struct Fixture {
    pub(crate) network: Network,
    pub(crate) end: ClientEnd,
    pub(crate) handlers: Arc<HandlerCounts>,
}

#[derive(Default)]
pub(crate) struct HandlerCounts {
    pub(crate) started: AtomicU64,
    pub(crate) ended: AtomicU64,
}

impl HandlerCounts {
    fn sleep(&self, millis: u64) -> u64 {
        self.started.fetch_add(1, Relaxed);
        if millis > 0 {
            thread::sleep(ms(millis));
        }
        self.ended.fetch_add(1, Relaxed);
        millis
    }

    /// Returns a server with one handler, which sleeps for the number of ms in
    /// its argument.
    pub(crate) fn server(self: &Arc<Self>) -> Server {
        let handlers = Arc::clone(self);
        let service = Service::new("Clock").method("Sleep", move |t: u64| handlers.sleep(t));
        Server::new().with_service(service)
    }
}

impl Fixture {
    pub(crate) fn new() -> Self {
        let network = Network::new();
        network.set_latency(Latency::NONE);
        let handlers = Arc::new(HandlerCounts::default());
        network.add_server("server", handlers.server());
        let end = network.make_end("end");
        network.connect("end", "server");
        network.enable("end", true);
        Self { network, end, handlers }
    }

    /// Calls a handler that sleeps for `sleep` ms.
    pub(crate) fn call(&self, sleep: u64) -> CallResult {
        call(&self.end, sleep)
    }

    /// Calls a fast handler from `callers` threads at the same time. Each
    /// thread makes `each` calls, one after another.
    pub(crate) fn call_concurrently(&self, callers: usize, each: usize) -> Vec<CallResult> {
        let callers: Vec<_> = (0..callers)
            .map(|_| {
                let end = self.end.clone();
                thread::spawn(move || (0..each).map(|_| call(&end, 0)).collect::<Vec<_>>())
            })
            .collect();
        callers.into_iter().flat_map(|c| c.join().expect("the caller returns")).collect()
    }

    /// Calls a handler that sleeps for `sleep` ms. After 50 ms, runs `fault`
    /// on the network.
    pub(crate) fn call_with_fault(&self, sleep: u64, fault: impl FnOnce(&Network)) -> CallResult {
        let end = self.end.clone();
        let caller = thread::spawn(move || call(&end, sleep));
        thread::sleep(ms(50));
        fault(&self.network);
        caller.join().expect("the caller returns")
    }

    /// Asserts that `count` handlers have started, and that all of them return,
    /// even if no caller waits for them.
    pub(crate) fn assert_handlers_end(&self, count: u64) {
        thread::sleep(ms(500));
        assert_eq!(self.handlers.started.load(Relaxed), count);
        assert_eq!(self.handlers.ended.load(Relaxed), count);
    }

    /// Asserts that the network has counted exactly these calls and their
    /// bytes.
    pub(crate) fn assert_rpc_stats(&self, calls: &[CallResult]) {
        let (calls, answers) = (calls.len() as u64, count_answered(calls) as u64);
        assert_eq!(self.network.total_count(), calls);
        assert_eq!(self.network.total_bytes(), PAYLOAD_BYTES * (calls + answers));
    }

    pub(crate) fn request_count(&self) -> u64 {
        self.network.count("server").expect("the network has the server")
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.network.cleanup();
    }
}

pub(crate) fn call(end: &ClientEnd, sleep: u64) -> CallResult {
    let start = Instant::now();
    let reply: Option<u64> = end.call("Clock.Sleep", &sleep);
    assert!(reply.is_none_or(|r| r == sleep), "the reply belongs to another call");
    CallResult { answered: reply.is_some(), elapsed: start.elapsed() }
}

pub(crate) fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns how late a call may return at most. In virtual time, calls are late
/// because the operations of all threads cost time. In real time, they are late
/// because a busy machine needs time to schedule hundreds of threads.
pub(crate) fn tolerance() -> Duration {
    match labrt::clock() {
        Clock::Virtual => ms(6),
        Clock::Real => ms(250),
    }
}

/// Returns how late calls may return on average.
pub(crate) fn mean_tolerance() -> Duration {
    match labrt::clock() {
        Clock::Virtual => ms(6),
        Clock::Real => ms(15),
    }
}

/// Returns the number of callers, and the calls per caller: 4000 in total under either clock.
pub(crate) fn callers_and_calls() -> (usize, usize) {
    match labrt::clock() {
        Clock::Virtual => (500, 8),
        Clock::Real => (200, 20),
    }
}

pub(crate) fn count_answered(calls: &[CallResult]) -> usize {
    calls.iter().filter(|result| result.answered).count()
}

/// Asserts that the hit rate is within five standard deviations of `wanted`.
#[track_caller]
pub(crate) fn assert_rate(hits: u64, total: u64, wanted: f64) {
    let sigma = (wanted * (1.0 - wanted) / total as f64).sqrt();
    let share = hits as f64 / total as f64;
    assert!(
        (share - wanted).abs() <= MAX_SIGMAS * sigma,
        "share={share:.4} wanted={wanted:.4} of={total}"
    );
}

/// Asserts that delays are uniform in `0..=high` ms: no delay is longer, and
/// the mean is within five standard deviations.
#[track_caller]
pub(crate) fn assert_uniform(calls: &[CallResult], high: u64) {
    let longest = calls.iter().map(|result| result.elapsed).max().expect("there are calls");
    assert!(longest <= ms(high) + tolerance(), "longest={longest:?} high={high}");
    let mean =
        calls.iter().map(|result| result.elapsed.as_secs_f64()).sum::<f64>() / calls.len() as f64;
    let (wanted, high) = (high as f64 / 2000.0, high as f64 / 1000.0);
    let margin = MAX_SIGMAS * high / (12.0 * calls.len() as f64).sqrt();
    assert!(mean >= wanted - margin, "mean={mean:.4} wanted={wanted:.4}±{margin:.4}");
    let late = mean_tolerance().as_secs_f64();
    assert!(mean <= wanted + margin + late, "mean={mean:.4} wanted={wanted:.4}±{margin:.4}");
}

/// Asserts that a call returned after `elapsed` ms: not earlier, and not much
/// later.
#[track_caller]
pub(crate) fn assert_result(result: CallResult, answered: bool, elapsed: u64) {
    let in_time = result.elapsed >= ms(elapsed) && result.elapsed <= ms(elapsed) + tolerance();
    assert!(
        result.answered == answered && in_time,
        "{result:?}, wanted {answered} after {elapsed} ms"
    );
}
