//! Formats the failure report of a job: the first broken rule, the attempts and the steps that
//! matter, and how each program has ended.

use std::collections::{BTreeMap, BTreeSet};

use printing::without_middle;
use story::{message, plain, state_changes};
use tester::Context;
use tester::programs::{Account, shorten};

use crate::checks::Check;
use crate::fact::Fact;
use crate::files::are_watched;
use crate::journal::{Call, Ending, Journal, LATE, Step, What, Who};
use crate::outputs::ranges;
use crate::plan::Mode;
use crate::program::Machine;
use crate::rule;
use crate::tasks::{Attempt, Task, Tasks};

/// The largest numbers of attempts of the fact's task, of steps, and of printed lines.
const ATTEMPTS: usize = 4;
const STEPS: usize = 6;
const PRINTED: usize = 4;

/// The number of characters that a printed line, a message and the coordinator's state keep at
/// each end.
const OF_LINE: usize = 45;
const OF_MESSAGE: usize = 70;
const OF_STATE: usize = 220;

/// Returns the account of a job. `threads` says where the programs wait.
pub(crate) fn account(
    context: &Context,
    journal: &Journal,
    check: Option<&Check>,
    threads: &[String],
    machine: &Machine,
) -> Account {
    let tasks = Tasks::new(journal);
    let fact = tasks.first_fact(check);
    let view = View::new(&tasks, fact.as_ref());
    let mut lines = view.stalls();
    lines.extend(view.table());
    lines.extend(view.steps());
    if view.is_hang || check.is_none() && fact.is_none() {
        lines.extend(view.state());
    }
    lines.extend(view.printed());
    lines.extend(view.endings());
    if view.is_hang {
        lines.extend(BTreeSet::from_iter(threads).into_iter().take(PRINTED).cloned());
    }
    if !are_watched() {
        lines.push("the tests cannot watch files on this platform, so this report has none".into());
        if check.is_none() {
            lines.push("here, a `File::lock` that must wait blocks the whole simulation".into());
        }
    }
    // The name of the folder is long, and so are random numbers.
    let short = |line: &str| plain(&line.replace(&*machine.folder.to_string_lossy(), "."));
    let mut account =
        Account { lines: lines.iter().map(|line| short(line)).collect(), ..Account::default() };
    account.needs_linux = machine.mode == Mode::FileFaults && are_watched();
    if let Some(fact) = fact {
        // A reduce task that starts before there are any pairs leaves nothing but its output.
        let is_early = fact.rule == Some(rule::COMPLETE_AT_DONE) && !journal.outputs.is_empty();
        if is_early && matches!(fact.task, Some(Task::Map(_))) {
            context.hint(rule::MAPS_FIRST.hint());
        }
        if let Some(hint) = fact.hint {
            context.hint(hint);
        } else if let Some(rule) = fact.rule {
            account.rule = Some(rule.name());
            account.sentence = rule.1;
        }
        account.place = fact.culprit.and_then(|step| journal.steps[step].line());
        account.fact = fact.text.lines().map(short).collect();
    }
    let line = account.place.as_ref().and_then(|place| place.rsplit('/').next());
    let worker = view.programs.iter().find(|who| matches!(who, Who::Worker(_)));
    account.search = Some(match (line, worker) {
        (Some(line), _) => line.to_owned(),
        (None, Some(worker)) => format!("\"{worker}\""),
        (None, None) => "finished".to_owned(),
    });
    account
}

/// The part of a job that a report shows.
struct View<'a> {
    tasks: &'a Tasks<'a>,
    /// The steps up to the fact.
    steps: &'a [Step],
    /// Whether the fact is that something has not happened.
    is_hang: bool,
    /// The attempts of the fact's task.
    attempts: Vec<&'a Attempt<'a>>,
    /// Their workers, and the program that has made the last of the steps.
    programs: BTreeSet<Who>,
}

impl<'a> View<'a> {
    fn new(tasks: &'a Tasks<'a>, fact: Option<&Fact>) -> Self {
        let last = fact.map(|fact| fact.step).or(tasks.journal.panic()).or(tasks.journal.done());
        let is_hang = last == Some(tasks.steps.len());
        let steps = last.and_then(|last| tasks.steps.get(..=last)).unwrap_or(tasks.steps);
        let mut attempts = Vec::new();
        if let Some(task) = fact.and_then(|fact| fact.task) {
            attempts.extend(tasks.of(task).filter(|it| it.first < steps.len()).take(ATTEMPTS));
        }
        let mut programs = BTreeSet::from_iter(attempts.iter().map(|attempt| attempt.worker));
        programs.extend(steps.last().map(|step| step.who));
        View { tasks, steps, is_hang, attempts, programs }
    }

    /// Returns the latest stall of the coordinator during which a report arrived or the job was
    /// done, with these events. Without one, returns a stall that was just before the failure.
    fn stalls(&self) -> Vec<String> {
        let mut recent = Vec::new();
        for (index, stall) in self.steps.iter().enumerate().rev() {
            let (Who::Coordinator, What::Stalls(time, _)) = (stall.who, &stall.what) else {
                continue;
            };
            let until = stall.at + time;
            let during = (index..self.steps.len()).take_while(|&it| self.steps[it].at < until);
            let mut lines = vec![self.step(index)];
            lines.extend(during.filter(|&it| self.can_race(it)).take(2).map(|it| self.step(it)));
            if lines.len() > 1 {
                return titled("a stall by the test, and what other threads did meanwhile:", lines);
            }
            if recent.is_empty() && self.steps.last().is_some_and(|last| last.at < until + LATE) {
                recent = lines;
            }
        }
        titled("a stall by the test:", recent)
    }

    /// Returns whether a step is a report, a duplicate of one, or the end of the job.
    fn can_race(&self, index: usize) -> bool {
        let Tasks { attempts, steps, .. } = self.tasks;
        let mut reports = attempts.iter().filter_map(|it| steps[it.report?].call());
        match &steps[index].what {
            What::Call(call) => reports.any(|it| it.sent == call.sent && it.method == call.method),
            what => matches!(what, What::Done(Some(true))),
        }
    }

    /// Returns the attempts of the fact's task, and the latest others.
    fn table(&self) -> Vec<String> {
        let tasks = self.tasks;
        let is_finished = |task: &Task| {
            tasks.of(*task).any(|it| it.report.is_some_and(|step| step < self.steps.len()))
        };
        let finished = tasks.maps().filter(is_finished).count();
        let mut line = format!(
            "this job began at {:.3}, and had finished {finished} of {} map tasks",
            tasks.journal.begin,
            tasks.maps().count()
        );
        if finished == tasks.maps().count() {
            let with_keys = tasks.reduces().filter(|task| !tasks.keys(*task).is_empty()).count();
            line += &format!(
                " and {} of {with_keys} reduce tasks with keys",
                tasks.reduces().filter(is_finished).count()
            );
        }
        let mut lines = vec![line];
        let mut shown = self.attempts.clone();
        for attempt in tasks.attempts.iter().rev().filter(|it| it.first < self.steps.len()) {
            if shown.len() < 3 && shown.iter().all(|it| it.first != attempt.first) {
                shown.push(attempt);
            }
        }
        shown.sort_by_key(|attempt| attempt.first);
        if let Some(width) = shown.iter().map(|it| tasks.name(it.task).len()).max() {
            lines.push(format!("  {:width$}  worker     from    until", "task"));
            for attempt in shown {
                lines.push(format!("  {:width$}  {}", tasks.name(attempt.task), self.row(attempt)));
            }
        }
        lines
    }

    fn row(&self, attempt: &Attempt<'_>) -> String {
        let steps = self.tasks.steps;
        let end = self.tasks.journal.end_of(attempt.worker);
        let outcome = match (attempt.report.and_then(|report| steps[report].call()), end) {
            (Some(call), _) => format!("called {}", call.method),
            (None, Some((_, Ending::Crashed(_)))) => "crashed".to_owned(),
            (None, Some(_)) => "ended".to_owned(),
            (None, None) => "no report has arrived".to_owned(),
        };
        let until = attempt.report.or(end.map(|(step, _)| step));
        let until = until.map(|step| format!("{:.3}", steps[step].at)).unwrap_or_default();
        let number = attempt.worker.number();
        let from = steps[attempt.first].at;
        format!("{number:6} {from:8.3} {until:>8}  {outcome}")
    }

    /// Returns the calls and faults that matter, in the order of time.
    fn steps(&self) -> Vec<String> {
        let end = self.steps.len();
        let last_call = |who: Who, end: usize| {
            let is_own = |call: &Call| !self.tasks.is_heartbeat(call) || self.is_hang;
            self.tasks.journal.last(end, |step| step.who == who && step.call().is_some_and(is_own))
        };
        let mut answers = BTreeSet::new();
        let mut changing = Vec::new();
        let mut latest = Vec::new();
        let mut faults = Vec::new();
        for (index, step) in self.steps.iter().enumerate().rev() {
            match &step.what {
                What::Call(call) if self.tasks.is_heartbeat(call) && !self.is_hang => {}
                What::Call(_) | What::State(_)
                    if changing.len() < 3 && self.change(index).is_some() =>
                {
                    changing.push(index);
                }
                What::Call(call) if answers.insert(answer(call)) => latest.push(index),
                What::Fault(_) | What::Unanswered(_) | What::Ends(Ending::Crashed(_)) => {
                    faults.push(index);
                }
                _ => {}
            }
        }
        let own_faults = faults.iter().filter(|&&it| self.programs.contains(&self.steps[it].who));
        // The more important steps come first.
        let mut chosen =
            Vec::from_iter(self.steps.last().and_then(|step| last_call(step.who, end)));
        chosen.extend(changing.iter().take(2).chain(latest.first()).chain(own_faults.take(2)));
        for attempt in self.attempts.iter().rev() {
            chosen
                .extend(last_call(attempt.worker, attempt.first).into_iter().chain(attempt.report));
        }
        chosen.extend(changing.iter().chain(latest.get(1)).chain(faults.first()));
        let mut shown = BTreeSet::new();
        for index in chosen {
            if shown.len() < STEPS && index < end {
                shown.insert(index);
            }
        }
        let mut lines = Vec::new();
        for index in shown {
            lines.push(self.step(index));
            let change = self.change(index).filter(|_| self.steps[index].call().is_some());
            lines.extend(change.map(|change| format!("{:11}then: {change}", "")));
        }
        titled("some calls and faults:", lines)
    }

    /// Says what has changed in the coordinator at a step.
    fn change(&self, index: usize) -> Option<String> {
        let journal = self.tasks.journal;
        let (before, after) = journal.effect(index).or_else(|| journal.own_change(index))?;
        let mut fields = Vec::new();
        for change in state_changes(before, after) {
            // The name of the lock is the same for all fields.
            let field = change.split_once(".data.").map_or(&*change, |(_, rest)| rest);
            fields.push(plain(&field.replacen(".data", "", 1)));
        }
        (!fields.is_empty()).then(|| without_middle(&fields.join(", "), OF_MESSAGE))
    }

    fn step(&self, index: usize) -> String {
        let Step { at, who, what, .. } = &self.steps[index];
        let text = match what {
            What::Call(call) => self.call(index, call),
            What::State(_) => {
                format!("had changed between two calls: {}", self.change(index).unwrap_or_default())
            }
            _ => what.to_string(),
        };
        format!("{at:9.3}  {who} {text}")
    }

    fn call(&self, index: usize, call: &Call) -> String {
        let arrived = self.steps[index].at;
        let brief = |json: &str| match json {
            "null" => String::new(),
            _ => without_middle(&message(json), OF_MESSAGE),
        };
        let reply = match &call.reply {
            None => "no reply".to_owned(),
            Some((at, reply)) if at - arrived > LATE => format!("({}) at {at:.3}", brief(reply)),
            Some((_, reply)) => format!("({})", brief(reply)),
        };
        let text = format!("called {}({}) ⇒ {reply}", call.method, brief(&call.argument));
        let earlier = Vec::from_iter(self.steps[..index].iter().filter_map(Step::call));
        if earlier.iter().any(|other| other.sent == call.sent && other.argument == call.argument) {
            return format!("{text}; a duplicate of its call of {:.3}", call.sent);
        }
        if arrived - call.sent > LATE {
            return format!("{text}; sent at {:.3}", call.sent);
        }
        match earlier.iter().filter(|other| answer(other) == answer(call)).count() {
            same @ 10.. if self.is_hang => format!("{text}; this reply came {same} times before"),
            _ => text,
        }
    }

    /// Returns the coordinator's last state.
    fn state(&self) -> Option<String> {
        let state = self.steps.iter().rev().find_map(Step::state)?;
        Some(format!("the coordinator: {}", without_middle(&shorten(&plain(state)), OF_STATE)))
    }

    /// Returns the last different lines that the coordinator and the workers in view have printed.
    fn printed(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let mut lines = Vec::new();
        for Step { at, who, what, .. } in self.steps.iter().rev() {
            if let What::Prints(line) = what
                && (*who == Who::Coordinator || self.programs.contains(who))
                && lines.len() < PRINTED
                && seen.insert(line)
            {
                let line = without_middle(&plain(line), OF_LINE);
                lines.insert(0, format!("{at:9.3}  {who}: {line}"));
            }
        }
        titled("the last printed lines (--nocapture shows all):", lines)
    }

    /// Says which outputs exist, what `done` has answered, and how each program has ended.
    fn endings(&self) -> [String; 2] {
        let Tasks { steps, journal, .. } = self.tasks;
        let mut refusals = 0;
        let mut then = String::new();
        for step in *steps {
            match step.what {
                What::Done(None) => then = format!("; its call at {:.3} has not returned", step.at),
                What::Done(Some(true)) => then = format!(", and true at {:.3}", step.at),
                What::Done(Some(false)) => {
                    refusals += 1;
                    then.clear();
                }
                _ => {}
            }
        }
        let outputs =
            if journal.outputs.is_empty() { "none".to_owned() } else { ranges(&journal.outputs) };
        let ending = |who| match journal.end_of(who) {
            None => "still running".to_owned(),
            Some((_, Ending::Crashed(_))) => "crashed by the test".to_owned(),
            Some((_, Ending::Exited(Some(0), _))) => "exited with status 0".to_owned(),
            Some((_, ending)) => ending.to_string(),
        };
        let mut workers = BTreeMap::<String, Vec<usize>>::new();
        for number in 1..=journal.workers {
            workers.entry(ending(Who::Worker(number))).or_default().push(number);
        }
        let mut programs = format!("coordinator {}", ending(Who::Coordinator));
        for (ending, numbers) in workers {
            let plural = if numbers.len() == 1 { "" } else { "s" };
            programs += &format!("; worker{plural} {} {ending}", ranges(&numbers));
        }
        [
            format!("in the end: outputs {outputs}; `done` returned {refusals} × false{then}"),
            format!("  {programs}"),
        ]
    }
}

/// Returns the method and the reply of a call.
fn answer(call: &Call) -> (&str, Option<&str>) {
    (&call.method, call.reply.as_ref().map(|(_, reply)| reply.as_str()))
}

/// Puts a title before lines, if there are any.
fn titled(title: &str, mut lines: Vec<String>) -> Vec<String> {
    if !lines.is_empty() {
        lines.insert(0, title.to_owned());
    }
    lines
}
