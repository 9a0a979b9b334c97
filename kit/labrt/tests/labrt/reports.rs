//! Tests the reports for deadlocks, time limits, thread limits and stack overflows.

use std::sync::Arc;

use labrt::channel::bounded;
use labrt::sync::{Condvar, Mutex, RwLock};
use labrt::time::{Duration, Instant};
use labrt::{Config, Engine, Failure, run, select, thread};

use crate::child_process::in_child;

const SECOND: Duration = Duration::from_secs(1);

/// Returns the failure of a body. Both engines must report the same failure.
pub(crate) fn expect_failure(config: &Config, body: fn()) -> Failure {
    let [coro, os] = [Engine::Coro, Engine::Os].map(|engine| {
        let config = Config { engine, ..config.clone() };
        run(&config, body).result.expect_err("the body should fail")
    });
    assert_eq!(coro, os);
    coro
}

/// Checks the notes that suggest possible causes of a failure.
pub(crate) fn assert_notes_contain(config: &Config, body: fn(), parts: &[&str]) {
    let notes = run(config, body).notes.concat();
    for part in parts {
        assert!(notes.contains(part), "{part:?} is missing in:\n{notes}");
    }
}

pub(crate) fn assert_message_contains(failure: &Failure, parts: &[&str]) {
    for part in parts {
        assert!(failure.message.contains(part), "{part:?} is missing in:\n{failure}");
    }
}

/// Starts a thread that holds a lock while it waits for a message, and two threads that
/// wait for the lock. For each other operation that can wait, also starts a thread that
/// waits in it.
fn block_all_threads() {
    let one = Arc::new(Mutex::new(()));
    let spawn_named = |name: &str, body: Box<dyn FnOnce() + Send>| {
        thread::Builder::new().name(name).spawn(body).unwrap()
    };
    let [first, second] = [(); 2].map(|()| Arc::clone(&one));
    spawn_named("left", Box::new(move || receive_with_lock(&one)));
    let right = spawn_named("right", Box::new(move || lock_later(&first)));
    spawn_named("right", Box::new(move || lock_later(&second)));
    let (tx, rx) = bounded::<()>(0);
    let (keep_tx, keep_rx) = (tx.clone(), rx.clone());
    spawn_named("receiver", Box::new(move || _ = bounded::<()>(0).1.recv().and(rx.recv())));
    spawn_named(
        "selector",
        Box::new(move || {
            let (other_tx, _rx) = bounded(0);
            select! { recv(keep_rx) -> _ => {}, send(other_tx, 1) -> _ => {} }
        }),
    );
    spawn_named(
        "waiter",
        Box::new(|| {
            let mutex = Mutex::new(());
            Condvar::new().wait(&mut mutex.lock());
        }),
    );
    spawn_named(
        "writer",
        Box::new(|| {
            let lock = RwLock::new(());
            let _reader = lock.read();
            drop(lock.write());
        }),
    );
    let _ = right.join();
    drop((tx, keep_tx));
}

/// A function that keeps its own stack frame in an optimised build.
#[inline(never)]
fn receive_with_lock(mutex: &Mutex<()>) {
    let (_tx, rx) = bounded::<()>(0);
    let _guard = mutex.lock();
    let _ = rx.recv();
    std::hint::black_box(());
}

#[inline(never)]
fn lock_later(mutex: &Mutex<()>) {
    thread::sleep(SECOND);
    drop(mutex.lock());
}

#[test]
fn a_deadlock_names_every_thread() {
    let failure = expect_failure(&Config { seed: 5, ..Config::default() }, block_all_threads);
    assert_eq!((failure.thread.as_str(), &failure.location), ("scheduler", &None));
    assert!(failure.time >= SECOND);
    assert_message_contains(
        &failure,
        &[
            "deadlock: every simulated thread waits for another, and no timer is set",
            "seed 0x5, virtual time 1.00",
            "'main' #0 spawned at ",
            "waits in JoinHandle::join at kit/labrt/tests/labrt/reports.rs:",
            "'left' #1 spawned at kit/labrt/tests/labrt/reports.rs:",
            "waits in Mutex::lock at kit/labrt/tests/labrt/reports.rs:",
            "'right' #2 spawned at ",
            "waits in select! at kit/labrt/tests/labrt/reports.rs:",
            "waits in Condvar::wait at kit/labrt/tests/labrt/reports.rs:",
            "waits in RwLock::write at kit/labrt/tests/labrt/reports.rs:",
        ],
    );
}

#[test]
fn a_mutex_locked_twice_is_a_deadlock() {
    let failure = expect_failure(&Config::default(), || {
        let mutex = Mutex::new(());
        let _first = mutex.lock();
        let _second = mutex.lock();
    });
    let part = "this thread locks a mutex that it already holds (taken at kit/labrt/tests/labrt/reports.rs:";
    assert_message_contains(&failure, &["deadlock: ", part]);
}

/// If a thread waits for a lock, its line in the report names the holder of the
/// lock and the source line where the holder took it.
#[test]
fn a_report_names_the_holder_of_a_lock() {
    let lock = [
        "'left' #1 holds a lock (taken at kit/labrt/tests/labrt/reports.rs:",
        ") while it waits in Receiver::recv at kit/labrt/tests/labrt/reports.rs:",
        "\n2 threads wait for this lock, the first for 0.0 s",
    ];
    assert_notes_contain(&Config::default(), block_all_threads, &lock);
    let failure = expect_failure(&Config::default(), block_all_threads);
    assert_message_contains(
        &failure,
        &["held by #1 since kit/labrt/tests/labrt/reports.rs:", "(and 1 more like this)"],
    );
}

/// `outer` holds two locks, which it takes in the same line. `middle` waits for the first of them,
/// and holds the lock that three more threads need. One thread waits for the second lock.
fn wait_in_a_chain() {
    let locks: &[Mutex<()>; 3] = Box::leak(Box::default());
    thread::go("outer", move || {
        let _guards = [0, 1].map(|index| locks[index].lock());
        let (_tx, rx) = bounded::<()>(0);
        let _ = rx.recv();
    });
    thread::go("middle", move || {
        let _guard = locks[2].lock();
        lock_later(&locks[0]);
    });
    for index in [1, 2, 2] {
        thread::go("waiter", move || lock_later(&locks[index]));
    }
    lock_later(&locks[2]);
}

#[test]
fn a_chain_of_locks_names_each_link_and_counts_only_its_own_waiters() {
    let parts = [
        "'outer' #1 holds a lock (taken at ",
        "\na thread has waited for this lock for 0.0 s\n'middle' #2 waits for it at kit/",
        ", and holds another lock (taken at kit/labrt/tests/labrt/reports.rs:",
        ")\n3 threads wait for that lock, the first for 0.0 s",
    ];
    assert_notes_contain(&Config::default(), wait_in_a_chain, &parts);
}

/// Backtraces show the calls that lead to the wait.
#[test]
fn deadlock_backtraces_show_the_calls() {
    let config = Config { backtrace: true, ..Config::default() };
    for engine in [Engine::Coro, Engine::Os] {
        let backtraces = run(&Config { engine, ..config.clone() }, block_all_threads).backtraces;
        let left = backtraces.iter().find(|one| one.thread.starts_with("'left' #1 spawned at "));
        let frames = &left.expect("every thread that waits has a backtrace").frames;
        for part in [
            "at kit/labrt/tests/labrt/reports.rs:",
            // A release build has only line tables, so the functions appear
            // without their paths.
            "receive_with_lock\n",
        ] {
            assert!(frames.contains(part), "{part:?} is missing in:\n{frames}");
        }
        assert!(!frames.contains("src/"), "frames of the simulator are left out:\n{frames}");
    }
}

fn poll_forever() {
    loop {
        thread::yield_now();
    }
}

#[test]
fn a_livelock_ends_at_the_limit() {
    let config = Config { limit: SECOND / 10, ..Config::default() };
    let failure = expect_failure(&config, || {
        thread::Builder::new().name("poller").spawn(poll_forever).unwrap();
        thread::sleep(600 * SECOND);
    });
    assert!(failure.time > SECOND / 10 && failure.time < SECOND);
    assert_message_contains(
        &failure,
        &[
            "the virtual time limit of the run has passed (LAB_LIMIT",
            "busiest lines among the last 10000 events:",
            "10000 yield_now at kit/labrt/tests/labrt/reports.rs:",
            "'poller' #1 spawned at kit/labrt/tests/labrt/reports.rs:",
            "can run, after yield_now at kit/labrt/tests/labrt/reports.rs:",
            "waits in sleep at kit/labrt/tests/labrt/reports.rs:",
            "until 600.00",
        ],
    );
}

/// A loop that never blocks still uses virtual time, so that other threads run
/// and the simulation reaches the limit.
#[test]
fn spinning_on_an_operation_reaches_the_limit() {
    let spins: [fn(); 5] = [
        || {
            let mutex = Mutex::new(0);
            while *mutex.lock() == 0 {}
        },
        || {
            let mutex = Mutex::new(0);
            while mutex.try_lock().is_some() {}
        },
        || {
            let start = Instant::now();
            while start.elapsed() < 1_000_000 * SECOND {}
        },
        || {
            let (_tx, rx) = bounded::<()>(1);
            while rx.try_recv().is_err() {}
        },
        || loop {
            select! { default => {} }
        },
    ];
    for spin in spins {
        let config = Config { limit: SECOND / 20, ..Config::default() };
        let failure = expect_failure(&config, spin);
        assert_message_contains(&failure, &["time limit", "'main' #0"]);
    }
    let run = run(&Config::default(), || {
        let (tx, rx) = bounded(1);
        thread::spawn(move || {
            thread::sleep(Duration::from_millis(70));
            tx.send(()).unwrap();
        });
        while rx.try_recv().is_err() {}
    });
    assert!(run.result.is_ok());
    assert!(run.stats.decisions < 1_000, "{} decisions", run.stats.decisions);
}

#[test]
fn too_many_threads_fail_the_run() {
    let failed = run(&Config::default(), || {
        for _ in 0..40_000 {
            thread::spawn(|| thread::sleep(SECOND));
        }
    });
    let failure = failed.result.unwrap_err();
    assert_message_contains(
        &failure,
        &[
            "more than 20000 simulated threads are alive",
            "19999 of them spawned at kit/labrt/tests/labrt/reports.rs:",
        ],
    );
    assert!(failure.location.unwrap().contains("reports.rs:"));
}

/// The stacks of all simulations together need more mappings than the kernel
/// allows. So some of the simulations wait for others, and leaked stacks do not
/// count.
#[test]
fn simulations_with_many_threads_wait_for_each_other() {
    let run_many = |fails: bool| {
        let outcome = run(&Config::default(), move || {
            for _ in 0..17_000 {
                thread::spawn(|| thread::sleep(SECOND));
            }
            thread::sleep(SECOND / 2);
            assert!(!fails, "on purpose");
        });
        let message = outcome.result.err().map(|failure| failure.message);
        assert_eq!(message.as_deref(), fails.then_some("on purpose"));
        assert_eq!(outcome.stats.peak_threads, 17_001);
    };
    let runs = [true, false, true, false].map(|fails| std::thread::spawn(move || run_many(fails)));
    runs.into_iter().for_each(|run| run.join().unwrap());
    run_many(false);
}

#[expect(unconditional_recursion, reason = "the test needs an endless recursion")]
fn recurse_forever(depth: u64) -> u64 {
    std::hint::black_box(recurse_forever(std::hint::black_box(depth + 1)) + 1)
}

#[expect(unconditional_recursion, reason = "the test needs an endless recursion")]
fn recurse_and_lock(mutex: &Mutex<u64>) {
    *mutex.lock() += 1;
    recurse_and_lock(mutex);
    *mutex.lock() -= 1;
}

/// Overflows the stack. The overflow happens inside the allocator, because the
/// allocator's stack frames are larger than those of this function.
#[expect(unconditional_recursion, reason = "the test needs an endless recursion")]
fn recurse_and_allocate(bytes: usize) -> usize {
    let memory = std::hint::black_box(vec![1_u8; 2000 + bytes % 50_000]);
    recurse_and_allocate(bytes + 37) + memory.len()
}

/// Runs a body that overflows the stack of a thread named `deep`.
fn assert_overflows(name: &str, body: fn()) {
    let output = in_child(module_path!(), name, &[("LAB_SEED", "9")], || {
        let _ = run(Config::from_env(), move || {
            thread::Builder::new().name("deep").spawn(body).unwrap().join()
        });
    });
    if let Some(output) = output {
        output.assert_aborted_with(&["stack overflow in simulated thread ", "seed 0x9"]);
        // The report does not name the thread if the overflow happened inside
        // the scheduler.
        output.assert_stderr_contains(&["#1: look for endless recursion"]);
    }
}

#[test]
fn a_stack_overflow_is_reported() {
    assert_overflows("a_stack_overflow_is_reported", || _ = recurse_forever(0));
}

#[test]
fn a_stack_overflow_with_operations_is_reported() {
    assert_overflows("a_stack_overflow_with_operations_is_reported", || {
        recurse_and_lock(&Mutex::new(0));
    });
}

/// After an overflow inside the allocator, the allocator's lock stays locked.
#[test]
fn a_stack_overflow_in_the_allocator_is_reported() {
    assert_overflows("a_stack_overflow_in_the_allocator_is_reported", || {
        _ = recurse_and_allocate(0);
    });
}

/// Without optimisation, the handler that reports an overflow has large stack frames. This
/// handler runs on the same stack, and has such a frame in every profile.
#[cfg(unix)]
#[test]
fn a_signal_handler_has_room_for_large_frames() {
    extern "C" fn signal_handler(_: libc::c_int) {
        std::hint::black_box(&mut [1_u8; 48 * 1024]);
    }
    let output =
        in_child(module_path!(), "a_signal_handler_has_room_for_large_frames", &[], || {
            // SAFETY: a sigaction of zeros is valid, and the handler only uses its stack.
            let raised = run(&Config::default(), || unsafe {
                let mut action: libc::sigaction = std::mem::zeroed();
                action.sa_flags = libc::SA_ONSTACK;
                action.sa_sigaction = signal_handler as *const () as usize;
                libc::sigaction(libc::SIGALRM, &action, std::ptr::null_mut());
                libc::raise(libc::SIGALRM)
            });
            assert_eq!(raised.result, Ok(0));
        });
    if let Some(output) = output {
        assert_eq!(output.code(), Some(0), "{}", output.stderr());
    }
}

/// Under the OS-thread engine std reports the overflow, because std knows the
/// stacks of OS threads.
#[test]
fn std_reports_a_stack_overflow_of_an_os_thread() {
    let name = "std_reports_a_stack_overflow_of_an_os_thread";
    let output = in_child(module_path!(), name, &[("LAB_ENGINE", "os")], || {
        let _ = run(Config::from_env(), || thread::spawn(|| recurse_forever(0)).join());
    });
    if let Some(output) = output {
        output.assert_aborted_with(&["has overflowed its stack"]);
    }
}
