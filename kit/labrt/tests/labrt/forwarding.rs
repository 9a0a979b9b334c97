//! In a recorded run, a channel message carries the reply that its sender has got.

use std::sync::Arc;

use labrt::channel::unbounded;
use labrt::sync::Mutex;
use labrt::{Config, Observer, forwarding, thread};

/// Gets a reply, and sends to a different thread. Returns whether its step belongs to that reply.
fn is_step_for_reply(has_own_step: bool) -> bool {
    let body = move || {
        let (sender, receiver) = unbounded();
        let state = Arc::new(Mutex::new(0));
        let shared = Arc::clone(&state);
        let other = thread::spawn(move || {
            let value = receiver.recv().unwrap();
            *shared.lock() = value;
            forwarding::forwarded().is_some()
        });
        forwarding::set_message(false, Arc::new(()));
        let mut guard = state.lock();
        if has_own_step {
            *guard = 1;
        }
        sender.send(2).unwrap();
        drop(guard);
        other.join().unwrap()
    };
    let observer = Observer { recorder: Some(Box::new(|_| {})), ..Observer::default() };
    let on_server = move || thread::on_behalf_of(Some(0), body);
    labrt::run_with_cause(&Config::default(), observer, on_server).0.result.unwrap()
}

#[test]
fn a_caller_that_makes_its_own_step_only_wakes_the_receiver() {
    assert!(is_step_for_reply(false));
    assert!(!is_step_for_reply(true));
}
