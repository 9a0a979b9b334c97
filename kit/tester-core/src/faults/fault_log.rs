//! Logs the faults that the tester injects, for reports and the history visualization. Unlike the
//! trace, this log also exists in real time.

use labrpc::Name;
use labrt::time::{self, Duration};

use super::Fault;

const MAX_REPORTED_FAULTS: usize = 4;

/// One entry of the fault log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// The time on the run's clock.
    pub at: Duration,
    /// What the tester did.
    pub kind: IncidentKind,
}

/// The actions of the tester on servers, and the steps of the test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentKind {
    /// Starts a server.
    Start(Name),
    /// Crashes a server.
    Crash(Name),
    /// Connects a server to the other connected servers.
    Connect(Name),
    /// Disconnects a server from all others.
    Disconnect(Name),
    /// Partitions the servers into these groups.
    Partition(Vec<Vec<usize>>),
    /// Makes a fault active.
    Inject(Fault),
    /// Chooses a fault in a randomized fault test.
    Walk(Fault),
    /// Begins a systematically injected fault, which `text` describes.
    #[expect(missing_docs, reason = "the variant explains its fields")]
    Sweep { name: String, text: String },
    /// Ends such a fault, because the workload has reached a state.
    #[expect(missing_docs, reason = "the variant explains its fields")]
    Reached { name: String, state: String },
    /// Ends all random faults, or an instantaneous systematic one.
    Heal,
    /// Begins a step of the test, which has a lane and a text.
    Begin(String, String),
    /// Ends the step on this lane.
    End(String),
}

impl Incident {
    /// Creates an incident at the current time.
    pub fn now(kind: IncidentKind) -> Self {
        Incident { at: time::peek(), kind }
    }

    pub(crate) fn partition(groups: &[&[usize]]) -> Self {
        Self::now(IncidentKind::Partition(groups.iter().map(|group| group.to_vec()).collect()))
    }
}

/// The lane that shows random faults.
pub const FAULTS: &str = "faults";

/// Counts the faults in a log. The disconnection that accompanies a crash does not count.
pub fn count_faults(log: &[Incident]) -> u64 {
    let before = [None].into_iter().chain(log.iter().map(|incident| Some(&incident.kind)));
    let is_fault = |(incident, before): &(&Incident, Option<&IncidentKind>)| match &incident.kind {
        IncidentKind::Crash(_) | IncidentKind::Walk(_) | IncidentKind::Sweep { .. } => true,
        IncidentKind::Disconnect(_) => !matches!(before, Some(IncidentKind::Crash(_))),
        IncidentKind::Partition(groups) => groups.len() > 1,
        IncidentKind::Begin(lane, _) => lane == FAULTS,
        _ => false,
    };
    log.iter().zip(before).filter(is_fault).count() as u64
}

pub(super) fn format_recent_faults(log: &[Incident]) -> Vec<String> {
    let mut lines = Vec::new();
    for Incident { at, kind } in log {
        if let IncidentKind::Inject(fault) = kind {
            lines.push(format!("fault at {at:.3?}: {fault}"));
        }
    }
    lines.split_off(lines.len().saturating_sub(MAX_REPORTED_FAULTS))
}

/// Describes the systematically injected faults, and when they ended.
pub fn injection_lines(log: &[Incident]) -> Vec<String> {
    let mut lines = Vec::new();
    for Incident { at, kind } in log {
        lines.push(match kind {
            IncidentKind::Sweep { name, text } => {
                format!("the test injects {name} at {:.3} s: {text}", at.as_secs_f64())
            }
            IncidentKind::Reached { name, state } => {
                format!("the test ends {name} at {:.3} s, when {state}", at.as_secs_f64())
            }
            _ => continue,
        });
    }
    lines
}
