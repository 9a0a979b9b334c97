//! Runs a test's clients, records their calls, and checks that the history is linearizable.
//!
//! This module works for any service with clerks (client stubs). [`kv`](crate::kv) and
//! [`versioned`](crate::versioned) add their services' calls: a type that implements [`Calls`], and
//! methods of `Client<C, ThatType>`. A lab's tests can do the same for their own service.

mod client;
mod dead_server;
mod deposed_leader;
mod fault_annotations;
mod harness;
mod history;
mod history_page;
mod large_data;
mod linearizability;
mod log_size;
pub(crate) mod outages;
mod partitioner;
pub mod play;
mod random_clients;
mod random_faults;
pub(crate) mod snapshot_restore;
mod stale_reads;
mod steady_load;
mod symmetric_leaders;
mod systematic_faults;
mod throughput;
mod timeline_ops;
pub(crate) mod value_format;
pub mod workload;

pub use client::Client;
pub use dead_server::check_dead_server;
pub(crate) use deposed_leader::WRONG_REPLY_HINT;
pub use deposed_leader::WaitingCalls;
pub use harness::Harness;
pub use history::{Calls, RecordedCall};
pub use history_page::{CheckedPage, Frame};
pub use large_data::{Bulk, Store};
pub use log_size::ShortLogs;
pub use outages::{check_client_outages, check_outages};
pub(crate) use partitioner::ELECTION_TIMEOUT;
pub use partitioner::Partitioner;
pub use random_clients::{Mix, RandomCalls};
pub use random_faults::random_walk;
pub use snapshot_restore::{Restore, Unanswered, parties};
pub use stale_reads::check_reads_at_old_leaders;
pub use steady_load::{SteadyLoad, check_change_under_load};
