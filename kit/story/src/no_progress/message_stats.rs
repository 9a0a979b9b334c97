//! Summarizes a series of RPC messages: which fields stay constant, and how the others vary.

use std::collections::BTreeSet;

use record::debug::split;
use record::payload_text::{Ids, fields, is_id, is_null, message_among};
use record::progress::Messages;

use crate::text::heuristics::{self, CONFIG_NUM_FIELD, leaf_name};
use crate::text::layout::collapse;
use crate::text::payload;

/// A longer word is data, and not the name of a variant.
const MAX_VARIANT_LEN: usize = 24;

/// Parsing is deferred for up to this many messages, because most precede the reported period.
const MAX_UNPARSED: usize = 256;

#[derive(Clone, Debug)]
struct FieldStats {
    name: String,
    first: String,
    last: String,
    /// An earlier value other than `last`, with a length as far from that of `first` as possible.
    previous: Option<String>,
    /// The minimum and maximum of the numeric values.
    range: Option<(i64, i64)>,
}

impl FieldStats {
    fn new(name: String, value: &str) -> Self {
        let range = value.parse().ok().map(|number| (number, number));
        FieldStats { name, first: value.to_owned(), last: value.to_owned(), previous: None, range }
    }

    fn add(&mut self, value: &str) {
        if self.last == value {
            return;
        }
        let old = std::mem::replace(&mut self.last, value.to_owned());
        // Such a value most likely prints differently. Formatting each one would slow the replay.
        let distance = |text: &str| text.len().abs_diff(self.first.len());
        if self.previous.as_ref().is_none_or(|it| it == value || distance(it) <= distance(&old)) {
            self.previous = Some(old);
        }
        if let (Some((min, max)), Ok(number)) = (self.range, value.parse()) {
            self.range = Some((min.min(number), max.max(number)));
        }
    }

    /// Returns a value in between that the first and the last one would hide.
    fn intermediate_value(&self) -> Option<String> {
        let extremes = self.range.into_iter().flat_map(<[i64; 2]>::from).map(|it| it.to_string());
        let is_same = abbreviate(&self.first) == abbreviate(&self.last);
        let others = if is_same { self.previous.clone() } else { None };
        extremes.chain(others).find(|value| ![&self.first, &self.last].contains(&value))
    }

    /// Returns whether this is the random id of a clerk, and there have been several clerks.
    fn has_several_clerks(&self) -> bool {
        heuristics::mentions_clerk(&self.name) && self.previous.as_deref().is_some_and(is_id)
    }

    fn describe(&self, all: &[FieldStats], with_earlier: bool) -> String {
        let between = self.intermediate_value();
        let mut values = vec![self.first.as_str()];
        values.extend(between.as_deref());
        values.retain(|_| with_earlier);
        values.push(&self.last);
        let mut values = payload::shorten_apart(&values, &abbreviate);
        values.dedup();
        let remark = if self.has_several_clerks() { " (the last of several)" } else { "" };
        // The outer names of a nested field would fill the line.
        let is_unique =
            all.iter().filter(|other| leaf_name(&other.name) == leaf_name(&self.name)).count() == 1;
        let name = if is_unique { leaf_name(&self.name) } else { &self.name };
        // A bundle stores this text, so `render` recognizes a series of values by ` … `.
        format!("{name}{}{}{remark}", if name.is_empty() { "" } else { "=" }, values.join(" … "))
    }
}

/// Counts messages, which come as JSON.
#[derive(Debug, Default)]
pub(super) struct MessageStats {
    pub(super) count: u64,
    /// The number of identical messages at the end of the series.
    pub(super) identical_streak: u64,
    pub(super) latest: String,
    /// The fields of the messages before `unparsed`.
    parsed: Option<Vec<FieldStats>>,
    unparsed: Vec<String>,
    ids: Ids,
}

impl MessageStats {
    pub(super) fn add(&mut self, json: &str) {
        self.count += 1;
        if self.count > 1 && self.latest == json {
            self.identical_streak += 1;
            return;
        }
        self.identical_streak = 1;
        json.clone_into(&mut self.latest);
        self.unparsed.push(json.to_owned());
        if self.unparsed.len() > MAX_UNPARSED {
            let mut ids = std::mem::take(&mut self.ids);
            self.parsed = Some(self.fields(&mut ids));
            self.ids = ids;
            self.unparsed.clear();
        }
    }

    /// Returns the repetitions of the last message, if they are nine tenths of the series.
    pub(super) fn dominant_streak(&self) -> Option<MessageStats> {
        let count = self.identical_streak;
        let unparsed = vec![self.latest.clone()];
        (10 * count >= 9 * self.count).then(|| MessageStats {
            count,
            unparsed,
            ..MessageStats::default()
        })
    }

    fn fields(&self, ids: &mut Ids) -> Vec<FieldStats> {
        let mut all = self.parsed.clone();
        for json in &self.unparsed {
            let is_first = all.is_none();
            let message = payload::hide_binary(&message_among(json, ids), &[]);
            let new = fields(&message);
            // Most messages have the fields of the one before.
            if let Some(all) = &mut all
                && all.len() == new.len()
                && all.iter().zip(&new).all(|(field, (name, _))| field.name == *name)
            {
                for (field, (_, value)) in all.iter_mut().zip(&new) {
                    field.add(value);
                }
                continue;
            }
            let mut earlier = all.take().unwrap_or_default();
            let all = all.insert(Vec::new());
            for (name, value) in new {
                let mut field = match earlier.iter().position(|field| field.name == name) {
                    Some(index) => earlier.remove(index),
                    // Some messages lack the field: they are a different variant, or too long.
                    None => FieldStats::new(name, if is_first { value } else { "?" }),
                };
                field.add(value);
                all.push(field);
            }
        }
        all.unwrap_or_default()
    }

    pub(super) fn summarize(&self) -> Messages {
        let mut messages = Messages::default();
        messages.count = self.count;
        let fields = self.fields(&mut self.ids.clone());
        // The numbers of different clerks would look like one that jumps or goes back.
        let is_mixed = fields.iter().any(FieldStats::has_several_clerks);
        let mut variant = "";
        for field in &fields {
            let mut outer = field.name.rsplit('.').skip(1);
            let own = outer.find(|name| name.starts_with(char::is_uppercase)).unwrap_or(variant);
            let label = if own == variant { String::new() } else { format!("{own}: ") };
            variant = own;
            let is_last_only = is_mixed && (field.range.is_some() || field.has_several_clerks());
            messages.fields.push(label + &field.describe(&fields, !is_last_only));
        }
        messages
    }
}

fn abbreviate(value: &str) -> String {
    // A short list of numbers, such as a configuration, says more than its length.
    let is_short = value.len() <= 60 && !value.contains('{');
    if is_short {
        return payload::run_length_encode(value);
    }
    if let Some(num) = heuristics::json_config_number(value) {
        return format!("{{{CONFIG_NUM_FIELD}={num} ..}}");
    }
    // Such a pair is a value and its version.
    if let Some(inner) = value.strip_circumfix('[', ']')
        && let [text, number] = split(inner)[..]
        && text.starts_with('"')
        && number.trim().parse::<u64>().is_ok()
    {
        return format!("[{}, {}]", abbreviate(text), number.trim());
    }
    let text = collapse(value);
    // The ends of a struct in a list would say less than the list's length.
    if text.starts_with("[{") && text.ends_with("}]") && text.len() > MAX_VARIANT_LEN {
        let count = split(&text[1..text.len() - 1]).len();
        return format!("[{count} {}]", if count == 1 { "item" } else { "items" });
    }
    printing::without_middle(&text, 12)
}

/// Returns the flags and variants of a reply. Replies that agree in them are counted together.
pub(super) fn reply_kind(json: &str) -> String {
    let mut kind = String::new();
    for (name, value) in fields(&payload::message(json)) {
        let word = value.trim_matches('"');
        let is_variant =
            word.starts_with(char::is_uppercase) && word.chars().all(char::is_alphabetic);
        if matches!(value, "true" | "false")
            || is_null(value)
            || is_variant && word.len() <= MAX_VARIANT_LEN
        {
            kind += &format!("{name}{}{word} ", if name.is_empty() { "" } else { "=" });
        } else if kind.is_empty() && name.starts_with(char::is_uppercase) {
            kind += name.split('.').next().unwrap_or_default();
        }
    }
    kind
}

pub(super) fn shards_of(json: &str) -> BTreeSet<u64> {
    if !heuristics::mentions_shard(json) {
        return BTreeSet::new();
    }
    let message = payload::message(json);
    let fields = fields(&message);
    crate::collections::set(
        fields.iter().flat_map(|(name, value)| heuristics::shards_in(name, value)),
    )
}
