//! What a replay does at each event, to collect the steps of a report.

mod leader_changes;
pub mod server_states;
pub mod steps;
