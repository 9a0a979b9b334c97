//! The examples of the handbook's page "From Go to Rust".

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, at, bounded, select, unbounded};
use labrpc_socket::{Listener, Options, dial};
use labrt::storage::Persister;
use parking_lot::{Condvar, Mutex, MutexGuard, RwLock};
use raft::ApplyMsg;
use tester::{ms, test_in_virtual_time};

use crate::check_examples;

#[test]
fn every_example_of_the_page_is_in_this_file() {
    let page = include_str!("../../../../../book/src/from-go-patterns.md");
    assert!(check_examples(page, include_str!("from_go.rs")) > 0);
}

struct Timer {
    deadline: Mutex<Instant>,
    changed: Condvar,
}

impl Timer {
    fn reset(&self, after: Duration) {
        *self.deadline.lock() = Instant::now() + after;
        self.changed.notify_all(); // The new deadline may be earlier.
    }

    // In Go: <-timer.C. After the deadline it returns at once, until the next reset.
    fn wait(&self) {
        let mut deadline = self.deadline.lock();
        while Instant::now() < *deadline {
            let until = *deadline;
            self.changed.wait_until(&mut deadline, until);
        }
    }
}

#[test]
fn a_reset_moves_the_deadline_both_ways() {
    test_in_virtual_time("Test: timer", |_| {
        for (after, expected) in [(500, 600), (50, 150)] {
            let start = Instant::now();
            let timer = Timer { deadline: Mutex::new(start + ms(300)), changed: Condvar::new() };
            thread::scope(|scope| {
                scope.spawn(|| timer.wait());
                thread::sleep(ms(100));
                timer.reset(ms(after));
            });
            assert_eq!(start.elapsed().as_millis(), expected);
        }
    });
}

fn advance(progress: &RwLock<u64>, index: u64, wake: &Sender<()>) {
    *progress.write() = index;
    let _ = wake.try_send(()); // In Go: cond.Signal()
}

fn wait_to_reach(progress: &RwLock<u64>, index: u64, woken: &Receiver<()>) {
    while *progress.read() < index {
        if woken.recv().is_err() {
            return;
        }
    }
}

#[test]
fn a_channel_wakes_the_reader_of_a_lock() {
    test_in_virtual_time("Test: condition", |_| {
        let progress = RwLock::new(0);
        let (wake, woken) = bounded(1);
        thread::scope(|scope| {
            scope.spawn(|| (1..=3).for_each(|index| advance(&progress, index, &wake)));
            wait_to_reach(&progress, 3, &woken);
            assert_eq!(*progress.read(), 3);
        });
    });
}

fn count_votes(peers: usize, ask: fn(usize) -> bool) -> usize {
    let (sender, votes) = unbounded();
    for peer in 0..peers {
        let sender = sender.clone();
        thread::spawn(move || sender.send(ask(peer)));
    }
    drop(sender); // Otherwise the channel never closes.
    votes.iter().filter(|granted| *granted).take(peers / 2 + 1).count()
}

#[test]
fn counting_ends_at_a_majority_or_after_the_last_vote() {
    test_in_virtual_time("Test: close", |_| {
        assert_eq!(count_votes(5, |_| true), 3);
        assert_eq!(count_votes(5, |peer| peer < 2), 2);
    });
}

enum Request {
    Heartbeat,
    GetRound(Sender<u64>),
}

// Start it with `thread::spawn`. It ends when `kill` drops the last sender.
fn run_actor(requests: &Receiver<Request>, timeout: Duration) {
    let mut round = 0;
    let mut deadline = Instant::now() + timeout;
    loop {
        select! {
            recv(requests) -> request => match request {
                Ok(Request::Heartbeat) => deadline = Instant::now() + timeout,
                Ok(Request::GetRound(reply)) => _ = reply.send(round),
                Err(_) => return,
            },
            recv(at(deadline)) -> _ => {
                round += 1;
                deadline = Instant::now() + timeout;
            }
        }
    }
}

// Returns `None` if the actor has ended.
fn get_round(actor: &Sender<Request>) -> Option<u64> {
    let (reply, round) = bounded(1);
    actor.send(Request::GetRound(reply)).ok()?;
    round.recv().ok()
}

#[test]
fn an_actor_times_out_only_without_heartbeats() {
    test_in_virtual_time("Test: actor", |_| {
        let (actor, requests) = unbounded();
        let thread = thread::spawn(move || run_actor(&requests, ms(300)));
        for expected in [0, 0, 1] {
            actor.send(Request::Heartbeat).unwrap();
            thread::sleep(ms(200 + 200 * expected));
            assert_eq!(get_round(&actor), Some(expected));
        }
        drop(actor);
        thread.join().unwrap();
    });
}

#[derive(Default)]
struct Raft {
    persister: Persister,
    dead: AtomicBool,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    voted_for: Option<usize>,
    committed: Option<ApplyMsg>,
    apply_tx: Option<Sender<ApplyMsg>>,
}

impl State {
    fn vote_for(&mut self, candidate: usize) -> bool {
        *self.voted_for.get_or_insert(candidate) == candidate
    }

    fn next_message(&mut self) -> Option<ApplyMsg> {
        self.committed.take()
    }
}

impl Raft {
    fn persist(&self, state: &State) {
        self.persister.save(labrpc::codec::encode(&state.voted_for), bytes::Bytes::new());
    }

    fn killed(&self) -> bool {
        self.dead.load(Ordering::Relaxed)
    }

    fn request_vote(&self, candidate: usize) -> bool {
        let mut state = self.state.lock();
        let granted = state.vote_for(candidate); // May return early.
        self.persist(&state);
        granted
    }

    fn kill(&self) {
        self.dead.store(true, Ordering::Relaxed);
        // With the lock, no thread is between its check and its wait.
        let mut state = self.state.lock();
        state.apply_tx = None; // In Go: close(rf.applyCh)
        self.changed.notify_all();
    }

    fn applier(&self) {
        let mut state = self.state.lock();
        while !self.killed() {
            match state.next_message() {
                Some(message) => MutexGuard::unlocked(&mut state, || self.apply(message)),
                None => self.changed.wait(&mut state),
            }
        }
    }

    fn apply(&self, message: ApplyMsg) {
        let apply_tx = self.state.lock().apply_tx.clone();
        if let Some(apply_tx) = apply_tx {
            let _ = apply_tx.send(message); // Waits, but without the lock.
        }
    }
}

#[test]
fn a_vote_is_saved_before_its_reply() {
    let raft = Raft::default();
    assert!(raft.request_vote(2));
    let saved: Option<usize> = labrpc::codec::decode(&raft.persister.raft_state()).unwrap();
    assert_eq!(saved, Some(2));
}

#[test]
fn kill_ends_the_applier_and_the_service() {
    test_in_virtual_time("Test: kill", |_| {
        let (apply_tx, applied) = bounded(0);
        let raft = Raft::default();
        raft.state.lock().apply_tx = Some(apply_tx);
        raft.state.lock().committed = Some(ApplyMsg::Command { index: 1, command: "x".into() });
        thread::scope(|scope| {
            scope.spawn(|| raft.applier());
            scope.spawn(|| assert_eq!(applied.iter().count(), 1));
            thread::sleep(ms(100));
            raft.kill();
        });
    });
}

labrpc::service! {
    service Tasks {
        fn next() -> u64;
        fn finish(u64);
        fn ping();
    }
}

/// Counts each ping on a new thread, and adds the number of each finished task.
struct Server {
    this: Weak<Self>,
    sum: Mutex<u64>,
}

impl Server {
    fn start_work(self: &Arc<Self>) {
        let server = Arc::clone(self); // Copies the pointer, not the server.
        thread::spawn(move || server.work()); // In Go: go s.work()
    }

    fn work(&self) {
        *self.sum.lock() += 1;
    }
}

impl TasksService for Server {
    fn next(&self) -> u64 {
        *self.sum.lock()
    }

    fn finish(&self, task: u64) {
        *self.sum.lock() += task;
    }

    fn ping(&self) {
        self.this.upgrade().expect("the service holds an Arc").start_work();
    }
}

fn server() -> labrpc::Server {
    let tasks = Arc::new_cyclic(|this| Server { this: this.clone(), sum: Mutex::new(0) });
    labrpc::Server::new().with_service(tasks_service(tasks))
}

fn check_calls(client: &TasksClient) {
    assert_eq!(client.finish(&7), Some(()));
    assert_eq!(client.next(), Some(7));
    assert_eq!(client.ping(), Some(()));
    let deadline = Instant::now() + Duration::from_secs(10);
    while client.next() != Some(8) {
        assert!(Instant::now() < deadline, "the handler's thread has not counted the ping");
    }
}

#[test]
fn a_call_needs_no_argument_and_no_reply() {
    test_in_virtual_time("Test: empty messages", |_| {
        let network = labrpc::Network::new();
        network.add_server(0, server());
        let client = TasksClient::new(network.make_end("client"));
        network.connect("client", 0);
        assert_eq!(client.ping(), None);
        network.enable("client", true);
        check_calls(&client);
    });
}

#[test]
fn a_call_over_a_socket_needs_no_argument_and_no_reply() {
    let folder = tempfile::tempdir().unwrap();
    let address = folder.path().join("socket").to_str().unwrap().parse().unwrap();
    let listener = Listener::bind(&address, Options::default()).unwrap();
    let _serving = listener.serve(|_| server()).unwrap();
    check_calls(&TasksClient::new(dial(&address, Options::default()).unwrap()));
}
