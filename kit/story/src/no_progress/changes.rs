//! Tracks changes of configurations, shards and counters, which may explain a much later hang.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use record::description;
use record::step::Step;

use super::service_calls::Names;
use super::states::States;
use crate::text::heuristics::{
    Counter, counter_kind, is_previous_config, mentions_config, shard_items,
};
use crate::text::layout::collapse;
use crate::text::servers::{group, server_list};
use crate::text::{fmt_secs, payload};

/// A change with longer values shows only the field's name.
const MAX_VALUE_LEN: usize = 24;

/// A server, a field name, and optionally a shard's index within that field.
type FieldKey = (u64, String, Option<u64>);

#[derive(Clone, Debug, Default)]
struct Change {
    at: u64,
    site: Option<String>,
    old: String,
    new: String,
}

#[derive(Debug)]
struct ConfigChange {
    field: String,
    number: u64,
    change: Change,
}

#[derive(Debug, Default)]
pub(super) struct ChangeTracker {
    config_changes: BTreeMap<u64, ConfigChange>,
    /// The last change of each counter and each shard, ignoring log replay after a restart.
    last_changes: BTreeMap<FieldKey, Change>,
    pub(super) boot_times: BTreeMap<u64, u64>,
    /// For each kind of counter, a sentence about the first one that has decreased.
    pub(super) regressions: BTreeMap<Counter, String>,
}

impl ChangeTracker {
    /// Records and formats changed fields, each given as `[name, old, new]`.
    pub(super) fn record(&mut self, step: &Step<'_>, peer: u64, fields: &[[String; 3]]) -> String {
        let site = step.site.map(|site| site.to_string());
        let now = Change { at: step.t, site, ..Change::default() };
        let mut texts = Vec::new();
        let mut has_adopted = false;
        for [name, old, new] in fields.iter().filter(|[name, ..]| !is_previous_config(name)) {
            let change = Change { old: old.clone(), new: new.clone(), ..now.clone() };
            if let (Some(kind), Ok(old), Ok(new)) =
                (counter_kind(name), old.parse(), new.parse::<u64>())
            {
                if new < old {
                    let when = now.format_when(true);
                    let sentence = format!("S{peer}: {name} went back from {old} to {new} {when}");
                    self.regressions.entry(kind).or_insert(sentence);
                }
                if self.store((peer, name.clone(), None), change.clone()) && kind == Counter::Config
                {
                    let adoption = ConfigChange { field: name.clone(), number: new, change };
                    self.config_changes.insert(peer, adoption);
                    has_adopted = true;
                }
            } else if mentions_config(name) && name.contains('.') && has_adopted {
                // The configuration number already implies these fields.
                continue;
            } else if !mentions_config(name) {
                self.store_shard_changes(peer, name, &change);
            }
            if old.len().max(new.len()) <= MAX_VALUE_LEN {
                texts.push(payload::plain(&format!("{name} {old} → {new}")));
            } else {
                texts.push(name.clone());
            }
        }
        texts.join(", ")
    }

    fn store_shard_changes(&mut self, peer: u64, name: &str, field: &Change) {
        let Some(before) = shard_items(name, &field.old) else { return };
        let Some(after) = shard_items(name, &field.new) else { return };
        for shard in before.keys().chain(after.keys().filter(|it| !before.contains_key(it))) {
            let [old, new] = [&before, &after].map(|it| it.get(shard).copied().unwrap_or("absent"));
            if old != new {
                let site = field.site.clone();
                let change = Change { at: field.at, site, old: old.into(), new: new.into() };
                self.store((peer, name.to_owned(), Some(*shard)), change);
            }
        }
    }

    /// Stores a change and returns true, unless a restarted server is only replaying its log.
    fn store(&mut self, key: FieldKey, change: Change) -> bool {
        if let Some(known) = self.last_changes.get(&key).filter(|it| self.is_before_boot(key.0, it))
        {
            let is_replay = match (change.new.parse::<u64>(), known.new.parse()) {
                (Ok(new), Ok(known)) if key.2.is_none() => new <= known,
                _ => change.old != known.new,
            };
            if is_replay {
                return false;
            }
        }
        self.last_changes.insert(key, change);
        true
    }

    /// Returns whether a server has restarted since a change, and has had no new configuration.
    fn is_before_boot(&self, peer: u64, change: &Change) -> bool {
        let adopted = self.config_changes.get(&peer).map_or(0, |it| it.change.at);
        self.boot_times.get(&peer).is_some_and(|&boot| change.at.max(adopted) < boot)
    }

    /// Returns the first server of each group to adopt the group's newest configuration. That is
    /// usually the leader, which may do more than its followers.
    fn first_adopters<'a>(&self, names: &'a Names) -> BTreeMap<&'a str, (u64, &ConfigChange)> {
        let mut all = Vec::new();
        for (id, name) in &names.0 {
            all.extend(self.config_changes.get(id).map(|adoption| (group(name), (*id, adoption))));
        }
        all.sort_by_key(|(_, (_, adoption))| (adoption.number, Reverse(adoption.change.at)));
        all.into_iter().collect()
    }

    fn last_shard_change(&self, peer: u64, shard: u64) -> Option<(&FieldKey, &Change)> {
        let all = self.last_changes.iter().filter(|(key, _)| key.0 == peer && key.2 == Some(shard));
        all.max_by_key(|(_, change)| change.at)
    }

    /// Describes the last change of a shard in the two groups that changed it last.
    pub(super) fn describe_shard(&self, names: &Names, shard: u64, states: &States) -> Vec<String> {
        let mut changes = Vec::new();
        for (name, (id, _)) in self.first_adopters(names) {
            changes
                .extend(self.last_shard_change(id, shard).map(|(key, change)| (name, key, change)));
        }
        changes.sort_by_key(|(.., change)| change.at);
        let mut lines = Vec::new();
        let mut last_site = None;
        for (name, key, change) in changes.split_off(changes.len().saturating_sub(2)) {
            let is_new = last_site.replace(&change.site) != Some(&change.site);
            let mut line = format!("S{}: {}", key.0, change.describe(key, is_new));
            let ids = names.0.keys().copied().filter(|&id| names.group_of(id) == name);
            let without = server_list(ids.filter(|&id| change.is_missing_on(states, id, key)));
            line.extend((!without.is_empty()).then(|| format!("; not on {without}")));
            lines.push(line);
        }
        lines
    }

    /// Describes the last configuration change of each group.
    pub(super) fn describe(&self, names: &Names) -> Option<String> {
        let mut parts = Vec::new();
        for (id, ConfigChange { field, change, .. }) in self.first_adopters(names).values() {
            let Change { old, new, .. } = change;
            let mut part = format!("S{id} {field} {old} → {new} {}", change.format_when(false));
            if let Some(&boot) = self.boot_times.get(id).filter(|&&at| at > change.at) {
                part += &format!(", restart at {}", fmt_secs(boot));
            }
            parts.push(part);
        }
        (!parts.is_empty()).then(|| format!("last changes: {}", parts.join("; ")))
    }
}

impl Change {
    /// Formats the time. Without a source location, an earlier step may have made the change.
    fn format_when(&self, with_site: bool) -> String {
        match &self.site {
            Some(site) if with_site => format!("at {} at {site}", fmt_secs(self.at)),
            Some(_) => format!("at {}", fmt_secs(self.at)),
            None => format!("by {}", fmt_secs(self.at)),
        }
    }

    /// Returns whether a server's entry for the shard still has the old value.
    fn is_missing_on(&self, states: &States, server: u64, (_, name, shard): &FieldKey) -> bool {
        let Some((value, shard)) = states.value(server, name).zip(*shard) else { return false };
        let Some(items) = shard_items(name, value) else { return false };
        *items.get(&shard).unwrap_or(&"absent") == self.old
    }

    /// Of a struct, only the fields that differ are shown.
    fn describe(&self, (_, name, shard): &FieldKey, with_site: bool) -> String {
        let sides = |old, new| payload::shorten_apart(&[old, new], &collapse).join(" → ");
        let before = description::fields(&self.old);
        let after = description::fields(&self.new);
        let mut parts = Vec::new();
        if before.len() > 1 && before.len() == after.len() {
            for ((name, old), (_, new)) in before.iter().zip(&after).filter(|(a, b)| a != b) {
                parts.push(format!("{name} {}", sides(old, new)));
            }
        } else {
            parts.push(sides(&self.old, &self.new));
        }
        let index = shard.map_or_default(|shard| format!("[{shard}]"));
        let when = self.format_when(with_site);
        format!("{name}{index} {} {when}", payload::plain(&parts.join(", ")))
    }
}
