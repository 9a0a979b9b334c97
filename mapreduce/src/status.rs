//! Tracks the progress of a job, and serves it as a status page.
//!
//! ```text
//! Coordinator ── events ──> Ledger ── Status ──> page, /status.json
//! ```
//!
//! The job keeps only the state that it needs to assign tasks. A [`Ledger`]
//! observes the events of the job and keeps the rest: which worker runs which task,
//! for how long, what failed, and how fast the job is. The ledger decides nothing,
//! and the job also runs without a ledger.

mod audience;
mod ledger;
mod page;
mod snapshot;

pub use ledger::Ledger;
pub(crate) use page::StatusPage;
pub use snapshot::{Failure, Phase, Rates, Status, TaskSummary, WorkerState, WorkerStatus};
