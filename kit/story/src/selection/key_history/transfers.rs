//! Finds shard transfers, and other RPCs outside client operations that concern a given key.

use std::collections::{BTreeMap, BTreeSet};

use record::debug;

use super::TargetKey;
use super::groups::Groups;
use super::operations::{Operation, Operations, caller_got_reply};
use crate::selection::evidence::Remark;
use crate::steps::run_stats::Run;
use crate::steps::{Kind, Step};
use crate::text::{heuristics, payload};

#[derive(Default)]
pub(super) struct Transfers {
    /// First the calls around the one that has lost the key, or else those around the write and
    /// the latest ones.
    pub(super) steps: Vec<usize>,
    /// Whether a call has lost the key or the write.
    pub(super) has_loss: bool,
    /// The call before the first one that lacks the key or the write. It may have deleted them.
    pub(super) before_first_gap: Option<usize>,
    /// The omitted calls: rejections, and calls whose reply a later one superseded.
    pub(super) rejected: Vec<usize>,
    /// Whether a call has the key, if its method carries data.
    pub(super) remarks: BTreeMap<usize, Vec<Remark>>,
}

/// `write` is the operation that the wrong read contradicts, with the step at which a put may have
/// overwritten it.
pub(super) fn find(
    run: &Run,
    groups: &Groups,
    operations: &Operations,
    target: TargetKey,
    write: Option<(&Operation, usize)>,
) -> Transfers {
    let mut calls = Vec::from_iter(0..run.steps.all.len());
    calls.retain(|&call| groups.is_service_call(&run[call]) && !operations.contains_call(call));
    calls.retain(|&call| run[call].text != run[target.read].text);
    let learned = infer_shard_fields(run, &calls, target);
    let mut requests: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for &call in &calls {
        let step = &run[call];
        let is_relevant = match target.shard.and_then(|shard| concerns_shard(step, shard, &learned))
        {
            Some(concerns_shard) => concerns_shard,
            None => !target.key.is_empty() && has_key(step, target.key),
        };
        if is_relevant {
            let request = (groups.group_of(&step.party), step.name(), &step.text);
            requests.entry(request).or_default().push(call);
        }
    }
    let mut transfers = Transfers::default();
    for attempts in requests.values() {
        transfers.add(run, operations, attempts);
    }
    transfers.steps.sort_unstable();
    let written = write.and_then(|(write, _)| operations.accepted_calls(write).first().copied());
    let lost = transfers.add_remarks(
        run,
        &methods_with_data(run, &calls, operations),
        target,
        write,
        written,
    );
    transfers.has_loss = lost.is_some();
    transfers.annotate_reordering(run, groups, lost);
    let after_write =
        written.map(|written| transfers.steps.partition_point(|&call| call < written));
    let latest = transfers.steps.len();
    let centers = [lost.unwrap_or(latest), lost.or(after_write).unwrap_or(latest)];
    let mut order = Vec::from_iter(transfers.steps.iter().copied().enumerate());
    order.sort_by_key(|(at, _)| at.abs_diff(centers[0]).min(at.abs_diff(centers[1])));
    transfers.steps = order.into_iter().map(|(_, call)| call).collect();
    transfers
}

impl Transfers {
    /// Adds the first and last accepted attempt of a request, or else the last answered one.
    fn add(&mut self, run: &Run, operations: &Operations, attempts: &[usize]) {
        let caller = |call: usize| run[call].call.as_ref().map(|call| &call.caller);
        let mut accepted = Vec::new();
        let mut last_replies = BTreeMap::new();
        for &call in attempts.iter().rev().filter(|&&call| run[call].reply.is_some()) {
            // The caller retried after this reply, and later got a different one.
            let is_repeated = caller_got_reply(run, call)
                && *last_replies.entry(caller(call)).or_insert(&run[call].reply)
                    != &run[call].reply;
            if is_repeated || operations.is_rejection(call) {
                self.rejected.push(call);
            } else {
                accepted.push(call);
            }
        }
        let answered = attempts.iter().rfind(|&&call| run[call].reply.is_some());
        self.steps.extend(accepted.first().or(answered).or(attempts.last()));
        self.steps.extend(accepted.last().filter(|_| accepted.len() > 1));
    }

    /// Annotates each call with whether it carries the key and the written value. Returns the
    /// position of the first call after the write that lacks either, and after which no new call
    /// has both. `written` is the write's first accepted call.
    fn add_remarks(
        &mut self,
        run: &Run,
        with_data: &BTreeSet<&str>,
        TargetKey { key, .. }: TargetKey,
        write: Option<(&Operation, usize)>,
        written: Option<usize>,
    ) -> Option<usize> {
        let mut lost = None;
        for (at, &call) in self.steps.iter().enumerate() {
            let step = &run[call];
            if !with_data.contains(step.name()) || step.kind == Kind::Loss {
                continue;
            }
            let write = write.filter(|_| written.is_some_and(|written| written < call));
            let lacks = |it: &str| {
                let is_absent =
                    payloads(step).all(|text| !payload::is_truncated(text) && !text.contains(it));
                step.reply.is_some() && survives_encoding(it) && is_absent
            };
            let expected = write.filter(|&(_, overwritten)| call < overwritten);
            let missing = expected.and_then(|(write, _)| write.value).filter(|&value| lacks(value));
            let remark = match missing {
                _ if lacks(key) => Remark::Other(format!("data without key \"{key}\"")),
                _ if !has_key(step, key) => continue,
                Some(value) => {
                    let value = truncate(value);
                    Remark::Other(format!("data with key \"{key}\", without value \"{value}\""))
                }
                None => Remark::HasKey(key.to_owned()),
            };
            self.remarks.insert(call, vec![remark]);
            if write.is_some() && (lacks(key) || missing.is_some()) {
                lost.get_or_insert(at);
                self.before_first_gap.get_or_insert(self.steps[at.saturating_sub(1)]);
            } else if !step.is_stale() {
                lost = None;
            }
        }
        lost
    }

    /// Annotates each call with the calls for a newer configuration that its group had already
    /// answered. At position `lost` and the next, an earlier duplicate with equal reply counts too.
    fn annotate_reordering(&mut self, run: &Run, groups: &Groups, lost: Option<usize>) {
        let mut answered: Vec<(u64, &Step)> = Vec::new();
        for (at, &call) in self.steps.iter().enumerate() {
            let step = &run[call];
            let Some((name, own)) = config_number(step).filter(|_| step.reply.is_some()) else {
                continue;
            };
            let mut methods: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
            let is_suspect = lost.is_some_and(|lost| at == lost || at == lost + 1)
                && self.remarks.contains_key(&call);
            for &(number, earlier) in &answered {
                let is_copy =
                    is_suspect && earlier.label == step.label && earlier.reply == step.reply;
                if (number > own || number == own && is_copy)
                    && earlier.answered_at <= step.t
                    && groups.group_of(&earlier.party) == groups.group_of(&step.party)
                {
                    methods.entry(number).or_default().push(earlier.name());
                }
            }
            if !self.rejected.contains(&call) {
                answered.push((own, step));
            }
            if let Some((number, mut methods)) = methods.pop_last() {
                methods.dedup();
                let methods = methods.join(" and ");
                let remark = format!(
                    "{}'s group had already answered {methods} for {name}={number}",
                    step.party
                );
                self.remarks.entry(call).or_default().push(Remark::Other(remark));
            }
        }
    }
}

fn config_number(step: &Step) -> Option<(String, u64)> {
    let mut named = fields(step).into_iter().filter(|(name, _)| heuristics::is_config_number(name));
    named.find_map(|(name, value)| Some((name, value.parse().ok()?)))
}

fn truncate(value: &str) -> String {
    printing::without_middle(value, 12)
}

fn payloads(step: &Step) -> impl Iterator<Item = &str> {
    [&step.text].into_iter().chain(&step.reply).map(String::as_str)
}

fn has_key(step: &Step, key: &str) -> bool {
    payloads(step).any(|text| payload::has_key(text, key))
}

/// Returns the methods that carry the keys of clients in a readable form.
fn methods_with_data<'a>(run: &'a Run, calls: &[usize], all: &Operations) -> BTreeSet<&'a str> {
    let keys = all.keys();
    let mut methods = BTreeSet::new();
    for step in calls.iter().map(|&call| &run[call]) {
        if !methods.contains(step.name())
            && payloads(step).flat_map(payload::keys).any(|it| keys.contains(it))
        {
            methods.insert(step.name());
        }
    }
    methods
}

/// Returns the names and values of a request's fields. In a tuple, the position is the name.
fn fields(step: &Step) -> Vec<(String, &str)> {
    let tuple = step.text.strip_circumfix('[', ']');
    let mut all = Vec::new();
    for (at, field) in debug::split(tuple.unwrap_or(&step.text)).into_iter().enumerate() {
        all.push(match field.trim().split_once('=') {
            Some((name, value)) if name.chars().all(payload::is_identifier_char) => {
                (name.to_owned(), value)
            }
            _ => (at.to_string(), field.trim()),
        });
    }
    all
}

/// Returns whether a value is this number, or a list or a map that has it.
fn has_number(value: &str, number: u64) -> bool {
    let items = debug::split(value.trim_prefix(['[', '{']));
    items.into_iter().any(|item| {
        let head = item.split(['=', ']', '}']).next().unwrap_or_default();
        head.trim_matches([' ', '"']).parse() == Ok(number)
    })
}

/// Infers which fields hold the shard number: those that contain it in every call with the key.
/// Returns none if one of them is named after shards, because the rest then match by chance.
fn infer_shard_fields(run: &Run, calls: &[usize], target: TargetKey) -> Vec<String> {
    let Some(shard) = target.shard else { return Vec::new() };
    let mut fits = BTreeMap::new();
    for step in calls.iter().map(|&call| &run[call]).filter(|step| has_key(step, target.key)) {
        for (name, value) in fields(step) {
            *fits.entry(name).or_insert(true) &= has_number(value, shard);
        }
    }
    fits.retain(|_, fits| *fits);
    if fits.keys().any(|name| heuristics::mentions_shard(name)) {
        return Vec::new();
    }
    fits.into_keys().collect()
}

/// Returns whether a request is about a shard, or `None` if it names none.
fn concerns_shard(step: &Step, shard: u64, learned: &[String]) -> Option<bool> {
    let mut verdict = None;
    for (name, value) in fields(step) {
        let is_named = heuristics::mentions_shard(&name);
        let is_learned = learned.contains(&name);
        if (is_named || is_learned) && has_number(value, shard) {
            return Some(true);
        }
        if is_learned || is_named && value.parse::<u64>().is_ok() {
            verdict = Some(false);
        }
    }
    verdict
}

/// Returns whether a text can be recognised in the readable form of encoded bytes.
fn survives_encoding(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b' '..=b'~') && !b"\"\\".contains(&byte))
}
