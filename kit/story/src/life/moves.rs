//! The calls that are about a key or its shard, but belong to no client's operation on it. Most of
//! them move the shard.

use std::collections::{BTreeMap, BTreeSet};

use record::debug;

use super::Subject;
use super::groups::Groups;
use super::operations::{Operation, Operations, has_returned};
use crate::run::Run;
use crate::steps::{Kind, Step};
use crate::{names, words};

#[derive(Default)]
pub(super) struct Moves {
    /// First the calls around the one that has lost the key, or else those around the write and
    /// the latest ones.
    pub(super) steps: Vec<usize>,
    /// The calls that are left out: refusals, and those whose reply a later one has replaced.
    pub(super) refused: Vec<usize>,
    /// Whether a call has the key, if its method carries data.
    pub(super) remarks: BTreeMap<usize, String>,
}

/// `write` is the operation that the read is wrong about.
pub(super) fn find(
    run: &Run,
    groups: &Groups,
    operations: &Operations,
    subject: Subject,
    write: Option<&Operation>,
) -> Moves {
    let mut calls = Vec::from_iter(0..run.steps.all.len());
    calls.retain(|&call| groups.is_of_service(&run[call]) && !operations.has(call));
    calls.retain(|&call| run[call].text != run[subject.read].text);
    let learned = names_of_shard(run, &calls, subject);
    let mut requests: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for &call in &calls {
        let step = &run[call];
        let is_about = match subject.shard.and_then(|shard| is_of_shard(step, shard, &learned)) {
            Some(is_of_shard) => is_of_shard,
            None => !subject.key.is_empty() && has_key(step, subject.key),
        };
        if is_about {
            let request = (groups.of(&step.party), &step.sort, &step.text);
            requests.entry(request).or_default().push(call);
        }
    }
    let mut moves = Moves::default();
    for attempts in requests.values() {
        moves.add(run, operations, attempts);
    }
    moves.steps.sort_unstable();
    let written = write.and_then(|write| operations.accepted(write).first().copied());
    let lost = moves.add_remarks(
        run,
        &methods_with_data(run, &calls, operations),
        subject,
        write,
        written,
    );
    moves.add_overtaking(run, groups, lost);
    let after_write = written.map(|written| moves.steps.partition_point(|&call| call < written));
    let latest = moves.steps.len();
    let centers = [lost.unwrap_or(latest), lost.or(after_write).unwrap_or(latest)];
    let mut order = Vec::from_iter(moves.steps.iter().copied().enumerate());
    order.sort_by_key(|(at, _)| at.abs_diff(centers[0]).min(at.abs_diff(centers[1])));
    moves.steps = order.into_iter().map(|(_, call)| call).collect();
    moves
}

impl Moves {
    /// Adds the first and the last of the equal requests to a group that it has accepted. If there
    /// is none, its last answer stands in.
    fn add(&mut self, run: &Run, operations: &Operations, attempts: &[usize]) {
        let caller = |call: usize| run[call].call.as_ref().map(|call| &call.caller);
        let mut accepted = Vec::new();
        let mut last_replies = BTreeMap::new();
        for &call in attempts.iter().rev().filter(|&&call| run[call].reply.is_some()) {
            // The caller was not content with this reply, and has later got another one.
            let is_repeated = has_returned(run, call)
                && *last_replies.entry(caller(call)).or_insert(&run[call].reply)
                    != &run[call].reply;
            if is_repeated || operations.is_refused(call) {
                self.refused.push(call);
            } else {
                accepted.push(call);
            }
        }
        let answered = attempts.iter().rfind(|&&call| run[call].reply.is_some());
        self.steps.extend(accepted.first().or(answered).or(attempts.last()));
        self.steps.extend(accepted.last().filter(|_| accepted.len() > 1));
    }

    /// Says which calls have the key and the value of the write. Returns the position of the first
    /// call after the write that lacks one of them, and after which no new call has both.
    /// `written` is the first call of the write that a server has accepted.
    fn add_remarks(
        &mut self,
        run: &Run,
        with_data: &BTreeSet<&str>,
        Subject { key, .. }: Subject,
        write: Option<&Operation>,
        written: Option<usize>,
    ) -> Option<usize> {
        let mut lost = None;
        for (at, &call) in self.steps.iter().enumerate() {
            let step = &run[call];
            if !with_data.contains(&*step.sort) || step.kind == Kind::Loss {
                continue;
            }
            let write = write.filter(|_| written.is_some_and(|written| written < call));
            let is_cut = |text: &str| text.ends_with("...") || text.contains(printing::GAP);
            let lacks = |it: &str| {
                let is_absent = texts(step).all(|text| !is_cut(text) && !text.contains(it));
                step.reply.is_some() && survives_encoding(it) && is_absent
            };
            let missing = write.and_then(|write| write.value).filter(|&value| lacks(value));
            let remark = match missing {
                _ if lacks(key) => format!("without \"{key}\""),
                _ if !has_key(step, key) => continue,
                Some(value) => format!("with \"{key}\", without \"{}\"", short(value)),
                None => format!("with \"{key}\""),
            };
            self.remarks.insert(call, remark);
            if write.is_some() && (lacks(key) || missing.is_some()) {
                lost.get_or_insert(at);
            } else if !step.is_stale() {
                lost = None;
            }
        }
        lost
    }

    /// Says of each call which calls with a higher configuration number its group had answered
    /// before. For the call at the position `lost`, an earlier copy counts too.
    fn add_overtaking(&mut self, run: &Run, groups: &Groups, lost: Option<usize>) {
        let mut answered: Vec<(u64, &Step)> = Vec::new();
        for (at, &call) in self.steps.iter().enumerate() {
            let step = &run[call];
            let Some((name, own)) = configuration(step).filter(|_| step.reply.is_some()) else {
                continue;
            };
            let mut methods: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
            for &(number, earlier) in &answered {
                let is_copy = lost == Some(at) && earlier.sort == step.sort;
                if (number > own || number == own && is_copy)
                    && earlier.answered <= step.t
                    && groups.of(&earlier.party) == groups.of(&step.party)
                {
                    methods.entry(number).or_default().push(&earlier.sort);
                }
            }
            if !self.refused.contains(&call) {
                answered.push((own, step));
            }
            if let Some((number, mut methods)) = methods.pop_last() {
                methods.dedup();
                let remark = self.remarks.entry(call).or_default();
                let separator = if remark.is_empty() { "" } else { "; " };
                let methods = methods.join(" and ");
                *remark +=
                    &format!("{separator}its group had answered {methods} for {name}={number}");
            }
        }
    }
}

/// Returns the field with the configuration that a request belongs to, and its number.
fn configuration(step: &Step) -> Option<(String, u64)> {
    let mut named = fields(step).into_iter().filter(|(name, _)| names::is_config_number(name));
    named.find_map(|(name, value)| Some((name, value.parse().ok()?)))
}

fn short(value: &str) -> String {
    printing::without_middle(value, 12)
}

fn texts(step: &Step) -> impl Iterator<Item = &str> {
    [&step.text].into_iter().chain(&step.reply).map(String::as_str)
}

fn has_key(step: &Step, key: &str) -> bool {
    texts(step).any(|text| words::has_key(text, key))
}

/// Returns the methods that carry the keys of clients in a readable form.
fn methods_with_data<'a>(run: &'a Run, calls: &[usize], all: &Operations) -> BTreeSet<&'a str> {
    let keys = all.keys();
    let mut methods = BTreeSet::new();
    for step in calls.iter().map(|&call| &run[call]) {
        if !methods.contains(&*step.sort)
            && texts(step).flat_map(words::keys).any(|it| keys.contains(it))
        {
            methods.insert(&*step.sort);
        }
    }
    methods
}

/// Returns the names and values of a request's fields. In a tuple, the position is the name.
fn fields(step: &Step) -> Vec<(String, &str)> {
    let tuple = step.text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    let mut all = Vec::new();
    for (at, field) in debug::split(tuple.unwrap_or(&step.text)).into_iter().enumerate() {
        all.push(match field.trim().split_once('=') {
            Some((name, value)) if name.chars().all(words::is_in_name) => (name.to_owned(), value),
            _ => (at.to_string(), field.trim()),
        });
    }
    all
}

/// Returns whether a value is this number, or a list or a map that has it.
fn has_number(value: &str, number: u64) -> bool {
    let items = debug::split(value.strip_prefix(['[', '{']).unwrap_or(value));
    items.into_iter().any(|item| {
        let head = item.split(['=', ']', '}']).next().unwrap_or_default();
        head.trim_matches([' ', '"']).parse() == Ok(number)
    })
}

/// Returns the names of the fields that have the number of the shard whenever a call has the key.
/// If a name says that it is the shard, the others do so by chance.
fn names_of_shard(run: &Run, calls: &[usize], subject: Subject) -> Vec<String> {
    let Some(shard) = subject.shard else { return Vec::new() };
    let mut fits = BTreeMap::new();
    for step in calls.iter().map(|&call| &run[call]).filter(|step| has_key(step, subject.key)) {
        for (name, value) in fields(step) {
            *fits.entry(name).or_insert(true) &= has_number(value, shard);
        }
    }
    fits.retain(|_, fits| *fits);
    if fits.keys().any(|name| names::is_of_shards(name)) {
        return Vec::new();
    }
    fits.into_keys().collect()
}

/// Returns whether a request is about a shard, or `None` if it names none.
fn is_of_shard(step: &Step, shard: u64, learned: &[String]) -> Option<bool> {
    let mut verdict = None;
    for (name, value) in fields(step) {
        let is_named = names::is_of_shards(&name);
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
