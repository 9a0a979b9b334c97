//! The part of the tester that runs at each step of a simulation, and is therefore optimised.
//!
//! This crate is internal to the kit, and may change in any release: tests use it through `tester`.
//!
//! | folder | contents |
//! |---|---|
//! | [`run`] | what all parts of a run share: its options and its [`Context`] |
//! | [`rules`] | invariants, checked after each step |
//! | [`faults`] | randomized and systematic fault injection for the torture tests |
//! | [`replay`] | what a replay records at each event |
//! | [`cluster`] | the servers of a test and their network; also as [`processes`] |

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_macros, reason = "the allocator needs a real thread-local")]

pub mod cluster;
pub mod faults;
pub mod platform;
pub mod replay;
pub mod rules;
pub mod run;

pub use cluster::clerk::ClerkEnds;
pub use cluster::client_links::Links;
pub use cluster::events::note_kill;
pub use cluster::factory::Factory;
pub use cluster::node::{Node, Setup, Watch, watch};
pub use cluster::status::Status;
pub use cluster::test_network::TestNetwork;
pub use cluster::wiring::{Net, Wiring};
pub use cluster::{Cluster, ONE_SERVER_RULE, optional, processes};
// `tester` re-exports `faults` and `rules` whole, so these parts of them are public only here.
pub use faults::cases::Cases;
pub use faults::coverage::{CoverageMap, merge_coverage};
pub use faults::fault_log::{FAULTS, Incident, IncidentKind, count_faults, injection_lines};
pub use faults::sweep::injection::Injection;
pub use faults::sweep::trial::Trial;
pub use record::{FailureKind, Finding};
pub use rules::violations::{VIEW_CAVEAT, Verdict};
pub use run::allocator::CountingAllocator;
pub use run::annotations::{note_action, note_change, note_result};
pub use run::context::{Context, Helper};
pub use run::difference::unequal;
pub use run::findings::raise;
pub use run::options::RunOptions;
pub use run::output::Columns;
pub use run::post_run::CheckResult;
pub use run::random::{rand_value, randstring};
pub use run::size_limits::Amount;
pub use run::stopwatch::{Stopwatch, Taken};
pub use run::waiting::{ms, wait_for, wait_for_ok};
