//! A plain Paxos: peers that agree on a sequence of values, as in *Paxos Made Simple*.
//! There is no leader: each instance runs both phases, and each phase asks all peers at once.
//! Every message says which instances its sender still needs, so the peers can forget the rest.

// This makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod paxos;

pub use crate::paxos::{Fate, Paxos, View};
