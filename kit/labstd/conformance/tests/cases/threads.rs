//! Conformance tests for `std::thread`.

use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Barrier, mpsc};
use std::thread::{self, Builder, JoinHandle};
use std::time::Instant;

use super::SHORT_WAIT;
use crate::run_case;

#[test]
fn join_returns_the_result() {
    run_case(|| {
        let (tx, rx) = mpsc::channel();
        let worker: JoinHandle<u8> = thread::spawn(move || rx.recv().unwrap());
        assert!(!worker.is_finished());
        tx.send(7).unwrap();
        while !worker.is_finished() {
            thread::yield_now();
        }
        assert_eq!(worker.join().unwrap(), 7);
        assert!(!thread::panicking());
        assert!(thread::available_parallelism().unwrap().get() >= 1);
    });
}

#[test]
fn a_thread_knows_its_name_and_id() {
    run_case(|| {
        let named = Builder::new().name("applier".into()).spawn(thread::current).unwrap();
        let unnamed = thread::spawn(thread::current);
        let ids = [named.thread().id(), unnamed.thread().id()];
        let [named, unnamed] = [named, unnamed].map(|handle| handle.join().unwrap());
        assert_eq!([named.name(), unnamed.name()], [Some("applier"), None]);
        assert_eq!([named.id(), unnamed.id()], ids);
        assert_ne!(ids[0], ids[1]);
        assert!(!ids.contains(&thread::current().id()));
        assert_eq!(thread::current().id(), thread::current().id());
    });
}

#[test]
fn a_thread_gets_the_stack_that_it_asks_for() {
    run_case(|| {
        let large = || std::hint::black_box(&mut [1_u8; 3 << 20]).len();
        let worker = Builder::new().stack_size(16 << 20).spawn(large).unwrap();
        assert_eq!(worker.join().unwrap(), 3 << 20);
    });
}

#[test]
fn unpark_ends_a_present_or_a_later_park() {
    run_case(|| {
        thread::current().unpark();
        thread::park();
        let is_set = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_set);
        let parked = thread::spawn(move || {
            while !seen.load(SeqCst) {
                thread::park();
            }
        });
        thread::sleep(SHORT_WAIT);
        is_set.store(true, SeqCst);
        parked.thread().unpark();
        parked.join().unwrap();
    });
}

#[test]
fn a_detached_thread_can_be_unparked() {
    run_case(|| {
        let (tx, rx) = mpsc::channel();
        let report = move || {
            thread::park();
            tx.send(thread::current().id()).unwrap();
        };
        let detached = thread::spawn(report).thread().clone();
        detached.unpark();
        assert_eq!(rx.recv(), Ok(detached.id()));
    });
}

#[test]
fn park_timeout_returns_without_an_unpark() {
    run_case(|| {
        let (start, mut parks) = (Instant::now(), 0);
        while start.elapsed() < SHORT_WAIT {
            thread::park_timeout(SHORT_WAIT);
            parks += 1;
        }
        assert!(parks < 10, "{parks} parks have not waited");
    });
}

#[test]
fn a_scope_waits_for_all_its_threads() {
    run_case(|| {
        let (mut numbers, nested) = ([1, 2, 3], AtomicUsize::new(0));
        let joined = thread::scope(|scope| {
            for number in &mut numbers {
                scope.spawn(|| {
                    thread::sleep(SHORT_WAIT);
                    *number *= 10;
                    scope.spawn(|| nested.fetch_add(1, SeqCst));
                });
            }
            let named = Builder::new().name("scoped".to_owned()).spawn_scoped(scope, || &nested);
            let named = named.unwrap();
            assert_eq!(named.thread().name(), Some("scoped"));
            named.join().unwrap()
        });
        assert_eq!((numbers, joined.load(SeqCst)), ([10, 20, 30], 3));
    });
}

#[test]
fn a_scope_drops_results_that_nobody_joins() {
    run_case(|| {
        let shared = Arc::new(());
        thread::scope(|scope| {
            scope.spawn(|| Arc::clone(&shared));
        });
        assert_eq!(Arc::strong_count(&shared), 1);
    });
}

#[test]
fn a_barrier_has_one_leader_in_each_round() {
    run_case(|| {
        let (barrier, arrived, leaders) =
            (Barrier::new(3), AtomicUsize::new(0), AtomicUsize::new(0));
        thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| {
                    for round in 1..=4 {
                        arrived.fetch_add(1, SeqCst);
                        leaders.fetch_add(barrier.wait().is_leader().into(), SeqCst);
                        assert!(arrived.load(SeqCst) >= 3 * round);
                    }
                });
            }
        });
        assert_eq!(leaders.into_inner(), 4);
        assert!(Barrier::new(0).wait().is_leader());
    });
}

#[test]
fn a_spinning_thread_lets_others_run() {
    run_case(|| {
        let is_set = AtomicBool::new(false);
        thread::scope(|scope| {
            scope.spawn(|| is_set.store(true, SeqCst));
            while !is_set.load(SeqCst) {
                std::hint::spin_loop();
            }
        });
        assert!(is_set.into_inner());
    });
}

#[test]
fn every_thread_has_its_own_locals_and_drops_them() {
    run_case(|| {
        thread_local!(static NUMBER: Cell<u8> = const { Cell::new(0) });
        std::thread_local! {
            static ARCS: RefCell<Vec<Arc<()>>> = RefCell::default();
        }
        let shared = Arc::new(());
        NUMBER.set(1);
        for _ in 0..2 {
            let own = Arc::clone(&shared);
            let worker = thread::spawn(|| {
                ARCS.with_borrow_mut(|kept| kept.push(own));
                (NUMBER.replace(2), ARCS.with_borrow(Vec::len))
            });
            assert_eq!(worker.join().unwrap(), (0, 1));
            assert_eq!(Arc::strong_count(&shared), 1);
        }
        assert_eq!(NUMBER.get(), 1);
    });
}

#[test]
fn locals_may_be_associated_items() {
    struct Server;

    impl Server {
        thread_local! {
            static SENT: Cell<u8> = const { Cell::new(0) };
            static LOST: Cell<u8> = const { Cell::new(0) };
        }
    }

    run_case(|| {
        Server::SENT.set(1);
        assert_eq!(thread::spawn(|| Server::SENT.replace(2)).join().unwrap(), 0);
        assert_eq!((Server::SENT.get(), Server::LOST.get()), (1, 0));
    });
}

#[test]
fn a_default_stack_has_room_for_large_values() {
    run_case(|| {
        let large = || std::hint::black_box(&mut [1_u8; 1900 << 10]).len();
        assert_eq!(thread::spawn(large).join().unwrap(), large());
    });
}

#[test]
fn a_default_stack_has_room_for_a_large_message() {
    run_case(|| {
        let (tx, rx) = crossbeam_channel::unbounded();
        assert!(tx.send([7_u8; 32 << 10]).is_ok());
        assert_eq!(rx.len(), 1);
    });
}

#[test]
fn join_waits_for_the_destructors_of_locals() {
    struct SendOnDrop(mpsc::Sender<Option<String>>);

    impl Drop for SendOnDrop {
        fn drop(&mut self) {
            thread::sleep(SHORT_WAIT);
            self.0.send(thread::current().name().map(String::from)).unwrap();
        }
    }

    run_case(|| {
        thread_local!(static GUARD: Cell<Option<SendOnDrop>> = Cell::default());
        let (tx, rx) = mpsc::channel();
        let worker = Builder::new().name("worker".into()).spawn(|| GUARD.set(Some(SendOnDrop(tx))));
        worker.unwrap().join().unwrap();
        assert_eq!(rx.try_recv(), Ok(Some("worker".into())));
    });
}

#[test]
fn set_does_not_run_the_initializer_of_a_local() {
    run_case(|| {
        thread_local! {
            static NUMBER: Cell<u8> = panic!("no number yet");
            static LIST: RefCell<Vec<u8>> = panic!("no list yet");
        }
        for number in 1..=2 {
            NUMBER.set(number);
            LIST.set(vec![number]);
            assert_eq!((NUMBER.get(), LIST.take()), (number, vec![number]));
        }
    });
}
