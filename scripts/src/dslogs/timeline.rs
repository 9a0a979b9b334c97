//! Collects the history of one log entry across all servers, and groups it into chart rows.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::event::{Event, Mention};
use super::line;
use super::step::{Step, StepKind};
use super::topic::Topic;

/// The events of an entry, in chronological order.
#[derive(Debug)]
pub(crate) struct Timeline {
    /// The index of the entry.
    pub(crate) index: u64,
    /// The servers seen so far.
    pub(crate) servers: Range<usize>,
    events: Vec<(u64, Event)>,
    /// For each server and kind of step: the last entry that the server's latest step of
    /// this kind covers. With this entry, `newly_covers_entry` recognizes repetitions.
    last_covered: BTreeMap<(usize, StepKind), u64>,
    /// The first and the last entry that steps cover.
    index_range: Option<(u64, u64)>,
}

/// One row of the chart.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// The time of the row's first event, in microseconds.
    pub(crate) from: u64,
    /// The time of the row's last event.
    pub(crate) until: u64,
    pub(crate) count: u64,
    pub(crate) content: RowKind,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RowKind {
    Step(Step),
    /// Consecutive sends of the leader `server` to the receivers `to`.
    Sends {
        server: usize,
        to: BTreeSet<usize>,
    },
    /// A debug line that mentions the entry. It may come several times in succession.
    Mention(Mention),
    /// Consecutive actions of the test: the last action for each server.
    TestActions(Vec<String>),
}

impl Timeline {
    /// Creates an empty timeline. Its servers begin with number `first`, or with a
    /// lower number if such a server is added later.
    pub(crate) fn new(index: u64, first: usize) -> Self {
        let (events, last_covered) = (Vec::new(), BTreeMap::new());
        Timeline { index, servers: first..first, events, last_covered, index_range: None }
    }

    pub(crate) fn add_server(&mut self, server: usize) {
        let Range { start, end } = self.servers;
        self.servers = start.min(server)..end.max(server + 1);
    }

    /// Adds a step if it covers the entry. The steps of a server must be added in order.
    /// Times are in microseconds.
    pub(crate) fn add_step(&mut self, time: u64, mut step: Step) {
        // The term of a step is the term of its last entry. Other entries of the step may
        // have other terms, so drop the term for them.
        step.term = step.term.filter(|_| step.last == self.index);
        self.add_server(step.server);
        step.to.into_iter().for_each(|to| self.add_server(to));
        let (low, high) = self.index_range.unwrap_or((step.first, step.last));
        self.index_range = Some((low.min(step.first), high.max(step.last)));
        if !self.newly_covers_entry(&step) {
            return;
        }
        match self.duplicate_start(&step) {
            Some(start) => start.term = step.term,
            None => self.events.push((time, Event::Step(step))),
        }
    }

    /// Returns the earlier step if two lines describe one start. A server may log its start,
    /// and the test then logs it again, always with the term.
    fn duplicate_start(&mut self, step: &Step) -> Option<&mut Step> {
        let term = step.term.filter(|_| step.kind == StepKind::Start)?;
        let start = self.events.iter_mut().rev().find_map(|(_, event)| match event {
            Event::Step(start) if (start.kind, start.server) == (step.kind, step.server) => {
                Some(start)
            }
            _ => None,
        });
        start.filter(|start| start.term.is_none_or(|its| its == term))
    }

    /// Returns whether any server has reported a step of this kind, for any entry.
    pub(crate) fn has_step_kind(&self, kind: StepKind) -> bool {
        self.last_covered.keys().any(|&(_, seen)| seen == kind)
    }

    /// Returns whether a step covers the entry and is not a repetition. For example, a commit of #8
    /// also commits #7, so a later commit of #9 is a repetition for #7. But a restarted server may
    /// begin again with a commit of #3. Then its next commit of #9 is new for #7.
    fn newly_covers_entry(&mut self, step: &Step) -> bool {
        let last_covered =
            self.last_covered.insert((step.server, step.kind), step.last).unwrap_or(0);
        step.covers(self.index) && !(step.kind.is_cumulative() && last_covered >= self.index)
    }

    /// Adds a debug line that mentions the entry.
    pub(crate) fn add_mention(&mut self, time: u64, mention: Mention) {
        self.events.push((time, Event::Mention(mention)));
    }

    /// Returns whether no server did anything with the entry.
    pub(crate) fn is_empty(&self) -> bool {
        self.events.iter().all(|(_, event)| matches!(event, Event::TestAction(_)))
    }

    /// Adds an action of the test. The chart shows the action if it was between two steps.
    pub(crate) fn add_action(&mut self, time: u64, text: String) {
        self.events.push((time, Event::TestAction(text)));
    }

    /// Returns the first and the last entry that steps cover.
    pub(crate) fn index_range(&self) -> Option<(u64, u64)> {
        self.index_range
    }

    pub(crate) fn steps(&self) -> impl DoubleEndedIterator<Item = (u64, &Step)> {
        self.events.iter().filter_map(|(time, event)| match event {
            Event::Step(step) => Some((*time, step)),
            Event::Mention(_) | Event::TestAction(_) => None,
        })
    }

    /// Returns the rows, without the test's actions before the entry's first event or after its
    /// last.
    pub(crate) fn rows(&self) -> Vec<Row> {
        let events = &self.events;
        let is_about = |(_, event): &(u64, Event)| !matches!(event, Event::TestAction(_));
        let first = events.iter().position(is_about).unwrap_or(0);
        let end = events.iter().rposition(is_about).map_or(0, |last| last + 1);
        let mut rows: Vec<Row> = Vec::new();
        for &(time, ref event) in &events[first..end] {
            if let Some(row) = rows.last_mut()
                && row.content.try_merge(event)
            {
                row.until = time;
                row.count += 1;
            } else {
                rows.push(Row { from: time, until: time, count: 1, content: RowKind::new(event) });
            }
        }
        rows
    }
}

impl Row {
    pub(crate) fn topic(&self) -> Topic {
        match &self.content {
            RowKind::Step(step) => step.kind.topic(),
            RowKind::Sends { .. } => StepKind::Send.topic(),
            RowKind::Mention(mention) => mention.topic,
            RowKind::TestActions(_) => Topic::test(),
        }
    }
}

impl RowKind {
    /// Returns the content of a row with only this event.
    fn new(event: &Event) -> RowKind {
        match event {
            Event::Step(Step { kind: StepKind::Send, server, to, .. }) => {
                RowKind::Sends { server: *server, to: to.iter().copied().collect() }
            }
            Event::Step(step) => RowKind::Step(step.clone()),
            Event::Mention(mention) => RowKind::Mention(mention.clone()),
            Event::TestAction(text) => RowKind::TestActions(vec![text.clone()]),
        }
    }

    /// Adds an event. Returns false if the event needs a row of its own.
    fn try_merge(&mut self, event: &Event) -> bool {
        match (self, event) {
            (RowKind::Sends { server, to }, Event::Step(step))
                if step.kind == StepKind::Send && step.server == *server =>
            {
                to.extend(step.to);
            }
            (RowKind::Mention(mention), Event::Mention(new)) if mention == new => {}
            (RowKind::TestActions(texts), Event::TestAction(text)) => {
                let server = |text: &str| line::leading_peer(text.as_bytes());
                texts
                    .retain(|earlier| server(earlier).is_none() || server(earlier) != server(text));
                texts.push(text.clone());
            }
            _ => return false,
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(index: u64, lines: &[(u64, &str)]) -> Timeline {
        let mut timeline = Timeline::new(index, 0);
        for &(time, text) in lines {
            match Step::parse(text.as_bytes()) {
                Some(step) => timeline.add_step(time, step),
                None => timeline.add_action(time, text.to_owned()),
            }
        }
        timeline
    }

    /// Returns each row as a short text.
    fn rows(timeline: &Timeline) -> Vec<String> {
        let text = |Row { from, until, count, content }| match content {
            RowKind::Step(step) => format!("{from} S{} {}", step.server, step.kind.verb()),
            RowKind::Sends { server, to } => {
                format!("{from}-{until} S{server} to {to:?} {count}x")
            }
            RowKind::Mention(mention) => format!("{from} {} {count}x", mention.text),
            RowKind::TestActions(texts) => {
                format!("{from}-{until} {} {count}x", texts.join(", "))
            }
        };
        timeline.rows().into_iter().map(text).collect()
    }

    #[test]
    fn only_the_steps_of_the_entry_are_shown() {
        let timeline = timeline(
            7,
            &[(1, "S0 starts #6"), (2, "S0 starts #7"), (3, "S1 saves #5..#9"), (4, "S2 saves #8")],
        );
        assert_eq!(rows(&timeline), ["2 S0 starts", "3 S1 saves"]);
        assert_eq!((timeline.index_range(), timeline.servers), (Some((5, 9)), 0..3));
    }

    #[test]
    fn repeated_sends_share_a_row() {
        let timeline = timeline(
            7,
            &[
                (1, "S0 sends #7 to S1"),
                (2, "S0 sends #6..#7 to S2"),
                (3, "S0 sends #7 to S2"),
                (4, "S1 saves #7"),
                (5, "S0 sends #7 to S2"),
            ],
        );
        let expected = ["1-3 S0 to {1, 2} 3x", "4 S1 saves", "5-5 S0 to {2} 1x"];
        assert_eq!(rows(&timeline), expected);
    }

    #[test]
    fn a_commit_is_shown_when_it_first_covers_the_entry() {
        let timeline = timeline(
            7,
            &[
                (1, "S0 commits #6"),
                (2, "S0 commits #9"),
                (3, "S0 commits #10"),
                (4, "S1 installs #20"),
                // After a restart.
                (5, "S0 commits #3"),
                (6, "S0 commits #10"),
            ],
        );
        assert_eq!(rows(&timeline), ["2 S0 commits", "4 S1 installs", "6 S0 commits"]);
    }

    #[test]
    fn a_repeated_line_has_one_row() {
        let mut timeline = timeline(7, &[(1, "S0 starts #7")]);
        let topic = StepKind::Start.topic();
        for (time, text) in [(2, "waits for #7"), (3, "waits for #7"), (4, "drops #7")] {
            timeline.add_mention(time, Mention { server: 0, topic, text: text.to_owned() });
        }
        assert_eq!(rows(&timeline), ["1 S0 starts", "2 waits for #7 2x", "4 drops #7 1x"]);
    }

    #[test]
    fn test_actions_are_shown_only_between_steps() {
        let lines =
            [(1, "before"), (2, "S0 starts #7"), (3, "S2 crash"), (4, "S1 saves #7"), (5, "after")];
        let timeline = timeline(7, &lines);
        assert_eq!(rows(&timeline), ["2 S0 starts", "3-3 S2 crash 1x", "4 S1 saves"]);
    }

    #[test]
    fn a_row_keeps_the_last_test_action_of_each_server() {
        let timeline = timeline(
            7,
            &[
                (1, "S0 starts #7"),
                (2, "S1 disconnect"),
                (3, "all is well"),
                (4, "S2 disconnect"),
                (5, "S1 connect"),
                (6, "S1 saves #7"),
            ],
        );
        let remarks = "2-5 all is well, S2 disconnect, S1 connect 4x";
        assert_eq!(rows(&timeline), ["1 S0 starts", remarks, "6 S1 saves"]);
    }
}
