//! The fault log: what the tester did to the servers, and when. The HTML page
//! that shows a history also shows this log.

use labrpc::Name;
use labrt::time::{self, Duration};

/// One entry of the fault log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Incident {
    /// The time on the run's clock.
    pub(crate) at: Duration,
    /// What the tester did.
    pub(crate) kind: IncidentKind,
}

/// The actions of the tester on servers, and the steps of the test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum IncidentKind {
    /// Starts a server.
    Start(Name),
    /// Crashes a server.
    Crash(Name),
    /// Connects a server to the other connected servers.
    Connect(Name),
    /// Disconnects a server from all others.
    Disconnect(Name),
    /// Partitions the servers into these groups.
    Partition(String),
    /// Begins a step of the test, which has a lane and a text.
    Begin(String, String),
    /// Ends the step on this lane.
    End(String),
}

impl Incident {
    /// Creates an incident at the current time.
    pub(crate) fn now(kind: IncidentKind) -> Self {
        Incident { at: time::peek(), kind }
    }

    /// Creates an incident for a partition into these groups, at the current
    /// time.
    pub(crate) fn partition(groups: &[&[usize]]) -> Self {
        let groups: Vec<String> = groups.iter().map(|group| format!("{group:?}")).collect();
        Self::now(IncidentKind::Partition(groups.join(" | ")))
    }
}

/// The lane of a walk's faults.
pub(crate) const FAULTS: &str = "faults";

/// Counts the faults in a log. The cut that belongs to a crash does not count.
pub(crate) fn count_faults(log: &[Incident]) -> u64 {
    let before = [None].into_iter().chain(log.iter().map(|incident| Some(&incident.kind)));
    let is_fault = |(incident, before): &(&Incident, Option<&IncidentKind>)| match &incident.kind {
        IncidentKind::Crash(_) => true,
        IncidentKind::Disconnect(_) => !matches!(before, Some(IncidentKind::Crash(_))),
        IncidentKind::Partition(groups) => groups.contains('|'),
        IncidentKind::Begin(lane, _) => lane == FAULTS,
        _ => false,
    };
    log.iter().zip(before).filter(is_fault).count() as u64
}

/// Converts a time to the nanoseconds that the checker of histories uses.
pub(crate) fn nanos(moment: Duration) -> i64 {
    i64::try_from(moment.as_nanos()).expect("a run is shorter than 292 years")
}
