//! Tests that deadlock cycles are reported long before the time limit.

use std::sync::Arc;

use labrt::channel::{Receiver, Sender, bounded};
use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{Config, Failure, run, select, thread};

use crate::reports::{assert_message_contains, assert_notes_contain, expect_failure};

const SECOND: Duration = Duration::from_secs(1);

fn spawn_named(name: &str, body: impl FnOnce() + Send + 'static) {
    thread::Builder::new().name(name).spawn(body).unwrap();
}

fn lock_both(one: &Mutex<()>, two: &Mutex<()>) {
    let _one = one.lock();
    thread::sleep(SECOND);
    let _two = two.lock();
}

/// Threads that lock two mutexes in different orders fail as soon as the last of them
/// waits, although the body would go on.
#[test]
fn a_cycle_of_mutexes_is_reported_when_it_closes() {
    let failure = expect_failure(&Config::default(), || {
        let (one, two) = (Arc::new(Mutex::new(())), Arc::new(Mutex::new(())));
        let (first, second) = (Arc::clone(&one), Arc::clone(&two));
        spawn_named("left", move || lock_both(&first, &second));
        spawn_named("right", move || lock_both(&two, &one));
        thread::sleep(100 * SECOND);
    });
    assert!(failure.time < 2 * SECOND, "{failure}");
    assert_message_contains(
        &failure,
        &[
            "deadlock: two threads wait for each other\n",
            "and waits for the lock of #2 at kit/labrt/tests/labrt/deadlocks.rs:",
            "#2 ('right') holds the lock that it took at kit/labrt/tests/labrt/deadlocks.rs:",
            "and waits for the lock of #1 at kit/labrt/tests/labrt/deadlocks.rs:",
            "#1 ('left') holds the lock that it took at kit/labrt/tests/labrt/deadlocks.rs:",
        ],
    );
}

/// While a lock passes from one thread to the next, nobody holds it. So the thread that
/// released it last may wait for one of the other waiting threads.
#[test]
fn a_lock_hand_over_is_not_a_deadlock() {
    for seed in 0..100 {
        let outcome = run(&Config { seed, ..Config::default() }, || {
            let [one, two] = [(); 2].map(|()| Arc::new(Mutex::new(())));
            let held = one.lock();
            for _ in 0..3 {
                let (first, second) = (Arc::clone(&one), Arc::clone(&two));
                thread::spawn(move || {
                    let _second = second.lock();
                    drop(first.lock());
                });
                let first = Arc::clone(&one);
                thread::spawn(move || drop(first.lock()));
            }
            thread::sleep(SECOND);
            drop(held);
            drop(two.lock());
        });
        outcome.result.unwrap();
    }
}

/// A thread that holds a lock while it waits for the end of a thread that needs the lock.
#[test]
fn a_cycle_through_a_join_is_reported_when_it_closes() {
    let failure = expect_failure(&Config::default(), || {
        let lock = Arc::new(Mutex::new(()));
        let state = Arc::clone(&lock);
        spawn_named("closer", move || {
            let _state = state.lock();
            let worker = thread::Builder::new().name("worker").spawn(move || drop(lock.lock()));
            let _ = worker.unwrap().join();
        });
        thread::sleep(100 * SECOND);
    });
    assert!(failure.time < SECOND, "{failure}");
    assert_message_contains(
        &failure,
        &[
            "deadlock: two threads wait for each other\n",
            "and waits for the end of #2 at kit/labrt/tests/labrt/deadlocks.rs:",
            "#2 ('worker') waits for the lock of #1 at kit/labrt/tests/labrt/deadlocks.rs:",
            "#1 ('closer') holds the lock that it took at kit/labrt/tests/labrt/deadlocks.rs:",
        ],
    );
}

/// Starts a thread that sends while it holds a lock, and a thread that takes this lock for
/// each message that `receive` returns.
fn spawn_send_lock_cycle(capacity: usize, receive: fn(&Receiver<u32>) -> Option<u32>) {
    let lock = Arc::new(Mutex::new(()));
    let (tx, rx) = bounded(capacity);
    let state = Arc::clone(&lock);
    spawn_named("applier", move || {
        for message in 0..u32::MAX {
            let _state = state.lock();
            tx.send(message).unwrap();
        }
    });
    spawn_named("service", move || {
        while receive(&rx).is_some() {
            drop(lock.lock());
        }
    });
}

/// Checks the message about the threads of [`spawn_send_lock_cycle`].
fn assert_names_both_threads(failure: &Failure) {
    let parts = failure.message.split("kit/labrt/tests/labrt/deadlocks.rs:");
    let parts = Vec::from_iter(parts.map(|part| part.trim_start_matches(char::is_numeric)));
    assert_eq!(
        parts.join("LINE"),
        "deadlock: two threads wait for each other\n\
         #1 ('applier') holds the lock that it took at LINE, and waits at LINE until #2 receives\n\
         #2 ('service') waits for the lock of #1 at LINE"
    );
}

#[test]
fn a_cycle_through_a_channel_is_reported_after_five_seconds() {
    let starts: [fn(); 4] = [
        || spawn_send_lock_cycle(0, |rx| rx.recv().ok()),
        || spawn_send_lock_cycle(3, |rx| rx.iter().next()),
        || spawn_send_lock_cycle(0, |rx| select! { recv(rx) -> message => message.ok() }),
        || spawn_send_lock_cycle(1, |rx| rx.recv_timeout(SECOND).ok()),
    ];
    for start in starts {
        let failure = run(&Config::default(), move || {
            start();
            (0..1000).for_each(|_| thread::sleep(SECOND / 10));
        });
        let failure = failure.result.unwrap_err();
        assert!(failure.time < 7 * SECOND, "{failure}");
        assert_names_both_threads(&failure);
    }
}

/// If no thread can run and no timer is set, the simulator need not wait.
#[test]
fn a_cycle_through_a_channel_is_reported_at_once_if_all_threads_wait() {
    let failure = expect_failure(&Config::default(), || {
        spawn_send_lock_cycle(0, |rx| rx.recv().ok());
        let (_tx, rx) = bounded::<()>(0);
        let _ = rx.recv();
    });
    assert!(failure.time < SECOND, "{failure}");
    assert_names_both_threads(&failure);
}

/// A thread that holds a lock while it waits for a reply with a timeout. The thread that
/// must reply needs the lock.
fn hold_lock_across_timeouts() {
    let lock = Arc::new(Mutex::new(()));
    let (tx, rx) = bounded(1);
    let state = Arc::clone(&lock);
    thread::spawn(move || {
        loop {
            thread::sleep(SECOND / 100);
            let _state = lock.lock();
            let _ = tx.try_send(());
        }
    });
    // The simulator samples the threads only when one of them is due to run.
    thread::spawn(|| {
        loop {
            thread::sleep(SECOND / 100);
        }
    });
    loop {
        thread::sleep(SECOND / 10);
        let _state = state.lock();
        while rx.try_recv().is_ok() {}
        let _ = rx.recv_timeout(SECOND / 2);
    }
}

/// No wait for the lock is long, but all of them together are.
#[test]
fn a_lock_that_is_often_held_for_a_while_is_reported() {
    let config = Config { limit: 20 * SECOND, ..Config::default() };
    let message = expect_failure(&config, hold_lock_across_timeouts).message;
    assert!(message.starts_with("the virtual time limit"), "{message}");
    assert_notes_contain(
        &config,
        hold_lock_across_timeouts,
        &[
            " % of the time, threads wait for the lock taken at kit/labrt/tests/labrt/deadlocks.rs:",
            ", while its holder waits in Receiver::recv_timeout at kit/labrt/tests/labrt/deadlocks.rs:",
        ],
    );
}

#[test]
fn a_client_lock_is_not_reported_if_the_run_has_servers() {
    let config = Config { limit: 20 * SECOND, ..Config::default() };
    let body = || {
        thread::on_behalf_of(Some(0), || thread::spawn(|| thread::sleep(60 * SECOND)));
        hold_lock_across_timeouts();
    };
    assert_eq!(run(&config, body).notes, [""; 0]);
}

#[test]
fn the_lock_of_an_idle_pool_is_not_reported() {
    let body = || {
        let (_tx, rx) = bounded::<()>(0);
        for jobs in std::iter::repeat_n(Arc::new(Mutex::new(rx)), 3) {
            thread::spawn(move || jobs.lock().recv());
        }
        loop {
            thread::sleep(SECOND / 10);
        }
    };
    assert_eq!(run(&Config { limit: 20 * SECOND, ..Config::default() }, body).notes, [""; 0]);
}

/// Runs a thread that holds a lock while it sends, for ten seconds. The thread that received
/// last waits for the lock. But `receive_later` ends the wait.
fn assert_no_deadlock(send: fn(&Sender<u32>), receive_later: fn(Arc<Receiver<u32>>)) {
    let outcome = run(&Config::default(), move || {
        let lock = Arc::new(Mutex::new(()));
        let (tx, rx) = bounded(0);
        let rx = Arc::new(rx);
        let (state, other) = (Arc::clone(&lock), Arc::clone(&rx));
        spawn_named("other", move || receive_later(other));
        let sender = thread::spawn(move || {
            thread::sleep(SECOND);
            tx.send(1).unwrap();
            let _state = state.lock();
            send(&tx);
        });
        assert_eq!(rx.recv(), Ok(1));
        thread::sleep(SECOND / 10);
        drop(lock.lock());
        sender.join().unwrap();
    });
    assert_eq!(outcome.result, Ok(()));
    assert!(outcome.stats.lab_time > 5 * SECOND);
}

#[test]
fn a_send_that_can_still_finish_is_not_a_deadlock() {
    // Another thread receives from the same receiver.
    assert_no_deadlock(
        |tx| tx.send(2).unwrap(),
        |rx| {
            assert!(rx.try_recv().is_err());
            thread::sleep(10 * SECOND);
            assert_eq!(rx.recv(), Ok(2));
        },
    );
    // Another thread has its own receiver.
    assert_no_deadlock(
        |tx| tx.send(2).unwrap(),
        |rx| {
            let rx = Receiver::clone(&rx);
            thread::sleep(10 * SECOND);
            assert_eq!(rx.recv(), Ok(2));
        },
    );
    assert_no_deadlock(|tx| assert!(tx.send_timeout(2, 10 * SECOND).is_err()), drop);
}

/// The body receives once, and hands the receiver to a thread that begins later.
#[test]
fn a_moved_receiver_is_not_a_deadlock() {
    let outcome = run(&Config::default(), || {
        let lock = Arc::new(Mutex::new(()));
        let (tx, rx) = bounded(0);
        let state = Arc::clone(&lock);
        let sender = thread::spawn(move || {
            tx.send(1).unwrap();
            let _state = state.lock();
            tx.send(2).unwrap();
        });
        assert_eq!(rx.recv(), Ok(1));
        thread::spawn(move || {
            thread::sleep(3 * SECOND);
            assert_eq!(rx.recv(), Ok(2));
        });
        thread::sleep(SECOND / 10);
        drop(lock.lock());
        sender.join().unwrap();
    });
    assert_eq!(outcome.result, Ok(()));
}

/// Holds a lock during a call whose handler needs this lock. Gives up after `seconds`.
fn call_with_lock(seconds: u32) {
    let state = Arc::new(Mutex::new(()));
    let (shared, (tx, rx)) = (Arc::clone(&state), bounded(1));
    let _state = state.lock();
    thread::in_remote_call("Raft.RequestVote", || {
        thread::go("handler", move || {
            drop(shared.lock());
            let _ = tx.send(());
        });
        (0..seconds).find(|_| rx.recv_timeout(SECOND).is_ok())
    });
}

#[test]
fn a_cycle_through_a_call_is_reported_unless_the_call_ends() {
    assert_eq!(run(&Config::default(), || call_with_lock(4)).result, Ok(()));
    let failure = expect_failure(&Config::default(), || call_with_lock(100));
    assert!(failure.time < 7 * SECOND, "{failure}");
    assert_message_contains(
        &failure,
        &[
            "and waits for the reply to Raft.RequestVote",
            "#1 ('handler') waits for the lock of #0 at kit/labrt/tests/labrt/deadlocks.rs:",
        ],
    );
    let advice = ["release the lock before a call"];
    assert_notes_contain(&Config::default(), || call_with_lock(100), &advice);
}

#[test]
fn slow_locks_of_several_servers_count_once() {
    let run = run(&Config { limit: 20 * SECOND, ..Config::default() }, || {
        (0..4).for_each(|_| spawn_named("server", hold_lock_across_timeouts));
        hold_lock_across_timeouts();
    });
    let notes = run.notes.concat();
    let share = notes.split(' ').find_map(|word| word.parse::<u32>().ok());
    assert!(share.is_some_and(|percent| (20..=100).contains(&percent)), "{notes}");
}
