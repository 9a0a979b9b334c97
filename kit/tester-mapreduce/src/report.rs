//! Formats the failure report of a MapReduce job: the first error, the steps that fit on the screen,
//! and how far the job has come.

use std::collections::{BTreeMap, BTreeSet};

use printing::without_middle;
use story::{message, plain, state_changes};
use tester::Context;
use tester::unstable::{CustomReport, Wait};

use crate::checks::Check;
use crate::diagnosis::Diagnosis;
use crate::file_ops::are_watched;
use crate::journal::{self, Actor, Call, Ending, Event, Journal, LATE_CALL_SECS, Step};
use crate::outputs::{counted, output_names};
use crate::plan::FileMode;
use crate::process::Machine;
use crate::rule;
use crate::tasks::{Attempt, Task, Tasks};

/// The rows of a small terminal, without a report's heading and footer, Cargo's error and the prompt.
const SCREEN_ROWS: usize = 24 - 7;

/// The usual rows of a panic's message and location.
const PANIC_ROWS: usize = 4;

const SHOWN_ATTEMPTS: usize = 4;
const SHOWN_STEPS: usize = 3;
const SHOWN_LINES: usize = 4;

/// How many characters to keep at each end of a printed line, a message and a field of the
/// coordinator's state.
const LINE_CHARS: usize = 45;
const MESSAGE_CHARS: usize = 70;
const FIELD_CHARS: usize = 90;

/// A worker polls if its last replies are equal, and the latest is recent.
const POLLING_CALLS: usize = 3;
const POLLING_SECS: f64 = 10.0;

const POLLS: &str = "a polling loop";

/// What a failed check has seen. It is empty after a panic, or if the simulator has ended the run.
#[derive(Clone, Default)]
pub(crate) struct Failure {
    pub(crate) check: Option<Check>,
    pub(crate) message: String,
    /// The first lines in which two outputs differ.
    pub(crate) difference: String,
    /// Each blocked thread, with its process.
    pub(crate) threads: Vec<(Actor, labrt::Waiter)>,
    /// A line about the thread that holds the lock of the coordinator's state.
    pub(crate) lock_holder: Option<String>,
}

/// Builds a job's failure report.
pub(crate) fn build(
    context: &Context,
    journal: &Journal,
    failure: &Failure,
    machine: &Machine,
) -> CustomReport {
    if let Some((_, Ending::Panicked)) = journal.end_of(Actor::Coordinator) {
        context.report().explain_in_replay();
    }
    let tasks = Tasks::new(journal);
    let error = tasks.diagnose(failure.check.as_ref());
    let folder = machine.folder.to_string_lossy();
    let view = ReportView::new(&tasks, error.as_ref(), &folder);
    let needs_linux = machine.mode == FileMode::FileFaults && are_watched();
    let mut report = CustomReport { needs_linux, ..CustomReport::default() };
    let mut used = if failure.check.is_some() { view.rows([&failure.message]) } else { PANIC_ROWS };
    if let Some(error) = &error {
        if let Some(rule) = error.rule.filter(|_| error.hint.is_none()) {
            report.rule = Some(rule.name());
            report.sentence = rule.1;
            used += view.rows([&rule.to_string()]);
        }
        report.place = error.blamed_step.and_then(|step| journal.steps[step].line());
        report.fact = error.text.lines().map(|line| view.short(line)).collect();
        // The text of an `expect`, such as "the file is complete", would read as another fact.
        if let Some(panic) = journal.panic().filter(|_| failure.check.is_none()) {
            let Step { at, who, .. } = &journal.steps[panic];
            report.fact.push(format!("at {at:.3}, {who} panicked with this message:"));
        }
        // If outputs exist although a map task is unfinished, a reduce task has probably started
        // too early. With no pairs to read, it never calls Reduce, so its output is the only sign.
        let is_early = error.rule == Some(rule::COMPLETE_AT_DONE)
            && !journal.outputs.is_empty()
            && matches!(error.task, Some(Task::Map(_)));
        for hint in is_early.then(|| rule::MAPS_FIRST.hint()).into_iter().chain(error.hint.clone())
        {
            used += view.rows([&format!("hint: {hint}")]);
            context.hint(hint);
        }
        used += view.rows(&report.fact);
    }
    if view.is_hang && !failure.threads.is_empty() {
        report.waits = waits(&journal.steps, &failure.threads);
        // `SCREEN_ROWS` leaves a spare row, which the table's heading takes.
        used += story::waiting_threads(&report.waits, &with_function).len() - 1;
    }
    let is_race_test = machine.stalls.with(|stalls| stalls.is_some());
    for text in view.format_body(failure, is_race_test, used) {
        report.lines.extend(text.lines().map(|line| view.short(line)));
    }
    let line = report.place.as_ref().and_then(|place| place.rsplit('/').next());
    let worker = view.actors.iter().find(|who| matches!(who, Actor::Worker(_)));
    report.search = line.map(str::to_owned).or(worker.map(|worker| format!("\"{worker}\"")));
    report
}

/// Groups the threads by the line at which they wait, the longest wait first and the polls last.
fn waits(steps: &[Step], threads: &[(Actor, labrt::Waiter)]) -> Vec<Wait> {
    let mut waits = Vec::new();
    for (who, thread) in threads {
        let mut row = Wait::default();
        let since = thread.since.as_secs_f64();
        let polling = polling_since(steps, *who, since);
        row.site.clone_from(&thread.place);
        row.owners = who.to_string();
        row.count = 1;
        row.what = polling.map_or(thread.operation, |_| POLLS).to_owned();
        row.since = Some((polling.unwrap_or(since) * 1e9) as u64);
        waits.push(row);
    }
    waits.sort_by_key(|it| (it.what == POLLS, it.since));
    let mut rows: Vec<Wait> = Vec::new();
    for wait in waits {
        if let Some(row) = rows.iter_mut().find(|row| row.site == wait.site) {
            row.count += 1;
            if row.owners != wait.owners {
                "the workers".clone_into(&mut row.owners);
            }
        } else {
            rows.push(wait);
        }
    }
    rows
}

/// Returns when a worker began to repeat its last call. Its thread that blocked at `blocked_at` is
/// part of that loop only if it has run since that call.
fn polling_since(steps: &[Step], who: Actor, blocked_at: f64) -> Option<f64> {
    let calls = steps.iter().rev().filter(|step| step.who == who).filter_map(Step::call);
    let mut answered = calls.filter_map(|it| Some((it.sent, &it.reply.as_ref()?.1)));
    let (last, reply) = answered.next()?;
    let earlier = Vec::from_iter(answered.take_while(|it| it.1 == reply));
    let is_ongoing = blocked_at >= last && journal::now() < last + POLLING_SECS;
    (is_ongoing && earlier.len() + 1 >= POLLING_CALLS).then_some(earlier.last()?.0)
}

/// The part of a job that a report shows.
struct ReportView<'a> {
    tasks: &'a Tasks<'a>,
    error: Option<&'a Diagnosis>,
    folder: &'a str,
    /// The steps up to the diagnosed error.
    steps: &'a [Step],
    /// Whether the error is that something never happened.
    is_hang: bool,
    /// The attempts of the diagnosed task.
    attempts: Vec<&'a Attempt<'a>>,
    /// Their workers, the process of the last step, and the caller of a call that matters.
    actors: BTreeSet<Actor>,
}

impl<'a> ReportView<'a> {
    fn new(tasks: &'a Tasks<'a>, error: Option<&'a Diagnosis>, folder: &'a str) -> Self {
        let last = error.map(|error| error.step).or(tasks.journal.panic()).or(tasks.journal.done());
        let is_hang = last == Some(tasks.steps.len());
        let steps = last.and_then(|last| tasks.steps.get(..=last)).unwrap_or(tasks.steps);
        let mut attempts = Vec::new();
        if let Some(task) = error.and_then(|error| error.task) {
            attempts.extend(
                tasks.attempts_of(task).filter(|it| it.start < steps.len()).take(SHOWN_ATTEMPTS),
            );
        }
        let mut actors = BTreeSet::from_iter(attempts.iter().map(|attempt| attempt.worker));
        actors.extend(steps.last().map(|step| step.who));
        actors.extend(error.and_then(|error| Some(steps[error.call?].who)));
        actors.extend(tasks.journal.panicked_call.and_then(|call| Some(steps.get(call)?.who)));
        ReportView { tasks, error, folder, steps, is_hang, attempts, actors }
    }

    /// Formats what follows the failure's message. The steps get the rows that are still free.
    fn format_body(&self, failure: &Failure, is_race_test: bool, used: usize) -> Vec<String> {
        let is_unexplained = failure.check.is_none() && self.error.is_none();
        let read = self.tasks.describe_read_before_panic().filter(|_| is_unexplained);
        let mut lines = Vec::from_iter(read);
        let mut end = Vec::new();
        let panicked = self.tasks.journal.panic().map(|step| self.tasks.steps[step].who);
        if self.is_hang || is_unexplained && panicked.is_none_or(|who| who == Actor::Coordinator) {
            end.extend(self.format_state(failure.lock_holder.is_some()));
        }
        end.extend(failure.lock_holder.clone().filter(|_| self.is_hang));
        end.extend(self.printed_lines());
        if !are_watched() {
            end.push(
                "the tests cannot watch files on this platform, so this report has none".into(),
            );
            if failure.check.is_none() {
                end.push("here, a `File::lock` that must wait blocks the whole simulation".into());
            }
        }
        end.extend([self.format_progress(), self.format_outputs(), failure.difference.clone()]);
        let room = SCREEN_ROWS.saturating_sub(used + self.rows(lines.iter().chain(&end)));
        // The stall of a race test is the cause. A random one may be unrelated, so the steps go first.
        let stalls = self.format_stalls(is_race_test);
        let reserved = if is_race_test { self.rows(&stalls) } else { 0 };
        let steps = self.format_steps(room.saturating_sub(reserved));
        if is_race_test || self.rows(stalls.iter().chain(&steps)) <= room {
            lines.extend(stalls);
        }
        [lines, steps, end].concat()
    }

    /// Abbreviates the job's folder and long random numbers.
    fn short(&self, line: &str) -> String {
        plain(&line.replace(self.folder, "."))
    }

    /// Estimates the rows of texts on a small terminal. The tester indents each line.
    fn rows<'t>(&self, texts: impl IntoIterator<Item = &'t String>) -> usize {
        let mut rows = 0;
        for line in texts.into_iter().flat_map(|text| text.lines()) {
            let line = format!("    {}", with_function(&self.short(line)));
            rows += printing::wrap(&line, printing::MIN_COLUMNS).lines().count();
        }
        rows
    }

    /// Formats the stall of a coordinator's thread that may explain the failure.
    ///
    /// This is the latest stall during which a worker reported a task or the job ended, and the
    /// lines show these events too. For example, `done` returns true while the thread that renames
    /// an output is stalled. Without such a stall, the lines show one just before the failure.
    fn format_stalls(&self, is_race_test: bool) -> Vec<String> {
        let title = if is_race_test {
            "to find a race, the test paused one thread while the others went on:"
        } else {
            "the test paused a random thread, which may be unrelated to the failure:"
        };
        let mut recent = Vec::new();
        for (index, stall) in self.steps.iter().enumerate().rev() {
            let (Actor::Coordinator, Event::Stalls(time, _)) = (stall.who, &stall.what) else {
                continue;
            };
            let until = stall.at + time;
            let during = (index..self.steps.len()).take_while(|&it| self.steps[it].at < until);
            let mut lines = vec![self.step_text(index)];
            lines.extend(
                during.filter(|&it| self.is_completion(it)).take(2).map(|it| self.step_text(it)),
            );
            if lines.len() > 1 {
                return with_title(title, lines);
            }
            if recent.is_empty()
                && self.steps.last().is_some_and(|last| last.at < until + LATE_CALL_SECS)
            {
                recent = lines;
            }
        }
        with_title(title, recent)
    }

    /// Returns whether a step is a report, a duplicate of one, or the end of the job.
    fn is_completion(&self, index: usize) -> bool {
        let Tasks { attempts, steps, .. } = self.tasks;
        let mut reports = attempts.iter().filter_map(|it| steps[it.report?].call());
        match &steps[index].what {
            Event::Call(call) => reports.any(|it| it.sent == call.sent && it.method == call.method),
            what => matches!(what, Event::Done(Some(true))),
        }
    }

    /// Counts the tasks that were finished at the time of the error.
    fn format_progress(&self) -> String {
        let tasks = self.tasks;
        let is_finished = |task: &Task| {
            tasks.attempts_of(*task).any(|it| it.report.is_some_and(|step| step < self.steps.len()))
        };
        let finished = tasks.maps().filter(is_finished).count();
        let mut line = format!(
            "from {:.3} to {:.3}, workers finished {finished} of {} maps",
            tasks.journal.begin,
            self.steps.last().map_or(tasks.journal.begin, |step| step.at),
            tasks.maps().count()
        );
        if finished == tasks.maps().count() {
            let (empty, seen): (Vec<_>, Vec<_>) =
                tasks.reduces().partition(|task| tasks.keys(*task).is_empty());
            let finished = seen.iter().copied().filter(is_finished).count();
            line += &format!(" and {finished} of {} reduces", seen.len());
            if !empty.is_empty() {
                line += &format!(" with keys (Map emitted none for {} more)", empty.len());
            }
        }
        line
    }

    /// Formats the most relevant call or fault, and the next ones that fit into `room` rows.
    fn format_steps(&self, room: usize) -> Vec<String> {
        let error = self.error;
        let end = self.steps.len();
        let last_call = |who: Actor, end: usize| {
            let is_own = |call: &Call| !self.tasks.is_heartbeat(call) || self.is_hang;
            self.tasks.journal.last(end, |step| step.who == who && step.call().is_some_and(is_own))
        };
        let panicked = self.tasks.journal.panicked_call;
        let mut answers = BTreeSet::new();
        let mut changing = Vec::new();
        let mut latest = Vec::new();
        let mut faults = Vec::new();
        for (index, step) in self.steps.iter().enumerate().rev() {
            match &step.what {
                Event::Call(call) if self.tasks.is_heartbeat(call) && !self.is_hang => {}
                // A later request may not even have reached its handler.
                Event::Call(call)
                    if call.reply.is_none() && panicked.is_some_and(|it| it <= index) => {}
                Event::Call(_) | Event::State(_)
                    if changing.len() < 3 && self.state_diff(index).is_some() =>
                {
                    changing.push(index);
                }
                Event::Call(call) if answers.insert(reply_key(call)) => latest.push(index),
                Event::Fault(_) | Event::Unanswered(_) | Event::Ends(Ending::Crashed(_)) => {
                    faults.push(index);
                }
                _ => {}
            }
        }
        let own_faults = faults.iter().filter(|&&it| self.actors.contains(&self.steps[it].who));
        if self.is_hang {
            // The calls of the worker that has the stuck task say more than the others' polls.
            latest.sort_by_key(|&it| {
                self.attempts.iter().all(|own| own.worker != self.steps[it].who)
            });
        }
        // The more important steps come first.
        let mut chosen = Vec::from_iter(panicked);
        chosen.extend(error.and_then(|error| error.call));
        if self.is_hang {
            chosen.extend(latest.first());
        } else {
            chosen.extend(self.steps.last().and_then(|step| last_call(step.who, end)));
        }
        chosen.extend(own_faults.take(2));
        chosen.extend(latest.get(1).filter(|_| self.is_hang));
        for attempt in self.attempts.iter().rev() {
            chosen
                .extend(last_call(attempt.worker, attempt.start).into_iter().chain(attempt.report));
        }
        // Other calls do not explain what one worker has computed, or what has happened to a file.
        let blamed = error.and_then(|error| error.blamed_step);
        let is_about_order = error.is_some_and(|it| it.rule.is_some() && it.task.is_some());
        if panicked.is_some() || is_about_order && blamed.is_none() && !self.is_hang {
            chosen.extend(changing.iter().chain(latest.first()));
        }
        chosen.extend(faults.first());
        let mut shown = BTreeMap::new();
        for index in chosen.into_iter().filter(|&index| index < end) {
            let mut text = self.step_text(index);
            if let Some(change) = self.steps[index].call().and(self.state_diff(index)) {
                text += &format!("\n    then: {change}");
            }
            let fits = self.rows(shown.values().chain([&text])) < room;
            // If the verdict has the step to blame, no call is essential.
            if shown.len() < SHOWN_STEPS && (fits || shown.is_empty() && blamed.is_none()) {
                shown.insert(index, text);
            }
        }
        // If an earlier job has changed a file, this job's calls explain nothing.
        if blamed.is_some_and(|step| self.tasks.steps[step].who == Actor::EarlierJob) {
            return Vec::new();
        }
        with_title("some calls and faults:", shown.into_values().collect())
    }

    /// Describes how a step changed the coordinator's state.
    fn state_diff(&self, index: usize) -> Option<String> {
        let journal = self.tasks.journal;
        let (before, after) = journal.effect(index).or_else(|| journal.own_change(index))?;
        let mut fields = Vec::new();
        for change in state_changes(before, after) {
            fields.push(plain(&without_lock(&change)));
        }
        (!fields.is_empty()).then(|| without_middle(&fields.join(", "), MESSAGE_CHARS))
    }

    fn step_text(&self, index: usize) -> String {
        let Step { at, who, what, .. } = &self.steps[index];
        let text = match what {
            Event::Call(call) => self.format_call(index, call),
            Event::State(_) => {
                format!(
                    "has changed by now, probably outside its handlers: {}",
                    self.state_diff(index).unwrap_or_default()
                )
            }
            _ => what.to_string(),
        };
        format!("  {at:.3} {who} {text}")
    }

    fn format_call(&self, index: usize, call: &Call) -> String {
        let arrived = self.steps[index].at;
        let brief = |json: &str| match message(&json.replace(self.folder, ".")).as_str() {
            "()" => String::new(),
            text => printing::with_hashed_middle(text, MESSAGE_CHARS),
        };
        let mut text = format!("called {}({})", call.method, brief(&call.argument));
        let has_panicked = self.tasks.journal.panicked_call == Some(index);
        let missing = if has_panicked { "its handler panicked" } else { "no reply" };
        let reply = call.reply.as_ref().map_or(missing.to_owned(), |(_, reply)| brief(reply));
        if !reply.is_empty() {
            text += &format!(" ⇒ {reply}");
        }
        if let Some((at, _)) = call.reply.as_ref().filter(|(at, _)| at - arrived > LATE_CALL_SECS) {
            text += &format!("; the reply came at {at:.3}");
        }
        let earlier = Vec::from_iter(self.steps[..index].iter().filter_map(Step::call));
        if earlier.iter().any(|other| other.sent == call.sent && other.argument == call.argument) {
            return format!("{text}; a duplicate of the call that it sent at {:.3}", call.sent);
        }
        if arrived - call.sent > LATE_CALL_SECS {
            return format!("{text}; sent at {:.3}", call.sent);
        }
        match earlier.iter().filter(|other| reply_key(other) == reply_key(call)).count() {
            same @ 10.. if self.is_hang => format!("{text}; this reply came {same} times before"),
            _ => text,
        }
    }

    /// Formats the last state that the test could read.
    fn format_state(&self, is_locked: bool) -> Option<String> {
        let step = self.steps.iter().rfind(|step| step.state().is_some())?;
        let state = plain(step.state()?);
        let mut fields = Vec::new();
        for (path, value) in story::fields(&state) {
            let value = without_middle(&story::one_of_each_kind(value), FIELD_CHARS);
            fields.push(format!("{}={value}", without_lock(&path)));
        }
        let remark = match self.tasks.journal.end_of(Actor::Coordinator) {
            Some((_, Ending::Panicked)) => ", before its panic",
            _ if is_locked => " (locked now, so it may have changed)",
            _ => "",
        };
        Some(format!("the coordinator at {:.3}{remark}: {}", step.at, fields.join(", ")))
    }

    /// Formats the last lines that the coordinator and the workers have printed.
    fn printed_lines(&self) -> Vec<String> {
        let mut of_workers = self.last_prints(|who| who != Actor::Coordinator);
        // In a hang, any worker may have printed why it cannot run its task.
        let of_actors =
            self.last_prints(|who| who != Actor::Coordinator && self.actors.contains(&who));
        if !self.is_hang && !of_actors.is_empty() {
            of_workers = of_actors;
        }
        // A coordinator that prints each call must not displace a worker's error message.
        let mut shown = self.last_prints(|who| who == Actor::Coordinator);
        shown.truncate(SHOWN_LINES - of_workers.len().min(SHOWN_LINES / 2));
        shown.extend(of_workers);
        shown.truncate(SHOWN_LINES);
        shown.sort_unstable();
        let mut lines = Vec::new();
        for (index, line) in shown {
            let Step { at, who, .. } = &self.tasks.steps[index];
            lines.push(format!("  {at:.3} {who}: {}", without_middle(&plain(line), LINE_CHARS)));
        }
        if !self.tasks.journal.has_all_prints() {
            let title =
                "the last lines of the first MiB (libtest has later ones; --nocapture shows all):";
            return with_title(title, lines);
        }
        with_title("the last printed lines (--nocapture shows all):", lines)
    }

    /// Returns the distinct lines that some processes have printed, each with its step, the latest
    /// first. The list ends at the error, but it also has the lines that the failing process prints
    /// directly afterwards, such as "no such file".
    fn last_prints(&self, is_wanted: impl Fn(Actor) -> bool) -> Vec<(usize, &'a str)> {
        let last_actor = self.steps.last().map(|step| step.who);
        let mut prints = Vec::new();
        for (index, step) in self.tasks.steps.iter().enumerate() {
            let is_later = index >= self.steps.len();
            match &step.what {
                _ if is_later && Some(step.who) != last_actor => {}
                Event::Prints(line) if is_wanted(step.who) => prints.push((index, line.as_str())),
                _ if is_later => break,
                _ => {}
            }
        }
        let mut seen = BTreeSet::new();
        prints.into_iter().rev().filter(|(_, line)| seen.insert(*line)).collect()
    }

    /// Says which outputs are missing at the end, and what `done` has returned.
    fn format_outputs(&self) -> String {
        let Tasks { steps, journal, .. } = self.tasks;
        let mut not_done = 0;
        let mut done = "no call".to_owned();
        for step in *steps {
            done = match step.what {
                Event::Done(None) => format!("its call at {:.3} has not returned", step.at),
                Event::Done(Some(true)) => format!("true at {:.3}", step.at),
                Event::Done(Some(false)) => {
                    not_done += 1;
                    format!("false {}", counted(not_done, "time"))
                }
                _ => continue,
            };
        }
        let missing =
            Vec::from_iter((0..journal.reduces).filter(|it| !journal.outputs.contains(it)));
        if missing.is_empty() {
            return format!("at the end, all outputs exist; `done`: {done}");
        }
        format!("missing at the end: {}; `done`: {done}", output_names(&missing))
    }
}

/// Makes a text as long as it usually is after the tester has added functions to its source lines.
fn with_function(text: &str) -> String {
    text.replace(".rs:", " in `function`.rs:")
}

/// Removes the path of the lock, which all fields share: `state.data.tasks` is `tasks`.
fn without_lock(field: &str) -> String {
    field.split_once(".data.").map_or(field, |(_, rest)| rest).replacen(".data", "", 1)
}

fn reply_key(call: &Call) -> (&str, Option<&str>) {
    (&call.method, call.reply.as_ref().map(|(_, reply)| reply.as_str()))
}

/// Prepends a title, unless there are no lines.
fn with_title(title: &str, mut lines: Vec<String>) -> Vec<String> {
    if !lines.is_empty() {
        lines.insert(0, title.to_owned());
    }
    lines
}
