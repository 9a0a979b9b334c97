//! A Paxos peer: its public API, its RPC handlers and its threads.

use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use parking_lot::{Condvar, Mutex};

use crate::messages::{PaxosClient, PaxosService, Reply, Request, paxos_service};
use crate::state::{Fate, State};
use crate::storage::{Saved, Storage};
use crate::view::View;

/// How long a proposer waits for the answers to its messages. Usually the
/// network reports a lost message much earlier.
const ROUND_TIMEOUT: Duration = Duration::from_millis(300);

/// The shortest pause after a failed round.
const SHORTEST_PAUSE: Duration = Duration::from_millis(10);

/// One peer of a group that agrees on a sequence of values. See the [crate's
/// front page](crate).
pub struct Paxos {
    /// The other peers and this one.
    peers: Vec<PaxosClient>,
    storage: Box<dyn Storage>,
    /// Everything that changes. The lock is never held during a call.
    state: Mutex<State>,
    /// Wakes the threads that wait for a decision or for the end of a round.
    progress: Condvar,
    /// A reference to this peer, for threads that must not keep it alive.
    weak: Weak<Paxos>,
}

/// The methods for the service.
impl Paxos {
    /// Starts a peer for the first time. `peers[me]` is this peer; the order of
    /// the peers must be the same everywhere.
    ///
    /// Never start a peer a second time with this method. The new peer would not
    /// know the votes of the old one, and the group could decide an instance
    /// twice. Use [`restore`](Self::restore) instead: it also supports a
    /// peer that has saved nothing, [`Saved::lost`].
    ///
    /// # Panics
    ///
    /// If `peers` has no peer `me`.
    pub fn make(peers: Vec<ClientEnd>, me: usize) -> Arc<Paxos> {
        Self::restore(peers, me, Saved::default(), ())
    }

    /// Starts a peer again, with what an earlier incarnation has put into its
    /// storage.
    ///
    /// # Panics
    ///
    /// If `peers` has no peer `me`.
    pub fn restore(
        peers: Vec<ClientEnd>,
        me: usize,
        saved: Saved,
        storage: impl Storage,
    ) -> Arc<Paxos> {
        assert!(me < peers.len(), "there is no peer {me} in a group of {}", peers.len());
        let state = State::new(me, peers.len(), saved);
        let paxos = Arc::new_cyclic(|weak| Paxos {
            peers: peers.into_iter().map(PaxosClient::new).collect(),
            storage: Box::new(storage),
            state: Mutex::new(state),
            progress: Condvar::new(),
            weak: Weak::clone(weak),
        });
        // Save the limits before the first vote.
        if paxos.step(|state| state.remembers()) == Some(false) {
            let rejoining = Arc::clone(&paxos);
            thread::spawn(move || rejoining.rejoin(me));
        }
        paxos
    }

    /// Returns the service that the other peers call.
    pub fn service(self: &Arc<Self>) -> Service {
        paxos_service(Arc::clone(self))
    }

    /// Proposes a value for instance `seq`, and returns immediately. The peers
    /// may agree on a value that another peer proposes. The call has no effect
    /// if `seq` is below [`min`](Self::min), or if this peer already proposes a
    /// value for this instance.
    ///
    /// # Panics
    ///
    /// If `seq` is `u64::MAX`. All lower numbers are valid.
    pub fn start(&self, seq: u64, value: impl Into<Bytes>) {
        assert!(seq < u64::MAX, "instance {seq} does not exist: the last one is {}", u64::MAX - 1);
        let value = value.into();
        if self.step(|state| state.propose(seq, value)) == Some(true) {
            let peer = self.weak.upgrade().expect("the caller holds a reference to this peer");
            thread::spawn(move || peer.run_proposer(seq));
        }
    }

    /// Returns what this peer knows about an instance. Does not ask other peers.
    pub fn status(&self, seq: u64) -> Fate {
        self.state.lock().fate(seq)
    }

    /// Waits until this peer knows the decision of an instance, and returns the
    /// value. Returns `None` if the instance is forgotten, if the service is
    /// [done](Self::done) with it, or if this peer is killed. A peer that misses the
    /// decision learns it only by a call of [`start`](Self::start).
    pub fn wait(&self, seq: u64) -> Option<Bytes> {
        let mut state = self.state.lock();
        while !state.killed {
            match state.fate(seq) {
                Fate::Decided(value) => return Some(value),
                Fate::Pending if !state.is_done(seq) => self.progress.wait(&mut state),
                Fate::Pending | Fate::Forgotten => return None,
            }
        }
        None
    }

    /// Reports that the service on this peer needs no instance up to `seq` any
    /// more. Instances above [`max`](Self::max) do not exist yet, so they do not
    /// count.
    pub fn done(&self, seq: u64) {
        self.step(|state| state.done(seq));
    }

    /// Returns the highest instance that this peer knows of.
    pub fn max(&self) -> Option<u64> {
        self.state.lock().max()
    }

    /// Returns the lowest instance that this peer has not forgotten. A peer
    /// forgets an instance when it knows that every peer is done with it.
    pub fn min(&self) -> u64 {
        self.state.lock().min()
    }

    /// Stops this peer. Returns immediately; the peer's threads end soon after.
    pub fn kill(&self) {
        self.state.lock().killed = true;
        self.progress.notify_all();
    }

    /// Returns whether this peer was killed, or has stopped because its storage has
    /// failed.
    pub fn is_killed(&self) -> bool {
        self.state.lock().killed
    }

    /// Returns the state as one line of `key=value` pairs, for reports. This
    /// method never waits, so it works even after a simulation has failed.
    pub fn describe(&self) -> String {
        let state = self.state.try_lock();
        state.map_or_else(|| "(its lock is held)".to_owned(), |state| state.to_string())
    }

    /// Returns the views of all instances that are not forgotten, or `None` if the state is locked.
    pub fn view(&self) -> Option<Vec<View>> {
        Some(self.state.try_lock()?.views())
    }
}

/// The handler for the other peers.
impl PaxosService for Paxos {
    fn receive(&self, request: Request) -> Option<Reply> {
        self.step(|state| state.handle(request))
    }

    fn recall(&self, (): ()) -> Option<u64> {
        self.step(|state| state.seen()).flatten()
    }
}

/// Steps and threads.
impl Paxos {
    /// Runs one rule on the state, saves what has changed, and sends the
    /// messages. Does nothing after `kill`. If the storage fails, the peer stops as
    /// after `kill`.
    #[track_caller]
    fn step<R>(&self, rule: impl FnOnce(&mut State) -> R) -> Option<R> {
        let mut state = self.state.lock();
        if state.killed {
            return None;
        }
        let result = rule(&mut state);
        if let Err(error) = state.save(&*self.storage) {
            // This peer must never answer again, because it would forget its answer in a crash.
            state.killed = true;
            drop(state);
            self.progress.notify_all();
            // Report the error on another thread. This thread must not panic, because threads of
            // the service may wait for it.
            thread::spawn(move || {
                panic!("this peer has stopped, because it cannot save its votes: {error}")
            });
            return None;
        }
        let outbox = std::mem::take(&mut state.outbox);
        drop(state);
        self.progress.notify_all();
        outbox.into_iter().for_each(|(peer, request)| self.send(peer, request));
        Some(result)
    }

    /// Sends a message to a peer, and handles the reply.
    fn send(&self, peer: usize, request: Request) {
        let (client, paxos) = (self.peers[peer].clone(), Weak::clone(&self.weak));
        thread::spawn(move || {
            let reply = client.receive(&request).flatten();
            if let Some(paxos) = paxos.upgrade() {
                paxos.step(|state| state.handle_reply(peer, &request, reply));
            }
        });
    }

    /// Asks the other peers which instances they have seen, until a majority has
    /// answered.
    fn rejoin(&self, me: usize) {
        while self.step(|state| state.remembers()) == Some(false) {
            for (peer, client) in self.peers.iter().enumerate().filter(|&(peer, _)| peer != me) {
                if let Some(seen) = client.recall(&()).flatten() {
                    self.step(|state| state.hear(peer, seen));
                }
            }
            thread::sleep(SHORTEST_PAUSE);
        }
    }

    /// Runs rounds until the instance is decided or forgotten.
    fn run_proposer(&self, seq: u64) {
        loop {
            let begin = Instant::now();
            let has_begun = self.step(|state| state.begin_round(seq)) == Some(true);
            if !has_begun || !self.wait_for_round(seq) {
                return;
            }
            // Usually another proposer has a higher ballot. It needs about as much time as this
            // round has taken to finish its own round.
            let pause = (SHORTEST_PAUSE + begin.elapsed()).as_nanos() as u64;
            thread::sleep(Duration::from_nanos(rand::random_range(pause..=2 * pause)));
        }
    }

    /// Waits until the proposer's round has ended. Returns whether the proposer
    /// has to try again.
    fn wait_for_round(&self, seq: u64) -> bool {
        let begin = Instant::now();
        let mut state = self.state.lock();
        while !state.killed && state.in_round(seq) && begin.elapsed() < ROUND_TIMEOUT {
            self.progress.wait_for(&mut state, ROUND_TIMEOUT);
        }
        !state.killed && state.is_proposing(seq)
    }
}
