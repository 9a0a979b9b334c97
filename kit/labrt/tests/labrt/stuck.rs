//! The watchdog reports a thread that blocks its simulation, and the source
//! line where the thread is stuck.
//!
//! Each blocking action is a separate function, which the report's backtrace
//! must contain.

use std::time::Duration as StdDuration;

use labrt::time::Duration;
use labrt::{Config, Engine, outside, run, thread};

use crate::child_process::in_child;

/// Runs `action` on a simulated thread in a child process and checks the report
/// of the watchdog.
fn assert_reported(name: &str, action_name: &str, action: fn(), expected: &str) {
    for engine in ["coro", "os"] {
        let variables = [("LAB_WATCHDOG", "1"), ("LAB_SEED", "0x77"), ("LAB_ENGINE", engine)];
        let output = in_child(module_path!(), name, &variables, || {
            assert_eq!(Config::from_env().watchdog, StdDuration::from_secs(1));
            let _ = run(Config::from_env(), move || {
                thread::Builder::new().name("culprit").spawn(action).unwrap();
                loop {
                    thread::sleep(Duration::from_millis(1));
                }
            });
        });
        let Some(output) = output else { return };
        output.assert_aborted_with(&[
            "stuck: the thread ",
            "seed 0x77; to run it again:\n    ",
            if cfg!(windows) { "$env:LAB_SEED=\"0x77\"; " } else { "\n    LAB_SEED=0x77 " },
            &format!(" cargo test stuck::{name} "),
            expected,
            "the stuck thread is 'culprit' #1 spawned at kit/labrt/tests/labrt/stuck.rs:",
            action_name,
            "at kit/labrt/tests/labrt/stuck.rs:",
        ]);
    }
}

const SLEEP_REPORT: &str =
    "sleeps in real time, which stops all simulated threads: its crate needs the line";

fn blocked_report(library: &str) -> String {
    format!(
        "has been blocked in the kernel for 1s by a real sleep, lock, receive or read, which stops \
         all simulated threads: it must not wait in the crate {library}, which"
    )
}

#[inline(never)]
fn sleeps_for_real() {
    std::thread::sleep(StdDuration::from_mins(1));
    std::hint::black_box(()); // Prevents a tail call, which would remove the frame.
}

#[test]
fn a_real_sleep_is_reported() {
    assert_reported("a_real_sleep_is_reported", "sleeps_for_real", sleeps_for_real, SLEEP_REPORT);
}

/// Each sleep is short, so the simulation keeps making progress.
fn ticks_for_real() {
    loop {
        thread::yield_now();
        std::thread::sleep(StdDuration::from_millis(20));
    }
}

#[test]
fn a_loop_of_short_real_sleeps_is_reported() {
    assert_reported(
        "a_loop_of_short_real_sleeps_is_reported",
        "ticks_for_real",
        ticks_for_real,
        SLEEP_REPORT,
    );
}

#[inline(never)]
fn naps_for_real() {
    std::thread::sleep(StdDuration::from_millis(170));
    std::hint::black_box(());
}

/// The watchdog decides after its fourth check, at 200 ms. Then the first nap is over.
fn alternate_sleep_and_work() {
    loop {
        naps_for_real();
        let start = outside(std::time::Instant::now);
        while outside(|| start.elapsed()) < StdDuration::from_millis(60) {
            thread::yield_now();
        }
    }
}

#[test]
fn a_report_between_sleeps_shows_the_sleep() {
    assert_reported(
        "a_report_between_sleeps_shows_the_sleep",
        "naps_for_real",
        alternate_sleep_and_work,
        SLEEP_REPORT,
    );
}

#[inline(never)]
fn locks_for_real() {
    static MUTEX: parking_lot::Mutex<()> = parking_lot::const_mutex(());
    std::mem::forget(MUTEX.lock());
    drop(MUTEX.lock());
}

#[test]
fn a_parking_lot_lock_is_reported() {
    assert_reported(
        "a_parking_lot_lock_is_reported",
        "locks_for_real",
        locks_for_real,
        &blocked_report("parking_lot"),
    );
}

fn receives_for_real() {
    let (_tx, rx) = crossbeam_channel::bounded::<()>(0);
    let _ = rx.recv();
}

#[test]
fn a_crossbeam_receive_is_reported() {
    assert_reported(
        "a_crossbeam_receive_is_reported",
        "receives_for_real",
        receives_for_real,
        &blocked_report("crossbeam_channel"),
    );
}

/// The blocks are too large for the per-thread cache, so the allocator takes its lock.
#[inline(never)]
fn allocates() {
    loop {
        std::hint::black_box(Vec::<u8>::with_capacity(5000));
    }
}

#[test]
fn a_loop_that_allocates_is_reported() {
    assert_reported("a_loop_that_allocates_is_reported", "allocates", allocates, "is computing");
}

fn computes() {
    let mut number = 1u64;
    while std::hint::black_box(number) != 0 {
        number = number.wrapping_mul(3).wrapping_add(2) | 1;
    }
}

#[test]
fn a_loop_without_operations_is_reported() {
    assert_reported(
        "a_loop_without_operations_is_reported",
        "computes",
        computes,
        "without any lock, channel, sleep or clock of the simulator, for 1s of CPU time",
    );
}

/// A busy simulation with many switches must not be reported, even with a short
/// limit on a loaded machine.
#[test]
fn a_busy_simulation_is_not_reported() {
    for engine in [Engine::Coro, Engine::Os] {
        let config = Config {
            engine,
            watchdog: StdDuration::from_millis(300),
            limit: Duration::from_secs(1_000_000),
            ..Config::default()
        };
        let start = std::time::Instant::now();
        let busy = run(&config, move || {
            let other = thread::spawn(move || {
                while outside(|| start.elapsed()) < StdDuration::from_secs(1) {
                    thread::yield_now();
                }
            });
            while outside(|| start.elapsed()) < StdDuration::from_secs(1) {
                thread::sleep(Duration::from_millis(1));
            }
            other.join().unwrap();
        });
        busy.result.unwrap();
    }
}

#[test]
fn the_holder_of_a_lock_in_real_time_is_named_first() {
    static LOCK: labrt::sync::Mutex<()> = labrt::sync::Mutex::new(());
    let name = "the_holder_of_a_lock_in_real_time_is_named_first";
    let output = in_child(module_path!(), name, &[], || {
        let (_tx, rx) = labrt::channel::bounded::<()>(0);
        let ticker = move || {
            let _state = LOCK.lock();
            labrt::thread::go("applier", || drop(LOCK.lock()));
            labrt::thread::in_remote_call("Raft.RequestVote", || _ = rx.recv());
        };
        labrt::thread::on_behalf_of(Some(1), || labrt::thread::go("ticker", ticker));
        let mut reports = (0..20).map(|_| {
            std::thread::sleep(StdDuration::from_millis(600));
            labrt::describe_waiting_threads().join("\n")
        });
        let report = reports.find(|text| text.contains("holds")).expect("the lock is reported");
        assert!(report.starts_with("'ticker' of S1 holds a lock (taken at kit/labrt/"), "{report}");
        assert!(report.contains("while it waits for the reply to Raft.RequestVote"), "{report}");
        assert!(report.contains("'applier' of S1 waits at kit/labrt/tests/"), "{report}");
    });
    if let Some(output) = output {
        assert_eq!(output.code(), Some(0), "{}{}", output.stdout(), output.stderr());
    }
}

/// A run in real time that hangs has no simulator that knows its threads. Their
/// backtraces show where they wait.
#[test]
fn threads_that_wait_in_real_time_are_described() {
    let name = "threads_that_wait_in_real_time_are_described";
    let output = in_child(module_path!(), name, &[], || {
        let (tx, rx) = labrt::channel::bounded::<()>(0);
        for _ in 0..3 {
            let rx = rx.clone();
            std::thread::spawn(move || {
                let _ = rx.recv();
            });
        }
        let start = std::time::Instant::now();
        let expected = |line: &String| {
            line.starts_with("3 threads ('without a name') wait at kit/labrt/tests/labrt/stuck.rs:")
                && line.ends_with(": let _ = rx.recv();")
        };
        while !labrt::describe_waiting_threads().iter().any(expected) {
            assert!(start.elapsed() < StdDuration::from_secs(20), "the threads are not described");
        }
        drop(tx);
    });
    if let Some(output) = output {
        assert_eq!(output.code(), Some(0), "{}{}", output.stdout(), output.stderr());
    }
}
