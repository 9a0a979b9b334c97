//! Queues the effects that the consensus library under test requests: saves, messages, decisions.

use std::fmt;
use std::panic::Location;
use std::sync::Arc;

use real_parking_lot::Mutex;

use crate::{Command, Replica};

/// A step with more effects is in an endless loop, which would fill the memory.
const MAX_EFFECTS: usize = 100_000;

/// A node's disk, network and state machine. Clones belong to the same node.
///
/// The effects happen after [`Replica::flush`] has returned, in the order of the calls. The server
/// can crash between any two of them.
pub struct Io<R: Replica> {
    /// The number of this node, from 0.
    pub me: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// A real lock, so that no other thread runs while the library holds a real lock of its own.
    effects: Arc<Mutex<Effects<R>>>,
}

type Effects<R> = Vec<(Effect<R>, CallSite)>;

pub(crate) enum Effect<R: Replica> {
    Save(R::Record),
    Send(usize, R::Message),
    Decide(Command),
    Restore(Vec<Command>),
    AllowRead(u64),
}

/// The source location at which the adapter requested an effect.
#[derive(Clone, Copy)]
pub(crate) struct CallSite(pub(crate) &'static Location<'static>);

impl<R: Replica> Io<R> {
    pub(crate) fn new(me: usize, nodes: usize) -> Self {
        Io { me, nodes, effects: Arc::default() }
    }

    /// Appends a record to the disk.
    #[track_caller]
    pub fn save(&self, record: R::Record) {
        self.push(Effect::Save(record));
    }

    /// Sends a message. One to this node itself arrives at once.
    ///
    /// # Panics
    ///
    /// If there is no such node.
    #[track_caller]
    pub fn send(&self, to: usize, message: R::Message) {
        let last = self.nodes - 1;
        assert!(to <= last, "a message goes to node {to}, but the nodes are 0 to {last}");
        self.push(Effect::Send(to, message));
    }

    /// Applies the next command. Leave out the library's own entries, such as the empty one of a
    /// new leader. After a start, begin again with the first command, or with a snapshot.
    #[track_caller]
    pub fn decide(&self, command: Command) {
        self.push(Effect::Decide(command));
    }

    /// Applies a snapshot, which is the list of all commands so far.
    #[track_caller]
    pub fn restore(&self, commands: Vec<Command>) {
        self.push(Effect::Restore(commands));
    }

    /// Answers a [read](Replica::read) from the commands that this node has applied.
    #[track_caller]
    pub fn allow_read(&self, read: u64) {
        self.push(Effect::AllowRead(read));
    }

    /// Returns a seeded random number in `0..below`, for a timeout or the library's own seed.
    ///
    /// # Panics
    ///
    /// If `below` is 0.
    #[track_caller]
    pub fn random(&self, below: u64) -> u64 {
        assert!(below > 0, "no number is below 0");
        labrt::rng().below(below)
    }

    #[track_caller]
    fn push(&self, effect: Effect<R>) {
        let mut effects = self.effects.lock();
        assert!(effects.len() < MAX_EFFECTS, "one step has {MAX_EFFECTS} effects, and goes on");
        effects.push((effect, CallSite(Location::caller())));
    }

    pub(crate) fn take(&self) -> Effects<R> {
        std::mem::take(&mut self.effects.lock())
    }
}

impl<R: Replica> Clone for Io<R> {
    fn clone(&self) -> Self {
        Io { effects: Arc::clone(&self.effects), ..*self }
    }
}

impl<R: Replica> fmt::Debug for Io<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Io").field("me", &self.me).finish_non_exhaustive()
    }
}

impl CallSite {
    /// Fails the test, and blames this line.
    pub(crate) fn fail(self, finding: tester::Finding, message: String) -> ! {
        tester::raise(finding.check(self.0.file(), self.0.line()), message)
    }
}

impl fmt::Display for CallSite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", printing::with_slashes(self.0.file()), self.0.line())
    }
}
