//! Rafts with a seeded bug, to check that the tests catch it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use labrpc::Service;
use labrt::channel::{Sender, bounded};
use labrt::storage::Persister;
use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::Duration;
use raft::ApplyMsg;
use tester::{Factory, Setup, Watch};

use crate::harness::MakeRaft;
use crate::harness::node::{Peer, RaftUnderTest};

/// The mistake in a broken Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    /// It loses its saved state in every crash.
    ForgetsItsState,
    /// It does not trim its log.
    NeverTrims,
    /// It applies two commands at index 1.
    AppliesTwice,
    /// It does not apply the command at index 2.
    SkipsACommand,
    /// One server applies different commands.
    AppliesOthers,
    /// It always reports that it leads term 1.
    AlwaysLeads,
    /// It returns the same index for two commands.
    ReusesIndexes,
    /// It returns the index after that of the command.
    ReturnsTheNextIndex,
    /// Every second time, it reports the previous term instead of its term.
    TermGoesBack,
    /// One of its threads survives `kill`.
    LeaksAThread,
    /// It locks a mutex that it already holds.
    Deadlocks,
    /// It holds a lock while it sends a message to the service. The service needs
    /// this lock for a snapshot.
    SendsWithLock,
    /// It waits in a busy loop.
    Spins,
    /// It sleeps on the real clock.
    SleepsOnRealClock,
    /// One of its handlers panics.
    Panics,
}

/// A Raft with a mistake: a wrapper around a correct Raft, which uses only the
/// public methods of that Raft.
struct Broken {
    mistake: Mistake,
    raft: RaftUnderTest,
    lock: Arc<Mutex<()>>,
    never: AtomicBool,
    went_back: AtomicBool,
}

/// Rafts with a mistake.
pub(crate) fn broken(mistake: Mistake) -> MakeRaft {
    Factory::new(move |setup, apply_tx| Broken::make(mistake, setup, apply_tx))
}

impl Broken {
    fn make(mistake: Mistake, mut setup: Setup, apply_tx: Sender<ApplyMsg>) -> Arc<dyn Peer> {
        let me = setup.me;
        if mistake == Mistake::ForgetsItsState {
            setup.persister = Arc::new(Persister::new());
        }
        let lock = Arc::new(Mutex::new(()));
        let apply_tx = intercept(mistake, me, Arc::clone(&lock), apply_tx);
        let raft = RaftUnderTest::make(setup, apply_tx);
        if mistake == Mistake::LeaksAThread {
            let raft = raft.clone();
            thread::go(format!("S{me} zombie"), move || {
                loop {
                    thread::sleep(Duration::from_millis(100));
                    let _ = raft.state();
                }
            });
        }
        let (never, went_back) = (AtomicBool::default(), AtomicBool::default());
        Arc::new(Broken { mistake, raft, lock, never, went_back })
    }
}

/// Forwards messages from Raft to the service, except those that the mistake
/// drops.
fn intercept(
    mistake: Mistake,
    me: usize,
    lock: Arc<Mutex<()>>,
    apply_tx: Sender<ApplyMsg>,
) -> Sender<ApplyMsg> {
    let (raft_tx, raft_rx) = bounded(0);
    thread::go(format!("S{me} interceptor"), move || {
        while let Ok(mut message) = raft_rx.recv() {
            let _held = (mistake == Mistake::SendsWithLock).then(|| lock.lock());
            if alter(mistake, me, &mut message) && apply_tx.send(message).is_err() {
                return;
            }
        }
    });
    raft_tx
}

/// Applies the mistake to a message. Returns whether to forward it.
fn alter(mistake: Mistake, me: usize, message: &mut ApplyMsg) -> bool {
    if let ApplyMsg::Command { index, command, .. } = message {
        match mistake {
            Mistake::AppliesTwice if *index == 2 => *index = 1,
            Mistake::SkipsACommand if *index == 2 => return false,
            Mistake::AppliesOthers if me == 1 => *command = Bytes::from_static(b"garbled"),
            _ => {}
        }
    }
    true
}

impl Peer for Broken {
    fn start(&self, command: Bytes) -> Option<(u64, u64)> {
        match self.mistake {
            Mistake::Deadlocks => {
                let _held = self.lock.lock();
                let _again = self.lock.lock();
            }
            Mistake::Spins => {
                while !self.never.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            }
            Mistake::SleepsOnRealClock => {
                #[expect(clippy::disallowed_methods, reason = "the mistake itself")]
                std::thread::sleep(Duration::from_secs(3600));
            }
            _ => {}
        }
        let (index, term) = self.raft.start(command)?;
        match self.mistake {
            Mistake::ReusesIndexes => Some((index.min(2), term)),
            Mistake::ReturnsTheNextIndex => Some((index + 1, term)),
            _ => Some((index, term)),
        }
    }

    fn state(&self) -> (u64, bool) {
        match self.mistake {
            Mistake::AlwaysLeads => (1, true),
            Mistake::TermGoesBack => {
                let back = self.went_back.fetch_xor(true, Ordering::Relaxed);
                let (term, leads) = self.raft.state();
                (term.saturating_sub(back.into()), leads)
            }
            _ => self.raft.state(),
        }
    }

    fn snapshot(&self, index: u64, snapshot: Bytes) {
        match self.mistake {
            Mistake::NeverTrims => return,
            Mistake::SendsWithLock => drop(self.lock.lock()),
            _ => {}
        }
        self.raft.snapshot(index, snapshot);
    }

    fn kill(&self) {
        self.raft.kill();
    }

    fn describe(&self) -> Option<String> {
        self.raft.describe()
    }

    fn service(&self) -> Service {
        let panics = self.mistake == Mistake::Panics;
        self.raft.service().before_each(move |_| assert!(!panics, "a planted panic in a handler"))
    }

    fn watch(&self) -> Watch {
        self.raft.watch()
    }
}
