//! The changes of states that may have left a service stuck, long before the end.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use record::description;
use record::step::Step;

use super::states::States;
use super::{servers, time};
use crate::names::{Counter, counter, is_of_config, is_previous, shard_items};
use crate::phrase::outline;
use crate::steps::group;
use crate::words;

/// A change shows values up to this length.
const SHORT: usize = 24;

/// A server, one of its fields, and the shard if only its item is meant.
type Place = (u64, String, Option<u64>);

/// When a value has changed, and from what to what.
#[derive(Clone, Debug, Default)]
struct Change {
    at: u64,
    site: Option<String>,
    old: String,
    new: String,
}

/// A server's new configuration.
#[derive(Debug)]
struct Adoption {
    field: String,
    number: u64,
    change: Change,
}

#[derive(Debug, Default)]
pub(super) struct Changes {
    adoptions: BTreeMap<u64, Adoption>,
    /// The last change of each counter and each shard. A replay after a restart is none.
    last: BTreeMap<Place, Change>,
    pub(super) boots: BTreeMap<u64, u64>,
    /// For each kind of counter, a sentence about the first one that has decreased.
    pub(super) steps_back: BTreeMap<Counter, String>,
}

impl Changes {
    /// Takes the name, the old value and the new one of each changed field, and puts them in words.
    pub(super) fn take(&mut self, step: &Step<'_>, peer: u64, fields: &[[String; 3]]) -> String {
        let site = step.site.map(|site| site.to_string());
        let now = Change { at: step.t, site, ..Change::default() };
        let mut texts = Vec::new();
        let mut has_adopted = false;
        for [name, old, new] in fields.iter().filter(|[name, ..]| !is_previous(name)) {
            let change = Change { old: old.clone(), new: new.clone(), ..now.clone() };
            if let (Some(kind), Ok(old), Ok(new)) = (counter(name), old.parse(), new.parse::<u64>())
            {
                if new < old {
                    let when = now.when(true);
                    let sentence = format!("S{peer}: {name} went back from {old} to {new} {when}");
                    self.steps_back.entry(kind).or_insert(sentence);
                }
                if self.note((peer, name.clone(), None), change.clone()) && kind == Counter::Config
                {
                    let adoption = Adoption { field: name.clone(), number: new, change };
                    self.adoptions.insert(peer, adoption);
                    has_adopted = true;
                }
            } else if is_of_config(name) && name.contains('.') && has_adopted {
                // The number stands for the rest of its configuration.
                continue;
            } else if !is_of_config(name) {
                self.note_shards(peer, name, &change);
            }
            if old.len().max(new.len()) <= SHORT {
                texts.push(words::plain(&format!("{name} {old} → {new}")));
            } else {
                texts.push(name.clone());
            }
        }
        texts.join(", ")
    }

    fn note_shards(&mut self, peer: u64, name: &str, field: &Change) {
        let Some(before) = shard_items(name, &field.old) else { return };
        let Some(after) = shard_items(name, &field.new) else { return };
        for shard in before.keys().chain(after.keys().filter(|it| !before.contains_key(it))) {
            let [old, new] = [&before, &after].map(|it| it.get(shard).copied().unwrap_or("absent"));
            if old != new {
                let site = field.site.clone();
                let change = Change { at: field.at, site, old: old.into(), new: new.into() };
                self.note((peer, name.to_owned(), Some(*shard)), change);
            }
        }
    }

    /// Keeps a change, unless a restarted server only catches up with its own past.
    fn note(&mut self, place: Place, change: Change) -> bool {
        if let Some(known) = self.last.get(&place).filter(|it| self.is_before_boot(place.0, it)) {
            let is_replay = match (change.new.parse::<u64>(), known.new.parse()) {
                (Ok(new), Ok(known)) if place.2.is_none() => new <= known,
                _ => change.old != known.new,
            };
            if is_replay {
                return false;
            }
        }
        self.last.insert(place, change);
        true
    }

    /// Returns whether a server has restarted since a change, and has had no new configuration.
    fn is_before_boot(&self, peer: u64, change: &Change) -> bool {
        let adopted = self.adoptions.get(&peer).map_or(0, |it| it.change.at);
        self.boots.get(&peer).is_some_and(|&boot| change.at.max(adopted) < boot)
    }

    /// Returns for each group the server that was first in its highest configuration. That is
    /// mostly the leader, which may do more than its followers.
    fn firsts<'a>(&self, names: &'a [(u64, String)]) -> BTreeMap<&'a str, (u64, &Adoption)> {
        let mut all = Vec::new();
        for (id, name) in names {
            all.extend(self.adoptions.get(id).map(|adoption| (group(name), (*id, adoption))));
        }
        all.sort_by_key(|(_, (_, adoption))| (adoption.number, Reverse(adoption.change.at)));
        all.into_iter().collect()
    }

    fn of_shard(&self, peer: u64, shard: u64) -> Option<(&Place, &Change)> {
        let all = self.last.iter().filter(|(place, _)| place.0 == peer && place.2 == Some(shard));
        all.max_by_key(|(_, change)| change.at)
    }

    /// Tells the last change of a shard in the two groups that have had it last.
    pub(super) fn describe_shard(
        &self,
        names: &[(u64, String)],
        shard: u64,
        states: &States,
    ) -> Vec<String> {
        let mut changes = Vec::new();
        for (name, (id, _)) in self.firsts(names) {
            changes.extend(self.of_shard(id, shard).map(|(place, change)| (name, place, change)));
        }
        changes.sort_by_key(|(.., change)| change.at);
        let mut lines = Vec::new();
        let mut told = None;
        for (name, place, change) in changes.split_off(changes.len().saturating_sub(2)) {
            let is_new = told.replace(&change.site) != Some(&change.site);
            let mut line = format!("S{}: {}", place.0, change.describe(place, is_new));
            let ids = names.iter().filter(|it| group(&it.1) == name).map(|it| it.0);
            let without = servers(ids.filter(|&id| change.is_missing(states, id, place)));
            line.extend((!without.is_empty()).then(|| format!("; not on {without}")));
            lines.push(line);
        }
        lines
    }

    /// Tells the last new configuration of each group.
    pub(super) fn describe(&self, names: &[(u64, String)]) -> Option<String> {
        let mut parts = Vec::new();
        for (id, Adoption { field, change, .. }) in self.firsts(names).values() {
            let Change { old, new, .. } = change;
            let mut part = format!("S{id} {field} {old} → {new} {}", change.when(false));
            if let Some(&boot) = self.boots.get(id).filter(|&&at| at > change.at) {
                part += &format!(", restart at {}", time(boot));
            }
            parts.push(part);
        }
        (!parts.is_empty()).then(|| format!("last changes: {}", parts.join("; ")))
    }
}

impl Change {
    /// Without a line, the change may be that of an earlier step.
    fn when(&self, with_site: bool) -> String {
        match &self.site {
            Some(site) if with_site => format!("at {} at {site}", time(self.at)),
            Some(_) => format!("at {}", time(self.at)),
            None => format!("by {}", time(self.at)),
        }
    }

    /// Returns whether a server's item of a shard is as before this change.
    fn is_missing(&self, states: &States, server: u64, (_, name, shard): &Place) -> bool {
        let Some((value, shard)) = states.value(server, name).zip(*shard) else { return false };
        let Some(items) = shard_items(name, value) else { return false };
        *items.get(&shard).unwrap_or(&"absent") == self.old
    }

    /// Of a struct, only the fields that differ are shown.
    fn describe(&self, (_, name, shard): &Place, with_site: bool) -> String {
        let before = description::fields(&self.old);
        let after = description::fields(&self.new);
        let mut parts = Vec::new();
        if before.len() > 1 && before.len() == after.len() {
            for ((name, old), (_, new)) in before.iter().zip(&after).filter(|(a, b)| a != b) {
                parts.push(format!("{name} {} → {}", outline(old), outline(new)));
            }
        } else {
            parts.push(format!("{} → {}", outline(&self.old), outline(&self.new)));
        }
        let index = shard.map(|shard| format!("[{shard}]")).unwrap_or_default();
        let when = self.when(with_site);
        format!("{name}{index} {} {when}", words::plain(&parts.join(", ")))
    }
}
