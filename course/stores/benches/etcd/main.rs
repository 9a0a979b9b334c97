//! Compares the reference kvraft with etcd: three nodes on loopback, the same disk, sync on.
//!
//! ```console
//! $ cargo bench -p stores --features kvraft --bench etcd
//! ```
//!
//! It needs Linux, and `etcd` in the path. Both stores have their default settings. Each run has
//! new nodes, the stores take turns, and the table has the run with the median rate.

mod grpc;
mod nodes;

use labrt::thread;
use labrt::time::{Duration, Instant};

use nodes::{Nodes, Store};

const STORES: [Store; 2] = [Store::Kvraft, Store::Etcd];
const ROUNDS: usize = 3;
const KEYS: u64 = 1000;
const VALUE: usize = 256;
const WARM_UP: Duration = Duration::from_millis(500);
const MEASURED: Duration = Duration::from_secs(2);

/// Returns the puts per second, and the other cells of a row.
fn load(store: Store, clients: usize) -> (f64, String) {
    let nodes = Nodes::start(store);
    let clients = nodes.clients(clients, Duration::from_secs(5));
    let from = Instant::now() + WARM_UP;
    let to = from + MEASURED;
    let threads = Vec::from_iter(clients.into_iter().map(|mut put| {
        thread::spawn(move || {
            let (value, mut latencies) = (labrt::rand_value(VALUE), Vec::new());
            while Instant::now() < to {
                let begin = Instant::now();
                put(&format!("key{}", labrt::rng().below(KEYS)), &value);
                latencies.extend((from..to).contains(&Instant::now()).then(|| begin.elapsed()));
            }
            latencies
        })
    }));
    let [before, after] = [from, to].map(|time| {
        thread::sleep(time.duration_since(Instant::now()));
        nodes.cpu()
    });
    let mut latencies = Vec::from_iter(threads.into_iter().flat_map(|it| it.join().unwrap()));
    latencies.sort_unstable();
    let puts = latencies.len();
    let [p50, p99] = [50, 99].map(|percent| latencies[puts * percent / 100]);
    let (cpu, memory) = ((after - before) / puts as u32, nodes.memory() / 1000);
    (
        puts as f64 / MEASURED.as_secs_f64(),
        format!("{p50:.1?} | {p99:.1?} | {cpu:.0?} | {memory} MB"),
    )
}

/// Returns the time from the kill of the leader to the end of the next put.
fn failover(store: Store) -> Duration {
    let mut nodes = Nodes::start(store);
    // A follower of etcd passes a put on to the dead leader, so the client must not wait long.
    let mut put = nodes.clients(1, Duration::from_millis(100)).remove(0);
    (0..50).for_each(|_| put("key", "before"));
    let killed = nodes.kill_leader();
    put("key", "after");
    killed.elapsed()
}

/// Measures both stores in turn, and returns the results of each.
fn in_turn<T>(measure: impl Fn(Store) -> T) -> [Vec<T>; 2] {
    let (ours, theirs) = (0..ROUNDS).map(|_| STORES.map(&measure).into()).unzip();
    [ours, theirs]
}

fn main() -> Result<(), String> {
    let line = |text: String| printing::to_stdout(text + "\n");
    line("| clients | store | puts/s (range) | p50 | p99 | CPU per put | memory |".to_owned())?;
    line("|---|---|---|---|---|---|---|".to_owned())?;
    for clients in [1, 8, 64] {
        for (store, mut runs) in STORES.into_iter().zip(in_turn(|store| load(store, clients))) {
            runs.sort_by(|one, other| one.0.total_cmp(&other.0));
            let ((rate, cells), least, most) = (&runs[ROUNDS / 2], runs[0].0, runs[ROUNDS - 1].0);
            line(format!(
                "| {clients} | {store:?} | {rate:.0} ({least:.0} to {most:.0}) | {cells} |"
            ))?;
        }
    }
    for (store, times) in STORES.into_iter().zip(in_turn(failover)) {
        line(format!("{store:?} after the kill of its leader: no service for {times:.2?}"))?;
    }
    Ok(())
}
