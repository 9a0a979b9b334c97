//! The printed text: the steps of a bundle's run, its deciding moment and its failure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs::{self, File};
use std::io::BufReader;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use printing::escaped;
use record::Finding;
use record::bundle::{FACTS, Facts, Operation, PAGE, STORY, TRACE, Verdict};
use serde::Serialize;
use serde_json::json;

use super::search::{Decision, RESOLUTION, Risk};
use super::steps::{self, Step, Steps};
use super::tries::Found;
use super::words::cut;
use crate::files::{self, cannot};
use crate::wording::counted;

/// The largest number of steps in the terminal.
const SHOWN: usize = 40;

/// The largest number of characters of a request or a reply.
const WIDTH: usize = 200;

/// The largest number of places in the line about the deciding moment.
const PLACES: usize = 6;

/// A step as it is printed, with the lines below it.
#[derive(Serialize)]
struct Passage {
    /// The time in nanoseconds.
    t: u64,
    text: String,
}

/// A run, ready to be told.
pub(super) struct Story {
    bundle: PathBuf,
    steps: Vec<Step>,
    /// The message of the failure, and its time in nanoseconds.
    failure: (String, u64),
    /// The deciding moment in nanoseconds.
    moment: (u64, u64),
    /// The handlers and lines that have run in the deciding moment.
    ran: BTreeSet<String>,
    /// If the failure is about a key: this key in quotes, and the time of the wrong result.
    misfit: Option<(String, u64)>,
}

/// Reads the facts of a bundle.
pub(super) fn facts(bundle: &Path) -> Result<Facts> {
    let path = bundle.join(FACTS);
    let text = fs::read(&path).with_context(|| cannot("read", &path))?;
    serde_json::from_slice(&text).with_context(|| cannot("read", &path))
}

fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}

/// Returns the operations on the key whose history is wrong, the latest first.
fn operations(bundle: &Path, finding: &Finding) -> Vec<Operation> {
    let mut all = Operation::read(bundle);
    // Several keys may be wrong, but the failure is about only one.
    let misfits = all.iter().filter(|one| one.verdict == Verdict::Misfit);
    let wrong = misfits.min_by_key(|one| one.key != finding.key).map(|one| one.partition);
    all.retain(|one| Some(one.partition) == wrong && one.verdict != Verdict::Later);
    all.sort_by_key(|one| std::cmp::Reverse(one.ret));
    all
}

/// Returns a key as the steps have it.
fn quoted(key: &str) -> String {
    json!(key).to_string()
}

/// Returns the key of a wrong result, in quotes, if clients have sent it.
fn wrong_key(finding: &Finding, steps: &[Step]) -> Option<String> {
    let key = quoted(finding.key.as_ref().filter(|_| finding.kind.is_about_result())?);
    steps.iter().any(|step| !step.is_inner && step.text.contains(&key)).then_some(key)
}

impl Story {
    pub(super) fn read(bundle: &Path, decision: &Decision) -> Result<Self> {
        let (facts, path) = (facts(bundle)?, bundle.join(TRACE));
        let end = (facts.time_s.unwrap_or_default() * 1e9) as u64;
        let moment = (decision.open.as_nanos() as u64, decision.certain.as_nanos() as u64);
        let trace = File::open(&path).with_context(|| cannot("read", &path))?;
        let (mut steps, mut ran) = (Steps::default(), BTreeSet::new());
        let finding = Finding::read(bundle, &facts);
        let message = facts.message.unwrap_or_default();
        let mut operations = operations(bundle, &finding);
        let misfit = operations.iter().rfind(|one| one.verdict == Verdict::Misfit);
        let misfit =
            misfit.map(|one| (one.key.as_deref().map(quoted).unwrap_or_default(), one.ret as u64));
        let mut add_operations = |steps: &mut Steps, until: u64| {
            while let Some(one) = operations.pop_if(|one| one.ret as u64 <= until) {
                let (call, text) =
                    (seconds(one.call as u64), steps.names.shorten(&escaped(&one.text)));
                let note = if one.verdict == Verdict::Misfit { "NO ORDER ALLOWS " } else { "" };
                steps.push(
                    one.ret as u64,
                    format!("{note}client {} (since {call:.4}): {text}", one.client),
                );
            }
        };
        for event in record::trace::events(BufReader::new(trace), |_| true) {
            let event = event.with_context(|| cannot("read", &path))?;
            if event.t > end + 1000 {
                break;
            }
            add_operations(&mut steps, event.t);
            steps.add(&event);
            if (moment.0..=moment.1).contains(&event.t) {
                match event.kind.as_str() {
                    "resume" => {
                        _ = ran.insert(format!("{} at {}", steps::party(&event), event.site));
                    }
                    "deliver" => _ = ran.insert(event.name),
                    _ => {}
                }
            }
        }
        add_operations(&mut steps, u64::MAX);
        let failure = (steps.names.shorten(&message), end);
        let steps = steps.finish();
        let misfit = misfit.or_else(|| Some((wrong_key(&finding, &steps)?, end)));
        Ok(Story { bundle: bundle.to_owned(), steps, failure, moment, ran, misfit })
    }

    /// Returns the whole text for the terminal. The runs are the original and the shortest.
    pub(super) fn text(&self, runs: [&Found<'_>; 2], replays: &[String; 2], tries: u64) -> String {
        let mut text = String::new();
        for (title, run) in ["original", "shortest"].into_iter().zip(runs) {
            let (rpcs, faults) = (counted(run.rpcs, "RPC"), counted(run.faults, "fault"));
            let (test, time) = (run.recipe.test.name(), run.time.as_secs_f64());
            let _ = writeln!(text, "{title}: {rpcs}, {faults} and {time:.3} s in {test}");
        }
        let _ = writeln!(text, "\n{}", self.steps(false));
        let (open, certain) = (seconds(self.moment.0), seconds(self.moment.1));
        let _ = if self.is_narrow() {
            writeln!(text, "The deciding moment (>) is between {open:.4} and {certain:.4} s.")
        } else if self.moment.1 <= RESOLUTION.as_nanos() as u64 {
            writeln!(text, "This failure needs no luck: other random numbers do not avoid it.")
        } else {
            writeln!(text, "The time was too short to find the deciding moment: raise --seconds.")
        };
        if self.is_narrow() && (1..=PLACES).contains(&self.ran.len()) {
            let ran = Vec::from_iter(self.ran.iter().map(String::as_str));
            let _ = writeln!(text, "In it run: {}", ran.join("; "));
        }
        let [original, shortest] = replays;
        let _ = writeln!(text, "\nthe shortest of {tries} runs:\n    {shortest}");
        let _ = writeln!(text, "the original:\n    {original}");
        let page = self.bundle.join(PAGE);
        let _ =
            writeln!(text, "the page, next to story.txt with all steps:\n    {}", page.display());
        text
    }

    /// Writes the story into the bundle, and makes its page again.
    pub(super) fn add_to_bundle(&self, risks: &[Risk]) -> Result<()> {
        let write = |name, text| files::write(Some(&self.bundle.join(name)), || text);
        write("story.txt", self.steps(true))?;
        let deciding = self.is_narrow().then_some(self.moment);
        let story = json!({"deciding": deciding, "risks": risks, "steps": self.passages(false)});
        write(STORY, format!("{story}\n"))?;
        let mut page = Vec::new();
        let made = timeline::Page::read(&self.bundle).and_then(|read| read.write(&mut page));
        made?;
        write(PAGE, String::from_utf8_lossy(&page).into_owned())
    }

    fn steps(&self, are_all: bool) -> String {
        self.passages(are_all).into_iter().map(|passage| passage.text).collect()
    }

    /// Returns the numbered steps and the failure: all steps, or only the important ones.
    fn passages(&self, are_all: bool) -> Vec<Passage> {
        let told = Vec::from_iter((0..self.steps.len()).filter(|&i| !self.steps[i].is_idle));
        let first = told.partition_point(|&i| self.steps[i].t < self.moment.0);
        let last = told.partition_point(|&i| self.steps[i].t <= self.moment.1).max(first + 1);
        let shown = if are_all { (0..told.len()).collect() } else { self.important(&told, last) };
        let is_whole = are_all || self.misfit.is_none();
        let (mut all, mut next) = (Vec::new(), 0);
        for n in shown {
            let mut text = String::new();
            let Step { t, text: what, reply, changes, about, link, .. } = &self.steps[told[n]];
            match n - std::mem::replace(&mut next, n + 1) {
                _ if !is_whole => {}
                0 if n > 0 => text += &fold(&self.steps[told[n - 1] + 1..told[n]], false),
                0 => {}
                count => text += &format!("{:13} ... {}\n", "", counted(count as u64, "step")),
            }
            let mark = if self.is_narrow() && (first..last).contains(&n) { '>' } else { ' ' };
            let about = about.map(|about| format!(" {}", told.partition_point(|&i| i <= about)));
            let reply = reply.as_ref().map(|reply| format!(" ⇒ {}", cut(reply, WIDTH)));
            let rest = about.or(reply).unwrap_or_default();
            let what = cut(what, if link.is_some() { WIDTH } else { 2 * WIDTH });
            let _ = writeln!(text, "{mark}{:3} {:8.4} {what}{rest}", n + 1, seconds(*t));
            if !changes.is_empty() && is_whole {
                let _ = writeln!(text, "{:15} {}", "", changes.join(", "));
            }
            all.push(Passage { t: *t, text });
        }
        let mut text = String::new();
        if is_whole {
            text += &fold(&self.steps[told.last().map_or(0, |last| last + 1)..], true);
        }
        let message = self.failure.0.replace('\n', &format!("\n{:14}", ""));
        text += &format!("FAIL {:8.4} {message}\n", seconds(self.failure.1));
        all.push(Passage { t: self.failure.1, text });
        all
    }

    /// Returns whether there is a deciding moment, and it is less than a tenth of the run.
    fn is_narrow(&self) -> bool {
        let (open, certain) = self.moment;
        open > 0 && certain - open <= (self.failure.1 / 10).max(RESOLUTION.as_nanos() as u64)
    }

    /// Chooses among the steps `told`. For a wrong key, these are the faults and the clients'
    /// steps with the wrong key. Otherwise they are the last steps, and those around step `last`,
    /// which ends the deciding moment.
    fn important(&self, told: &[usize], last: usize) -> Vec<usize> {
        let Some((key, end)) = &self.misfit else {
            let tail = told.len().saturating_sub(SHOWN / 4);
            let until = if self.is_narrow() { tail.min(last + SHOWN / 4) } else { tail };
            return (until.saturating_sub(SHOWN - SHOWN / 4)..until)
                .chain(tail..told.len())
                .collect();
        };
        // Of a client's retries, show only those that get another reply.
        let mut replies = BTreeMap::new();
        let matters = |&n: &usize| {
            let Step { t, text, reply, is_inner, link, .. } = &self.steps[told[n]];
            let mut is_new =
                || text.contains(key) && replies.insert(link, (text, reply)) != Some((text, reply));
            t <= end && !is_inner && (link.is_none() || is_new())
        };
        let mut all = Vec::from_iter((0..told.len()).filter(matters));
        all.split_off(all.len().saturating_sub(SHOWN))
    }
}

/// Returns the line about idle calls. At the end of a run, it has the most frequent one, because
/// this is what happens instead of progress.
fn fold(idle: &[Step], is_last: bool) -> String {
    let mut counts = BTreeMap::<_, u64>::new();
    let idle = Vec::from_iter(idle.iter().filter(|step| step.link.is_some()));
    idle.iter().for_each(|step| *counts.entry((&step.text, &step.reply)).or_default() += 1);
    let Some(((text, reply), count)) = counts.into_iter().max_by_key(|&(_, count)| count) else {
        return String::new();
    };
    let calls = counted(idle.len() as u64, "repeated call");
    let reply = reply.as_deref().unwrap_or_default();
    let most = format!("; {count} times {} ⇒ {}", cut(text, WIDTH), cut(reply, WIDTH));
    format!("{:13} ... {calls}{}\n", "", if is_last && count > 1 { &most } else { "" })
}
