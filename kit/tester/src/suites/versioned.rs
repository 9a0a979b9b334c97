//! Shared tests and checks of the key/value labs of 2025 and 2026.
//!
//! In these labs every key has a version: the number of puts since the key was created. A put names
//! the version that it expects, and fails on a mismatch. So a duplicate put does no harm, and the
//! servers need not remember their clients. The cost is an ambiguous result: if a retried put finds
//! a different version, the client cannot know whether its own put changed it. The clerk then
//! returns [`KvError::Maybe`].
//!
//! A lab provides a [`Cluster`](crate::Cluster) of its servers and a function that
//! makes its clerks. A [`Harness`] combines the two, as in [`kv`](crate::kv).
//!
//! Ported from the packages `kvtest1` and `models1` of MIT 6.5840, 2025 and 2026.
//! There are two differences:
//!
//! 1. The checker also compares the versions and the errors. In Go it accepts any
//!    version in the reply to a get.
//! 2. After a put that succeeded, the next version must have exactly the value of
//!    that put. In Go one of its two fields is enough.

mod clerk;
mod history;
mod retries;
mod unusual_arguments;
mod writers;

use labrpc::ClientEnd;

pub use self::clerk::{Clerk, KvError};
pub use self::history::{Client, Harness, VersionedCalls};
pub use self::retries::{check_certain_results, check_restored_puts};
pub use self::unusual_arguments::check_unusual_arguments;
pub use self::writers::{Puts, Writers};
use crate::faults::Machine;
use crate::{Context, Node, Setup, clients};

/// Runs a [randomized fault test](clients::random_walk) with get and versioned put.
#[track_caller]
pub fn random_walk<N: Node, C: Clerk>(
    context: &Context,
    rounds: usize,
    make_server: impl Fn(Setup, std::sync::Arc<Machine>) -> N + Send + Sync + 'static,
    make_clerk: impl Fn(Vec<ClientEnd>) -> C + Send + Sync + 'static,
) {
    clients::random_walk::<N, C, VersionedCalls>(context, rounds, make_server, make_clerk);
}
