//! The clients of a test, and the history of their calls.
//!
//! This module fits every kind of service with clerks. The modules
//! [`kv`](crate::kv) and [`versioned`](crate::versioned) add the calls of their
//! services: a type that implements [`Calls`], and methods of
//! `Client<C, ThatType>`. The tests of a lab can do the same for a service of
//! their own.

mod bulk;
pub mod cast;
mod client;
mod faults;
mod harness;
mod history;
mod load;
mod logs;
mod mix;
pub(crate) mod outages;
mod page;
mod partitioner;
pub(crate) mod restores;
mod shown;
mod stale;
mod sweeps;
mod throughput;
mod twins;
pub(crate) mod values;
mod verdict;
mod waiting;
mod walk;

pub use bulk::{Bulk, Store};
pub use client::Client;
pub use harness::Harness;
pub use history::{Calls, RecordedCall};
pub use load::{SteadyLoad, check_change_under_load};
pub use logs::ShortLogs;
pub use mix::{Mix, RandomCalls};
#[doc(hidden)]
pub use outages::{check_client_outages, check_outages};
pub use page::{CheckedPage, Frame};
pub(crate) use partitioner::ELECTION_TIMEOUT;
pub use partitioner::Partitioner;
#[doc(hidden)]
pub use restores::{Restore, Unanswered, parties};
pub use stale::check_reads_at_old_leaders;
#[doc(hidden)]
pub use waiting::WaitingCalls;
pub use walk::random_walk;
