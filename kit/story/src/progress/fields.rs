//! What the name of a field says about its meaning. In doubt, it says nothing.

use std::collections::BTreeMap;

use record::debug::split;

/// No lab has fewer shards, so a shorter list is not indexed by them.
const SHARDS: usize = 10;

/// A number that only grows while its server lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Counter {
    Config,
    Commit,
    Applied,
}

pub(super) fn counter(name: &str) -> Option<Counter> {
    let own = name.strip_suffix(".num").unwrap_or(name);
    let is_filler = |word: &&str| {
        matches!(*word, "cur" | "curr" | "current" | "last" | "index" | "idx" | "num")
    };
    match Vec::from_iter(leaf(own).split('_').filter(|word| !is_filler(word)))[..] {
        ["config" | "cfg"] => Some(Counter::Config),
        [] if name == "num" => Some(Counter::Config),
        ["commit" | "committed"] => Some(Counter::Commit),
        ["applied"] => Some(Counter::Applied),
        _ => None,
    }
}

pub(super) fn leaf(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or_default()
}

pub(super) fn is_of_config(name: &str) -> bool {
    name.contains("config") || name.contains("cfg")
}

/// Returns whether a field is of the configuration before the current one.
pub(super) fn is_previous(name: &str) -> bool {
    is_of_config(name) && ["prev", "old", "last"].iter().any(|word| name.starts_with(word))
}

/// Returns the items of a list or a map that has one for each shard.
pub(super) fn shard_items<'a>(name: &str, value: &'a str) -> BTreeMap<u64, &'a str> {
    if !leaf(name).contains("shard") && !leaf(name).contains("stat") {
        return BTreeMap::new();
    }
    // A `Display` may write a list without brackets.
    let inner = value.strip_prefix(['[', '{']).and_then(|rest| rest.strip_suffix([']', '}']));
    let items = split(inner.unwrap_or(value));
    if !value.starts_with('{') && items.len() >= SHARDS {
        return (0..).zip(items.into_iter().map(str::trim)).collect();
    }
    let entries = items.into_iter().filter_map(|item| item.trim().split_once(": "));
    entries.filter_map(|(key, item)| Some((key.parse::<u8>().ok()?.into(), item))).collect()
}
