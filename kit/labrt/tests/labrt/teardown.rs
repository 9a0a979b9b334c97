//! Tests the teardown of a simulation, which unwinds the threads that outlive the body.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};

use labrt::channel::{Receiver, Sender, bounded, unbounded};
use labrt::sync::Mutex;
use labrt::time::{Duration, Instant};
use labrt::{Config, Engine, Run, run, thread};

use crate::child_process::in_child;
use crate::modes::{MS, in_real_mode};

/// When dropped, calls a function and increments a counter.
struct OnDrop<F: FnMut()>(Arc<AtomicU32>, F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.1)();
        self.0.fetch_add(1, SeqCst);
    }
}

/// Runs a body under both engines with some seeds, and passes a counter to the
/// body. Then checks the value of the counter and the number of leaked threads.
fn assert_teardown(dropped: u32, leaked: usize, body: fn(Arc<AtomicU32>)) {
    for seed in 0..20 {
        for engine in [Engine::Coro, Engine::Os] {
            let counter = Arc::new(AtomicU32::new(0));
            let inner = Arc::clone(&counter);
            let run = run(&Config { seed, engine, ..Config::default() }, move || body(inner));
            let end = (counter.load(SeqCst), run.stats.leaked);
            assert_eq!(end, (dropped, leaked), "seed {seed}, {engine:?}: dropped, leaked");
            run.result.unwrap_or_else(|failure| panic!("seed {seed}, {engine:?}: {failure}"));
        }
    }
}

/// Starts a thread that owns a value and still sleeps at the end of the
/// simulation. The destructor of the value runs at the end of the simulation.
fn drop_at_teardown(value: impl Send + 'static) {
    thread::spawn(move || {
        let _value = value;
        thread::sleep(Duration::from_mins(5));
    });
}

#[test]
fn destructors_of_left_over_threads_run() {
    assert_teardown(20, 0, |counter| {
        let (tx, rx) = bounded::<()>(0);
        let mutex = Arc::new(Mutex::new(()));
        let guard = mutex.lock();
        for n in 0..20 {
            let on_drop = OnDrop(Arc::clone(&counter), || ());
            let (tx, rx, mutex) = (tx.clone(), rx.clone(), Arc::clone(&mutex));
            thread::spawn(move || {
                let _on_drop = on_drop;
                match n % 4 {
                    0 => drop(mutex.lock()),
                    1 => thread::sleep(Duration::from_mins(5)),
                    2 => drop(tx.send(())),
                    _ => loop {
                        thread::yield_now();
                    },
                }
                drop(rx);
            });
            if n == 10 {
                thread::sleep(MS); // Some threads start now, the others never start.
            }
        }
        drop(guard);
        let _guard = mutex.lock();
    });
}

#[test]
fn threads_that_never_started_drop_their_closures() {
    assert_teardown(2, 0, |counter| {
        let (tx, rx) = bounded::<()>(0);
        let wait = OnDrop(Arc::clone(&counter), move || _ = rx.recv());
        let send = OnDrop(counter, move || _ = tx.send(()));
        labrt::preemption::suspend(|| {
            thread::spawn(move || drop(wait));
            thread::spawn(move || drop(send));
        });
    });
}

#[test]
fn a_destructor_may_need_a_lock_that_another_thread_holds() {
    assert_teardown(2, 0, |counter| {
        let mutex = Arc::new(Mutex::new(0));
        let (holder, wanter) = (Arc::clone(&mutex), mutex);
        let other = Arc::clone(&counter);
        let wants = OnDrop(counter, move || *wanter.lock() += 1);
        drop_at_teardown(wants);
        thread::spawn(move || {
            let _on_drop = OnDrop(other, || ());
            let _guard = holder.lock();
            thread::sleep(Duration::from_mins(5));
        });
        thread::sleep(MS);
    });
}

#[test]
fn destructors_may_exchange_messages() {
    assert_teardown(4, 0, |counter| {
        for capacity in [0, 1] {
            let (tx, rx) = bounded(capacity);
            let (answer_tx, answer_rx) = bounded(capacity);
            let asks = OnDrop(Arc::clone(&counter), move || {
                tx.send(20).unwrap();
                assert_eq!(answer_rx.recv(), Ok(21));
            });
            let answers = OnDrop(Arc::clone(&counter), move || {
                answer_tx.send(rx.recv().unwrap() + 1).unwrap();
            });
            drop_at_teardown(asks);
            drop_at_teardown(answers);
        }
        thread::sleep(MS);
    });
}

#[test]
fn destructors_may_sleep_and_time_out() {
    assert_teardown(2, 0, |counter| {
        let sleeps = OnDrop(Arc::clone(&counter), || (0..3).for_each(|_| thread::sleep(MS)));
        drop_at_teardown(sleeps);
        let (tx, rx) = bounded::<()>(0);
        let times_out = OnDrop(counter, move || {
            let start = Instant::now();
            assert!(rx.recv_timeout(5 * MS).is_err_and(|error| error.is_timeout()));
            assert!(tx.send_timeout((), 5 * MS).is_err());
            assert!(start.elapsed() >= 10 * MS);
        });
        drop_at_teardown(times_out);
        thread::sleep(MS);
    });
}

#[test]
fn destructors_that_wait_for_each_other_are_leaked() {
    assert_teardown(0, 2, |counter| {
        let (one, two) = (Arc::new(Mutex::new(())), Arc::new(Mutex::new(())));
        let cross = |held: Arc<Mutex<()>>, wanted: Arc<Mutex<()>>| {
            let counter = Arc::clone(&counter);
            thread::spawn(move || {
                let _guard = held.lock();
                let _on_drop = OnDrop(counter, || drop(wanted.lock()));
                thread::sleep(Duration::from_mins(5));
            });
        };
        cross(Arc::clone(&one), Arc::clone(&two));
        cross(two, one);
        thread::sleep(MS);
    });
}

#[test]
fn a_destructor_that_polls_forever_is_leaked() {
    assert_teardown(0, 2, |counter| {
        let clock = OnDrop(Arc::clone(&counter), || {
            let start = Instant::now();
            while start.elapsed() < Duration::from_secs(1) {}
        });
        let yields = OnDrop(counter, || {
            loop {
                thread::yield_now();
            }
        });
        drop_at_teardown(clock);
        drop_at_teardown(yields);
        thread::sleep(MS);
    });
}

/// The unwound waiter stays on the lock's wait list, so each unlock finds a starving thread.
#[test]
fn a_destructor_that_polls_a_contended_lock_is_leaked() {
    assert_teardown(0, 1, |counter| {
        let mutex = Arc::new(Mutex::new(false));
        let waited_for = Arc::clone(&mutex);
        let polled = Arc::clone(&mutex);
        thread::spawn(move || {
            let _guard = mutex.lock();
            thread::sleep(1000 * MS);
        });
        thread::sleep(MS);
        thread::spawn(move || drop(waited_for.lock()));
        drop_at_teardown(OnDrop(counter, move || while !*polled.lock() {}));
        thread::sleep(2 * MS);
    });
}

/// A destructor polls a flag that another thread's destructor sets.
#[test]
fn a_destructor_may_poll_until_another_runs() {
    assert_teardown(2, 0, |counter| {
        let done = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&done);
        let polls = OnDrop(Arc::clone(&counter), move || {
            while !flag.load(SeqCst) {
                thread::yield_now();
            }
        });
        let sets = OnDrop(counter, move || done.store(true, SeqCst));
        drop_at_teardown(polls);
        drop_at_teardown(sets);
        thread::sleep(MS);
    });
}

#[test]
fn a_thread_that_catches_its_unwind_is_leaked() {
    assert_teardown(0, 1, |counter| {
        let on_drop = OnDrop(counter, || ());
        thread::spawn(move || {
            let _on_drop = on_drop;
            loop {
                let _ = catch_unwind(AssertUnwindSafe(|| thread::sleep(MS)));
            }
        });
        thread::sleep(5 * MS);
    });
}

#[test]
fn threads_spawned_by_destructors_after_the_end_do_not_run() {
    assert_teardown(1, 0, |counter| {
        let inner = Arc::clone(&counter);
        let spawns = OnDrop(counter, move || {
            let inner = Arc::clone(&inner);
            let late = thread::spawn(move || _ = inner.fetch_add(100, SeqCst));
            late.join().unwrap();
        });
        drop_at_teardown(spawns);
        thread::sleep(MS);
    });
}

/// After a failure no thread is unwound, because a destructor could panic again
/// and abort the process.
#[test]
fn after_a_failure_nothing_is_unwound() {
    for engine in [Engine::Coro, Engine::Os] {
        let failed: Run<()> = run(&Config { engine, ..Config::default() }, || {
            for _ in 0..3 {
                thread::spawn(|| {
                    let _panics = OnDrop(Arc::default(), || panic!("in a destructor"));
                    thread::sleep(Duration::from_mins(5));
                });
            }
            thread::sleep(MS);
            panic!("the failure");
        });
        assert_eq!(failed.result.unwrap_err().message, "the failure");
        assert_eq!(failed.stats.leaked, 3);
    }
}

#[test]
fn a_panic_in_a_destructor_at_the_end_is_reported() {
    let output =
        in_child(module_path!(), "a_panic_in_a_destructor_at_the_end_is_reported", &[], || {
            let _ = run(&Config::default(), || {
                let leaves = thread::Builder::new().name("leaver").spawn(|| {
                    let _panics = OnDrop(Arc::default(), || panic!("no receiver"));
                    thread::sleep(Duration::from_mins(5));
                });
                thread::sleep(MS);
                drop(leaves);
            });
        });
    if let Some(output) = output {
        output.assert_aborted_with(&["'leaver' #1", "panicked in a destructor", "no receiver"]);
    }
}

/// The closure of a thread that has never started is dropped while no thread
/// unwinds. So a panic in a destructor of the closure is an ordinary failure.
#[test]
fn a_panic_in_the_destructor_of_an_unused_closure_fails_the_run() {
    let name = "a_panic_in_the_destructor_of_an_unused_closure_fails_the_run";
    let output = in_child(module_path!(), name, &[], || {
        let failed = run(&Config::default(), || {
            let panics = OnDrop(Arc::default(), || panic!("never used"));
            thread::spawn(move || drop(panics));
        });
        assert_eq!(failed.result.unwrap_err().message, "never used");
    });
    if let Some(output) = output {
        assert_eq!(output.code(), Some(0), "{}", output.stdout());
        output.assert_stderr_contains(&["panicked in a destructor", "never used"]);
    }
}

/// Leaves a thread behind that owns a worker, and runs `stop` in a destructor. The worker is
/// older, so the simulator unwinds it first.
fn spawn_worker_owner<T: Default + Send + 'static>(
    counter: Arc<AtomicU32>,
    stop: fn(Sender<()>, Receiver<()>, thread::JoinHandle<T>),
) {
    let ((stops, on_stop), (done, on_done)) = (unbounded(), unbounded());
    let worker = thread::spawn(move || {
        while on_stop.try_recv().is_err() {
            thread::sleep(MS);
        }
        thread::sleep(MS);
        done.send(()).unwrap();
        T::default()
    });
    let mut parts = Some((stops, on_done, worker));
    let on_drop = OnDrop(counter, move || {
        let (stops, on_done, worker) = parts.take().unwrap();
        stop(stops, on_done, worker);
    });
    thread::spawn(move || {
        let _on_drop = on_drop;
        loop {
            thread::sleep(MS);
        }
    });
    // With some seeds, the threads have not started at the end of the simulation.
    if labrt::rng().chance(1, 2) {
        thread::sleep(3 * MS);
    }
}

fn stop_and_join(stops: Sender<()>, _: Receiver<()>, worker: thread::JoinHandle<()>) {
    stops.send(()).unwrap();
    worker.join().unwrap();
    stops.try_send(()).unwrap();
    stops.send_timeout((), MS).unwrap();
}

#[test]
fn a_destructor_may_stop_and_join_a_thread_that_was_unwound() {
    assert_teardown(1, 0, |counter| spawn_worker_owner(counter, stop_and_join));
    let counter = Arc::new(AtomicU32::new(0));
    let inner = Arc::clone(&counter);
    in_real_mode(move || spawn_worker_owner(inner, stop_and_join));
    let begin = Instant::now();
    while counter.load(SeqCst) == 0 && begin.elapsed() < Duration::from_mins(1) {
        thread::sleep(MS);
    }
    assert_eq!(counter.load(SeqCst), 1);
}

#[test]
fn a_destructor_that_needs_a_value_of_an_unwound_thread_is_leaked() {
    assert_teardown(0, 3, |counter| {
        let joins = |_, _, worker: thread::JoinHandle<u8>| _ = worker.join().unwrap();
        spawn_worker_owner(Arc::clone(&counter), joins);
        spawn_worker_owner::<()>(Arc::clone(&counter), |_, done, _| done.recv().unwrap());
        spawn_worker_owner::<()>(counter, |_, done, _| done.recv_timeout(MS).unwrap());
    });
}

#[test]
fn lab_time_ends_with_the_body() {
    let run = run(&Config::default(), || {
        thread::spawn(|| {
            let _sleeper = OnDrop(Arc::default(), || thread::sleep(Duration::from_secs(5)));
            thread::sleep(Duration::from_mins(5));
        });
        thread::sleep(MS);
    });
    assert!(run.stats.lab_time < 2 * MS, "{:?}", run.stats.lab_time);
    assert_eq!(run.stats.leaked, 0);
}

/// Real threads cannot be unwound from outside. Instead they end at their next
/// sleep.
#[test]
fn real_threads_end_at_their_next_sleep() {
    let (tx, rx): (Sender<()>, Receiver<()>) = unbounded();
    in_real_mode(move || {
        for _ in 0..3 {
            let tx = tx.clone();
            thread::spawn(move || {
                let _tx = tx;
                loop {
                    thread::sleep(MS);
                }
            });
        }
    });
    assert!(rx.recv_timeout(Duration::from_secs(10)).is_err_and(|error| error.is_disconnected()));
}

/// A thread that called `exit` waits in a destructor when the body returns.
/// Unwinding the thread again inside the destructor would abort the process.
#[test]
fn a_destructor_of_an_exiting_thread_outlives_the_body() {
    assert_teardown(2, 0, |counter| {
        let mutex = Arc::new(Mutex::new(()));
        let wants = Arc::clone(&mutex);
        let sleeper = OnDrop(Arc::clone(&counter), || thread::sleep(5 * MS));
        let locker = OnDrop(counter, move || drop(wants.lock()));
        thread::spawn(move || {
            let _sleeper = sleeper;
            thread::exit();
        });
        thread::spawn(move || {
            let _locker = locker;
            thread::exit();
        });
        let guard = mutex.lock();
        thread::sleep(MS);
        drop(guard);
    });
}

/// All coroutines share one OS thread, and therefore they also share std's
/// `panicking` flag.
#[test]
fn panicking_is_false_in_other_threads() {
    assert_teardown(1, 0, |counter| {
        let slow = OnDrop(counter, || {
            assert!(thread::panicking());
            thread::sleep(5 * MS);
        });
        thread::spawn(move || {
            let _slow = slow;
            thread::exit();
        });
        thread::sleep(MS);
        assert!(!thread::panicking());
        thread::sleep(10 * MS);
    });
}

#[test]
fn a_real_thread_can_borrow_from_a_leaked_stack() {
    let (ask, asked) = std::sync::mpsc::channel();
    let (reply, replied) = std::sync::mpsc::channel();
    let deadlock = run(&Config::default(), || {
        let value = &std::hint::black_box(7);
        std::thread::scope(|scope| {
            scope.spawn(move || reply.send(asked.recv().map(|()| *value)));
            labrt::sync::Barrier::new(2).wait();
        });
    });
    assert_eq!(deadlock.stats.leaked, 1);
    ask.send(()).unwrap();
    assert_eq!(replied.recv(), Ok(Ok(7)));
}
