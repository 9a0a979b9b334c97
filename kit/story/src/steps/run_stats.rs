//! Indexes the steps of a finished run, and finds repeated steps, rare steps and rare tokens.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Index;

use crate::collections;
use crate::steps::{Kind, LATE_NANOS, Label, Party, Step, Steps};
use crate::text::payload;

/// Only this many tokens of a step count, since a snapshot has something in common with all steps.
const MAX_TOKENS: usize = 60;

/// All steps of a run, with statistics. Steps are identified by their index.
#[derive(Debug)]
pub(crate) struct Run {
    pub(crate) steps: Steps,
    pub(crate) stats: Vec<StepStats>,
    /// The first step of the last service. A test may start one after another.
    pub(crate) service_start: usize,
    /// The steps of each party in the order of time, without repetitions.
    pub(crate) by_party: BTreeMap<Party, Vec<usize>>,
    pub(crate) distinct_steps: Vec<usize>,
    /// In how many of these each pattern and each token occurs.
    pattern_counts: BTreeMap<u64, u32>,
    tokens: BTreeMap<u64, u32>,
}

/// Statistics that relate one step to the rest of the run.
#[derive(Debug, Default)]
pub(crate) struct StepStats {
    /// The step number shown in reports, from 1.
    pub(crate) number: usize,
    /// The earlier step that it repeats, without an effect.
    pub(crate) repeat_of: Option<usize>,
    /// How often later steps repeat it, and the last of them.
    pub(crate) repetitions: Option<(u32, usize)>,
    /// How many of these have been lost, or have lost their replies.
    pub(crate) lost_repetitions: u32,
    /// A hash shared by steps that differ only in their values.
    pub(crate) pattern: u64,
    is_first_of_pattern: bool,
    pub(crate) tokens: BTreeSet<u64>,
}

pub(crate) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Step {
    fn pattern(&self) -> u64 {
        let without_values = |text: &str| {
            let outside_of_strings = text.split('"').step_by(2).flat_map(str::chars);
            String::from_iter(outside_of_strings.filter(|c| c.is_alphabetic()).take(40))
        };
        let fields =
            self.changes.iter().map(|it| (without_values(&it.change.path), it.change.is_loss()));
        let reply = self.reply.as_deref().map(without_values);
        hash((self.kind, &self.label, reply, collections::set(fields), self.is_stale()))
    }
}

impl Steps {
    /// Returns when a late message was sent. For a reply, this is the time of its request.
    pub(crate) fn late_send_time(&self, index: usize) -> Option<u64> {
        let arrival = match &self.all[index].continuation {
            Some(continuation) if continuation.has_reply => continuation.arrival,
            _ => index,
        };
        let since = self.all[arrival].call.as_ref()?.since;
        (self.all[index].t > since + LATE_NANOS).then_some(since)
    }
}

impl Run {
    pub(crate) fn new(steps: Steps) -> Self {
        let mut run = Run {
            stats: Vec::from_iter(steps.all.iter().map(|_| StepStats::default())),
            service_start: steps
                .all
                .iter()
                .rposition(|it| it.label == Label::NewService)
                .unwrap_or(0),
            steps,
            by_party: BTreeMap::new(),
            distinct_steps: Vec::new(),
            pattern_counts: BTreeMap::new(),
            tokens: BTreeMap::new(),
        };
        run.find_repetitions();
        for &index in &run.distinct_steps {
            for party in run.steps.all[index].parties() {
                run.by_party.entry(party.clone()).or_default().push(index);
            }
        }
        run
    }

    /// Prepares [`rarity`](Self::rarity) and [`similarity`](Self::similarity). This reads all texts.
    pub(crate) fn count_frequencies(&mut self) {
        let mut seen = BTreeSet::new();
        for &index in &self.distinct_steps {
            let step = &self.steps.all[index];
            let stats = &mut self.stats[index];
            stats.pattern = step.pattern();
            stats.is_first_of_pattern = seen.insert((stats.pattern, &step.party));
            stats.tokens =
                step.texts().flat_map(payload::tokens).take(MAX_TOKENS).map(hash).collect();
            *self.pattern_counts.entry(stats.pattern).or_default() += 1;
            stats.tokens.iter().for_each(|&token| *self.tokens.entry(token).or_default() += 1);
        }
    }

    /// A step repeats the previous one with the same label and parties if it has the same text
    /// and changes nothing. Calls of different operations are never repetitions.
    fn find_repetitions(&mut self) {
        let mut latest = BTreeMap::new();
        let changing = self.steps.all.iter().filter(|step| !step.changes.is_empty());
        let with_effect = collections::set(changing.flat_map(|step| &step.causes));
        let steps = self.steps.all.iter().enumerate().filter(|(_, step)| !step.is_superseded);
        for (number, (index, step)) in (1..).zip(steps) {
            self.stats[index].number = number;
            let operation = self.operation_of(index);
            let texts = hash((
                &step.text,
                &step.reply,
                step.is_stale(),
                step.handler.has_panicked,
                step.is_after_kill,
                operation,
            ));
            let thread = (step.kind == Kind::Local).then_some(step.thread);
            let link = hash((step.kind, &step.label, thread, Vec::from_iter(step.parties())));
            let can_repeat = matches!(step.kind, Kind::Arrival | Kind::Loss | Kind::Local);
            let is_idle = step.changes.is_empty() && !with_effect.contains(&index);
            match latest.get(&link) {
                Some(&(same, first)) if same == texts && can_repeat && is_idle => {
                    self.stats[index].repeat_of = Some(first);
                    self.stats[first].lost_repetitions += u32::from(step.is_lost());
                    let repeated = &mut self.stats[first].repetitions;
                    *repeated = Some((repeated.map_or(1, |(count, _)| count + 1), index));
                }
                _ => {
                    latest.insert(link, (texts, index));
                    self.distinct_steps.push(index);
                }
            }
        }
    }

    /// Returns the operation for which a client has made a call.
    pub(crate) fn operation_of(&self, index: usize) -> Option<usize> {
        let causes = self[index].causes.iter().copied();
        causes.rev().find(|&cause| self[cause].kind == Kind::Operation)
    }

    /// Returns whether a request arrives late, after a newer and different one of its caller.
    pub(crate) fn is_overtaken(&self, index: usize) -> bool {
        let own = &self[index];
        let Some(call) = own.call.as_ref().filter(|call| own.t > call.since + LATE_NANOS) else {
            return false;
        };
        let is_newer = |it: &Step| {
            it.call.as_ref().is_some_and(|it| it.caller == call.caller && it.since > call.since)
        };
        let mut earlier =
            self.steps.all.iter().filter(|step| step.kind == Kind::Arrival && step.t <= own.t);
        earlier.any(|step| is_newer(step) && step.text != own.text)
    }

    pub(crate) fn representative(&self, index: usize) -> usize {
        let index = if self[index].is_superseded { self[index].causes[0] } else { index };
        self.stats[index].repeat_of.unwrap_or(index)
    }

    /// Returns 1 for a step that is the only one with its pattern, and less for a common one.
    pub(crate) fn rarity(&self, index: usize) -> f64 {
        let stats = &self.stats[self.representative(index)];
        let rarity = f64::from(self.pattern_counts[&stats.pattern]).powf(-0.5);
        if stats.is_first_of_pattern { rarity.max(0.6) } else { rarity }
    }

    /// Returns the fraction of these tokens that a step contains. Rare tokens weigh more.
    pub(crate) fn similarity(&self, tokens: &BTreeSet<u64>, index: usize) -> f64 {
        let weight = |token: &u64| match self.tokens.get(token) {
            Some(&count) => {
                (1.0 + self.distinct_steps.len() as f64 / f64::from(count)).ln().powi(2)
            }
            None => 0.0,
        };
        let common: f64 = tokens.intersection(&self.stats[index].tokens).map(weight).sum();
        if common > 0.0 { common / tokens.iter().map(weight).sum::<f64>() } else { 0.0 }
    }
}

impl Index<usize> for Run {
    type Output = Step;

    fn index(&self, index: usize) -> &Step {
        &self.steps.all[index]
    }
}
