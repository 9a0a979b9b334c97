//! Runs concurrent clients that randomly read and write the same few keys.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::channel::{self, Receiver};
use labrt::thread::sleep;
use labrt::time::{self, Duration, Instant};

use super::client::Client;
use super::harness::Harness;
use super::history::Calls;
use super::large_data::EDGE_CASE_STRINGS;
use crate::ensure;
use crate::faults::CALL_TIMEOUT;
use crate::faults::one_of;
use crate::{Amount, Node};

const CLIENT_THREADS: usize = 4;

/// A thread picks one of its clerks for each call.
const CLERKS_PER_THREAD: usize = 2;

/// The average pause between two calls.
const MEAN_PAUSE_MICROS: u64 = 10_000;

const IDLE_SECS: u64 = 7;

const REPEATED_VALUES: [&str; 4] = ["a", "b", "\u{e9}", ""];

/// The random calls of a client. Each kind of service has calls of its own.
pub trait RandomCalls: Send + Sync + 'static {
    /// Reads the key.
    fn read(&self, key: &str);

    /// Reads the key, or writes the text to it.
    fn read_or_write(&self, key: &str, text: &str);
}

/// Concurrent clients that use the same few keys. Their history is checked after the run.
#[must_use = "the clients run until `stop` is called"]
pub struct Mix<C, R: Calls> {
    final_reader: Client<C, R>,
    load: LoadProfile,
    stop: Arc<AtomicBool>,
    finished: Receiver<()>,
}

impl<C: Send + Sync + 'static, R: Calls> Mix<C, R>
where
    Client<C, R>: RandomCalls,
{
    /// Starts the clients, with a random kind of load.
    #[track_caller]
    pub fn start<N: Node>(harness: &Harness<N, C, R>) -> Self {
        harness.cluster().context().report().asks_more(crate::faults::LateRequests::RULE);
        let recorded = |number| {
            let mut client = harness.make_delayed_clerk();
            client.record_as(number);
            client
        };
        let load = LoadProfile::random();
        let (stop, (finished_tx, finished)) = (Arc::<AtomicBool>::default(), channel::unbounded());
        for number in 0..Amount::Clients.up_to(CLIENT_THREADS) {
            let clerks: Vec<_> = (0..CLERKS_PER_THREAD).map(|_| recorded(number)).collect();
            let (stopped, finished_tx) = (Arc::clone(&stop), finished_tx.clone());
            harness.cluster().context().spawn(format!("client {number}"), move || {
                for count in 0.. {
                    if stopped.load(Ordering::Relaxed) {
                        break;
                    }
                    let clerk = &clerks[labrt::rng().below(CLERKS_PER_THREAD as u64) as usize];
                    load.random_call(clerk, &load.value_for(number, count));
                    load.pause();
                }
                // The receiver is gone if the test has failed.
                let _ = finished_tx.send(());
            });
        }
        Mix { final_reader: recorded(CLIENT_THREADS), load, stop, finished }
    }

    /// Stops the clients, and reads all keys. The servers must be healthy and connected.
    ///
    /// # Panics
    ///
    /// If a client still waits for a reply after a minute.
    #[track_caller]
    pub fn stop(self) {
        self.stop_with_extra_time(Duration::ZERO);
    }

    /// Like [`stop`](Self::stop), but waits longer for the replies.
    #[track_caller]
    pub fn stop_with_extra_time(self, extra: Duration) {
        let timeout = CALL_TIMEOUT + extra;
        self.stop.store(true, Ordering::Relaxed);
        let begin = Instant::now();
        for _ in 0..Amount::Clients.up_to(CLIENT_THREADS) {
            let left = timeout.saturating_sub(begin.elapsed());
            let is_done = self.finished.recv_timeout(left).is_ok();
            ensure!(
                is_done,
                NoProgress { waiting: "the reply to a client" },
                "a client still waits for a reply {timeout:?} after the last fault"
            );
        }
        (0..self.load.key_count).for_each(|key| self.final_reader.read(&self.load.key(key)));
    }
}

/// The randomly chosen parameters of the clients' calls.
#[derive(Clone, Copy)]
struct LoadProfile {
    key_count: u64,
    /// Whether the clients write only [`REPEATED_VALUES`].
    reuses_values: bool,
    /// Whether all clients make their calls at the same moments.
    lockstep: bool,
    /// Whether all clients are idle in every second period of [`IDLE_SECS`]. Servers must then
    /// recover without the help of requests.
    goes_idle: bool,
    /// If the data has unusual strings, the index of the first key in [`EDGE_CASE_STRINGS`].
    edge_case_offset: Option<usize>,
}

impl LoadProfile {
    fn random() -> Self {
        let mut rng = labrt::rng();
        let key_count = rng.between(1, 3);
        let edge_case_offset =
            rng.chance(1, 3).then(|| rng.below(EDGE_CASE_STRINGS.len() as u64) as usize);
        LoadProfile {
            key_count,
            reuses_values: rng.chance(1, 2),
            lockstep: rng.chance(1, 2),
            goes_idle: rng.chance(1, 4),
            edge_case_offset,
        }
    }

    fn key(self, number: u64) -> String {
        let odd = self.edge_case_offset.map(|first| {
            EDGE_CASE_STRINGS[(first + number as usize) % EDGE_CASE_STRINGS.len()].to_owned()
        });
        odd.unwrap_or_else(|| number.to_string())
    }

    /// Returns the value to write in a client's `count`-th call.
    fn value_for(self, client: usize, count: usize) -> String {
        match self.reuses_values {
            true => one_of(&REPEATED_VALUES).to_owned(),
            false if self.edge_case_offset.is_some() => {
                format!("x {client} {count} y{}", one_of(&EDGE_CASE_STRINGS))
            }
            false => format!("x {client} {count} y"),
        }
    }

    fn random_call(self, client: &impl RandomCalls, text: &str) {
        client.read_or_write(&self.key(labrt::rng().below(self.key_count)), text);
    }

    fn pause(self) {
        let phase = time::peek().as_micros() as u64 % MEAN_PAUSE_MICROS;
        let pause = if self.lockstep {
            MEAN_PAUSE_MICROS - phase
        } else {
            labrt::rng().below(2 * MEAN_PAUSE_MICROS)
        };
        sleep(Duration::from_micros(pause));
        if self.goes_idle && time::peek().as_secs() / IDLE_SECS % 2 == 1 {
            sleep(Duration::from_secs(IDLE_SECS - time::peek().as_secs() % IDLE_SECS));
        }
    }
}
