//! The part of the tester that every lab needs. Tests use it through the package `tester`, which
//! adds what the labs with clients share. So these labs do not compile this part again.
//!
//! | folder | contents |
//! |---|---|
//! | `run` | what all parts of a run share: its options and its [`Context`] |
//! | `cluster` | the servers of a test and their network; also as [`processes`] |
//! | [`faults`] | randomized and systematic fault injection for the torture tests |
//! | [`rules`] | the numbered rules of the labs, and their checks at each step |
//! | `report` | what a run prints, and the files that it writes |
//! | `driver` | runs a test, and repeats it for its report; uses all of the above |
//! | [`scenario`] | runs in which a script advances each clock and delivers each message |

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_macros, reason = "the allocator needs a real thread-local")]

mod cluster;
mod deprecated;
mod driver;
pub mod faults;
mod platform;
mod report;
pub mod rules;
mod run;
pub mod scenario;

pub use cluster::clerk::ClerkEnds;
pub use cluster::factory::Factory;
pub use cluster::links::Links;
pub use cluster::node::{Node, Setup, Watch, watch};
#[doc(hidden)]
pub use cluster::optional;
pub use cluster::status::Status;
pub use cluster::test_network::TestNetwork;
pub use cluster::wiring::Net;
pub use cluster::{Cluster, ONE_SERVER_RULE, processes};
pub use deprecated::*;
#[doc(hidden)]
pub use driver::programs;
pub use driver::{test, test_alone, test_in_real_time, test_in_virtual_time, test_mostly_waiting};
pub use faults::{CrashPoint, LateRequests, Machine, SaveAlarm};
pub use record::{FailureKind, Finding};
pub use report::logging::lab_logs;
pub use run::allocator::CountingAllocator;
pub use run::amounts::Amount;
pub use run::child_test::{ChildOutput, ChildTest};
pub use run::context::{Context, Helper};
#[doc(hidden)]
pub use run::difference::unequal;
pub use run::findings::raise;
#[doc(hidden)]
pub use run::lab_test::run_body;
pub use run::libtest::is_uncaptured;
pub use run::notes::{note_action, note_change, note_result, note_wait};
#[doc(hidden)]
pub use run::notes::{note_call, note_detail, trace_call};
pub use run::options::RunOptions;
pub use run::output::Columns;
pub use run::parts::assert_parts;
pub use run::post_run::CheckResult;
pub use run::random::{rand_value, randstring};
pub use run::stopwatch::{Stopwatch, Taken};
pub use run::waiting::{ms, wait_for, wait_for_ok};

/// What only the suites of `tester` need.
#[doc(hidden)]
pub mod for_suites {
    pub use crate::cluster::wiring::Wiring;
    pub use crate::faults::fault_log::{FAULTS, Incident, IncidentKind};
    pub use crate::run::context::nanos;
    pub use crate::run::notes::{
        note_access, note_interrupted_write, note_operation, note_rejection, note_without_key,
    };
    pub use crate::run::shared::Shared;
}
