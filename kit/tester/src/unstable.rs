//! What the labs' own harnesses need beyond the interface. It may change in any release.

pub use record::progress::Wait;
pub use tester_core::run::annotations::{
    note_access, note_call, note_caller, note_client, note_detail, note_interrupted_write,
    note_operation, note_rejection, note_without_key, trace_call,
};
pub use tester_core::run::context::report_input::Report;
pub use tester_core::run::context::{OnLeak, RunState, nanos};
pub use tester_core::run::custom_report::{CustomReport, brief_message};
pub use tester_core::run::locks::Shared;
pub use tester_core::run::time_limit::TestProgress;
pub use tester_core::{
    Cases, FAULTS, Incident, IncidentKind, Links, ONE_SERVER_RULE, RunOptions, Wiring, note_kill,
    optional, processes, program,
};
pub use tester_driver::{ANY_DATA_RULE, lab_logs, parts, programs};

pub use crate::outage::wait_out_outage;
#[cfg(feature = "services")]
pub use crate::suites::rebalancing;
