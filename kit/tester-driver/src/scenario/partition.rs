//! Partitions a scenario's network. Any command that would deliver a message across loses it.

use super::controller::Stage;
use super::participants::name;
use super::pending_messages::Envelope;

impl Stage {
    /// Cuts these parties off from all others, until [`heal`](Self::heal). Earlier cuts remain.
    pub fn partition(&self, parties: &[usize]) {
        if self.parties.all().iter().all(|party| parties.contains(party)) {
            self.refuse("nobody is on the other side; name only one side of the partition");
        }
        self.cuts.with(|cuts| cuts.push(parties.to_vec()));
        self.show_partition();
    }

    /// Ends all partitions.
    pub fn heal(&self) {
        self.cuts.with(Vec::clear);
        // A scenario in Rust has no lines, so nothing else resets this.
        self.transcript.with(|transcript| transcript.cut_link = None);
    }

    /// Returns whether some parties are cut off.
    pub fn is_partitioned(&self) -> bool {
        self.cuts.with(|cuts| !cuts.is_empty())
    }

    /// Refuses the command if a partition separates these parties.
    pub fn check_link(&self, from: usize, to: usize) {
        if !self.can_reach(from, to) {
            let [from, to] = [from, to].map(name);
            self.refuse(&format!("a partition separates {from} from {to}; `heal` ends it"));
        }
    }

    pub(super) fn crosses_partition(&self, envelope: &Envelope) -> bool {
        let (from, to) = envelope.route();
        !self.can_reach(from, to)
    }

    fn can_reach(&self, from: usize, to: usize) -> bool {
        self.cuts.with(|cuts| cuts.iter().all(|side| side.contains(&from) == side.contains(&to)))
    }

    /// Returns the names in each group of connected parties, or nothing without a partition.
    pub(super) fn groups(&self) -> Vec<Vec<String>> {
        let mut groups = Vec::new();
        let mut rest = if self.is_partitioned() { self.parties.all() } else { Vec::new() };
        while let Some(&first) = rest.first() {
            let group = rest.extract_if(.., |party| self.can_reach(first, *party));
            groups.push(group.map(name).collect());
        }
        groups
    }

    /// Returns a line such as `partition: S0 | S1 S2`, if there is a partition.
    pub(super) fn describe_partition(&self) -> Option<String> {
        let groups = Vec::from_iter(self.groups().iter().map(|group| group.join(" ")));
        self.is_partitioned().then(|| format!("partition: {}", groups.join(" | ")))
    }

    pub(super) fn show_partition(&self) {
        if let Some(line) = self.describe_partition() {
            self.print(&line);
        }
    }
}
