//! Tests manual message delivery, with a caller whose clock is stopped.

use labrpc::{Message, Network, Server, Service};
use labrt::channel::{Receiver, unbounded};
use labrt::clocks;
use labrt::thread::{JoinHandle, sleep, spawn};
use labrt::time::Duration;

const LONG_WAIT: Duration = Duration::from_secs(5);

fn adder(summand: u64) -> Server {
    Server::new().with_service(Service::new("A").method("Add", move |n: u64| n + summand))
}

/// Runs `test` on a call of `A.Add(1)` with a timeout of a second, whose caller has clock 7.
fn with_pending_call(test: fn(&Network, Receiver<Message>, JoinHandle<Option<u64>>)) {
    let run = labrt::run(&labrt::Config::default(), move || {
        let network = Network::new();
        let (inbox, messages) = unbounded();
        network.deliver_manually(move |message| drop(inbox.send(message)));
        network.add_server("s", adder(10));
        let end = network.make_end("e").with_timeout(Duration::from_secs(1));
        network.connect("e", "s");
        network.enable("e", true);
        clocks::stop(7);
        let caller = spawn(move || {
            clocks::adopt(7);
            spawn(move || end.call("A.Add", &1u64)).join().unwrap()
        });
        sleep(LONG_WAIT);
        test(&network, messages, caller);
    });
    assert_eq!(run.result, Ok(()));
}

#[test]
fn a_request_and_its_copy_reach_the_restarted_server() {
    with_pending_call(|network, messages, caller| {
        let request = messages.recv().unwrap();
        assert_eq!(request.caller(), Some(7));
        network.add_server("s", adder(20));
        assert!(request.copy().unwrap().deliver());
        assert!(!messages.recv().unwrap().deliver(), "nobody waits for the reply to a copy");
        assert!(request.deliver());
        assert!(messages.recv().unwrap().deliver());
        assert_eq!(caller.join().unwrap(), Some(21));
        assert_eq!(network.count("s"), Some(2));
    });
}

#[test]
fn a_lost_call_fails_only_when_the_callers_clock_runs() {
    with_pending_call(|_, messages, caller| {
        messages.recv().unwrap().lose();
        sleep(LONG_WAIT);
        assert!(!caller.is_finished());
        clocks::resume(7);
        assert_eq!(caller.join().unwrap(), None);
    });
}

#[test]
fn a_timeout_counts_on_the_callers_clock() {
    with_pending_call(|_, _messages, caller| {
        clocks::resume(7);
        assert_eq!(caller.join().unwrap(), None);
        assert_eq!(labrt::time::peek().as_millis(), 6000);
    });
}
