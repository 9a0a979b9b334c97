//! What has happened, in order: during a typical operation of a test that is too slow, and on the
//! server of a thread that hangs.

use std::collections::BTreeMap;

use record::step::{Step, What};

use super::links::Links;
use super::threads::Threads;
use super::{LONG, MOMENT, tally, time};

/// A journal keeps this many entries, and so many threads have one.
const KEPT: usize = 40;

/// The lines for an operation, and those on each side of a hanging thread's last write.
const LINES: usize = 12;
const AROUND: usize = 3;

/// The scheduler alone may delay a thread by so many nanoseconds.
const SHORT: u64 = 2 * MOMENT;

/// Steps that differ only in their numbers.
#[derive(Debug, Default)]
struct Entry {
    text: String,
    /// The values of the first step.
    values: String,
    /// The line of a write.
    site: String,
    times: [u64; 2],
    count: u64,
    waited: u64,
}

#[derive(Debug, Default)]
struct Journal {
    since: u64,
    entries: Vec<Entry>,
}

impl Journal {
    /// Counts a step in an entry from the place `from` on, or else gives it a new one.
    fn add(&mut self, now: u64, from: usize, text: &str, values: &str) -> Option<&mut Entry> {
        let words = |text: &str| text.replace(|c: char| !c.is_alphabetic(), "");
        let is_same = |it: &Entry| it.text == text && words(&it.values) == words(values);
        let known = (from..self.entries.len()).find(|&place| is_same(&self.entries[place]));
        let place = known.unwrap_or(self.entries.len());
        if known.is_none() && place < KEPT {
            let new = Entry { text: text.into(), values: values.into(), ..Entry::default() };
            self.entries.push(Entry { times: [now; 2], ..new });
        }
        let entry = self.entries.get_mut(place)?;
        entry.times[1] = now;
        entry.count += 1;
        Some(entry)
    }

    fn line(&self, entry: &Entry) -> String {
        let [first, last] = entry.times.map(|t| millis(t - self.since));
        let (when, colon) = match entry.count {
            1 => (format!("+{first} ms"), ":"),
            count => (format!("+{first} … {last} ms, {count}×"), ", first"),
        };
        let mut line = format!("{when}: {}", entry.text);
        if !entry.values.is_empty() {
            line += &format!("{colon} {}", entry.values);
        }
        if entry.waited > 0 {
            let mean = if entry.count > 1 { " on average" } else { "" };
            line += &format!(", for {} ms{mean}", millis(entry.waited / entry.count));
        }
        line
    }
}

fn millis(nanos: u64) -> String {
    format!("{:.1}", nanos as f64 / 1e6)
}

/// Follows one operation at a time.
#[derive(Debug, Default)]
pub(super) struct Typical {
    /// The thread of the operation.
    followed: Option<(u64, Journal)>,
    /// When each thread has last begun to run.
    resumed: BTreeMap<u64, u64>,
    /// The line and the length of a wait that a timer has ended, until the thread acts.
    woken: BTreeMap<u64, (u64, String, u64)>,
    /// The handler that has saved its server's state, and the line of the persister's own lock.
    saving: Option<(u64, Option<u32>)>,
    /// By their milliseconds: the time of all operations, and the lines of the latest one.
    finished: BTreeMap<u64, (u64, Vec<String>)>,
    /// The milliseconds of the last operation.
    last: u64,
}

impl Typical {
    /// Takes a step before `threads` and `links` do.
    pub(super) fn take(&mut self, step: &Step<'_>, threads: &Threads, links: &Links) {
        let Step { t, thread, .. } = *step;
        let waited = t - self.resumed.get(&thread).unwrap_or(&t);
        match step.what {
            What::Resume { .. } => _ = self.resumed.insert(thread, t),
            What::Operation { .. } | What::Enter { .. } if self.followed.is_none() => {
                self.followed = Some((thread, Journal { since: t, entries: Vec::new() }));
            }
            What::Result { .. } | What::Leave => return self.finish(step, threads),
            _ => {}
        }
        let Some((owner, journal)) = &mut self.followed else { return };
        let is_own = threads.owner_of(thread, journal.since) == *owner;
        let who = step.server.map_or("the client".to_owned(), |id| format!("its handler on S{id}"));
        if let What::Call { .. } | What::Spawn { .. } | What::Rendezvous { .. } | What::Wrote =
            step.what
            && let Some((at, site, waited)) = self.woken.remove(&thread)
            && at + MOMENT > t
            && let text = format!("a server acts after a timed wait at {site}")
            && let Some(entry) = journal.add(t, 0, &text, "")
        {
            entry.waited += waited;
        }
        let call = links.call_of(thread);
        match (step.what, step.site) {
            (What::Resume { after }, Some(site)) if is_own && call.is_none() && waited > SHORT => {
                let text = format!("{who} waited in {after} at {site}");
                journal.add(t, 0, &text, "").into_iter().for_each(|entry| entry.waited += waited);
            }
            (What::Timer, Some(site)) if !is_own && step.server.is_some() => {
                self.woken.insert(thread, (t, site.to_string(), waited));
            }
            (What::Save { .. }, site) if is_own => {
                self.saving = Some((thread, site.map(|it| it.line)));
            }
            (What::Wrote, Some(site))
                if self
                    .saving
                    .take_if(|it| it.0 == thread && it.1 != Some(site.line))
                    .is_some() =>
            {
                journal.add(t, 0, &format!("{who} saved the state at {site}"), "");
            }
            (What::Return { reply, .. }, _) => {
                let Some(call) = call.filter(|call| call.since >= journal.since) else { return };
                let method = call.key.name();
                if let Some(to) = call.key.to.filter(|_| is_own) {
                    let reply = reply.map_or("no reply".to_owned(), tally::kind_of);
                    journal.add(t, 0, format!("{method} to S{to} ⇒ {reply}").trim_end(), "");
                } else if let Some(from) = step.server {
                    journal.add(t, 0, &format!("a call of {method} returns to S{from}"), "");
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, step: &Step<'_>, threads: &Threads) {
        let Some((_, journal)) = self.followed.take_if(|it| it.0 == step.thread) else { return };
        let Some(operation) = threads.operations.pending.get(&step.thread) else { return };
        let taken = step.t - journal.since;
        self.last = taken / MOMENT;
        let (total, lines) = self.finished.entry(self.last).or_default();
        *total += taken;
        *lines = vec![format!("{}, takes {} ms:", operation.name(), millis(taken))];
        lines.extend(journal.entries.iter().take(LINES).map(|entry| journal.line(entry)));
        lines.extend((journal.entries.len() > LINES).then(|| "and further steps".to_owned()));
    }

    /// Shows the last operation if it alone has broken a limit, and else a typical one.
    pub(super) fn describe(mut self, is_single: bool) -> Option<Vec<String>> {
        let (which, millis) =
            if is_single { ("the slow", self.last) } else { ("a typical", self.typical()?) };
        let (_, mut lines) = self.finished.remove(&millis)?;
        lines[0] = format!("{which} operation, {}", lines[0]);
        Some(lines)
    }

    /// Half of the time goes to faster operations. The median would hide a few very slow ones.
    fn typical(&self) -> Option<u64> {
        let mut left = self.finished.values().map(|(total, _)| total).sum::<u64>() / 2;
        for (&millis, (total, _)) in &self.finished {
            let Some(rest) = left.checked_sub(*total) else { return Some(millis) };
            left = rest;
        }
        None
    }
}

/// For each thread that serves an operation: the writes on its server, from its own first one on.
#[derive(Debug, Default)]
pub(super) struct Writes {
    /// With the server, and the number of entries up to the thread's last new write.
    journals: BTreeMap<u64, (u64, usize, Journal)>,
}

impl Writes {
    /// `changes` are those of the server's description.
    pub(super) fn take(&mut self, step: &Step<'_>, threads: &Threads, changes: &str) {
        if let What::Response { .. } | What::Result { .. } | What::Leave = step.what {
            self.journals.remove(&step.thread);
        }
        let (Some(server), Some(site)) = (step.server, step.site) else { return };
        if step.what != What::Wrote && changes.is_empty() {
            return;
        }
        if threads.operations.pending.contains_key(&threads.owner_of(step.thread, 0)) {
            let new = Journal { since: step.t, entries: Vec::new() };
            self.journals.entry(step.thread).or_insert((server, 0, new));
        }
        if self.journals.len() > KEPT {
            self.journals.pop_first();
        }
        for (&thread, (_, own, journal)) in self.journals.iter_mut().filter(|it| it.1.0 == server) {
            let is_own = thread == step.thread;
            let (from, who) = if is_own { (0, "it") } else { (*own, "another thread") };
            let entry = journal.add(step.t, from, &format!("{who} writes at {site}"), changes);
            let Some(new) = entry.filter(|entry| entry.count == 1) else { continue };
            new.site = site.to_string();
            if is_own {
                *own = journal.entries.len();
            }
        }
    }

    /// Tells the writes around the last one of a thread that has not ended for long. Those of other
    /// threads count if they have changed the description, or are in the thread's `file`.
    pub(super) fn describe(&self, thread: u64, file: &str, end: u64) -> Option<Vec<String>> {
        let (server, own, journal) = self.journals.get(&thread)?;
        let mut sides = [Vec::new(), Vec::new()];
        for (place, entry) in journal.entries.iter().enumerate() {
            let next = journal.entries.get(place + 1).filter(|next| next.text == entry.text);
            let is_near = place == 0 || place + 1 == *own || entry.site.starts_with(file);
            if !entry.values.is_empty() || is_near && next.is_none() {
                sides[usize::from(place >= *own)].push(journal.line(entry));
            }
        }
        let [mut before, mut after] = sides;
        if before.len() > AROUND + 2 {
            before.splice(1..before.len() - AROUND, ["..".to_owned()]);
        }
        if after.len() > AROUND + 1 {
            after.splice(1..=after.len() - AROUND, ["..".to_owned()]);
        }
        let heading =
            format!("S{server} since that thread's first write, at {}:", time(journal.since));
        (journal.since + LONG <= end).then(|| [vec![heading], before, after].concat())
    }
}
