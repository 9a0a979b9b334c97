//! Tracks the latest state dump of each server, and summarizes its fields for a comparison table.

use std::collections::BTreeMap;

use printing::without_middle;
use record::debug::{canonical, split};
use record::description;
use record::progress::Field;
use record::step::Step;

use super::{MILLISECOND, fmt_secs, server_list};
use crate::heuristics::{self, Counter, counter_kind, shard_items};
use crate::layout::collapse;
use crate::{payload, render};

/// Longer values are summarized.
const MAX_VALUE_LEN: usize = 64;

#[derive(Debug, Default)]
struct State {
    read_at: u64,
    values: Vec<(String, String)>,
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

    pub(super) fn retain(&mut self, keep: impl Fn(u64) -> bool) {
        self.servers.retain(|&id, _| keep(id));
        self.persisted_sizes.retain(|&id, _| keep(id));
    }

    /// Names the servers whose states could not be read at the end.
    pub(super) fn describe_stale(&self, end: u64) -> Option<String> {
        let stale =
            Vec::from_iter(self.servers.iter().filter(|(_, it)| it.read_at + MILLISECOND < end));
        let oldest = stale.iter().map(|(_, it)| it.read_at).min()?;
        let who = server_list(stale.iter().map(|(id, _)| **id));
        let when = fmt_secs(oldest) + if stale.len() > 1 { " or later" } else { "" };
        Some(format!("{who} could not be read at the end: the state shown was read at {when}"))
    }

    /// Quotes the longest field of all servers, if the table has only its summary.
    pub(super) fn describe_longest_field(&self) -> Option<String> {
        let all = self.servers.iter().flat_map(|(id, it)| it.values.iter().map(move |it| (id, it)));
        let (id, (name, value)) = all.rev().max_by_key(|(_, (_, value))| value.len())?;
        let value = payload::plain_field(name, value);
        let contents = without_middle(
            &payload::shorten(&value, render::WIDE_LIST_BYTES, &[]),
            2 * MAX_VALUE_LEN,
        );
        (value.len() > MAX_VALUE_LEN)
            .then(|| format!("the longest field is on S{id}: {name}={contents}"))
    }

    /// Returns the fields in the order of their descriptions. `shard` is the one that is stuck.
    pub(super) fn fields(&self, shard: Option<u64>) -> Vec<Field> {
        let mut fields = Vec::new();
        for (&id, state) in &self.servers {
            for (name, value) in state.values.iter().filter(|(name, _)| !is_server_list(name)) {
                let (name, value) = shorten_field(name, &payload::plain_field(name, value), shard);
                self.add(&mut fields, &name, id, value);
            }
        }
        for (&id, [state, snapshot]) in &self.persisted_sizes {
            self.add(&mut fields, "saved state", id, format!("{state} bytes"));
            self.add(&mut fields, "saved snapshot", id, format!("{snapshot} bytes"));
        }
        fields.retain(|field| !heuristics::is_own_id(&field.name));
        fields
    }

    fn add(&self, fields: &mut Vec<Field>, name: &str, server: u64, value: String) {
        if let Some(field) = fields.iter_mut().find(|field| field.name == name) {
            return field.values.push((server, value));
        }
        let mut field = Field::default();
        name.clone_into(&mut field.name);
        field.values = vec![(server, value)];
        field.sites =
            self.sites.get(name.split('[').next().unwrap_or(name)).cloned().unwrap_or_default();
        fields.push(field);
    }
}

/// The names of a configuration's servers are long, and the report has a line for them.
fn is_server_list(field: &str) -> bool {
    field.contains('.') && heuristics::mentions_groups(heuristics::leaf_name(field))
}

/// Abbreviates a field, and returns its name and value. Recurses into a long struct or option, and
/// into the item for `shard`.
fn shorten_field(name: &str, value: &str, shard: Option<u64>) -> (String, String) {
    let inner = value.strip_prefix("Some(").and_then(|rest| rest.strip_suffix(')'));
    let fields = description::fields(inner.unwrap_or(value));
    let is_item = name.is_empty() && value.contains(" { ");
    if (value.len() > MAX_VALUE_LEN || is_item) && fields.len() > 1 {
        let mut pairs = Vec::new();
        for (name, value) in fields.iter().filter(|(name, _)| !heuristics::mentions_groups(name)) {
            let (name, value) = shorten_field(name, value, shard);
            pairs.push(format!("{name}={value}"));
        }
        return (name.to_owned(), format!("{{{}}}", pairs.join(", ")));
    }
    // Equal maps may list their keys in different orders.
    let is_small_map = value.starts_with('{') && value.len() <= 16 * MAX_VALUE_LEN;
    let text = summarize_value(&if is_small_map { canonical(value) } else { value.to_owned() });
    let item = shard.and_then(|shard| shard_items(name, value)?.remove_entry(&shard));
    let Some((shard, item)) = item else { return (name.to_owned(), text) };
    let (_, item) = shorten_field("", item, None);
    // The keys of a map and the variants in a list may show that another shard is stuck.
    let has_variants = text.starts_with('[') && text.contains(char::is_uppercase);
    if value.starts_with('{') || has_variants {
        (name.to_owned(), format!("{text} with [{shard}]={item}"))
    } else {
        (format!("{name}[{shard}]"), item)
    }
}

/// Abbreviates a value. A collection is reduced to its length, variants or keys.
fn summarize_value(value: &str) -> String {
    let inner = value.strip_prefix(['[', '{']).and_then(|rest| rest.strip_suffix([']', '}']));
    let is_log = value.starts_with('[') && value.contains(" { ");
    if value.len() <= MAX_VALUE_LEN && !is_log {
        return super::run_length_encode(value);
    }
    if value.starts_with('"') {
        return "\"..\"".to_owned();
    }
    let Some(inner) = inner else {
        return without_middle(&collapse(value), MAX_VALUE_LEN / 2);
    };
    let items = split(inner);
    let count =
        if items.len() == 1 { "1 item".to_owned() } else { format!("{} items", items.len()) };
    let mut variants: BTreeMap<&str, usize> = BTreeMap::new();
    for item in &items {
        *variants.entry(variant_name(item)).or_default() += 1;
    }
    if (2..=4).contains(&variants.len()) && !variants.contains_key("") {
        let counts = Vec::from_iter(variants.iter().map(|(name, n)| format!("{n} with {name}")));
        return format!("[{count}: {}]", counts.join(", "));
    }
    let keys = Vec::from_iter(items.iter().filter_map(|item| Some(item.split_once(": ")?.0)));
    if value.starts_with('[') || keys.len() < items.len() {
        return format!("[{count}]");
    }
    match keys.join(",") {
        _ if items.len() == 1 && value.len() <= 3 * MAX_VALUE_LEN => value.to_owned(),
        // A key that is a struct has been cut at its first field.
        all if all.len() <= MAX_VALUE_LEN / 2 && !all.contains('{') => {
            format!("{{{}: ..}}", keys.join(": ..,"))
        }
        _ => format!("{{{count}}}"),
    }
}

/// Returns the first variant without values in an item, such as `Done`, or else its first name.
fn variant_name(item: &str) -> &str {
    // Words in strings are data.
    let code = item.split('"').next().unwrap_or_default();
    let mut names = code.split([',', ':', '}']).map(str::trim);
    let is_name = |word: &&str| word.starts_with(char::is_uppercase) && *word != "None";
    let plain = names.find(|word| is_name(word) && word.chars().all(payload::is_identifier_char));
    plain
        .or_else(|| code.split(|c| !payload::is_identifier_char(c)).find(is_name))
        .unwrap_or_default()
}
