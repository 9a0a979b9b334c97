//! Measures how many calls a service executes per second.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use labrt::thread::sleep;
use labrt::time::Duration;

use super::{Calls, Client, Harness};
use crate::{Helper, Node};

const WARM_UP: Duration = Duration::from_secs(1);

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R> {
    /// Returns the calls per second of `n` closed-loop clients, after a one-second warm-up.
    #[track_caller]
    pub fn throughput(
        &self,
        n: usize,
        measured: Duration,
        call: impl Fn(usize, &Client<C, R>) + Send + Sync + 'static,
    ) -> f64 {
        let stop = Arc::new(AtomicBool::new(false));
        let done = Arc::new(AtomicU64::new(0));
        let stopped = Arc::clone(&stop);
        let count = Arc::clone(&done);
        let clients = self.spawn_clients(n, move |number, client| {
            while !stopped.load(Relaxed) {
                call(number, client);
                count.fetch_add(1, Relaxed);
            }
        });
        sleep(WARM_UP);
        let before = done.load(Relaxed);
        sleep(measured);
        let calls = done.load(Relaxed) - before;
        stop.store(true, Relaxed);
        clients.into_iter().for_each(Helper::join);
        calls as f64 / measured.as_secs_f64()
    }
}
