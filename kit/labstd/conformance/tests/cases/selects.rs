//! Conformance tests for crossbeam-channel's `select!` and `Select`.

use std::sync::Arc;
use std::thread;
use std::time::Instant;

use crossbeam_channel::{
    ReadyTimeoutError, Receiver, RecvError, Select, TryReadyError, after, bounded, never, select,
    select_biased, unbounded,
};

use super::{LONG_WAIT, SHORT_WAIT};
use crate::run_case;

#[test]
fn select_accepts_any_arm_order_and_smart_pointers() {
    run_case(|| {
        let (tx, rx) = unbounded();
        let (tx, rx, absent) = (Box::new(tx), Arc::new(rx), None::<&Receiver<u8>>);
        let sent = select! {
            default(LONG_WAIT) => false,
            send(tx, 7) -> result => { result.is_ok() }
            recv(absent.unwrap_or(&never())) -> _ => false
        };
        let received = select! {
            recv(&rx,) -> message => message.ok(),
            default() => None,
        };
        let timed_out = select! {
            recv(rx) -> _ => false,
            default(SHORT_WAIT) => { true },
        };
        assert_eq!((sent, received, timed_out), (true, Some(7), true));
    });
}

#[test]
fn only_a_biased_select_prefers_an_arm() {
    run_case(|| {
        let (tx, rx) = unbounded();
        (0..300).for_each(|_| tx.send(()).unwrap());
        let mut list = Select::new_biased();
        let indexes = [list.recv(&rx), list.recv(&rx)];
        let mut seconds = [0; 3];
        for _ in 0..100 {
            seconds[0] += select! { recv(rx) -> _ => 0, recv(rx) -> _ => 1 };
            seconds[1] += select_biased! { recv(rx) -> _ => 0, recv(rx) -> _ => 1 };
            let operation = list.select();
            seconds[2] += operation.index();
            operation.recv(&rx).unwrap();
        }
        assert!(matches!((indexes, seconds), ([0, 1], [1..100, 0, 0])), "{seconds:?}");
    });
}

#[test]
fn indexes_stay_when_an_operation_is_removed() {
    run_case(|| {
        let (senders, receivers): (Vec<_>, Vec<_>) = (0..3).map(|_| bounded(0)).unzip();
        for (number, tx) in senders.into_iter().enumerate() {
            thread::spawn(move || tx.send(number).unwrap());
        }
        let mut list = Select::new();
        receivers.iter().for_each(|rx| _ = list.recv(rx));
        let mut received = 0;
        for _ in 0..6 {
            let operation = list.select_timeout(LONG_WAIT).unwrap();
            let index = operation.index();
            match operation.recv(&receivers[index]) {
                Ok(number) => received += usize::from(number == index),
                Err(RecvError) => list.remove(index),
            }
        }
        assert_eq!(received, 3);
        assert!(list.try_select().is_err());
        assert!(list.select_deadline(Instant::now() + SHORT_WAIT).is_err());
    });
}

#[test]
fn a_selected_message_is_kept_while_other_threads_run() {
    run_case(|| {
        let (tx, rx) = unbounded();
        tx.send(1).unwrap();
        let mut list = Select::new();
        list.recv(&rx);
        let operation = list.select();
        thread::scope(|scope| {
            scope.spawn(|| assert!(rx.try_recv().is_err()));
        });
        assert_eq!(operation.recv(&rx), Ok(1));
    });
}

#[test]
fn a_select_can_send() {
    run_case(|| {
        let ((tx, rx), timer) = (bounded(0), after(LONG_WAIT));
        let receiver = thread::spawn(move || rx.recv());
        let mut list = Select::new();
        list.recv(&timer);
        let send = list.send(&tx);
        let operation = list.select();
        assert_eq!((operation.index(), operation.send(&tx, 5)), (send, Ok(())));
        assert_eq!(receiver.join().unwrap(), Ok(5));
    });
}

#[test]
fn ready_waits_for_a_message_and_takes_nothing() {
    run_case(|| {
        for capacity in [0, 1] {
            let ((tx, rx), idle) = (bounded(capacity), never::<()>());
            let mut list = Select::new();
            list.recv(&idle);
            let index = list.recv(&rx);
            assert_eq!(list.try_ready(), Err(TryReadyError));
            assert_eq!(list.ready_deadline(Instant::now() + SHORT_WAIT), Err(ReadyTimeoutError));
            thread::spawn(move || {
                thread::sleep(SHORT_WAIT);
                tx.send(1).unwrap();
                thread::sleep(SHORT_WAIT);
            });
            assert_eq!((list.ready(), rx.recv()), (index, Ok(1)));
            assert_eq!((list.ready_timeout(LONG_WAIT), rx.recv()), (Ok(index), Err(RecvError)));
        }
    });
}

#[test]
fn ready_waits_for_send_capacity() {
    run_case(|| {
        for capacity in [0, 1] {
            let (tx, rx) = bounded(capacity);
            (0..capacity).for_each(|_| tx.send(1).unwrap());
            let receiver = thread::spawn(move || {
                thread::sleep(SHORT_WAIT);
                rx.iter().count()
            });
            let mut list = Select::new();
            let index = list.send(&tx);
            assert_eq!((list.ready(), tx.send(2)), (index, Ok(())));
            drop(list);
            drop(tx);
            assert_eq!(receiver.join().unwrap(), capacity + 1);
        }
    });
}

#[test]
fn the_body_of_an_arm_can_change_its_channels() {
    struct Server {
        timer: Receiver<Instant>,
        restarts: u8,
    }

    impl Server {
        fn restart(&mut self) {
            self.timer = after(SHORT_WAIT);
            self.restarts += 1;
        }
    }

    run_case(|| {
        let mut server = Server { timer: never(), restarts: 0 };
        let (tx, mut rx) = unbounded::<u8>();
        select! {
            recv(server.timer) -> _ => unreachable!(),
            default => server.restart(),
        }
        select! {
            recv(rx) -> _ => rx = never(),
            recv(server.timer) -> _ => server.restart(),
        }
        select_biased! {
            send(tx, server.restarts) -> _ => drop(tx),
            default(LONG_WAIT) => drop(tx),
        }
        assert_eq!(Vec::from_iter(rx), [2]);
    });
}

#[test]
fn other_threads_can_use_a_select() {
    run_case(|| {
        let timer = after(SHORT_WAIT);
        let mut list = Select::new();
        list.recv(&timer);
        thread::scope(|scope| _ = scope.spawn(|| assert_eq!(list.clone().ready(), 0)));
        thread::scope(|scope| _ = scope.spawn(|| list.select().recv(&timer).unwrap()));
    });
}

#[test]
fn never_can_be_static() {
    static NEVER: crossbeam_channel::Receiver<()> = crossbeam_channel::never();
    run_case(|| {
        assert!(NEVER.recv_timeout(SHORT_WAIT).is_err() && NEVER.is_full());
        crossbeam_channel::select! {
            recv(NEVER) -> _ => panic!("there is no message"),
            default(SHORT_WAIT) => {}
        }
    });
}
