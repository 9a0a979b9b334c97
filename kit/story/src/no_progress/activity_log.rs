//! Logs the steps of a slow test's typical operation, and the state writes around a hung thread.

use std::collections::BTreeMap;

use record::step::{Step, What};

use super::rpc_stats::RpcStats;
use super::threads::Threads;
use super::{LONG_WAIT_NANOS, MILLISECOND, message_stats};
use crate::text::fmt_secs;

/// The maximum number of entries in a log, and of threads that have a log.
const MAX_ENTRIES: usize = 40;

/// The lines shown for an operation, and on each side of a hung thread's last write.
const MAX_LINES: usize = 12;
const CONTEXT_LINES: usize = 3;

/// Waits up to this many nanoseconds may be caused by the scheduler alone.
const MAX_JITTER_NANOS: u64 = 2 * MILLISECOND;

/// Steps that differ only in their numbers.
#[derive(Debug, Default)]
struct Entry {
    text: String,
    first_values: String,
    /// The source location of a write.
    site: String,
    time_span: [u64; 2],
    count: u64,
    wait_nanos: u64,
}

#[derive(Debug, Default)]
struct ActivityLog {
    since: u64,
    entries: Vec<Entry>,
}

impl ActivityLog {
    /// Merges a step into a matching entry at index `from` or later, or else appends an entry.
    fn add(&mut self, now: u64, from: usize, text: &str, values: &str) -> Option<&mut Entry> {
        let words = |text: &str| text.replace(|c: char| !c.is_alphabetic(), "");
        let is_same = |it: &Entry| it.text == text && words(&it.first_values) == words(values);
        let known = (from..self.entries.len()).find(|&index| is_same(&self.entries[index]));
        let index = known.unwrap_or(self.entries.len());
        if known.is_none() && index < MAX_ENTRIES {
            let new = Entry { text: text.into(), first_values: values.into(), ..Entry::default() };
            self.entries.push(Entry { time_span: [now; 2], ..new });
        }
        let entry = self.entries.get_mut(index)?;
        entry.time_span[1] = now;
        entry.count += 1;
        Some(entry)
    }

    fn format_entry(&self, entry: &Entry) -> String {
        let [first, last] = entry.time_span.map(|t| format_millis(t - self.since));
        let (when, colon) = match entry.count {
            1 => (format!("+{first} ms"), ":"),
            count => (format!("+{first} … {last} ms, {count}×"), ", first"),
        };
        let mut line = format!("{when}: {}", entry.text);
        if !entry.first_values.is_empty() {
            line += &format!("{colon} {}", entry.first_values);
        }
        if entry.wait_nanos > 0 {
            let mean = if entry.count > 1 { " on average" } else { "" };
            line += &format!(", for {} ms{mean}", format_millis(entry.wait_nanos / entry.count));
        }
        line
    }
}

fn format_millis(nanos: u64) -> String {
    format!("{:.1}", nanos as f64 / 1e6)
}

/// Profiles one client operation at a time, to show where the time goes.
#[derive(Debug, Default)]
pub(super) struct OperationProfiler {
    /// The thread of the operation.
    current: Option<(u64, ActivityLog)>,
    /// When each thread last resumed.
    resumed_at: BTreeMap<u64, u64>,
    /// The end, call site and length of each thread's expired wait, until the thread acts.
    expired_waits: BTreeMap<u64, (u64, String, u64)>,
    /// The handler that has saved its server's state, and the line of the persister's own lock.
    saving_handler: Option<(u64, Option<u32>)>,
    /// By duration in milliseconds: the operations' total time, and the log of the latest one.
    by_duration: BTreeMap<u64, (u64, Vec<String>)>,
    last_millis: u64,
}

impl OperationProfiler {
    /// Records a step. Must be called before `threads` and `rpc_stats` see it.
    pub(super) fn record(&mut self, step: &Step<'_>, threads: &Threads, rpc_stats: &RpcStats) {
        let Step { t, thread, .. } = *step;
        let wait_nanos = t - self.resumed_at.get(&thread).unwrap_or(&t);
        match step.what {
            What::Resume { .. } => _ = self.resumed_at.insert(thread, t),
            What::Operation { .. } | What::Enter { .. } if self.current.is_none() => {
                self.current = Some((thread, ActivityLog { since: t, entries: Vec::new() }));
            }
            What::Result { .. } | What::Leave => return self.finish(step, threads),
            _ => {}
        }
        let Some((owner, log)) = &mut self.current else { return };
        let is_own = threads.owner_of(thread, log.since) == *owner;
        let who = step.server.map_or("the client".to_owned(), |id| format!("its handler on S{id}"));
        if let What::Call { .. } | What::Spawn { .. } | What::Rendezvous { .. } | What::Wrote =
            step.what
            && let Some((at, site, wait_nanos)) = self.expired_waits.remove(&thread)
            && at + MILLISECOND > t
            && let text =
                format!("a server acted on a timer, which can add delay: it waited at {site}")
            && let Some(entry) = log.add(t, 0, &text, "")
        {
            entry.wait_nanos += wait_nanos;
        }
        let call = rpc_stats.call_of(thread);
        match (step.what, step.site) {
            (What::Resume { after }, Some(site))
                if is_own && call.is_none() && wait_nanos > MAX_JITTER_NANOS =>
            {
                let text = format!("{who} waited in {after} at {site}");
                log.add(t, 0, &text, "")
                    .into_iter()
                    .for_each(|entry| entry.wait_nanos += wait_nanos);
            }
            (What::Timer, Some(site)) if !is_own && step.server.is_some() => {
                self.expired_waits.insert(thread, (t, site.to_string(), wait_nanos));
            }
            (What::Save { .. }, site) if is_own => {
                self.saving_handler = Some((thread, site.map(|it| it.line)));
            }
            (What::Wrote, Some(site))
                if self
                    .saving_handler
                    .take_if(|it| it.0 == thread && it.1 != Some(site.line))
                    .is_some() =>
            {
                log.add(t, 0, &format!("{who} saved the state at {site}"), "");
            }
            (What::Return { reply, .. }, _) => {
                let Some(call) = call.filter(|call| call.since >= log.since) else { return };
                let method = call.key.name();
                if let Some(to) = call.key.to.filter(|_| is_own) {
                    let reply = reply.map_or("no reply".to_owned(), message_stats::reply_kind);
                    let result = if reply.is_empty() { "returns" } else { "⇒" };
                    log.add(t, 0, format!("{method} to S{to} {result} {reply}").trim_end(), "");
                } else if let Some(from) = step.server {
                    log.add(t, 0, &format!("a call of {method} returns to S{from}"), "");
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, step: &Step<'_>, threads: &Threads) {
        let Some((_, log)) = self.current.take_if(|it| it.0 == step.thread) else { return };
        let Some(operation) = threads.operations.pending.get(&step.thread) else { return };
        let taken = step.t - log.since;
        self.last_millis = taken / MILLISECOND;
        let (total, lines) = self.by_duration.entry(self.last_millis).or_default();
        *total += taken;
        *lines = vec![format!("{}, takes {} ms:", operation.name(), format_millis(taken))];
        lines.extend(log.entries.iter().take(MAX_LINES).map(|entry| log.format_entry(entry)));
        lines.extend((log.entries.len() > MAX_LINES).then(|| "and further steps".to_owned()));
    }

    /// Shows the last operation if it alone has broken a limit, and else a typical one.
    pub(super) fn describe(&self, is_single: bool) -> Option<Vec<String>> {
        let (which, millis) = if is_single {
            ("the slow", self.last_millis)
        } else {
            ("a typical", self.typical_millis()?)
        };
        let mut lines = self.by_duration.get(&millis)?.1.clone();
        lines[0] = format!("{which} operation, {}", lines[0]);
        Some(lines)
    }

    /// Returns the time-weighted median. The plain median would hide a few slow operations.
    fn typical_millis(&self) -> Option<u64> {
        let mut left = self.by_duration.values().map(|(total, _)| total).sum::<u64>() / 2;
        for (&millis, (total, _)) in &self.by_duration {
            let Some(rest) = left.checked_sub(*total) else { return Some(millis) };
            left = rest;
        }
        None
    }
}

/// For each thread that serves an operation: the writes on its server, from its own first one on.
#[derive(Debug, Default)]
pub(super) struct WriteLogs {
    /// Each log's server, and its entry count up to the thread's last new write.
    logs: BTreeMap<u64, (u64, usize, ActivityLog)>,
}

impl WriteLogs {
    /// `changes` are those of the server's description.
    pub(super) fn record(&mut self, step: &Step<'_>, threads: &Threads, changes: &str) {
        if let What::Response { .. } | What::Result { .. } | What::Leave = step.what {
            self.logs.remove(&step.thread);
        }
        let (Some(server), Some(site)) = (step.server, step.site) else { return };
        if step.what != What::Wrote && changes.is_empty() {
            return;
        }
        if threads.operations.pending.contains_key(&threads.owner_of(step.thread, 0)) {
            let new = ActivityLog { since: step.t, entries: Vec::new() };
            self.logs.entry(step.thread).or_insert((server, 0, new));
        }
        if self.logs.len() > MAX_ENTRIES {
            self.logs.pop_first();
        }
        for (&thread, (_, own, log)) in self.logs.iter_mut().filter(|it| it.1.0 == server) {
            let is_own = thread == step.thread;
            let (from, who) =
                if is_own { (0, "the waiting thread") } else { (*own, "another thread") };
            let entry = log.add(step.t, from, &format!("{who} changes data at {site}"), changes);
            let Some(new) = entry.filter(|entry| entry.count == 1) else { continue };
            new.site = site.to_string();
            if is_own {
                *own = log.entries.len();
            }
        }
    }

    /// Describes the writes around a hung thread's last write. Other threads' writes are included
    /// if they changed the state dump, or are in the hung thread's `file`.
    pub(super) fn describe(&self, thread: u64, file: &str, end: u64) -> Option<Vec<String>> {
        let (server, own, log) = self.logs.get(&thread)?;
        let mut sides = [Vec::new(), Vec::new()];
        for (index, entry) in log.entries.iter().enumerate() {
            let next = log.entries.get(index + 1).filter(|next| next.text == entry.text);
            let is_near = index == 0 || index + 1 == *own || entry.site.starts_with(file);
            if !entry.first_values.is_empty() || is_near && next.is_none() {
                sides[usize::from(index >= *own)].push(log.format_entry(entry));
            }
        }
        let [mut before, mut after] = sides;
        if before.len() > CONTEXT_LINES + 2 {
            before.splice(1..before.len() - CONTEXT_LINES, ["..".to_owned()]);
        }
        if after.len() > CONTEXT_LINES + 1 {
            after.splice(1..=after.len() - CONTEXT_LINES, ["..".to_owned()]);
        }
        let heading = format!("some of the changes on S{server} since {}:", fmt_secs(log.since));
        (log.since + LONG_WAIT_NANOS <= end).then(|| [vec![heading], before, after].concat())
    }
}
