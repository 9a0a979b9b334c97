//! Tests which thread gets a contended lock or message, following the table in the crate
//! documentation. A program that can deadlock with parking_lot or crossbeam-channel must also
//! deadlock in virtual mode.

use std::collections::BTreeSet;
use std::mem::DropGuard;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

use labrt::channel::{Receiver, Sender, bounded, never, tick, unbounded};
use labrt::sync::{Condvar, Mutex, RwLock};
use labrt::time::{Duration, Instant};
use labrt::{Clock, Config, run, select, thread};

use crate::modes::{MS, in_all_modes, in_real_mode, simulate};

/// The maximum number of hand-overs while one thread waits.
const MAX_HAND_OVERS: u32 = 64;

/// Lets other threads start to wait, but is too short to entitle them to the next unlock.
const SHORT_HOLD: Duration = Duration::from_micros(200);

/// The number of seeds within which a possible deadlock must happen.
const MAX_SEEDS: u64 = 1000;

/// Asserts that a program deadlocks with one of the first [`MAX_SEEDS`] seeds.
fn assert_can_deadlock(program: fn()) {
    let deadlock = |seed| match simulate(seed, program).result {
        Ok(()) => false,
        Err(failure) => {
            assert!(failure.message.starts_with("deadlock"), "seed {seed}: {failure}");
            true
        }
    };
    assert!((0..MAX_SEEDS).any(deadlock), "no seed leads to the deadlock");
}

/// Asserts that no waiting thread sees more than [`MAX_HAND_OVERS`] hand-overs of a
/// resource. `hold` takes the resource, calls its argument and releases the
/// resource. `thread_counts` has the numbers of threads for [`longest_wait`].
fn assert_no_starvation<R: Clone + Send + 'static>(
    thread_counts: &[u32],
    make: fn() -> R,
    hold: fn(&R, &mut dyn FnMut()),
) {
    for seed in 0..200 {
        let config = Config { seed: seed / 2, preempt: 4 * (seed % 2) as u32, ..Config::default() };
        for &threads in thread_counts {
            let outcome = run(&config, move || longest_wait(&make(), threads, hold));
            let max = outcome.result.unwrap_or_else(|failure| panic!("{config:?}: {failure}"));
            assert!(max <= MAX_HAND_OVERS, "{config:?}: a thread waited for {max} hand-overs");
        }
    }
}

/// Lets `threads` threads wait for a resource, and as many others take it again and
/// again. Returns the highest number of hand-overs before one of the waiting
/// threads got the resource.
fn longest_wait<R: Clone + Send + 'static>(
    resource: &R,
    threads: u32,
    hold: fn(&R, &mut dyn FnMut()),
) -> u32 {
    let count = Arc::new(AtomicU32::new(0));
    let start = |rounds: u32| {
        let (resource, count) = (resource.clone(), Arc::clone(&count));
        thread::spawn(move || {
            let mut before = 0;
            for _ in 0..rounds {
                hold(&resource, &mut || before = count.fetch_add(1, Relaxed));
            }
            before
        })
    };
    let (mut waiting, mut greedy) = (Vec::new(), Vec::new());
    hold(resource, &mut || {
        waiting.extend((0..threads).map(|_| start(1)));
        thread::sleep(SHORT_HOLD);
        greedy.extend((0..threads).map(|_| start(100)));
    });
    let longest = waiting.into_iter().map(|thread| thread.join().unwrap()).max();
    greedy.into_iter().for_each(|thread| _ = thread.join().unwrap());
    longest.unwrap()
}

#[test]
fn a_mutex_starves_nobody() {
    assert_no_starvation(&[8, 30], Arc::<Mutex<()>>::default, |mutex, body| {
        let _guard = mutex.lock();
        body();
    });
}

/// Returns the order in which threads 0 to 3 get a lock. They ask for it in turn while thread 4
/// holds it. That thread unlocks after `time`, and immediately locks again.
fn order_of_holders<R: Default + Sync + 'static>(
    seed: u64,
    time: Duration,
    hold: fn(&R, usize, &mut dyn FnMut()),
) -> Vec<usize> {
    let run = simulate(seed, move || {
        let lock = &R::default();
        let order = &AtomicU32::new(0);
        let take_turn = move |number| {
            let mut turn = 0;
            hold(lock, number, &mut || turn = order.fetch_add(1, Relaxed));
            (turn, number)
        };
        let mut turns = thread::scope(|scope| {
            let mut waiters = Vec::new();
            hold(lock, 4, &mut || {
                for number in 0..4 {
                    waiters.push(scope.spawn(move || take_turn(number)));
                    thread::sleep(SHORT_HOLD / 4);
                }
                thread::sleep(time);
            });
            let mut turns = vec![take_turn(4)];
            turns.extend(waiters.into_iter().map(|waiter| waiter.join().unwrap()));
            turns
        });
        turns.sort_unstable();
        turns.into_iter().map(|(_, number)| number).collect()
    });
    run.result.unwrap()
}

fn assert_fair_only_after_a_millisecond<R: Default + Sync + 'static>(
    hold: fn(&R, usize, &mut dyn FnMut()),
) {
    let mut first_holders = BTreeSet::new();
    for seed in 0..100 {
        assert_eq!(order_of_holders(seed, MS, hold), [0, 1, 2, 3, 4], "seed {seed}");
        first_holders.insert(order_of_holders(seed, MS / 2, hold)[0]);
    }
    assert_eq!(first_holders.len(), 5, "after a short wait, any thread may be first");
}

#[test]
fn a_mutex_is_fair_only_after_a_millisecond() {
    assert_fair_only_after_a_millisecond(|mutex: &Mutex<()>, number, body| {
        let _guard = if number == 1 { mutex.try_lock_for(100 * MS).unwrap() } else { mutex.lock() };
        body();
    });
}

#[test]
fn a_reader_writer_lock_is_fair_only_after_a_millisecond() {
    assert_fair_only_after_a_millisecond(|lock: &RwLock<()>, number, body| {
        let _reader = (number == 0).then(|| lock.read());
        let _upgradable = (number == 2).then(|| lock.upgradable_read());
        let _writer = (number != 0 && number != 2).then(|| lock.write());
        body();
    });
}

/// A reader must not read again: a writer that waits for the first guard blocks
/// the second.
#[test]
fn reading_twice_can_deadlock() {
    assert_can_deadlock(|| {
        let lock = Arc::new(RwLock::new(()));
        let other = Arc::clone(&lock);
        let writer = thread::spawn(move || drop(other.write()));
        let first = lock.read();
        let second = lock.read();
        drop((first, second));
        writer.join().unwrap();
    });
}

#[test]
fn a_waiting_writer_blocks_new_readers() {
    in_all_modes(|| {
        let lock = Arc::new(RwLock::new(()));
        let reader = lock.read();
        let other = Arc::clone(&lock);
        let writer = thread::spawn(move || drop(other.write()));
        while lock.try_read().is_some() {
            thread::sleep(MS);
        }
        assert!(lock.try_write().is_none());
        drop(reader);
        writer.join().unwrap();
        assert!(lock.try_read().is_some());
    });
}

#[test]
fn a_writer_gets_in_among_overlapping_readers() {
    for seed in 0..20 {
        let run = simulate(seed, || {
            let lock = Arc::new(RwLock::new(()));
            for _ in 0..3 {
                let lock = Arc::clone(&lock);
                thread::spawn(move || {
                    loop {
                        let _guard = lock.read();
                        thread::sleep(2 * MS);
                    }
                });
            }
            thread::sleep(5 * MS);
            let start = Instant::now();
            drop(lock.write());
            start.elapsed()
        });
        let waited = run.result.unwrap();
        assert!(waited < 3 * MS, "seed {seed}: the writer waited for {waited:?}");
    }
}

/// A writer that is unwound at the end of the run no longer blocks readers.
#[test]
fn a_destructor_can_read_lock_during_teardown() {
    let run = simulate(0, || {
        let lock = Arc::new(RwLock::new(()));
        let (read, written) = (Arc::clone(&lock), Arc::clone(&lock));
        thread::spawn(move || {
            let _guard = read.read();
            thread::sleep(Duration::from_secs(1));
        });
        thread::sleep(MS);
        thread::spawn(move || drop(written.write()));
        thread::sleep(MS);
        thread::spawn(move || {
            let _reads = DropGuard::new(lock, |lock| drop(lock.read()));
            thread::sleep(Duration::from_secs(1));
        });
        thread::sleep(MS);
    });
    assert_eq!((run.result, run.stats.leaked), (Ok(()), 0));
}

#[test]
fn a_reader_writer_lock_starves_nobody() {
    assert_no_starvation(&[8, 30], Arc::<RwLock<()>>::default, |lock, body| {
        if labrt::rng().chance(1, 2) {
            let _guard = lock.read();
            body();
        } else {
            let _guard = lock.write();
            body();
        }
    });
}

#[test]
fn a_condition_variable_belongs_to_one_mutex_at_a_time() {
    for clock in [Clock::Virtual, Clock::Real] {
        let run = run(&Config { clock, ..Config::default() }, || {
            let shared = Arc::new((Mutex::new(false), Condvar::new()));
            let other = Arc::clone(&shared);
            thread::spawn(move || {
                let mut waits = other.0.lock();
                *waits = true;
                other.1.wait_for(&mut waits, Duration::from_secs(1));
            });
            while !*shared.0.lock() {
                thread::sleep(MS);
            }
            shared.1.wait_for(&mut Mutex::new(()).lock(), MS);
        });
        let message = run.result.unwrap_err().message;
        assert!(message.contains("condition variable"), "{message}");
    }
}

/// Each of 8 threads is notified at least once in [`MAX_HAND_OVERS`] notifications.
#[test]
fn notifications_starve_nobody() {
    let body = || {
        let shared = Arc::new((Mutex::new(0), Condvar::new()));
        for _ in 0..8 {
            let shared = Arc::clone(&shared);
            thread::spawn(move || {
                let mut count = shared.0.lock();
                loop {
                    let before = *count;
                    shared.1.wait(&mut count);
                    *count += 1;
                    assert!(
                        *count - before <= MAX_HAND_OVERS,
                        "missed {} of them",
                        *count - before
                    );
                }
            });
        }
        thread::sleep(MS);
        for _ in 0..400 {
            shared.1.notify_one();
            thread::sleep(MS);
        }
    };
    (0..50).for_each(|seed| simulate(seed, body).result.unwrap());
}

/// The channels that exchange one token.
#[derive(Clone)]
struct TokenChannels {
    rx: Receiver<()>,
    tx: Sender<()>,
}

/// Starts a thread that hands out the token whenever a thread waits for it.
fn token_by_rendezvous() -> TokenChannels {
    let ((offer, rx), (tx, back)) = (bounded(0), bounded(0));
    thread::spawn(move || while offer.send(()).is_ok() && back.recv().is_ok() {});
    TokenChannels { rx, tx }
}

fn token_in_a_buffer() -> TokenChannels {
    let (tx, rx) = unbounded();
    tx.send(()).unwrap();
    TokenChannels { rx, tx }
}

fn hold_token(token: &TokenChannels, body: &mut dyn FnMut()) {
    token.rx.recv().unwrap();
    body();
    token.tx.send(()).unwrap();
}

fn hold_token_via_select(token: &TokenChannels, body: &mut dyn FnMut()) {
    let nothing = never::<()>();
    select! { recv(token.rx) -> got => got.unwrap(), recv(nothing) -> _ => unreachable!() }
    body();
    select! { send(token.tx, ()) -> sent => sent.unwrap(), recv(nothing) -> _ => unreachable!() }
}

/// Uses the one slot of a buffer as a lock.
fn hold_slot((lock, unlock): &(Sender<()>, Receiver<()>), body: &mut dyn FnMut()) {
    lock.send(()).unwrap();
    body();
    unlock.recv().unwrap();
}

fn hold_slot_via_select((lock, unlock): &(Sender<()>, Receiver<()>), body: &mut dyn FnMut()) {
    let nothing = never::<()>();
    select! { send(lock, ()) -> sent => sent.unwrap(), recv(nothing) -> _ => unreachable!() }
    body();
    select! { recv(unlock) -> got => got.unwrap(), recv(nothing) -> _ => unreachable!() }
}

#[test]
fn channels_starve_nobody() {
    for hold in [hold_token, hold_token_via_select] {
        assert_no_starvation(&[8], token_by_rendezvous, hold);
        assert_no_starvation(&[8], token_in_a_buffer, hold);
    }
    for hold in [hold_slot, hold_slot_via_select] {
        assert_no_starvation(&[8], || bounded(1), hold);
    }
}

#[test]
fn a_rendezvous_with_oneself_deadlocks() {
    assert_can_deadlock(|| {
        let (tx, rx) = bounded(0);
        select! { send(tx, ()) -> _ => {}, recv(rx) -> _ => {} }
    });
}

/// Gives the resource to a waiting thread and takes it back. If this thread is
/// faster than the waiting thread, it never gives the resource away again.
fn release_and_retake<R: Clone + Send + 'static>(resource: &R, hold: fn(&R, &mut dyn FnMut())) {
    let mut waiting = None;
    hold(resource, &mut || {
        let resource = resource.clone();
        waiting = Some(thread::spawn(move || hold(&resource, &mut || ())));
        thread::sleep(MS);
    });
    hold(resource, &mut || _ = waiting.take().unwrap().join());
}

#[test]
fn a_message_can_be_taken_from_a_woken_receiver() {
    assert_can_deadlock(|| release_and_retake(&token_in_a_buffer(), hold_token));
    assert_can_deadlock(|| release_and_retake(&token_in_a_buffer(), hold_token_via_select));
}

#[test]
fn a_slot_can_be_taken_from_a_woken_sender() {
    assert_can_deadlock(|| release_and_retake(&bounded(1), hold_slot));
    assert_can_deadlock(|| release_and_retake(&bounded(1), hold_slot_via_select));
}

/// The ready arms have equal chances, whatever their order.
#[test]
fn a_select_starves_no_arm() {
    in_all_modes(|| {
        let ((busy, many), (rare, one)) = (unbounded(), unbounded());
        (0..200).for_each(|n| busy.send(n).unwrap());
        rare.send(()).unwrap();
        while select! { recv(many) -> got => got.is_ok(), recv(one) -> _ => false } {}
        assert!(many.len() > 100);
    });
}

#[test]
fn a_ticker_without_a_period_always_ticks() {
    in_all_modes(|| {
        let ticker = tick(Duration::ZERO);
        for _ in 0..10 {
            ticker.recv().unwrap();
            select! { recv(ticker) -> now => assert!(now.is_ok()), default => panic!("no tick") }
        }
    });
}

/// A thread that holds the lock for 2 ms and immediately locks again must not
/// starve other threads: parking_lot 0.12 hands the lock over about every half
/// millisecond. The test counts locks instead of time, so that a busy machine
/// does not disturb it.
#[test]
fn a_greedy_thread_does_not_starve_another() {
    in_real_mode(|| {
        let (mutex, over) = (Arc::new(Mutex::new(0)), Arc::new(AtomicBool::new(false)));
        let (greedy_mutex, greedy_over) = (Arc::clone(&mutex), Arc::clone(&over));
        let locks = Arc::new(AtomicU32::new(0));
        let greedy_locks = Arc::clone(&locks);
        let greedy = thread::spawn(move || {
            while !greedy_over.load(Relaxed) {
                let mut locks = greedy_mutex.lock();
                *locks += 1;
                greedy_locks.store(*locks, Relaxed);
                thread::sleep(Duration::from_millis(2));
            }
        });
        thread::sleep(Duration::from_millis(5));
        for _ in 0..25 {
            // This sleep lets the greedy thread take the lock again.
            thread::sleep(Duration::from_millis(3));
            let before = locks.load(Relaxed);
            let waited = *mutex.lock() - before;
            assert!(waited <= 25, "starved while the other thread locked {waited} times");
        }
        over.store(true, Relaxed);
        greedy.join().unwrap();
    });
}
