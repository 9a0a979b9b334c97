//! The two clocks.

use serde::{Deserialize, Serialize};

/// The clock of the tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Clock {
    /// The seeded simulator.
    Virtual,
    /// Real threads and real time.
    Real,
}

impl Clock {
    /// Returns the value for `LAB_CLOCK`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Clock::Virtual => "virtual",
            Clock::Real => "real",
        }
    }
}
