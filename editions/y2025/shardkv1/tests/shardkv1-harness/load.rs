//! Clients that read and write while a test changes the configuration.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrt::channel::{Receiver, unbounded};
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::clients::RandomCalls;
use tester::versioned::Client;
use tester::{Amount, ensure, randstring};

use super::{Harness, KvClerk, ms};

/// The clients use the keys "k0" to "k17". Every shard has one of them.
const SHARED_KEYS: u64 = 18;

/// How long a call may take when all groups are up and no controller is at work.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Running clients. The history has all their calls.
#[must_use = "the clients run until `stop` is called"]
pub struct Load {
    clients: usize,
    stop: Arc<AtomicBool>,
    stopped: Receiver<()>,
    /// The client that reads all keys after the others have stopped.
    last: Client<KvClerk>,
}

impl Load {
    /// Starts this many clients.
    pub fn start(h: &Harness, clients: usize) -> Self {
        let clients = Amount::Clients.up_to(clients);
        let stop = Arc::new(AtomicBool::new(false));
        let (is_over, (stopped_tx, stopped)) = (Arc::clone(&stop), unbounded());
        h.clerks().spawn_clients(clients, move |i, client| {
            client.record_as(i);
            while !is_over.load(Relaxed) {
                let key = format!("k{}", labrt::rng().below(SHARED_KEYS));
                client.read_or_write(&key, &randstring(4));
                // After a long pause, the clerk knows only an old configuration.
                let longest = if labrt::rng().chance(1, 20) { 2000 } else { 20 };
                sleep(ms(labrt::rng().below(longest)));
            }
            // The send fails if the test has failed, because then the receiver is gone.
            let _ = stopped_tx.send(());
        });
        Load { clients, stop, stopped, last: h.client(clients) }
    }

    /// Stops the clients, and reads all keys once more. All groups must be up, because each
    /// client waits for its last reply.
    #[track_caller]
    pub fn stop(self) {
        self.stop.store(true, Relaxed);
        let begin = Instant::now();
        for _ in 0..self.clients {
            let left = TIMEOUT.saturating_sub(begin.elapsed());
            let is_done = self.stopped.recv_timeout(left).is_ok();
            ensure!(
                is_done,
                NoProgress { waiting: "the reply to a client" },
                "a client still waits for a reply {TIMEOUT:?} after the last change"
            );
        }
        (0..SHARED_KEYS).for_each(|i| self.last.read(&format!("k{i}")));
    }
}
