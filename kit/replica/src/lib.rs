//! Tests a consensus library that has no threads and no I/O.
//!
//! Implement [`Replica`] for the library's node, and call [`test()`]. Clients then use a register on
//! the nodes while servers crash and the network fails. The guide `docs/your-own-system.md`
//! has the steps, and says what is not covered.
//!
//! ```
//! use replica::{Command, Io, Links, Replica};
//!
//! /// The smallest consensus: one node, which agrees with itself.
//! struct Alone(Io<Self>);
//!
//! impl Replica for Alone {
//!     type Message = ();
//!     type Record = Command;
//!
//!     fn start(io: Io<Self>, saved: Vec<Command>) -> Self {
//!         io.restore(saved);
//!         Alone(io)
//!     }
//!
//!     fn tick(&mut self) {}
//!
//!     fn receive(&mut self, _from: usize, (): ()) {}
//!
//!     fn propose(&mut self, command: Command) {
//!         self.0.save(command);
//!         self.0.decide(command);
//!     }
//!
//!     fn is_leader(&self) -> bool {
//!         true
//!     }
//! }
//!
//! replica::test::<Alone>(1, Links::Datagrams);
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `io` | the effects that an adapter asks for |
//! | `fault_rounds` | the rounds of faults, and the checks of progress |
//! | `targeted_crashes` | crashes that are timed to hit an election, a save or a decision |
//! | `server` | calls a node, and carries out its effects |
//! | `clerk` | the client of the register |
//! | `decision_log` | the decided commands, and the checks of safety |
//! | `disks` | the saved records |
//! | `links` | messages, sessions and the limit on message storms |
//! | `message_format` | the name and the fields of a message, for reports |

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_types, reason = "an adapter may hold real locks when it calls `Io`")]

mod clerk;
mod decision_log;
mod disks;
mod fault_rounds;
mod io;
mod links;
mod message_format;
mod server;
mod targeted_crashes;

use std::fmt::Debug;

pub use fault_rounds::test;
pub use io::Io;
pub use links::Links;

/// What the nodes agree on. Each proposal has a new number, which is never 0.
pub type Command = u64;

/// The adapter for one node of a library.
///
/// The calls of a node never overlap. [`flush`](Self::flush) follows its start, and each tick,
/// message, new session and request of a client.
pub trait Replica: Send + Sized + 'static {
    /// What nodes send to each other. It needs no encoding; reports show its `Debug` text.
    type Message: Clone + Debug + Send;
    /// What a node saves in one atomic write. It needs no encoding.
    type Record: Clone + Send;

    /// Names for the messages in reports: a message has the first of these words in its `Debug`
    /// text. Without one, it has the name of its struct or variant.
    const KINDS: &[&str] = &[];

    /// Whether the other nodes decide new commands while any minority is down. A design with a
    /// fixed primary, or one that waits for all nodes, does not promise this.
    const SURVIVES_MINORITY: bool = true;

    /// Whether a proposal is decided at most once, unless the network delivers a message twice.
    /// A library that repeats proposals by itself may not promise this.
    const DECIDES_ONCE: bool = true;

    /// Starts a node, for the first time or after a crash. It gets all records that it has saved,
    /// the oldest first.
    fn start(io: Io<Self>, saved: Vec<Self::Record>) -> Self;

    /// Advances the node's clock by 20 ms. An election timeout should be 10 to 50 ticks.
    fn tick(&mut self);

    /// Delivers a message.
    fn receive(&mut self, from: usize, message: Self::Message);

    /// Proposes a command to a node that [leads](Self::is_leader). The library must decide it
    /// within a second, or may drop it.
    fn propose(&mut self, command: Command);

    /// Returns whether the node believes that it leads. Without leaders, return `true`.
    fn is_leader(&self) -> bool;

    /// Passes on to the [`Io`] what the library wants to save, send and apply.
    fn flush(&mut self) {}

    /// Asks a node that leads for a read that bypasses the log. It answers with
    /// [`Io::allow_read`], or never. If this returns `false`, the read is proposed as a command.
    /// No two reads of a run have the same number.
    fn read(&mut self, _read: u64) -> bool {
        false
    }

    /// With [`Links::Sessions`], reports that a new session with this peer has begun. The last
    /// messages of the old one may be lost, in both directions.
    fn reconnected(&mut self, _peer: usize) {}

    /// Describes the node as `key=value` pairs, such as its role, term and vote. Reports show
    /// which step has changed each value.
    fn describe(&self) -> String {
        String::new()
    }
}
