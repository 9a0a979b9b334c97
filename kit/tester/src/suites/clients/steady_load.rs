//! Keeps a service under continuous client load. This starves work that a server does only when
//! idle, such as the timeout branch of a `select!` in a loop.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use labrt::channel::unbounded;
use labrt::thread::sleep;
use labrt::time::Duration;

use super::large_data::Store;
use crate::{Context, Helper, ms, wait_for};

const CALL_INTERVAL: Duration = ms(5);

/// After this many further calls, a client waits until all clients have made their first calls.
/// If one is stuck, the others would keep the simulator busy until the time limit.
const MAX_CALLS_AHEAD: usize = 50;

const KEY_PER_SHARD: [&str; 10] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"];

/// How long groups under load may take to move shards, and to serve a read of each.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// Clients that repeat a call until the test stops them.
#[must_use = "stop the load"]
pub struct SteadyLoad {
    should_stop: Arc<AtomicBool>,
    threads: Vec<Helper<()>>,
}

impl SteadyLoad {
    /// Starts a thread for each call. Returns when each thread has made it `first` times.
    #[track_caller]
    pub fn start(
        context: &Context,
        first: usize,
        calls: impl IntoIterator<Item = impl Fn() + Send + 'static>,
    ) -> Self {
        let should_stop = Arc::new(AtomicBool::new(false));
        let (starting, started) = unbounded::<()>();
        // Counts the paused clients, until they have made `first` calls again.
        let paused = Arc::new(AtomicUsize::new(0));
        let mut threads = Vec::new();
        for (number, call) in calls.into_iter().enumerate() {
            let should_stop = Arc::clone(&should_stop);
            let paused = Arc::clone(&paused);
            let starting = starting.clone();
            let started = started.clone();
            threads.push(context.spawn(format!("client {number}"), move || {
                (0..first).for_each(|_| call());
                drop(starting);
                let mut calls = 0;
                while !should_stop.load(Relaxed) {
                    sleep(CALL_INTERVAL);
                    call();
                    calls += 1;
                    if calls == MAX_CALLS_AHEAD
                        && started.try_recv().is_err_and(|error| error.is_empty())
                    {
                        paused.fetch_add(1, Relaxed);
                        started.recv().expect_err("the threads only drop their senders");
                        (0..first).for_each(|_| call());
                        paused.fetch_sub(1, Relaxed);
                    }
                }
            }));
        }
        drop(starting);
        started.recv().expect_err("the threads only drop their senders");
        // An idle server may have caught up with the work that this load must starve.
        while paused.load(Relaxed) > 0 {
            sleep(10 * CALL_INTERVAL);
        }
        SteadyLoad { should_stop, threads }
    }

    /// Waits for the last call of each client.
    #[track_caller]
    pub fn stop(self) {
        self.should_stop.store(true, Relaxed);
        self.threads.into_iter().for_each(Helper::join);
    }
}

/// Changes the configuration while clients read all shards. A new client asks the new owners, so it
/// gets its replies only after the shards have moved.
///
/// # Panics
///
/// If either the initial or the new configuration takes more than 20 seconds to serve all shards.
#[track_caller]
pub fn check_change_under_load<S: Store>(
    context: &Context,
    client: impl Fn() -> S,
    change: impl FnOnce(),
) {
    read_all_shards(context, client(), "the first owners to serve their shards");
    let reads = KEY_PER_SHARD.map(|key| {
        let client = client();
        move || drop(client.fetch(key))
    });
    let load = SteadyLoad::start(context, 2, reads);
    context.progress().await_call(change);
    read_all_shards(context, client(), "shards to move under steady load");
    load.stop();
}

#[track_caller]
fn read_all_shards(context: &Context, client: impl Store, waiting: &str) {
    let reader = context.spawn("new client", move || KEY_PER_SHARD.map(|key| client.fetch(key)));
    wait_for(waiting, HANDOVER_TIMEOUT, || reader.is_finished().then_some(()));
    reader.join();
}
