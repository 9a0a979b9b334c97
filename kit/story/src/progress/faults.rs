//! The faults that are in force.

use std::collections::{BTreeMap, BTreeSet};

use record::step::{Fault, Parties};

use super::{servers, time};

#[derive(Debug, Default)]
pub(super) struct Faults {
    down: BTreeSet<u64>,
    cut_off: BTreeSet<u64>,
    /// When each server was last cut off or partitioned, since its start.
    separated: BTreeMap<u64, u64>,
    /// The side of each server that is in a partition.
    sides: BTreeMap<u64, Parties>,
    /// The other faults, in words, each with the time at which it ends by itself.
    others: Vec<(String, u64)>,
    /// The time of the latest change, and what it was.
    latest: Option<(u64, String)>,
}

impl Faults {
    /// Returns whether this changes anything. A test also boots and connects its servers at first.
    pub(super) fn take(&mut self, now: u64, fault: Fault<'_>) -> bool {
        let change = match fault {
            Fault::Crash { peer } if self.down.insert(peer) => format!("S{peer} crashes"),
            Fault::Kill { peer } if self.down.insert(peer) => format!("S{peer} is shut down"),
            Fault::Expires { at } => {
                if let Some((_, end)) = self.others.last_mut() {
                    *end = at;
                }
                return false;
            }
            Fault::Boot { peer } if self.down.remove(&peer) => {
                self.separated.remove(&peer);
                format!("S{peer} restarts")
            }
            Fault::NewService if !self.down.is_empty() => {
                *self = Faults { others: std::mem::take(&mut self.others), ..Faults::default() };
                "a new service starts".to_owned()
            }
            Fault::Disconnect { peer } if self.cut_off.insert(peer) => {
                self.sides.remove(&peer);
                self.separated.insert(peer, now);
                format!("S{peer} is cut off")
            }
            Fault::Connect { peer } if self.connect(peer) => match self.separated.get(&peer) {
                Some(&at) => format!("S{peer} is connected again, after a cut at {}", time(at)),
                None => format!("S{peer} is connected after its restart"),
            },
            Fault::Partition { servers, sides } => {
                self.separated.extend(servers.servers().map(|peer| (peer, now)));
                self.partition(servers, sides > 1)
            }
            Fault::Stall { .. } => "a thread stalls".to_owned(),
            _ => match self.switch(fault) {
                Some(change) => change,
                None => return false,
            },
        };
        self.latest = Some((now, change));
        true
    }

    fn connect(&mut self, peer: u64) -> bool {
        let had_side = self.sides.remove(&peer).is_some();
        self.cut_off.remove(&peer) || had_side
    }

    fn partition(&mut self, side: Parties, is_split: bool) -> String {
        for peer in side.servers() {
            self.connect(peer);
            if is_split {
                self.sides.insert(peer, side);
            }
        }
        if is_split { "a partition begins" } else { "a partition heals" }.to_owned()
    }

    /// Begins or ends one of the other faults, and says so.
    fn switch(&mut self, fault: Fault<'_>) -> Option<String> {
        let (name, on) = match fault {
            Fault::Begin { kind, servers, others } => (walk_fault(kind, servers, others), true),
            Fault::End { kind, servers, others } => (walk_fault(kind, servers, others), false),
            Fault::Unreliable { peer: None, on } => ("message loss".to_owned(), on),
            Fault::Unreliable { peer: Some(peer), on } => (format!("message loss at S{peer}"), on),
            Fault::Reordering { on } => ("reordering".to_owned(), on),
            Fault::Deaf { peer, on } => (format!("deafness of S{peer}"), on),
            _ => return None,
        };
        let equal = (0..self.others.len()).filter(|&place| self.others[place].0 == name);
        let known = equal.min_by_key(|&place| self.others[place].1);
        if !on {
            self.others.remove(known?);
            return Some(name + " is over");
        }
        // Equal faults of a walk may overlap, but a setting is on only once.
        if known.is_some() && !matches!(fault, Fault::Begin { .. }) {
            return None;
        }
        self.others.push((name.clone(), u64::MAX));
        Some(name + " begins")
    }

    pub(super) fn is_down(&self, server: u64) -> bool {
        self.down.contains(&server)
    }

    /// Returns whether the test keeps a caller from a server. A client has no number.
    pub(super) fn separate(&self, from: Option<u64>, to: u64) -> bool {
        let is_away = |id| self.is_down(id) || self.cut_off.contains(&id);
        let sides = from.and_then(|from| self.sides.get(&from)).zip(self.sides.get(&to));
        is_away(to) || from.is_some_and(is_away) || sides.is_some_and(|(one, other)| one != other)
    }

    /// Never says that there are no faults: a test may have its own, or lose single messages.
    pub(super) fn describe(&self, now: u64) -> Option<String> {
        let (at, change) = self.latest.as_ref()?;
        let mut in_force = Vec::new();
        for (ids, state) in [(&self.down, "down"), (&(&self.cut_off - &self.down), "cut off")] {
            if !ids.is_empty() {
                in_force.push(format!("{} {state}", servers(ids.iter().copied())));
            }
        }
        let mut sides: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        for (&id, side) in &self.sides {
            sides.entry(side.0).or_default().push(id);
        }
        if sides.len() > 1 {
            let sides = Vec::from_iter(sides.into_values().map(servers));
            in_force.push(format!("partition {}", sides.join(" | ")));
        }
        let lasting = self.others.iter().filter(|(_, end)| *end > now);
        in_force.extend(lasting.map(|(name, _)| name.clone()));
        let mut text = format!("at {}, {change}", time(*at));
        if !in_force.is_empty() {
            text += &format!("; faults now: {}", in_force.join(", "));
        }
        Some(text)
    }
}

fn walk_fault(kind: &str, servers: Parties, others: Parties) -> String {
    if others == Parties::ALL {
        format!("{kind} ({servers})")
    } else {
        format!("{kind} ({servers} against {others})")
    }
}
