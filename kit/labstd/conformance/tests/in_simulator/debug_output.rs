//! Checks that read-only debug output leaves a run unchanged, and that other output is reported.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "these macros are under test")]

extern crate std as real;

use std::collections::{BTreeSet, HashSet};
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Mutex, RwLock};
use std::time::{Duration, Instant, SystemTime};
use std::{fmt, thread};

use labrt::{Config, Engine};

use crate::simulate;

#[derive(Debug, Default)]
struct SharedState {
    contended: Mutex<Vec<u32>>,
    uncontended: RwLock<u64>,
    reentrant: parking_lot::ReentrantMutex<u64>,
    count: AtomicU64,
}

type DebugLine = fn(&SharedState);

/// Runs `line` on three threads. Returns their result and trace hash, and any warning about it.
fn run_logging(seed: u64, line: fn(&SharedState)) -> ((Vec<u32>, u64), Option<String>) {
    let engine = if seed < 2 { Engine::Os } else { Engine::Coro };
    let run = labrt::run(&Config { seed, engine, ..Config::default() }, move || {
        let shared = SharedState::default();
        let work = || {
            for _ in 0..5 {
                line(&shared);
                let keys = HashSet::<u32>::from_iter(0..5);
                let mut contended = shared.contended.lock().unwrap();
                contended.extend(keys);
                thread::yield_now();
            }
        };
        thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(work);
            }
        });
        (shared.contended.into_inner().unwrap(), labrt::unobserved::first_change().get().cloned())
    });
    let (done, warning) = run.result.unwrap();
    ((done, run.stats.hash), warning)
}

#[test]
fn read_only_debug_output_does_not_change_a_run() {
    log::set_max_level(log::LevelFilter::Debug);
    let line = |shared: &SharedState| {
        let begin = Instant::now();
        println!("{shared:?} {:?} {:?}", begin.elapsed(), SystemTime::now());
        eprintln!("{} {:?}", shared.count.load(SeqCst), HashSet::from([1, 2]));
        print!("{} {}", *shared.uncontended.read().unwrap(), shared.contended.try_lock().is_ok());
        eprint!("{} {}", *shared.uncontended.write().unwrap(), *shared.reentrant.lock());
        log::debug!(target: "VOTE", "{:?}", shared.contended.try_lock().map(|it| it.len()).ok());
        log::log!(log::Level::Info, "{}", *shared.uncontended.read().unwrap());
    };
    for seed in 0..100 {
        assert_eq!(run_logging(seed, line), run_logging(seed, |_| ()), "seed {seed}");
    }
}

#[test]
fn debug_output_that_blocks_or_writes_is_reported() {
    let lines: [(&str, DebugLine); 5] = [
        ("has to wait", |it| println!("{}", it.contended.lock().unwrap().len())),
        ("does more than read", |it| println!("{}", it.count.fetch_add(1, SeqCst))),
        ("does more than read", |it| println!("{:?}", *it.uncontended.write().unwrap() += 1)),
        ("does more than read", |_| println!("{}", rand::random::<u8>())),
        ("does more than read", |_| println!("{:?}", thread::sleep(Duration::from_millis(1)))),
    ];
    for (reason, line) in lines {
        let mut count = 0;
        for seed in 0..20 {
            let (run, warning) = run_logging(seed, line);
            match warning {
                Some(text) => {
                    assert!(text.contains("debug_output.rs:") && text.contains(reason), "{text}");
                    count += 1;
                }
                None => assert_eq!(run, run_logging(seed, |_| ()).0, "seed {seed}"),
            }
        }
        assert!(count > 0, "no line {reason}");
    }
}

#[test]
fn read_only_spin_loops_terminate() {
    const MS: Duration = Duration::from_millis(1);
    let loops: [fn(&SharedState); 4] = [
        |_| {
            let begin = Instant::now();
            while begin.elapsed() < MS {}
        },
        |shared| print!("{:?}", while shared.count.load(SeqCst) == 0 {}),
        |shared| print!("{:?}", while shared.contended.lock().unwrap().is_empty() {}),
        |shared| {
            let mut count = 0;
            while count == 0 {
                print!("{}", {
                    count = shared.count.load(SeqCst);
                    ""
                });
            }
        },
    ];
    for wait in loops {
        let run = simulate(0, move || {
            let shared = SharedState::default();
            thread::scope(|scope| {
                scope.spawn(|| wait(&shared));
                thread::sleep(MS);
                shared.contended.lock().unwrap().push(1);
                shared.count.store(1, SeqCst);
            });
        });
        assert_eq!(run.result, Ok(()));
    }
}

#[test]
fn deadlines_are_distinct_and_extra_clock_reads_have_no_effect() {
    const TIMEOUT: Duration = Duration::from_millis(100);
    let timers = |further: fn()| {
        let run = simulate(1, move || {
            let mut deadlines = Vec::new();
            for _ in 0..9 {
                further();
                deadlines.push(Instant::now() + TIMEOUT);
            }
            assert!(deadlines.is_sorted_by(|a, b| a < b && *a - TIMEOUT < *b - TIMEOUT));
            assert_eq!(BTreeSet::from_iter(&deadlines).len(), 9);
            let lock = parking_lot::Mutex::new(());
            parking_lot::Condvar::new().wait_until(&mut lock.lock(), deadlines[8]);
            assert!(Instant::now() > deadlines[8]);
            let in_table = HashSet::<&Instant>::from_iter(&deadlines).into_iter();
            (Vec::from_iter(in_table.map(|key| deadlines.binary_search(key))), Instant::now())
        });
        (run.result.unwrap(), run.stats.hash)
    };
    assert_eq!(timers(|| ()).0.0.len(), 9);
    assert_eq!(timers(|| ()), timers(|| _ = Instant::now()));
}

struct LockingDisplay(Mutex<u64>);

impl fmt::Display for LockingDisplay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "term {}", self.0.lock().unwrap())
    }
}

/// Blocks `line` on a lock that is never released, and then prints from this thread.
fn assert_deadlock(engine: Engine, line: fn(&LockingDisplay), next: fn()) {
    let run = labrt::run(&Config { engine, ..Config::default() }, move || {
        let peer = LockingDisplay(Mutex::new(1));
        let _term = peer.0.lock().unwrap();
        thread::scope(|scope| {
            scope.spawn(|| line(&peer));
            thread::sleep(Duration::from_millis(1));
            next();
        });
    });
    assert!(run.result.unwrap_err().message.contains("deadlock"));
    println!("the output is free");
}

#[test]
fn a_blocked_print_does_not_block_other_threads() {
    let lines: [fn(&LockingDisplay); 4] = [
        |peer| print!("{peer}"),
        |peer| println!("{peer}"),
        |peer| eprint!("{peer}"),
        |peer| eprintln!("{peer}"),
    ];
    for line in lines {
        assert_deadlock(Engine::Os, line, || {
            println!();
            eprintln!();
        });
    }
}

#[test]
fn a_failed_run_does_not_leak_a_thread_that_holds_the_output() {
    let body = || {
        // A leaked stdout lock would hang the process.
        thread::spawn(|| {
            thread::sleep(Duration::from_secs(60));
            std::process::abort();
        });
        assert_deadlock(Engine::Coro, |peer| real::println!("{peer}"), || ());
        assert_deadlock(Engine::Os, |peer| _ = write!(io::stdout(), "{peer}"), || ());
    };
    let Some(output) = tester::ChildTest::new().run(body) else { return };
    assert!(output.passed(), "{output:?}");
}

#[test]
fn a_replay_prints_only_what_no_earlier_run_has_printed() {
    let body = || {
        for (name, replay, shows) in
            [("first", false, false), ("again", true, false), ("played", true, true)]
        {
            labrt::unobserved::show_replayed(shows);
            let observer = labrt::Observer { replay, ..Default::default() };
            labrt::run_with_cause(&Config::default(), observer, move || print!("<{name}>"));
        }
    };
    let Some(output) = tester::ChildTest::new().arg("--nocapture").run(body) else { return };
    assert!(output.stdout.contains("<first><played>"), "{output:?}");
}
