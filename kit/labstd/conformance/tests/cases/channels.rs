//! Conformance tests for `std::sync::mpsc` and crossbeam-channel.

use std::sync::mpsc;
use std::thread;
use std::time::Instant;

use crossbeam_channel::{
    RecvTimeoutError, SendTimeoutError, after, at, bounded, never, tick, unbounded,
};

use super::{LONG_WAIT, SHORT_WAIT};
use crate::run_case;

#[test]
fn mpsc_delivers_until_all_senders_are_gone() {
    run_case(|| {
        let (tx, rx) = mpsc::channel();
        for number in 1..=3 {
            let tx: mpsc::Sender<u32> = tx.clone();
            thread::spawn(move || tx.send(number).unwrap());
        }
        drop(tx);
        assert_eq!(rx.iter().sum::<u32>(), 6);
        assert_eq!(rx.recv(), Err(mpsc::RecvError));
        assert_eq!(rx.try_recv(), Err(mpsc::TryRecvError::Disconnected));
        assert_eq!(rx.recv_timeout(LONG_WAIT), Err(mpsc::RecvTimeoutError::Disconnected));
    });
}

#[test]
fn mpsc_returns_what_it_cannot_send() {
    run_case(|| {
        let (tx, rx) = mpsc::sync_channel(1);
        assert_eq!(rx.try_recv(), Err(mpsc::TryRecvError::Empty));
        assert_eq!(rx.recv_timeout(SHORT_WAIT), Err(mpsc::RecvTimeoutError::Timeout));
        assert_eq!((tx.try_send(1), tx.try_send(2)), (Ok(()), Err(mpsc::TrySendError::Full(2))));
        assert!(rx.try_iter().eq([1]));
        drop(rx);
        assert_eq!(tx.try_send(3), Err(mpsc::TrySendError::Disconnected(3)));
        assert_eq!(tx.send(4), Err(mpsc::SendError(4)));
    });
}

#[test]
fn mpsc_without_a_buffer_waits_for_the_receiver() {
    run_case(|| {
        let (tx, rx) = mpsc::sync_channel(0);
        let sender = thread::spawn(move || tx.send(1));
        thread::sleep(SHORT_WAIT);
        assert!(!sender.is_finished());
        assert!(rx.into_iter().eq([1]));
    });
}

#[test]
fn deadlines_end_a_send_and_a_receive() {
    run_case(|| {
        let ((tx, rx), start) = (bounded(1), Instant::now());
        assert_eq!(rx.recv_deadline(start + SHORT_WAIT), Err(RecvTimeoutError::Timeout));
        assert_eq!(tx.send_deadline(1, start - SHORT_WAIT), Ok(()));
        assert_eq!(tx.send_deadline(2, start + 2 * SHORT_WAIT), Err(SendTimeoutError::Timeout(2)));
        assert!(start.elapsed() >= 2 * SHORT_WAIT);
        assert_eq!(rx.recv_deadline(start), Ok(1));
    });
}

#[test]
fn a_channel_reports_its_capacity_and_identity() {
    run_case(|| {
        let ((tx, rx), (other_tx, other_rx)) = (bounded(1), unbounded());
        assert_eq!((tx.capacity(), other_rx.capacity(), tx.is_full()), (Some(1), None, false));
        tx.send(()).unwrap();
        assert!(rx.is_full() && !other_tx.is_full() && bounded::<()>(0).0.is_full());
        assert!(tx.same_channel(&tx.clone()) && !tx.same_channel(&other_tx));
        assert!(rx.same_channel(&rx.clone()) && !rx.same_channel(&other_rx));
        assert_eq!((after(LONG_WAIT).capacity(), never::<()>().capacity()), (Some(1), Some(0)));
        assert!(
            never::<()>().same_channel(&never()) && !tick(LONG_WAIT).same_channel(&tick(LONG_WAIT))
        );
    });
}

#[test]
fn timers_deliver_the_time_at_which_they_were_due() {
    run_case(|| {
        let start = Instant::now();
        let alarm = at(start + SHORT_WAIT);
        assert_eq!(alarm.recv(), Ok(start + SHORT_WAIT));
        assert!(start.elapsed() >= SHORT_WAIT && alarm.try_recv().is_err());
        assert_eq!(at(start - 100 * SHORT_WAIT).try_recv(), Ok(start - 100 * SHORT_WAIT));
        assert!(after(SHORT_WAIT).recv().unwrap() >= start + 2 * SHORT_WAIT);
        assert!(tick(SHORT_WAIT).iter().nth(1).unwrap() >= start + 4 * SHORT_WAIT);
    });
}
