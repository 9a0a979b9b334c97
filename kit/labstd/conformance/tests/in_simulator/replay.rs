//! Checks that a simulated run depends only on its seed.

use std::collections::HashSet;
use std::sync::{LazyLock, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rand::prelude::*;

use crate::simulate;

#[test]
fn the_seed_determines_all_randomness() {
    let sources: [fn() -> String; 4] = [
        || format!("{:?}", (0..50).collect::<HashSet<u32>>()),
        || rand::random::<u64>().to_string(),
        || thread_rng().gen_range(0..u64::MAX).to_string(),
        || StdRng::from_entropy().next_u64().to_string(),
    ];
    for source in sources {
        let [one, again, other] = [1, 1, 2].map(|seed| simulate(seed, source).result.unwrap());
        assert!(one == again && one != other, "{one}, {again}, {other}");
    }
}

#[test]
fn date_thread_ids_and_core_count_are_host_independent() {
    let facts = || {
        let date = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let id = thread::spawn(|| thread::current().id()).join().unwrap();
        format!("{date} {id:?} {}", thread::available_parallelism().unwrap())
    };
    for seed in 0..2 {
        assert_eq!(simulate(seed, facts).result.unwrap(), "1767225600 ThreadId(1) 4");
    }
}

#[test]
fn every_run_makes_its_own_lazy_statics() {
    lazy_static::lazy_static! {
        static ref RUNS: Mutex<u32> = Mutex::new(0);
    }
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let body = || {
        thread::sleep(Duration::from_secs(rand::random_range(1..100)));
        *RUNS.lock().unwrap() += 1;
        (*RUNS.lock().unwrap(), START.elapsed().as_secs())
    };
    for seed in 0..3 {
        assert_eq!(simulate(seed, body).result, Ok((1, 0)));
    }
}

#[test]
fn static_once_lock_does_not_change_the_trace() {
    static CELL: OnceLock<u8> = OnceLock::new();
    let body = || thread::sleep(Duration::from_secs((*CELL.get_or_init(|| 1)).into()));
    assert_eq!(simulate(0, body).stats.hash, simulate(0, body).stats.hash);
}

#[test]
fn parallel_runs_can_share_a_once_lock() {
    static CELL: OnceLock<u64> = OnceLock::new();
    static INIT_STARTED: OnceLock<()> = OnceLock::new();
    let slowly = || {
        INIT_STARTED.set(()).unwrap();
        (0..100_000).for_each(|_| thread::yield_now());
        1
    };
    let first = thread::spawn(move || simulate(0, move || *CELL.get_or_init(slowly)).result);
    INIT_STARTED.wait();
    assert_eq!(simulate(0, || *CELL.get_or_init(|| 2)).result, Ok(1));
    assert_eq!(first.join().unwrap(), Ok(1));
}
