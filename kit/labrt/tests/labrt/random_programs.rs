//! Random programs that use channels. No message of a program may be lost,
//! duplicated or invented. A send on an unbuffered channel may only succeed
//! together with a receive.

use std::collections::BTreeSet;
use std::sync::Arc;

use labrt::channel::{Receiver, Sender, bounded, unbounded};
use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{Config, Engine, Generator, Run, run, select, thread};

/// The messages of one program: those that it sent, those that it received, and
/// those that it could not send.
#[derive(Debug, Default, PartialEq)]
struct MessageLog {
    sent: BTreeSet<u64>,
    received: BTreeSet<u64>,
    unsent: BTreeSet<u64>,
}

/// One thread of a program. The generator `rng` chooses its operations.
struct Actor {
    rng: Generator,
    next_message: u64,
    channels: Vec<(Sender<u64>, Receiver<u64>)>,
    log: Arc<Mutex<MessageLog>>,
}

impl Actor {
    fn run(mut self) {
        for _ in 0..30 {
            self.step();
            if self.rng.chance(1, 4) {
                self.pause();
            }
            if self.channels.len() > 1 && self.rng.chance(1, 20) {
                self.channels.pop(); // Drops handles while other threads wait.
            }
        }
    }

    /// Returns the length of a pause or timeout. All lengths are multiples of 5
    /// us, so that many pauses and timeouts end at the same time.
    fn random_duration(&mut self) -> Duration {
        Duration::from_micros(self.rng.below(4) * 5)
    }

    fn pause(&mut self) {
        let time = self.random_duration();
        thread::sleep(time);
    }

    fn pick_channel(&mut self) -> (Sender<u64>, Receiver<u64>) {
        self.channels[self.rng.below(self.channels.len() as u64) as usize].clone()
    }

    fn message(&mut self) -> u64 {
        self.next_message += 1;
        self.next_message
    }

    /// Records the result of a send immediately, before any other operation.
    fn record_send<E>(&self, message: u64, result: Result<(), E>) {
        let mut log = self.log.lock();
        let list = if result.is_ok() { &mut log.sent } else { &mut log.unsent };
        assert!(list.insert(message), "{message} was recorded twice");
    }

    fn record_receive<E>(&self, result: Result<u64, E>) {
        if let Ok(message) = result {
            assert!(self.log.lock().received.insert(message), "{message} was received twice");
        }
    }

    fn step(&mut self) {
        let (tx, rx) = self.pick_channel();
        let time = self.random_duration();
        match self.rng.below(10) {
            0 => {
                let message = self.message();
                self.record_send(message, tx.try_send(message));
            }
            1 | 2 => {
                let message = self.message();
                self.record_send(message, tx.send_timeout(message, time));
            }
            3 => self.record_receive(rx.try_recv()),
            4 | 5 => self.record_receive(rx.recv_timeout(time)),
            _ => self.select(time),
        }
    }

    fn select(&mut self, time: Duration) {
        let ((tx, rx), (other_tx, other_rx)) = (self.pick_channel(), self.pick_channel());
        let (one, two) = (self.message(), self.message());
        // In half of the cases the evaluation of the message sleeps, so that
        // other threads can run.
        let slow = self.rng.chance(1, 2);
        let make = |message| {
            if slow {
                thread::sleep(Duration::from_micros(5));
            }
            message
        };
        match self.rng.below(4) {
            0 => select! {
                send(tx, make(one)) -> result => self.record_send(one, result),
                recv(rx) -> result => self.record_receive(result),
                default(time) => {}
            },
            1 => select! {
                send(tx, make(one)) -> result => self.record_send(one, result),
                send(other_tx, make(two)) -> result => self.record_send(two, result),
                default(time) => {}
            },
            2 => select! {
                recv(rx) -> result => self.record_receive(result),
                recv(other_rx) -> result => self.record_receive(result),
                default(time) => {}
            },
            _ => select! {
                send(tx, make(one)) -> result => self.record_send(one, result),
                recv(other_rx) -> result => self.record_receive(result),
                default => {}
            },
        }
    }
}

/// Runs the program of a seed: five threads, and channels of different
/// capacities.
fn run_program(seed: u64, engine: Engine) -> Run<MessageLog> {
    run(&Config { seed, engine, ..Config::default() }, move || {
        let mut rng = Generator::from_seed(seed ^ 0xabcd);
        let rendezvous = rng.chance(1, 2);
        let channel = |rng: &mut Generator| match rng.below(4) {
            _ if rendezvous => bounded(0),
            3 => unbounded(),
            capacity => bounded(capacity as usize),
        };
        let channels: Vec<_> = (0..rng.between(1, 3)).map(|_| channel(&mut rng)).collect();
        let log = Arc::new(Mutex::new(MessageLog::default()));
        let mut start = |n: u64| {
            let actor = Actor {
                rng: Generator::from_seed(rng.next_u64()),
                next_message: n * 1000,
                channels: channels.clone(),
                log: Arc::clone(&log),
            };
            thread::spawn(move || actor.run())
        };
        let actors: Vec<_> = (0..5).map(&mut start).collect();
        actors.into_iter().for_each(|actor| actor.join().unwrap());
        let mut log = std::mem::take(&mut *log.lock());
        for (_, rx) in &channels {
            for rest in rx.try_iter() {
                assert!(!rendezvous, "{rest} was sent without a receive");
                assert!(log.received.insert(rest), "{rest} was received twice");
            }
        }
        log
    })
}

#[test]
fn no_message_is_lost_duplicated_or_invented() {
    let mut messages = 0;
    for seed in 0..1500 {
        let outcome = run_program(seed, Engine::Coro);
        let log = outcome.result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        assert_eq!(log.sent, log.received, "seed {seed}");
        assert!(log.unsent.is_disjoint(&log.received), "seed {seed}");
        messages += log.sent.len();
    }
    assert!(messages > 20_000, "the programs exchanged only {messages} messages");
}

#[test]
fn the_engines_agree_on_random_programs() {
    for seed in 0..60 {
        let (coro, os) = (run_program(seed, Engine::Coro), run_program(seed, Engine::Os));
        assert_eq!(coro.result, os.result, "seed {seed}");
        assert_eq!(coro.stats.hash, os.stats.hash, "seed {seed}");
    }
}
