//! Converts a run's fault log into annotation lanes for the HTML visualization of its history.

use std::collections::BTreeMap;

use porcupine::Annotation;

use crate::unstable::{FAULTS, Incident, IncidentKind, nanos};

const PARTITION_LANE: &str = "network";

/// A span of time on a lane.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Span {
    Down,
    CutOff,
    Partitioned(String),
    Step(String),
}

impl Span {
    fn annotation(&self, lane: &str, start: i64, end: i64) -> Annotation {
        let (text, details, background) = match self {
            Span::Down => ("down", "crashed, not started again yet", "#f4c7c3"),
            Span::CutOff => ("cut off", "reaches no other server", "#fce8b2"),
            Span::Partitioned(groups) => {
                (groups.as_str(), "no messages between the groups", "#d2e3fc")
            }
            Span::Step(text) => (text.as_str(), "a step of the test", "#d9ead3"),
        };
        Annotation::new(lane, start, end, text).details(details).colors("black", background)
    }
}

#[derive(Default)]
struct Lanes {
    /// The open span of each lane, with the time when it started.
    open_spans: BTreeMap<String, (i64, Span)>,
    closed_spans: Vec<Annotation>,
}

impl Lanes {
    fn open(&mut self, lane: &str, at: i64, span: Span) {
        self.close(lane, at);
        self.open_spans.insert(lane.to_owned(), (at, span));
    }

    fn close(&mut self, lane: &str, at: i64) {
        if let Some((start, span)) = self.open_spans.remove(lane) {
            self.closed_spans.push(span.annotation(lane, start, at));
        }
    }

    fn add(&mut self, incident: &Incident) {
        let at = nanos(incident.at);
        let lane = |server| format!("server {server}");
        match &incident.kind {
            IncidentKind::Start(server) => self.close(&lane(server), at),
            IncidentKind::Crash(server) => self.open(&lane(server), at, Span::Down),
            IncidentKind::Connect(server) => {
                self.close(&lane(server), at);
                self.close(PARTITION_LANE, at);
            }
            // A crash also disconnects the server. In this case show only the crash.
            IncidentKind::Disconnect(server) if self.open_spans.contains_key(&lane(server)) => {}
            IncidentKind::Disconnect(server) => self.open(&lane(server), at, Span::CutOff),
            IncidentKind::Partition(groups) => {
                let groups: Vec<_> = groups.iter().map(|group| format!("{group:?}")).collect();
                self.open(PARTITION_LANE, at, Span::Partitioned(groups.join(" | ")));
            }
            IncidentKind::Inject(_) => {}
            IncidentKind::Walk(fault) => self.open(FAULTS, at, Span::Step(fault.to_string())),
            IncidentKind::Sweep { text, .. } => self.open(FAULTS, at, Span::Step(text.clone())),
            IncidentKind::Reached { .. } | IncidentKind::Heal => self.close(FAULTS, at),
            IncidentKind::Begin(lane, text) => self.open(lane, at, Span::Step(text.clone())),
            IncidentKind::End(lane) => self.close(lane, at),
        }
    }
}

/// Returns the spans of all lanes: one lane per server that was ever down or disconnected, one for
/// partitions, and one per kind of step. Spans that are still open end at `end`.
pub(super) fn annotations(incidents: &[Incident], end: i64) -> Vec<Annotation> {
    let mut lanes = Lanes::default();
    incidents.iter().for_each(|incident| lanes.add(incident));
    for lane in lanes.open_spans.keys().cloned().collect::<Vec<_>>() {
        lanes.close(&lane, end);
    }
    lanes.closed_spans
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrpc::Name;
    use labrt::time::Duration;

    #[test]
    fn faults_become_spans() {
        let server = || Name::from(1);
        let kinds = [
            IncidentKind::Start(server()),
            IncidentKind::Connect(server()),
            IncidentKind::Crash(server()),
            IncidentKind::Disconnect(server()),
            IncidentKind::Start(server()),
            IncidentKind::Partition(vec![vec![0], vec![1]]),
            IncidentKind::Connect(server()),
            IncidentKind::Disconnect(server()),
        ];
        let incidents: Vec<Incident> = (0..)
            .zip(kinds)
            .map(|(at, kind)| Incident { at: Duration::from_nanos(at), kind })
            .collect();
        let spans: Vec<_> = annotations(&incidents, 9)
            .into_iter()
            .map(|span| (span.description, span.start, span.end))
            .collect();
        let expected = [("down", 2, 4), ("[0] | [1]", 5, 6), ("cut off", 7, 9)];
        assert_eq!(spans, expected.map(|(text, start, end)| (text.to_owned(), start, end)));
    }
}
