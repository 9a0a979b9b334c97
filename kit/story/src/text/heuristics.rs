//! Guesses what a solution's field and method names mean. No other file matches on such names.
//!
//! A guess may be wrong, so it only selects what a report shows. The report quotes the fields that
//! it relies on, and stays true if they mean something else.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use record::debug::split;
use record::description::Change;
use record::payload_text::NO_VALUE;

pub(crate) const SHARD_COUNTS: RangeInclusive<usize> = 10..=12;

pub(crate) const CONFIG_NUM_FIELD: &str = "num";

/// A state field that never decreases within one incarnation of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Counter {
    Config,
    Commit,
    Applied,
}

pub(crate) fn counter_kind(name: &str) -> Option<Counter> {
    let own = name.trim_suffix(".num");
    match main_words(own)[..] {
        ["config" | "cfg"] => Some(Counter::Config),
        [] if name == CONFIG_NUM_FIELD => Some(Counter::Config),
        ["commit" | "committed"] => Some(Counter::Commit),
        ["applied"] => Some(Counter::Applied),
        _ => None,
    }
}

/// Returns the words of a field's name that tell it from others: `applied` for `last_applied`.
fn main_words(name: &str) -> Vec<&str> {
    let is_filler = |word: &&str| {
        matches!(*word, "cur" | "curr" | "current" | "last" | "index" | "idx" | "num")
    };
    leaf_name(name).split('_').filter(|word| !is_filler(word)).collect()
}

/// Returns whether a change concerns what a check has compared, such as `role` or `term`.
pub(crate) fn is_change_of(compared: &str, Change { path, old, new, .. }: &Change) -> bool {
    let words = main_words(path);
    match compared {
        // A solution may write a role as `Leader`, as `is_leader: true`, or as `state: 2`.
        "role" => {
            // `leader: Some(2)` is not a role, but the server that this one follows.
            let is_flag = words == ["leader"] && matches!(new.as_str(), "true" | "false");
            is_flag
                || matches!(words[..], ["role" | "state"] | ["is", "leader"])
                || mentions_leader(old)
                || mentions_leader(new)
        }
        // `last_term` and `snapshot.term` are the terms of entries, not of the server.
        "term" => words == ["term"] && !["last", "log", "snap"].iter().any(|it| path.contains(it)),
        _ => words == [compared],
    }
}

pub(crate) fn is_config_number(name: &str) -> bool {
    counter_kind(name) == Some(Counter::Config)
}

/// Returns whether a message or a state holds the configuration with this number.
pub(crate) fn has_config(text: &str, num: u64) -> bool {
    text.contains(&format!("{{{CONFIG_NUM_FIELD}={num},"))
}

/// Returns whether a reply is that configuration. A request with this prefix only asks for it.
pub(crate) fn is_config(reply: &str, num: u64) -> bool {
    reply.starts_with(&format!("{CONFIG_NUM_FIELD}={num},"))
}

pub(crate) fn json_config_number(value: &str) -> Option<&str> {
    value.strip_prefix(&format!(r#""{{\"{CONFIG_NUM_FIELD}\":"#))?.split(',').next()
}

pub(crate) fn leaf_name(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or_default()
}

pub(crate) fn mentions_config(name: &str) -> bool {
    name.contains("config") || name.contains("cfg")
}

pub(crate) fn is_previous_config(name: &str) -> bool {
    mentions_config(name) && ["prev", "old", "last"].iter().any(|word| name.starts_with(word))
}

pub(crate) fn mentions_shard(name: &str) -> bool {
    record::payload_text::contains(name, "shard")
}

/// Returns whether the path of a change leads into the item of a shard.
pub(crate) fn is_shard_item(path: &str, shard: u64) -> bool {
    path.contains(&format!("shards[{shard}]"))
}

/// Returns whether the path of a change is the item of a shard itself.
pub(crate) fn is_whole_shard(path: &str, shard: u64) -> bool {
    path.ends_with(&format!("shards[{shard}]"))
}

/// Returns whether the path of a change leads into the item with this number, as `slots[4].promised` does.
pub(crate) fn is_in_item(path: &str, index: u64) -> bool {
    path.contains(&format!("[{index}]"))
}

pub(crate) fn is_term(name: &str) -> bool {
    name.ends_with("term")
}

/// Returns whether the result of a call such as Raft's `start` has this term.
pub(crate) fn has_term(result: &str, term: &str) -> bool {
    result.rsplit_once("term=").is_some_and(|(_, own)| own == term)
}

/// Returns whether a field has the groups of a configuration, with the names of their servers.
pub(crate) fn mentions_groups(name: &str) -> bool {
    name.contains("groups")
}

pub(crate) fn mentions_clerk(name: &str) -> bool {
    name.contains("client") || name.contains("clerk")
}

pub(crate) fn is_own_id(name: &str) -> bool {
    matches!(name, "me" | "gid")
}

pub(crate) fn offers_snapshot(method: &str) -> bool {
    method.contains("Snapshot")
}

/// Returns whether a reply flag looks like a rejection.
pub(crate) fn is_rejection(flag: &str) -> bool {
    let text = flag.to_lowercase().replace('"', "");
    let (name, value) = text.split_once('=').unwrap_or((&text, &text));
    match value {
        "false" => {
            name == "ok" || ["granted", "success", "accepted"].iter().any(|it| name.ends_with(it))
        }
        "true" => ["reject", "refus", "wrong"].iter().any(|it| name.starts_with(it)),
        "ok" | "success" | "none" | "null" | "()" | NO_VALUE | "leader" => false,
        _ => name.starts_with("err") || mentions_leader(value),
    }
}

/// Returns whether a reply flag is a variant that says no, such as `No` or `vote="Reject"`.
pub(crate) fn is_negative_variant(flag: &str) -> bool {
    let variant = flag.rsplit('=').next().unwrap_or(flag);
    matches!(variant.trim_matches('"'), "No" | "Refused" | "Reject" | "Rejected")
}

pub(crate) fn mentions_leader(flag: &str) -> bool {
    flag.to_lowercase().contains("leader")
}

/// Returns the shards that a field of a request names, outside of a configuration.
pub(crate) fn shards_in(name: &str, value: &str) -> Vec<u64> {
    let Some((_, rest)) = name.rsplit_once("shard").filter(|_| !mentions_config(name)) else {
        return Vec::new();
    };
    if let ("" | "_id" | ".id" | "_idx" | "_index" | "_num", Ok(shard)) = (rest, value.parse()) {
        return vec![shard];
    }
    let mut shards = Vec::new();
    for item in split(value.strip_prefix(['[', '{']).unwrap_or_default()) {
        let number = match item.split_once('=') {
            // A map to plain values is the data of one shard.
            Some((key, inner)) if inner.starts_with('{') && !rest.contains('.') => key,
            None if matches!(rest, "s" | "_ids") => item,
            _ => continue,
        };
        shards.extend(number.trim_matches([' ', '"', ']']).parse::<u64>());
    }
    shards
}

/// Parses a list or map with one item per shard. Returns `None` for other values, such as a short
/// list, which cannot show that a shard is missing.
pub(crate) fn shard_items<'a>(name: &str, value: &'a str) -> Option<BTreeMap<u64, &'a str>> {
    let is_list = !value.starts_with('{');
    let has_items = mentions_shard(leaf_name(name)) || is_list && leaf_name(name).contains("stat");
    if !has_items {
        return None;
    }
    // A `Display` may write a list without brackets.
    let inner = value.strip_circumfix(['[', '{'], [']', '}']);
    let items = split(inner.unwrap_or(value));
    if is_list && items.len() >= *SHARD_COUNTS.start() {
        return Some((0..).zip(items.into_iter().map(str::trim)).collect());
    }
    let mut entries = BTreeMap::new();
    for entry in items.into_iter().map(str::trim).filter(|entry| !entry.is_empty()) {
        let (key, item) = entry.split_once(": ")?;
        entries.insert(key.parse::<u8>().ok()?.into(), item);
    }
    Some(entries)
}
