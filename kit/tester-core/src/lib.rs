//! The test driver that all labs share. Tests use it through the `tester` package, which adds
//! support for labs with clients. The split saves those labs from recompiling this crate.
//!
//! | folder | contents |
//! |---|---|
//! | `run` | what all parts of a run share: its options and its [`Context`] |
//! | `cluster` | the servers of a test and their network; also as [`processes`] |
//! | [`faults`] | randomized and systematic fault injection for the torture tests |
//! | [`rules`] | invariants, checked after each step |
//! | `report` | what a run prints, and the files that it writes |
//! | `driver` | runs a test, and repeats it for its report; uses all of the above |
//! | [`scenario`] | runs in which a script advances each clock and delivers each message |

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_macros, reason = "the allocator needs a real thread-local")]

mod cluster;
mod driver;
pub mod faults;
mod platform;
mod report;
pub mod rules;
mod run;
pub mod scenario;

pub use cluster::clerk::ClerkEnds;
pub use cluster::client_links::Links;
pub use cluster::factory::Factory;
pub use cluster::node::{Node, Setup, Watch, watch};
#[doc(hidden)]
pub use cluster::optional;
pub use cluster::status::Status;
pub use cluster::test_network::TestNetwork;
pub use cluster::wiring::Net;
pub use cluster::{Cluster, ONE_SERVER_RULE, processes};
pub use driver::entry::{
    test, test_alone, test_in_real_time, test_in_virtual_time, test_mostly_waiting,
};
#[doc(hidden)]
pub use driver::programs;
pub use faults::{CrashPoint, LateRequests, Machine, SaveAlarm};
pub use record::{FailureKind, Finding};
pub use report::logging::lab_logs;
pub use run::allocator::CountingAllocator;
pub use run::annotations::{note_action, note_change, note_result};
#[doc(hidden)]
pub use run::annotations::{note_call, note_caller, note_detail, trace_call};
pub use run::child_test::{ChildOutput, ChildTest};
pub use run::context::{Context, Helper};
#[doc(hidden)]
pub use run::difference::unequal;
pub use run::findings::raise;
#[doc(hidden)]
pub use run::lab_test::run_body;
pub use run::libtest::is_uncaptured;
pub use run::options::RunOptions;
pub use run::output::Columns;
pub use run::part_filters::assert_parts;
pub use run::post_run::CheckResult;
pub use run::random::{rand_value, randstring};
pub use run::size_limits::Amount;
pub use run::stopwatch::{Stopwatch, Taken};
pub use run::waiting::{ms, wait_for, wait_for_ok};

/// Internals for the test suites in `tester`.
#[doc(hidden)]
pub mod for_suites {
    #[doc(hidden)]
    pub use crate::cluster::events::note_kill;
    pub use crate::cluster::wiring::Wiring;
    pub use crate::faults::fault_log::{FAULTS, Incident, IncidentKind};
    pub use crate::report::hints::ANY_DATA_RULE;
    pub use crate::run::annotations::{
        note_access, note_client, note_interrupted_write, note_operation, note_rejection,
        note_without_key,
    };
    pub use crate::run::context::nanos;
    pub use crate::run::custom_report::brief_message;
    pub use crate::run::locks::Shared;
}
