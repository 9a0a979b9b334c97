//! Formats the output of a run, and writes its result files.

pub(crate) mod bundle;
mod candidates;
pub(crate) mod diagnosis;
mod difference;
pub(crate) mod failed_seeds;
pub(crate) mod failure_groups;
pub(crate) mod failure_report;
pub(crate) mod first_mistakes;
mod footer;
pub(crate) mod function_names;
pub(crate) mod hints;
pub(crate) mod json_lines;
mod layout;
mod logger_conflict;
pub(crate) mod logging;
pub(crate) mod memory;
mod order;
pub(crate) mod outcome;
pub(crate) mod parts;
pub(crate) mod past_runs;
pub(crate) mod script_file;
pub(crate) mod search;
pub(crate) mod warnings;
