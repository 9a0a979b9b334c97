//! Interprets the random concurrent programs of the simulator's property test.

use std::cell::RefCell;
use std::panic::Location;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, bounded, select, unbounded};
use labrt::thread::{Process, Program, on_behalf_of, program, shut_down};

use super::syntax::{Block, CHANNEL_CAPACITIES, MAX_DEPTH, Statement};

thread_local! {
    static THREAD_LOCALS: RefCell<Vec<RunOnDrop>> = RefCell::default();
}

/// The state that one process's threads share.
pub(super) struct SharedState {
    mutexes: [Mutex<()>; MAX_DEPTH],
    rwlocks: [parking_lot::RwLock<()>; MAX_DEPTH],
    condvar_mutex: parking_lot::Mutex<()>,
    condvar: parking_lot::Condvar,
    channels: [(Sender<Message>, Receiver<Message>); CHANNEL_CAPACITIES.len()],
}

type Message = Option<RunOnDrop>;

/// A value whose destructor runs a block.
struct RunOnDrop(Arc<SharedState>, Block);

impl Drop for RunOnDrop {
    fn drop(&mut self) {
        self.0.run(&self.1);
    }
}

/// A process owns its state, as the process of a MapReduce coordinator does.
impl Program for RunOnDrop {
    fn id(&self) -> u32 {
        1
    }
    fn prints(&self, _: &str) -> bool {
        true
    }
    fn exits(&self, _: Option<i32>, _: &'static Location<'static>) {}
    fn panics(&self) {}
}

struct Worker {
    stop: Sender<u8>,
    stopped: Option<Receiver<()>>,
    thread: Option<thread::JoinHandle<u8>>,
}

impl Drop for Worker {
    fn drop(&mut self) {
        select! { send(self.stop, 7) -> sent => sent.unwrap() }
        if let Some(stopped) = &self.stopped {
            stopped.recv().unwrap();
        }
        assert_eq!(self.thread.take().unwrap().join().unwrap(), 7);
    }
}

fn channel<T>(capacity: Option<usize>) -> (Sender<T>, Receiver<T>) {
    capacity.map_or_else(unbounded, bounded)
}

impl SharedState {
    pub(super) fn new() -> Arc<SharedState> {
        Arc::new(SharedState {
            mutexes: Default::default(),
            rwlocks: Default::default(),
            condvar_mutex: Default::default(),
            condvar: Default::default(),
            channels: CHANNEL_CAPACITIES.map(channel),
        })
    }

    pub(super) fn run(self: &Arc<Self>, block: &Block) {
        for statement in block.iter() {
            self.execute(statement);
        }
    }

    fn run_holding<T>(self: &Arc<Self>, _value: T, block: &Block) {
        self.run(block);
    }

    fn defer(self: &Arc<Self>, block: &Block) -> RunOnDrop {
        RunOnDrop(Arc::clone(self), block.clone())
    }

    fn closure_for(self: &Arc<Self>, block: &Block) -> impl FnOnce() + use<> {
        let state = Arc::clone(self);
        let block = block.clone();
        move || state.run(&block)
    }

    fn execute(self: &Arc<Self>, statement: &Statement) {
        let start = Instant::now();
        let expired = |time| assert!(start.elapsed() > time, "{statement:?} expired early");
        match statement {
            Statement::Sleep(time) => {
                thread::sleep(*time);
                expired(*time);
            }
            Statement::Wait(time) => {
                if self.condvar.wait_for(&mut self.condvar_mutex.lock(), *time).timed_out() {
                    expired(*time);
                }
            }
            Statement::Notify => _ = self.condvar.notify_all(),
            Statement::Send(to, time, destructor) => {
                if self.channels[*to].0.send_timeout(Some(self.defer(destructor)), *time).is_err() {
                    expired(*time);
                }
            }
            Statement::Receive(from, time) => {
                if self.channels[*from].1.recv_timeout(*time).is_err() {
                    expired(*time);
                }
            }
            Statement::Select(from, to, time) => select! {
                recv(self.channels[*from].1) -> message => drop(message.unwrap()),
                send(self.channels[*to].0, None) -> sent => sent.unwrap(),
                default(*time) => expired(*time),
            },
            Statement::Exit | Statement::ShutDown if program().is_none() => thread::yield_now(),
            Statement::Exit => std::process::exit(0),
            Statement::ShutDown => shut_down(),
            Statement::Lock(at, body) => self.run_holding(self.mutexes[*at].lock().unwrap(), body),
            Statement::ReadLock(at, body) => self.run_holding(self.rwlocks[*at].read(), body),
            Statement::WriteLock(at, body) => self.run_holding(self.rwlocks[*at].write(), body),
            Statement::Defer(body, destructor) => self.run_holding(self.defer(destructor), body),
            Statement::SetThreadLocal(destructor) => {
                _ = THREAD_LOCALS
                    .try_with(|locals| locals.borrow_mut().push(self.defer(destructor)));
            }
            Statement::Spawn(child, parent) => {
                let child = thread::spawn(self.closure_for(child));
                self.run(parent);
                child.join().unwrap();
            }
            Statement::AwaitSignal(body) => self.await_signal(body),
            Statement::Worker(kind, work, body) => {
                let (stop, rx) = channel(CHANNEL_CAPACITIES[*kind]);
                let (tx, stopped) = bounded(1);
                let work = self.closure_for(work);
                let thread = thread::spawn(move || {
                    work();
                    _ = tx.send(());
                    rx.recv().unwrap()
                });
                let stopped = kind.is_multiple_of(2).then_some(stopped);
                self.run_holding(Worker { stop, stopped, thread: Some(thread) }, body);
            }
            Statement::Pipeline(kind, body) => self.run_pipeline(CHANNEL_CAPACITIES[*kind], body),
            Statement::Detach(body, channel, wait) => self.spawn_detached(body, *channel, *wait),
            Statement::Process { main, destructor, is_server, crash_after } => {
                let state = SharedState::new();
                let process = Process::of(Arc::new(state.defer(destructor)));
                let main = state.closure_for(main);
                if *is_server {
                    process.host(0);
                    on_behalf_of(Some(0), || thread::spawn(main));
                } else {
                    let process = process.clone();
                    thread::spawn(move || process.run(main));
                }
                if let Some(time) = crash_after {
                    thread::sleep(*time);
                    process.crash();
                }
            }
        }
    }

    fn await_signal(self: &Arc<Self>, body: &Block) {
        let is_done = Mutex::new(false);
        let condvar = Condvar::new();
        thread::scope(|scope| {
            scope.spawn(|| {
                self.run(body);
                *is_done.lock().unwrap() = true;
                condvar.notify_one();
            });
            drop(condvar.wait_while(is_done.lock().unwrap(), |is_done| !*is_done).unwrap());
        });
    }

    fn run_pipeline(self: &Arc<Self>, capacity: Option<usize>, body: &Block) {
        let (tx, rx) = channel(capacity);
        for tx in [tx.clone(), tx] {
            let work = self.closure_for(body);
            thread::spawn(move || {
                tx.send(1).unwrap();
                work();
                select! { send(tx, 10) -> sent => sent.unwrap() }
            });
        }
        let other = rx.clone();
        let consumer = thread::spawn(move || other.iter().sum::<u32>());
        let mut sum = 0;
        while let Ok(number) = select! { recv(rx) -> number => number } {
            sum += number;
        }
        assert_eq!(sum + consumer.join().unwrap(), 22);
    }

    fn spawn_detached(self: &Arc<Self>, body: &Block, channel: usize, wait: u8) {
        let work = self.closure_for(body);
        let (tx, rx) = self.channels[channel].clone();
        // Each closure owns only the ends that it uses, so a channel can become disconnected.
        let wait: Box<dyn FnOnce() + Send> = match wait {
            0 => Box::new(move || _ = tx.send(None)),
            1 => Box::new(move || rx.iter().for_each(drop)),
            2 => Box::new(move || select! { recv(rx) -> _ => {}, send(tx, None) -> _ => {} }),
            _ => Box::new(thread::park),
        };
        thread::spawn(move || {
            work();
            wait();
        });
    }
}
