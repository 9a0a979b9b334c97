//! Records the calls of a case, and formats them for its failure report.

use std::collections::BTreeSet;

use labrpc::Payload;
use tester::unstable::{CustomReport, brief_message};

use super::wire::{Call, Loss};
use crate::Gid;
use crate::controller::two_winners;
use crate::shardcfg::ShardConfig;

/// If its calls and notes take more rows, a report leaves out the changes before the fault.
const ROWS_WITH_EARLIER_CHANGES: usize = 15;

/// With more rows than this, it also leaves out the undisturbed changes after the fault.
const ROWS_WITH_LATER_CHANGES: usize = 21;

/// A longer line takes two rows of a small terminal.
const ROW_CHARS: usize = 76;

/// A controller that loops can make any number of different calls.
const MAX_LINES: usize = 24;

/// One call of a controller's or a clerk's function.
#[derive(Clone, Default)]
pub(super) struct Job {
    pub(super) number: usize,
    /// The function and its arguments.
    pub(super) text: String,
    /// The key, if the caller is a clerk.
    pub(super) key: Option<String>,
    /// For a change: the number of its configuration, and the group that gets shards.
    pub(super) proposal: Option<(u64, Gid)>,
    pub(super) is_disturbed: bool,
}

struct Exchange {
    caller: String,
    job: Job,
    call: Call,
    loss: Option<Loss>,
    reply: Option<Payload>,
}

enum Entry {
    /// Something that the test does, and the controller that it concerns.
    Note(Option<String>, String),
    Exchange(Box<Exchange>),
}

/// A line of the report.
struct Line<'a> {
    exchange: Option<&'a Exchange>,
    text: String,
    count: usize,
}

fn rows(lines: &[Line<'_>]) -> usize {
    lines.iter().map(|line| line.text.chars().count().div_ceil(ROW_CHARS)).sum()
}

#[derive(Default)]
pub(super) struct Journal {
    sentence: String,
    entries: Vec<Entry>,
    job_count: usize,
    /// The number of the first job of a controller that the case disturbs.
    first_disturbed: Option<usize>,
    latest_of_controller: Job,
    /// The job whose check has failed. After a panic, it is the latest one.
    failed: Job,
    /// The configurations that the test has proposed, with their names.
    configs: Vec<(ShardConfig, String)>,
    /// The controllers that have called the receiving group of their change, with its proposal.
    winners: Vec<(String, (u64, Gid))>,
}

impl Journal {
    pub(super) fn new(sentence: &str) -> Self {
        Journal { sentence: sentence.to_owned(), ..Journal::default() }
    }

    pub(super) fn note(&mut self, text: String) {
        self.entries.push(Entry::Note(None, text));
    }

    /// Adds a note that begins with a controller's name. Its calls below the note need no name.
    pub(super) fn note_about(&mut self, controller: &str, rest: &str) {
        self.entries.push(Entry::Note(Some(controller.to_owned()), format!("{controller}{rest}")));
    }

    /// Gives a job its number.
    pub(super) fn begin(&mut self, job: &mut Job) {
        self.job_count += 1;
        job.number = self.job_count;
        if job.key.is_none() {
            self.latest_of_controller = job.clone();
            if job.is_disturbed {
                self.first_disturbed.get_or_insert(job.number);
            }
        }
        self.blame(job);
    }

    /// Selects the job that the report is about.
    pub(super) fn blame(&mut self, job: &Job) {
        self.failed = job.clone();
    }

    /// Makes the report one about the controllers alone.
    pub(super) fn blame_controllers(&mut self) {
        self.failed = self.latest_of_controller.clone();
    }

    /// Records a request, and returns the index for its reply.
    pub(super) fn add_call(
        &mut self,
        caller: &str,
        job: Job,
        call: &Call,
        loss: Option<Loss>,
    ) -> usize {
        if let Some(proposal) = job.proposal.filter(|(_, gid)| *gid == call.gid && !call.is_get())
            && self.winners.iter().all(|(_, known)| *known != proposal)
        {
            self.winners.push((caller.to_owned(), proposal));
        }
        let exchange =
            Exchange { caller: caller.to_owned(), job, call: call.clone(), loss, reply: None };
        self.entries.push(Entry::Exchange(Box::new(exchange)));
        self.entries.len() - 1
    }

    pub(super) fn add_reply(&mut self, index: usize, reply: Option<Payload>) {
        if let Entry::Exchange(exchange) = &mut self.entries[index] {
            exchange.reply = reply;
        }
    }

    /// Describes two controllers that have both carried out their own change with one number.
    pub(super) fn two_winners(&self) -> Option<String> {
        let ((second, (num, second_gid)), earlier) = self.winners.split_last()?;
        let (first, (_, first_gid)) = earlier.iter().find(|(_, (other, _))| other == num)?;
        Some(format!(
            "{}:\n  {first} has called group {first_gid}, and {second} group {second_gid}",
            two_winners(*num)
        ))
    }

    /// Names a configuration. The second one with the number 2 is `config 2b`.
    pub(super) fn add_config(&mut self, config: &ShardConfig) {
        if self.configs.iter().all(|(known, _)| known != config) {
            let is_rival = self.configs.iter().any(|(known, _)| known.num == config.num);
            let name = format!("config {}{}", config.num, if is_rival { "b" } else { "" });
            self.configs.push((config.clone(), name));
        }
    }

    pub(super) fn name_of(&self, config: &ShardConfig) -> String {
        let known = self.configs.iter().find(|(known, _)| known == config);
        known.map_or_else(|| format!("{config:?}"), |(_, name)| name.clone())
    }

    /// Returns the report: the case, and then its calls.
    pub(super) fn report(&self) -> CustomReport {
        let mut lines = self.relevant_lines();
        let is_undisturbed = |it: &&Exchange| {
            it.job.key.is_none() && !it.job.is_disturbed && it.job.number != self.failed.number
        };
        let all = lines.len();
        lines.retain(|line| {
            !line.exchange.filter(is_undisturbed).is_some_and(|it| it.call.is_get())
        });
        // A change that is left out keeps its note. Those next to the fault stay longest.
        let fault = self.first_disturbed.unwrap_or(usize::MAX);
        let undisturbed = lines.iter().filter_map(|line| line.exchange.filter(is_undisturbed));
        let jobs = BTreeSet::from_iter(undisturbed.map(|it| it.job.number));
        let earlier = jobs.range(..fault).map(|job| (job, ROWS_WITH_EARLIER_CHANGES));
        let later = jobs.range(fault..).rev().map(|job| (job, ROWS_WITH_LATER_CHANGES));
        for (&job, max_rows) in earlier.chain(later) {
            if rows(&lines) > max_rows {
                lines.retain(|line| line.exchange.is_none_or(|it| it.job.number != job));
            }
        }
        let amount = if lines.len() < all { "the main" } else { "the" };
        let mut heading = format!("{amount} calls of controllers");
        if let Some(key) = &self.failed.key {
            heading += &format!(", and of clerks for {key:?}");
        }
        let mut report = vec![format!("the case: {}", self.sentence), format!("{heading}:")];
        for Line { text, count, .. } in lines {
            report.push(if count > 1 { format!("{text} ({count} times)") } else { text });
        }
        if report.len() > MAX_LINES + 1 {
            let middle = MAX_LINES - 4..report.len() - 4;
            report.splice(middle.clone(), [format!("  ... {} more lines", middle.len())]);
        }
        let search = self.failed.key.clone().unwrap_or_else(|| "controller".to_owned());
        CustomReport { lines: report, search: Some(search), ..CustomReport::default() }
    }

    /// Returns the notes and the calls of controllers. Of the clerks' calls to groups, it returns
    /// those of the failed job and the puts of its key. The calls of a loop share their lines.
    fn relevant_lines(&self) -> Vec<Line<'_>> {
        let mut lines: Vec<Line<'_>> = Vec::new();
        let mut subject = None;
        for entry in &self.entries {
            let exchange = match entry {
                Entry::Exchange(exchange) => &**exchange,
                Entry::Note(controller, text) => {
                    subject = controller.as_ref();
                    lines.push(Line { exchange: None, text: text.clone(), count: 1 });
                    continue;
                }
            };
            let Exchange { job, call, .. } = exchange;
            let is_put_of_key = job.key == self.failed.key && !call.is_get();
            let is_wanted = job.number == self.failed.number || is_put_of_key;
            if job.key.is_some() && !(call.is_to_group() && is_wanted) {
                continue;
            }
            let text = match subject == Some(&exchange.caller) {
                true => format!("  → {}", self.format(exchange)),
                false => format!("  {} → {}", exchange.caller, self.format(exchange)),
            };
            // A controller may read a key before and after a move, which is not yet a loop.
            let kept_repeats = usize::from(job.key.is_none());
            let since_note = lines.iter_mut().rev().take_while(|line| line.exchange.is_some());
            let equal = Vec::from_iter(since_note.filter(|line| line.text == text));
            let is_loop = equal.len() > kept_repeats;
            match equal.into_iter().next().filter(|_| is_loop) {
                Some(line) => line.count += 1,
                None => lines.push(Line { exchange: Some(exchange), text, count: 1 }),
            }
        }
        lines
    }

    fn format(&self, exchange: &Exchange) -> String {
        let Exchange { call, loss, reply, .. } = exchange;
        let result = match (reply, loss) {
            (_, Some(Loss::Request)) => "(request lost)".to_owned(),
            (Some(reply), Some(Loss::Reply)) => format!("⇒ {} (reply lost)", self.content(reply)),
            (Some(reply), None) => format!("⇒ {}", self.content(reply)),
            (None, _) => "⇒ no reply".to_owned(),
        };
        let argument = self.content(&call.argument);
        format!("{} {} {argument} {result}", call.callee(), call.method())
    }

    /// Formats a message, with the name of each configuration in place of its text.
    fn content(&self, payload: &Payload) -> String {
        let Some(json) = payload.content() else { return "..".to_owned() };
        let mut json = json.to_owned();
        let empty = (ShardConfig::default(), "config 0".to_owned());
        for (config, name) in self.configs.iter().chain([&empty]) {
            json = json.replace(&config.to_string().replace('"', "\\\""), name);
        }
        brief_message(&json, self.failed.key.as_deref())
    }
}
