//! Checks that the simulator finds well-known races. Each program takes a flag that fixes its bug.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, RwLock, mpsc};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use labrt::{Config, Engine};

use crate::simulate;

const MS: Duration = Duration::from_millis(1);

/// Checks that a seed finds the bug, with the same run on both engines, and that the fix passes.
fn assert_finds_bug(program: fn(bool)) {
    let mut runs = (0..1000).map(|seed| (seed, simulate(seed, move || program(false))));
    let (seed, failed) = runs.find(|(_, run)| run.result.is_err()).expect("a seed finds the bug");
    let config = Config { seed, engine: Engine::Os, ..Config::default() };
    let again = labrt::run(&config, move || program(false));
    assert_eq!((again.result.is_err(), again.stats.hash), (true, failed.stats.hash));
    assert_fix_passes(program);
}

fn assert_fix_passes(program: fn(bool)) {
    for seed in 0..200 {
        let config = Config { seed, preempt: if seed < 100 { 4 } else { 1 }, ..Config::default() };
        assert_eq!(labrt::run(&config, move || program(true)).result, Ok(()), "seed {seed}");
    }
}

pub(crate) fn run_both(one: impl FnOnce() + Send, other: impl FnOnce() + Send) {
    thread::scope(|scope| {
        scope.spawn(one);
        scope.spawn(other);
    });
}

/// Some bugs need a longer delay than a preemption.
fn stall_at_random() {
    labrt::stall::set(Some(Arc::new(|_| MS * rand::random_range(0..20))));
}

#[test]
fn a_wait_without_a_predicate() {
    assert_finds_bug(|fixed| {
        let (ready, changed) = (Mutex::new(false), Condvar::new());
        run_both(
            || match fixed {
                true => drop(changed.wait_while(ready.lock().unwrap(), |ready| !*ready)),
                false => drop(changed.wait(ready.lock().unwrap())),
            },
            || {
                *ready.lock().unwrap() = true;
                changed.notify_one();
            },
        );
    });
}

#[test]
fn notify_one_in_a_bounded_buffer() {
    assert_finds_bug(|fixed| {
        let (full, changed) = (Mutex::new(false), Condvar::new());
        let set = |to| {
            *changed.wait_while(full.lock().unwrap(), |full| *full == to).unwrap() = to;
            if fixed { changed.notify_all() } else { changed.notify_one() }
        };
        run_both(
            || run_both(|| set(true), || set(true)),
            || run_both(|| set(false), || set(false)),
        );
    });
}

#[test]
fn a_counter_is_lowered_before_the_push() {
    assert_finds_bug(|fixed| {
        let (pending, results) = (AtomicU64::new(1), Mutex::new(Vec::new()));
        run_both(
            || {
                pending.fetch_sub((!fixed).into(), SeqCst);
                results.lock().unwrap().push(7);
                pending.fetch_sub(fixed.into(), SeqCst);
            },
            || assert!(pending.load(SeqCst) > 0 || results.lock().unwrap().len() == 1),
        );
    });
}

#[test]
fn a_stolen_wakeup() {
    assert_finds_bug(|fixed| {
        let (items, added) = (parking_lot::Mutex::new(Vec::new()), parking_lot::Condvar::new());
        let take = || {
            let mut items = items.lock();
            if items.is_empty() {
                added.wait(&mut items);
            }
            added.wait_while(&mut items, |items| fixed && items.is_empty());
            items.pop().unwrap();
        };
        let add = || {
            items.lock().push(7);
            added.notify_one();
        };
        run_both(|| run_both(take, take), || run_both(add, add));
    });
}

/// Waits for a flag that the condition variable's mutex does not protect.
fn wait_for_flag(fixed: bool, get: impl Fn() -> bool + Sync, set: impl Fn() + Sync) {
    let (gate, changed) = (Mutex::new(()), Condvar::new());
    run_both(
        || drop(changed.wait_while(gate.lock().unwrap(), |()| !get())),
        || {
            let _guard = fixed.then(|| gate.lock());
            set();
            changed.notify_all();
        },
    );
}

#[test]
fn an_atomic_flag_and_a_notification_without_the_lock() {
    assert_finds_bug(|fixed| {
        let flag = AtomicBool::new(false);
        wait_for_flag(fixed, || flag.load(SeqCst), || flag.store(true, SeqCst));
    });
}

#[test]
fn a_flag_under_another_mutex() {
    assert_finds_bug(|fixed| {
        let flag = Mutex::new(false);
        wait_for_flag(fixed, || *flag.lock().unwrap(), || *flag.lock().unwrap() = true);
    });
}

#[test]
fn a_spurious_wakeup_of_a_condvar() {
    assert_finds_bug(|fixed| {
        let (ready, changed) = (Mutex::new(false), Condvar::new());
        thread::scope(|scope| {
            let guard = ready.lock().unwrap();
            scope.spawn(|| {
                *ready.lock().unwrap() = true;
                changed.notify_one();
            });
            let guard = changed.wait(guard).unwrap();
            assert!(*changed.wait_while(guard, |ready| fixed && !*ready).unwrap());
        });
    });
}

#[test]
fn only_the_condvar_of_std_ends_a_timed_wait_early() {
    assert_finds_bug(|fixed| {
        assert!(match fixed {
            true => parking_lot::Condvar::new()
                .wait_for(&mut parking_lot::Mutex::new(0).lock(), MS)
                .timed_out(),
            false => Condvar::new()
                .wait_timeout(Mutex::new(0).lock().unwrap(), MS)
                .unwrap()
                .1
                .timed_out(),
        });
    });
}

#[test]
fn a_spurious_wakeup_of_park() {
    assert_finds_bug(|fixed| {
        let (ready, waiter) = (AtomicBool::new(false), thread::current());
        thread::scope(|scope| {
            scope.spawn(|| {
                ready.store(true, SeqCst);
                waiter.unpark();
            });
            thread::park();
            while !ready.load(SeqCst) {
                assert!(fixed);
                thread::park();
            }
        });
    });
}

#[test]
fn a_weak_exchange_fails() {
    assert_finds_bug(|fixed| {
        let value = AtomicU64::new(0);
        while value.compare_exchange_weak(0, 1, SeqCst, SeqCst).is_err() {
            assert!(fixed);
        }
    });
}

#[test]
fn try_lock_fails() {
    assert_finds_bug(|fixed| {
        let count = Mutex::new(0);
        run_both(
            || *count.lock().unwrap() += 1,
            || *if fixed { count.lock().unwrap() } else { count.try_lock().unwrap() } += 1,
        );
    });
}

#[test]
fn term_and_role_in_two_atomics() {
    assert_finds_bug(|fixed| {
        let (term, leads) = (AtomicU64::new(1), AtomicBool::new(true));
        run_both(
            || {
                if fixed {
                    leads.store(false, SeqCst);
                }
                term.store(2, SeqCst);
                leads.store(false, SeqCst);
            },
            || assert_ne!((term.load(SeqCst), leads.load(SeqCst)), (2, true)),
        );
    });
}

#[test]
fn stalls_break_ordering_by_sleep() {
    assert_finds_bug(|fixed| {
        stall_at_random();
        let (sender, receiver) = mpsc::channel();
        let worker = thread::spawn(move || sender.send(()).unwrap());
        if fixed {
            worker.join().unwrap();
        } else {
            thread::sleep(10 * MS);
        }
        receiver.try_recv().unwrap();
    });
}

#[test]
fn stalls_make_remaining_time_underflow() {
    assert_finds_bug(|fixed| {
        stall_at_random();
        let ticker = thread::spawn(move || {
            let (start, period) = (Instant::now(), 10 * MS);
            AtomicU64::new(0).fetch_add(1, SeqCst);
            let used = start.elapsed();
            thread::sleep(if fixed { period.saturating_sub(used) } else { period - used });
        });
        ticker.join().unwrap();
    });
}

#[test]
fn lock_order() {
    assert_finds_bug(|fixed| {
        let (a, b) = (Mutex::new(()), Mutex::new(()));
        let (first, second) = if fixed { (&a, &b) } else { (&b, &a) };
        run_both(|| drop((a.lock(), b.lock())), || drop((first.lock(), second.lock())));
    });
}

#[test]
fn recursive_read_lock_deadlocks() {
    assert_finds_bug(|fixed| {
        let lock = RwLock::new(());
        run_both(|| drop((lock.read(), (!fixed).then(|| lock.read()))), || drop(lock.write()));
    });
}

#[test]
fn load_then_store_loses_an_update() {
    assert_finds_bug(|fixed| {
        let count = AtomicU64::new(0);
        let add = || {
            thread::sleep(MS);
            match fixed {
                true => _ = count.fetch_update(SeqCst, SeqCst, |count| Some(count + 1)),
                false => count.store(count.load(SeqCst) + 1, SeqCst),
            }
        };
        run_both(add, add);
        assert_eq!(count.into_inner(), 2);
    });
}

#[test]
fn a_flag_is_set_after_the_spawn() {
    assert_finds_bug(|fixed| {
        let runs = core::sync::atomic::AtomicBool::new(fixed);
        thread::scope(|scope| {
            scope.spawn(|| assert!(runs.load(SeqCst)));
            runs.store(true, SeqCst);
        });
    });
}

#[test]
fn a_sender_is_assumed_to_be_dropped() {
    assert_finds_bug(|fixed| {
        let (sender, receiver) = mpsc::channel();
        let worker = thread::spawn(move || sender.send(()).unwrap());
        receiver.recv().unwrap();
        if fixed {
            worker.join().unwrap();
        }
        assert_eq!(receiver.try_recv(), Err(mpsc::TryRecvError::Disconnected));
    });
}

#[test]
fn an_arc_is_assumed_to_be_unique() {
    assert_finds_bug(|fixed| {
        let done = Arc::new(Mutex::new(false));
        let shared = Arc::clone(&done);
        let worker = thread::spawn(move || *shared.lock().unwrap() = true);
        while !*done.lock().unwrap() {}
        if fixed {
            worker.join().unwrap();
        }
        assert!(Arc::into_inner(done).is_some());
    });
}

#[test]
fn two_try_recv_in_a_row() {
    assert_finds_bug(|fixed| {
        let ((data, results), (done, ends)) = (mpsc::channel(), mpsc::channel());
        thread::spawn(move || (data.send(7), done.send(())));
        let result = results.try_recv();
        if ends.try_recv().is_ok() {
            assert!(result.is_ok() || (fixed && results.try_recv().is_ok()));
        }
    });
}

#[test]
fn try_send_before_the_receiver_waits() {
    assert_finds_bug(|fixed| {
        let ((ask, asked), (reply, replied)) = (mpsc::channel(), mpsc::sync_channel(fixed.into()));
        thread::spawn(move || asked.recv().map(|()| reply.try_send(())));
        ask.send(()).unwrap();
        replied.recv().unwrap();
    });
}

/// The handbook documents this limitation: each clock read takes a microsecond.
#[test]
fn the_date_as_an_id_never_collides() {
    assert_fix_passes(|_| {
        let id = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros();
        let other = thread::spawn(id);
        assert_ne!(id(), other.join().unwrap());
    });
}
