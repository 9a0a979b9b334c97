//! The result format of `lab grep`, which searches the steps of a simulated run.

use serde::{Deserialize, Serialize};

/// The variable with which `lab grep` names a file for the [`Matches`], as JSON.
pub const PATH_VAR: &str = "TESTER_MATCHES";

/// The lines of a result, in the order in which they are printed.
#[derive(Debug, Default, Deserialize, Serialize)]
#[non_exhaustive]
pub struct Matches {
    /// The number of matches, and the groups of servers.
    pub heading: Vec<String>,
    /// The matching steps before the omitted ones, or else all of them.
    pub first: Vec<String>,
    /// The number of omitted matches.
    pub omitted: usize,
    /// The matching steps after the omitted ones.
    pub last: Vec<String>,
    /// What the search may have missed.
    pub notes: Vec<String>,
}

impl Matches {
    /// Returns the lines that a test prints.
    pub fn into_lines(self) -> Vec<String> {
        let Matches { heading: mut lines, first, omitted, last, notes } = self;
        lines.extend(first);
        if omitted > 0 {
            let advice = "add a word, LAB_TIME=FROM..TO, or LAB_GREP_ALL=1";
            lines.push(format!("... {omitted} more: {advice}"));
        }
        lines.extend(last);
        lines.extend(notes);
        lines
    }
}
