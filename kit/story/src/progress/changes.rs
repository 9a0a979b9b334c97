//! The changes of states that may have left a service stuck, long before the end.

use std::collections::BTreeMap;

use record::step::Step;

use super::{LONG, group, time};
use crate::words;

/// A change shows values up to this length.
const SHORT: usize = 24;

/// A server's new configuration.
#[derive(Debug)]
struct Adoption {
    at: u64,
    number: u64,
    text: String,
}

#[derive(Debug, Default)]
pub(super) struct Changes {
    adoptions: BTreeMap<u64, Adoption>,
    /// The latest change of each server.
    latest: BTreeMap<u64, (u64, String)>,
    pub(super) boots: BTreeMap<u64, u64>,
    /// A sentence about the first number that has decreased, of those that should only grow.
    pub(super) step_back: Option<String>,
}

impl Changes {
    /// Takes the name, the old value and the new one of each changed field, and puts them in words.
    pub(super) fn take(&mut self, step: &Step<'_>, peer: u64, fields: &[[String; 3]]) -> String {
        let place = match step.site {
            Some(site) => format!("at {} at {site}", time(step.t)),
            None => format!("by {}", time(step.t)),
        };
        let mut changes = Vec::new();
        let mut adopted = None;
        for [name, old, new] in fields {
            let is_of_config = name.contains("config") || name.contains("cfg") || name == "num";
            let grows = is_of_config || name.contains("commit") || name.contains("applied");
            if let (Ok(old), Ok(new)) = (old.parse::<u64>(), new.parse::<u64>()) {
                adopted = adopted.or(is_of_config.then_some(new));
                if grows && new < old && self.step_back.is_none() {
                    let sentence = format!("S{peer}: {name} went back from {old} to {new} {place}");
                    self.step_back = Some(sentence);
                }
            } else if adopted.is_some() && is_of_config && name.contains('.') {
                // The number stands for the rest of its configuration.
                continue;
            }
            if old.len().max(new.len()) <= SHORT {
                changes.push(words::plain(&format!("{name} {old} → {new}")));
            } else {
                changes.push(name.clone());
            }
        }
        let changes = changes.join(", ");
        let text = format!("S{peer} {place}: {changes}");
        if let Some(number) = adopted {
            self.adoptions.insert(peer, Adoption { at: step.t, number, text: text.clone() });
        }
        if !fields.is_empty() {
            self.latest.insert(peer, (step.t, text));
        }
        changes
    }

    /// Tells the last new configuration of each group, and then the last change in any of them.
    pub(super) fn describe(&self, names: &[(u64, String)], end: u64) -> Option<Vec<String>> {
        let mut groups: BTreeMap<&str, Vec<(u64, &Adoption)>> = BTreeMap::new();
        for (id, name) in names {
            if let Some(adoption) = self.adoptions.get(id) {
                groups.entry(group(name)).or_default().push((*id, adoption));
            }
        }
        let mut lines = vec!["the last change of each group's configuration:".to_owned()];
        for servers in groups.values_mut() {
            // The leader is mostly first, and may do more than its followers.
            servers.sort_by_key(|(_, adoption)| adoption.at);
            let number = servers.last()?.1.number;
            let (id, first) = servers.iter().find(|(_, adoption)| adoption.number == number)?;
            let boot = self.boots.get(id).filter(|&&at| at > first.at);
            let restart = boot.map(|&at| format!("; it restarts at {}", time(at)));
            lines.push(first.text.clone() + &restart.unwrap_or_default());
        }
        let (at, last) = groups.values().flatten().map(|(id, _)| &self.latest[id]).max()?;
        if at + LONG <= end && self.adoptions.values().all(|adoption| adoption.at < *at) {
            lines.push(format!("the last change of all: {last}"));
        }
        Some(lines)
    }
}
