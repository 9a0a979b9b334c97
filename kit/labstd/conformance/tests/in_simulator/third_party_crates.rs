//! Tests how third-party crates behave in a simulation. The real std stands in for them.

extern crate std as real;

use std::collections::{HashMap, HashSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::{run_case, simulate};

#[test]
fn instants_convert_in_both_directions() {
    let case = || {
        let born = Instant::now() - Duration::from_secs(5);
        let theirs: real::time::Instant = born.into();
        sleep(Duration::from_millis(1));
        let age = Duration::from_secs(9);
        assert_eq!(Instant::from(theirs + age), born + age);
    };
    run_case(case);
    case();
}

#[test]
fn hash_tables_convert_to_and_from_std() {
    let theirs: real::collections::HashMap<u8, u8> = HashMap::from([(1, 2)]).into();
    let ours: HashMap<u8, u8> = theirs.into();
    assert_eq!(Vec::from_iter(ours), [(1, 2)]);

    let order = || {
        let theirs = real::collections::HashSet::<u32>::from_iter(0..200);
        let ours: HashSet<u32> = simulate(1, || theirs.into()).result.unwrap();
        Vec::from_iter(ours)
    };
    assert_eq!(order(), order());
}

#[test]
fn from_conversion_infers_the_hasher() {
    assert_eq!(HashMap::from(real::collections::HashMap::from([(1, 2)])).len(), 1);
    assert_eq!(real::collections::HashSet::from(HashSet::from([1, 2])).len(), 2);
}

#[cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
mod hooks {
    use labrt::sync::peek_at;
    use labrt::{Config, Engine};

    use super::*;

    /// Each obtains random bytes in a different way.
    const RANDOM_SOURCES: [fn() -> u64; 3] = [
        || real::hash::BuildHasher::hash_one(&real::hash::RandomState::new(), 0),
        real_rand::random,
        real_rand08::random,
    ];

    #[test]
    fn the_seed_decides_random_bytes() {
        for source in RANDOM_SOURCES {
            let sample = |seed, engine| {
                let body = move || {
                    // State inspection requests random hash keys before any simulated code does.
                    peek_at(Duration::ZERO, HashSet::<u8>::new).unwrap();
                    peek_at(Duration::ZERO, real::hash::RandomState::new).unwrap();
                    source()
                };
                labrt::run(&Config { seed, engine, ..Config::default() }, body).result.unwrap()
            };
            assert_eq!(sample(1, Engine::Coro), sample(1, Engine::Coro));
            assert_eq!(sample(1, Engine::Coro), sample(1, Engine::Os));
            assert_ne!(sample(1, Engine::Coro), sample(2, Engine::Coro));
        }
    }

    #[test]
    fn clocks_show_the_time_of_the_run() {
        run_case(|| {
            let start = real::time::Instant::now();
            sleep(Duration::from_secs(300));
            assert_eq!(start.elapsed().as_secs(), 300);
            assert_eq!(peek_at(labrt::time::peek(), || start.elapsed().as_secs()), Ok(300));
            assert_eq!(Instant::now(), real::time::Instant::now().into());
            assert_eq!(std::time::SystemTime::now(), real::time::SystemTime::now().into());
        });
    }

    #[test]
    fn a_loop_that_waits_for_the_clock_ends() {
        let run = simulate(1, || {
            let start = real::time::Instant::now();
            while start.elapsed() < Duration::from_millis(2) {}
            labrt::time::peek().as_millis()
        });
        assert_eq!(run.result, Ok(2));
    }

    #[test]
    fn hooks_do_not_change_the_run() {
        let after = |call: fn()| {
            let run = simulate(1, move || {
                call();
                (
                    Instant::now(),
                    rand::random::<u64>(),
                    Vec::from_iter(HashSet::<u8>::from_iter(0..40)),
                )
            });
            (run.result.unwrap(), run.stats.hash)
        };
        assert_eq!(after(|| ()), after(|| _ = (real::time::Instant::now(), RANDOM_SOURCES[1]())));
    }

    #[test]
    fn real_waits_and_outside_calls_bypass_the_hooks() {
        let sample = || simulate(1, || labrt::outside(RANDOM_SOURCES[1])).result.unwrap();
        assert_ne!(sample(), sample());

        let timeout = Duration::from_millis(20);
        let start = real::time::Instant::now();
        let run = simulate(1, move || {
            let lock = real::sync::Mutex::new(());
            drop(real::sync::Condvar::new().wait_timeout(lock.lock().unwrap(), timeout));
            labrt::outside(|| start.elapsed())
        });
        assert!(run.result.unwrap() >= timeout);
    }
}
