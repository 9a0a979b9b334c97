//! Tests the errors for invalid settings, and for objects used in the wrong mode or simulation.

#![expect(
    clippy::print_stderr,
    clippy::print_stdout,
    reason = "the tests print with these macros in child processes, and check the captured output"
)]

use std::sync::Arc;

use labrt::channel::{Receiver, Sender, after, bounded, unbounded};
use labrt::sync::{Mutex, RwLock};
use labrt::{Config, Engine, run, select, thread};

use crate::child_process::in_child;
use crate::modes::{MS, simulate};

/// Runs a body that panics in a simulation, and returns the panic message.
fn panic_message<R: Send + 'static>(body: impl FnOnce() -> R + Send + 'static) -> String {
    match simulate(0, body).result {
        Ok(_) => panic!("the body should have panicked"),
        Err(failure) => {
            assert!(failure.location.unwrap().contains("misuse.rs:"), "the caller's line");
            failure.message
        }
    }
}

/// Runs a body that panics outside simulations, and returns the panic message.
fn panic_message_outside(body: impl FnOnce()) -> String {
    let caught = std::panic::catch_unwind(std::panic::AssertUnwindSafe(body));
    let payload = caught.expect_err("the body should have panicked");
    let text = payload.downcast_ref::<&str>().map(ToString::to_string);
    text.or_else(|| payload.downcast_ref::<String>().cloned()).expect("a text")
}

fn channel_of_a_simulation() -> (Sender<u32>, Receiver<u32>) {
    simulate(0, || bounded(1)).result.unwrap()
}

#[test]
fn a_real_channel_panics_in_a_simulation() {
    const EXPECTED: &str = "a channel created outside simulations was used inside one: create the \
                        channel inside the simulation";
    let (tx, rx) = bounded::<u32>(1);
    let (keep_tx, keep_rx) = (tx.clone(), rx.clone());
    let (other_tx, other_rx) = (tx.clone(), rx.clone());
    assert_eq!(panic_message(move || tx.send(1)), EXPECTED);
    assert_eq!(panic_message(move || rx.recv()), EXPECTED);
    assert_eq!(panic_message(move || other_tx.try_send(1)), EXPECTED);
    assert_eq!(panic_message(move || select! { recv(other_rx) -> _ => {} }), EXPECTED);
    let timer = after(MS);
    assert_eq!(panic_message(move || timer.recv()), EXPECTED);
    // The channel still works outside.
    keep_tx.send(2).unwrap();
    assert_eq!(keep_rx.recv(), Ok(2));
}

#[test]
fn a_simulated_channel_panics_outside() {
    const EXPECTED: &str = "a channel created in a simulation was used outside it";
    let (tx, rx) = channel_of_a_simulation();
    assert_eq!(panic_message_outside(|| _ = tx.send(1)), EXPECTED);
    assert_eq!(panic_message_outside(|| _ = rx.recv_timeout(MS)), EXPECTED);
    assert_eq!(panic_message_outside(|| select! { recv(rx) -> _ => {}, default => {} }), EXPECTED);
    let timer = simulate(0, || after(MS)).result.unwrap();
    assert_eq!(
        panic_message_outside(|| _ = timer.recv()),
        "a timer created in a simulation was used outside it"
    );
}

#[test]
fn a_view_that_asks_a_thread_is_told_not_to_wait() {
    let run = simulate(0, || {
        let (tx, _rx) = labrt::channel::unbounded();
        labrt::sync::peek_at(labrt::time::peek(), || tx.send(1))
    });
    let message = run.result.unwrap().unwrap_err();
    assert!(message.starts_with("it must not wait, so it cannot use a channel"), "{message}");
}

#[test]
fn a_simulated_channel_panics_in_another_simulation() {
    const EXPECTED: &str = "a channel of one simulation was used in another";
    let (tx, rx) = channel_of_a_simulation();
    assert_eq!(panic_message(move || tx.send(1)), EXPECTED);
    assert_eq!(panic_message(move || rx.try_recv()), EXPECTED);
    let timer = simulate(0, || after(MS)).result.unwrap();
    assert!(panic_message(move || timer.recv()).contains("a timer of one simulation"));
}

/// Senders and receivers may be dropped outside their simulation. Then the drop
/// wakes no thread.
#[test]
fn handles_may_be_dropped_elsewhere() {
    let (tx, rx) = channel_of_a_simulation();
    let (other_tx, other_rx) = channel_of_a_simulation();
    drop(rx);
    drop(other_tx);
    let run = simulate(0, move || {
        drop((tx, other_rx));
        thread::spawn(|| thread::sleep(MS)).join().is_ok()
    });
    assert_eq!(run.result, Ok(true));
}

#[test]
fn join_panics_outside_the_simulation_of_the_thread() {
    let real = thread::spawn(|| ());
    assert_eq!(
        panic_message(move || real.join()),
        "a thread started outside simulations was joined inside one"
    );
    let handle = simulate(0, || thread::spawn(|| ())).result.unwrap();
    assert_eq!(
        panic_message_outside(|| _ = handle.join()),
        "a thread of a simulation was joined outside it"
    );
    let handle = simulate(0, || thread::spawn(|| ())).result.unwrap();
    assert!(
        panic_message(move || handle.join()).contains("a thread of one simulation was joined in")
    );
}

#[test]
fn nested_runs_panic() {
    assert_eq!(
        panic_message(|| run(&Config::default(), || ())),
        "run() was called inside a simulation: runs cannot be nested"
    );
}

#[test]
fn a_lock_held_outside_panics_in_a_simulation() {
    let mutex = Arc::new(Mutex::new(()));
    let inside = Arc::clone(&mutex);
    let guard = mutex.lock();
    assert!(
        panic_message(move || drop(inside.lock()))
            .starts_with("Mutex::lock would wait forever, because another")
    );
    drop(guard);
    let lock = Arc::new(RwLock::new(()));
    let inside = Arc::clone(&lock);
    let guard = lock.read();
    assert!(
        panic_message(move || drop(inside.write()))
            .starts_with("RwLock::write would wait forever, because")
    );
    drop(guard);
}

/// Simulations may share a `static` lock only if no simulation ever waits for
/// another simulation to release it.
#[test]
fn a_static_lock_held_by_another_simulation_panics() {
    static SHARED_MUTEX: Mutex<u32> = Mutex::new(0);
    for seed in 0..10 {
        simulate(seed, || {
            let threads: Vec<_> =
                (0..4).map(|_| thread::spawn(|| *SHARED_MUTEX.lock() += 1)).collect();
            threads.into_iter().for_each(|thread| thread.join().unwrap());
        })
        .result
        .unwrap();
    }
    assert_eq!(*SHARED_MUTEX.lock(), 40);
    let (held, is_held) = crossbeam_channel::bounded(0);
    let (release, is_released) = crossbeam_channel::bounded::<()>(0);
    let holder = std::thread::spawn(move || {
        simulate(1, move || {
            let _guard = SHARED_MUTEX.lock();
            held.send(()).unwrap();
            let _ = is_released.recv();
        })
    });
    is_held.recv().unwrap();
    let message = panic_message(|| drop(SHARED_MUTEX.lock()));
    assert!(message.contains("tests must not share locks, not even static ones"), "{message}");
    drop(release);
    holder.join().unwrap().result.unwrap();
}

/// The process prints one line on stderr and exits with status 2. The rest of
/// the test does not run.
#[test]
fn bad_settings_end_the_process() {
    for (name, value, accepted) in [
        ("LAB_CLOCK", "lunar", "virtual or real"),
        ("LAB_ENGINE", "steam", "coro or os"),
        ("LAB_SEED", "twelve", "a number"),
        ("LAB_SEEDS", "1", "is unknown; use LAB_CLOCK"),
        ("LAB_WATCHDOG", "-1", "above 0"),
    ] {
        let output =
            in_child(module_path!(), "bad_settings_end_the_process", &[(name, value)], || {
                let _ = Config::from_env();
                println!("the test continued");
            });
        let Some(output) = output else { return };
        assert_eq!(output.code(), Some(2));
        let stderr = output.stderr();
        assert!(stderr.starts_with(&format!("error: {name}={value:?} is")), "{stderr}");
        assert!(stderr.contains(accepted) && stderr.trim().lines().count() == 1, "{stderr}");
        assert!(!output.stdout().contains("the test continued"));
    }
}

#[test]
fn settings_are_read() {
    let variables = [("LAB_ENGINE", "os"), ("LAB_SEED", "0xAB"), ("LAB_PREEMPT", "0")];
    let output = in_child(module_path!(), "settings_are_read", &variables, || {
        let config = Config::from_env();
        let expected = Config { engine: Engine::Os, seed: 0xab, preempt: 0, ..Config::default() };
        assert_eq!(*config, expected);
        assert_eq!(config.replay_vars(), "LAB_SEED=0xab LAB_ENGINE=os LAB_PREEMPT=0");
    });
    if let Some(output) = output {
        assert_eq!(output.code(), Some(0), "{}", output.stdout());
    }
}

#[test]
fn the_default_seed_is_random() {
    let run_child = || {
        in_child(module_path!(), "the_default_seed_is_random", &[], || {
            eprintln!("{:?}", Config::from_env().seed);
            panic!("only a failing test shows its output");
        })
    };
    if let (Some(one), Some(two)) = (run_child(), run_child()) {
        assert_ne!(one.stdout(), two.stdout());
    }
}

#[test]
fn a_real_unbounded_channel_panics_in_a_simulation() {
    let (tx, _rx) = unbounded();
    let message = panic_message(move || tx.send(1));
    assert!(message.starts_with("a channel created outside"), "{message}");
}

#[test]
fn a_program_that_locks_twice_exits_if_its_test_asks_for_that() {
    let name = "a_program_that_locks_twice_exits_if_its_test_asks_for_that";
    // Output that libtest has captured is lost on exit.
    let variables = [("LABRT_DEADLOCK_STATUS", "7"), ("RUST_TEST_NOCAPTURE", "1")];
    let Some(child) = in_child(module_path!(), name, &variables, || {
        let lock = Mutex::new(());
        let _guards = (lock.lock(), lock.lock());
    }) else {
        return;
    };
    assert_eq!(child.code(), Some(7));
    child.assert_stderr_contains(&["deadlock: a thread waits at ", "that it took itself at "]);
}
