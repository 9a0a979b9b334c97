//! Identifies one systematically injected fault, and converts it to and from `LAB_EDITS`.

use std::fmt;

use crate::faults::Kind;

/// A fault at an injection point of a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Injection {
    /// The index of the injection point, in the order in which the run reaches the points. A fault
    /// changes the rest of its run. So with faults at 10 and 50, the second index counts the points
    /// of the run that has the first fault.
    pub(super) point: u64,
    pub(in crate::faults) kind: Kind,
    /// The number of workload steps until the fault ends; 0 for a brief fault.
    pub(in crate::faults) duration_steps: usize,
}

impl Injection {
    /// Reads the fields of the edit `fault:POINT:KIND:STEPS`.
    pub(crate) fn parse(point: &str, kind: &str, steps: &str) -> Option<Self> {
        let kind = *Kind::ALL.iter().find(|known| kebab_name(**known) == kind)?;
        Some(Injection { point: point.parse().ok()?, kind, duration_steps: steps.parse().ok()? })
    }
}

/// Formats the fault for `LAB_EDITS`.
impl fmt::Display for Injection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fault:{}:{}:{}", self.point, kebab_name(self.kind), self.duration_steps)
    }
}

fn kebab_name(kind: Kind) -> String {
    kind.name().replace(' ', "-")
}
