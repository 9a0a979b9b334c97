//! Tests in which the primary fails while two clients lock and unlock at random.

use std::array::from_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use tester::{ensure, fail};

use crate::harness::Call::{Lock, Unlock};
use crate::harness::{Client, Harness, PRIMARY, SECOND, reference};

const CLIENTS: usize = 2;

/// The number of locks of each client.
const LOCKS: usize = 10;

/// Starts the clients. Kills the primary after two seconds, and stops the clients two
/// seconds later. Returns the results of the clients.
fn run_clients<T: Send + 'static>(
    h: &Harness,
    work: impl Fn(usize, &Client, &dyn Fn() -> bool) -> T + Send + Sync + 'static,
) -> [T; CLIENTS] {
    let (stop, work) = (Arc::new(AtomicBool::new(false)), Arc::new(work));
    let clients: [_; CLIENTS] = from_fn(|i| {
        let (client, stop, work) = (h.client(), Arc::clone(&stop), Arc::clone(&work));
        let is_stopped = move || stop.load(Ordering::Relaxed);
        let name = format!("client {i}");
        h.servers().context().spawn(name, move || work(i, &client, &is_stopped))
    });
    sleep(2 * SECOND);
    h.servers().kill(PRIMARY);
    sleep(2 * SECOND);
    stop.store(true, Ordering::Relaxed);
    sleep(SECOND);
    if let Some(i) = clients.iter().position(|client| !client.is_finished()) {
        fail!(
            NoProgress { waiting: "the reply to a client" },
            "client {i} still waits 3 s after the primary has failed, but the backup must reply"
        );
    }
    clients.map(|client| client.join())
}

/// Each client has locks of its own, so it knows which of them are held.
#[test]
fn many_L1() {
    tester::test("Test: Multiple clients with primary failure", |ctx| {
        let h = Harness::new(ctx, reference());
        let name = |client: usize, lock: usize| (lock + 1000 * client).to_string();
        let held = run_clients(&h, move |i, client, is_stopped| {
            let mut held = [false; LOCKS];
            while !is_stopped() {
                let lock = labrt::rng().below(LOCKS as u64) as usize;
                held[lock] = labrt::rng().chance(1, 2);
                client.call(if held[lock] { Lock } else { Unlock }, &name(i, lock));
            }
            held
        });
        let client = h.client();
        for (i, held) in held.iter().enumerate() {
            for (lock, &is_held) in held.iter().enumerate() {
                client.run(&[(Lock, &name(i, lock), !is_held)]);
            }
        }
    });
}

/// The clients share a lock. Between two successful locks, there must be a successful
/// unlock.
#[test]
fn concurrent_counts_L1() {
    tester::test("Test: Multiple clients, single lock, primary failure", |ctx| {
        let h = Harness::new(ctx, reference());
        let counts = run_clients(&h, |_, client, is_stopped| {
            let mut counts = [0_u64; 2];
            while !is_stopped() {
                let (call, count) = [(Lock, 0), (Unlock, 1)][labrt::rng().below(2) as usize];
                counts[count] += u64::from(client.call(call, "a"));
            }
            counts
        });
        let [locks, unlocks] = from_fn(|i| counts.iter().map(|counts| counts[i]).sum::<u64>());
        ensure!(
            locks == unlocks || locks == unlocks + 1,
            WrongResult { found: (locks, unlocks) },
            "{locks} locks and {unlocks} unlocks were successful, but they must alternate on \
             \"a\": expected {unlocks} or {} locks (rules 1 to 3)",
            unlocks + 1
        );
        h.client().run(&[(Unlock, "a", locks > unlocks)]);
    });
}
