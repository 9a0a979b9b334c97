//! Tracks the latest state dump of each server.

use std::collections::BTreeMap;

use printing::without_middle;
use record::description;
use record::progress::Field;
use record::step::Step;

use super::faults::Faults;
use super::{LONG_WAIT_NANOS, MILLISECOND};
use crate::text::heuristics::{Counter, counter_kind};
use crate::text::servers::servers_by_value;
use crate::text::state_table::{Fields, MAX_VALUE_LEN, VIEW_PREFIX};
use crate::text::{WIDE_LIST_BYTES, fmt_secs, payload};

/// The number of overdue fields that a report shows. Each entry of a log may have one.
const MAX_OVERDUE: usize = 6;

/// Chooses servers by their numbers.
type IsShown<'a> = &'a dyn Fn(u64) -> bool;

#[derive(Debug, Default)]
struct State {
    read_at: u64,
    text: String,
    values: Vec<(String, String)>,
    /// The fields that the server's view adds at the end.
    view: String,
}

#[derive(Debug, Default)]
pub(super) struct States {
    servers: BTreeMap<u64, State>,
    /// The bytes of each server's saved state and snapshot.
    persisted_sizes: BTreeMap<u64, [u64; 2]>,
    /// The lines that have changed each field, the latest first.
    sites: BTreeMap<String, Vec<String>>,
}

impl States {
    /// Returns the name, the old value and the new one of each field that has changed.
    pub(super) fn record(&mut self, step: &Step<'_>, peer: u64, text: &str) -> Vec<[String; 3]> {
        let state = self.servers.entry(peer).or_default();
        state.read_at = step.t;
        text.clone_into(&mut state.text);
        let earlier = std::mem::take(&mut state.values);
        let mut changes = Vec::new();
        for (name, text) in description::fields(text) {
            if let Some((_, old)) = earlier.iter().find(|it| it.0 == name && it.1 != text) {
                changes.push([name.clone(), old.clone(), text.to_owned()]);
                if let Some(site) = step.site {
                    let site = site.to_string();
                    let sites = self.sites.entry(name.clone()).or_default();
                    sites.retain(|known| *known != site);
                    sites.insert(0, site);
                }
            }
            state.values.push((name, text.to_owned()));
        }
        changes
    }

    pub(super) fn record_view(&mut self, peer: u64, text: &str) {
        text.clone_into(&mut self.servers.entry(peer).or_default().view);
    }

    pub(super) fn value(&self, server: u64, name: &str) -> Option<&str> {
        Some(&self.servers.get(&server)?.values.iter().find(|it| it.0 == name)?.1)
    }

    /// Returns whether a server's state shows entries that are committed, but not applied.
    pub(super) fn has_backlog(&self, server: u64) -> bool {
        let Some(State { values, .. }) = self.servers.get(&server) else { return false };
        let number =
            |kind| values.iter().find(|it| counter_kind(&it.0) == Some(kind))?.1.parse().ok();
        let numbers: Option<(u64, u64)> = number(Counter::Applied).zip(number(Counter::Commit));
        numbers.is_some_and(|(applied, commit)| applied < commit)
    }

    pub(super) fn record_save(&mut self, server: u64, state: u64, snapshot: u64) {
        self.persisted_sizes.insert(server, [state, snapshot]);
    }

    fn shown(&self, is_shown: IsShown) -> Vec<(u64, &State)> {
        self.servers.iter().map(|(&id, state)| (id, state)).filter(|it| is_shown(it.0)).collect()
    }

    pub(super) fn retain(&mut self, keep: impl Fn(u64) -> bool) {
        self.servers.retain(|&id, _| keep(id));
        self.persisted_sizes.retain(|&id, _| keep(id));
    }

    /// Quotes the longest field of these servers, if the table has only its summary.
    pub(super) fn describe_longest_field(&self, is_shown: IsShown) -> Option<String> {
        let all = self
            .shown(is_shown)
            .into_iter()
            .flat_map(|(id, it)| it.values.iter().map(move |it| (id, it)));
        let (id, (name, value)) = all.rev().max_by_key(|(_, (_, value))| value.len())?;
        let value = payload::plain_field(name, value);
        let contents =
            without_middle(&payload::shorten(&value, WIDE_LIST_BYTES, &[]), 2 * MAX_VALUE_LEN);
        (value.len() > MAX_VALUE_LEN)
            .then(|| format!("the longest field is on S{id}: {name}={contents}"))
    }

    /// Lists the `Instant`s that had long passed when their states were read. The time of the latest
    /// heartbeat is always in the past, so a recent one says nothing. Neither does the time of the
    /// server's start. `lists_all` lists these too, and those in the future.
    pub(super) fn overdue(
        &self,
        is_shown: IsShown,
        boot_times: &BTreeMap<u64, u64>,
        lists_all: bool,
    ) -> Vec<String> {
        let mut fields: BTreeMap<String, Vec<(u64, String)>> = BTreeMap::new();
        for (id, state) in self.shown(is_shown) {
            for (name, nanos) in description::instants(&state.text) {
                let age = (state.read_at as i64).saturating_sub(nanos);
                let is_start =
                    boot_times.get(&id).is_some_and(|&t| nanos <= (t + MILLISECOND) as i64);
                if lists_all || age >= LONG_WAIT_NANOS as i64 && !is_start {
                    let span = fmt_secs(age.unsigned_abs());
                    let when = if age < 0 { format!("in {span}") } else { format!("{span} ago") };
                    fields.entry(name).or_default().push((id, when));
                }
            }
        }
        let mut lines = Vec::new();
        for (name, times) in fields.iter().take(MAX_OVERDUE) {
            let times = servers_by_value(times.iter().map(|(id, when)| (*id, when.as_str())));
            let times = Vec::from_iter(times.iter().map(|(who, when)| format!("{who} {when}")));
            lines.push(format!("{name}: {}", times.join(", ")));
        }
        lines.extend((fields.len() > MAX_OVERDUE).then(|| "and more".to_owned()));
        lines
    }

    /// Returns the fields of these states, and marks those that could not be read at `end`.
    pub(super) fn fields(
        &self,
        mut fields: Fields,
        is_shown: IsShown,
        faults: &Faults,
        end: u64,
    ) -> Vec<Field> {
        for (id, state) in self.shown(is_shown) {
            if faults.is_down(id) {
                fields.mark(id, "down", state.read_at);
            } else if state.read_at + MILLISECOND < end {
                fields.mark(id, "locked", state.read_at);
            }
            fields.add_description(id, &state.text);
        }
        for (&id, [state, snapshot]) in self.persisted_sizes.iter().filter(|it| is_shown(*it.0)) {
            fields.add(id, "saved state", &format!("{state} bytes"));
            fields.add(id, "saved snapshot", &format!("{snapshot} bytes"));
        }
        let mut fields = fields.finish();
        for field in &mut fields {
            let name = field.name.split('[').next().unwrap_or_default();
            field.sites = self.sites.get(name).cloned().unwrap_or_default();
        }
        fields.extend(self.view_fields(is_shown));
        fields
    }

    /// Returns the fields of the views, which are short already, unless all their lists are empty.
    fn view_fields(&self, is_shown: IsShown) -> Vec<Field> {
        let mut fields: BTreeMap<String, Field> = BTreeMap::new();
        for (id, state) in self.shown(is_shown).into_iter().filter(|it| !it.1.view.is_empty()) {
            for (name, value) in description::fields(&state.view) {
                let field = fields.entry(name.clone()).or_default();
                field.name = format!("{VIEW_PREFIX}{name}");
                field.values.push((id, value.to_owned()));
            }
        }
        fields.into_values().filter(|it| it.values.iter().any(|(_, value)| value != "[]")).collect()
    }
}
