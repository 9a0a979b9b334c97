//! Builds the JSON data for a history's HTML page. The schema is that of Go's Porcupine, plus
//! verdicts, initial states and the list of omitted parts.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{Annotation, Lane, Page};
use crate::explain::{describe_failure, is_in_nanoseconds, truncated_with_len};
use crate::{Model, PartitionReport, Verdict};

/// The gap between successive times on the page's clock. It is large enough for the script to move
/// box edges between two times, and small enough for JavaScript numbers to stay exact.
const TICK_SPACING: usize = 100;

/// Once the partial linearizations total this many operations (about 10 MB), the page omits further
/// ones. It always shows each partition's longest.
const MAX_SHOWN_STEPS: usize = 50_000;

/// Everything that the page shows.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct PageData {
    verdict: &'static str,
    /// Whether times are nanoseconds, which the page shows as seconds.
    seconds: bool,
    partitions: Vec<Partition>,
    annotations: Vec<AnnotationData>,
    /// Messages about parts that are not shown in full.
    left_out: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct Partition {
    name: Option<String>,
    verdict: &'static str,
    /// The first operation that cannot be linearized, if the partition is refuted.
    culprit: Option<usize>,
    /// A sentence about this operation.
    failure: Option<String>,
    /// Indexed by operation number.
    history: Vec<OperationData>,
    initial_state: String,
    /// Longest first.
    partial_linearizations: Vec<Vec<Step>>,
    /// Maps an operation to the longest partial linearization that contains it.
    largest: BTreeMap<usize, usize>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct OperationData {
    client_id: usize,
    start: usize,
    /// Nanoseconds, as a string because a JavaScript number could lose precision.
    original_start: String,
    end: usize,
    original_end: String,
    description: String,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct Step {
    /// The operation.
    index: usize,
    /// The state after the operation.
    state_description: String,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct AnnotationData {
    /// The client, or 0 for a named lane.
    client_id: usize,
    /// The name of the lane, or an empty string for the lane of a client.
    tag: String,
    start: usize,
    original_start: String,
    end: usize,
    original_end: String,
    description: String,
    details: String,
    annotation: bool,
    text_color: String,
    background_color: String,
}

impl PageData {
    pub(super) fn new<M: Model>(page: &Page<'_, M>) -> PageData {
        let (clock, seconds) = (PageClock::new(page), is_in_nanoseconds(page.history));
        let mut builder = PageBuilder {
            page,
            clock,
            show_seconds: seconds,
            shown_steps: 0,
            omitted_orders: 0,
            truncated_texts: 0,
        };
        let partitions: Vec<_> =
            page.report.partitions.iter().map(|part| builder.build_partition(part)).collect();
        let annotations =
            page.annotations.iter().map(|note| builder.build_annotation(note)).collect();
        let verdict = verdict_name(page.report.verdict);
        PageData { verdict, seconds, partitions, annotations, left_out: builder.omission_notes() }
    }
}

fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Ok => "Ok",
        Verdict::Illegal => "Illegal",
        Verdict::Unknown => "Unknown",
    }
}

/// The page's clock: the distinct times of the history, at equal distances.
struct PageClock(Vec<i64>);

impl PageClock {
    fn new<M: Model>(page: &Page<'_, M>) -> PageClock {
        let op_times = page.history.iter().flat_map(|one| [one.call, one.ret]);
        let note_times = page.annotations.iter().flat_map(|note| [note.start, note.end]);
        let mut times: Vec<_> = op_times.chain(note_times).collect();
        times.sort_unstable();
        times.dedup();
        PageClock(times)
    }

    fn tick_at(&self, time: i64) -> usize {
        TICK_SPACING * self.0.binary_search(&time).expect("the clock has all times of the page")
    }
}

struct PageBuilder<'a, M: Model> {
    page: &'a Page<'a, M>,
    clock: PageClock,
    show_seconds: bool,
    shown_steps: usize,
    omitted_orders: usize,
    truncated_texts: usize,
}

impl<M: Model> PageBuilder<'_, M> {
    fn build_partition(&mut self, part: &PartitionReport) -> Partition {
        let history =
            part.operations.iter().map(|&position| self.build_operation(position)).collect();
        let numbers: BTreeMap<usize, usize> = part
            .operations
            .iter()
            .enumerate()
            .map(|(number, &position)| (position, number))
            .collect();
        let mut partial_linearizations = Vec::new();
        let mut largest = BTreeMap::new();
        for sequence in &part.partial_linearizations {
            if self.shown_steps > MAX_SHOWN_STEPS && !partial_linearizations.is_empty() {
                self.omitted_orders += 1;
                continue;
            }
            self.shown_steps += sequence.len();
            for position in sequence {
                // The longest sequences come first, so keep the first index.
                largest.entry(numbers[position]).or_insert(partial_linearizations.len());
            }
            partial_linearizations.push(self.replay_steps(sequence, &numbers));
        }
        let initial_state = self.page.model.describe_state(&self.page.model.init());
        let initial_state = self.truncate(&initial_state);
        let Page { model, history: all, .. } = self.page;
        let first = part.operations.first().map(|&position| &all[position].input);
        let culprit = part.culprit(all);
        Partition {
            name: first.and_then(|input| model.describe_partition(input)),
            verdict: verdict_name(part.verdict),
            culprit: culprit.map(|position| numbers[&position]),
            failure: culprit
                .map(|position| describe_failure(*model, &all[position], self.show_seconds)),
            history,
            initial_state,
            partial_linearizations,
            largest,
        }
    }

    fn build_operation(&mut self, position: usize) -> OperationData {
        let operation = &self.page.history[position];
        let description = self.page.model.describe_operation(&operation.input, &operation.output);
        OperationData {
            client_id: operation.client,
            start: self.clock.tick_at(operation.call),
            original_start: operation.call.to_string(),
            end: self.clock.tick_at(operation.ret),
            original_end: operation.ret.to_string(),
            description: self.truncate(&description),
        }
    }

    /// Returns the states of a partial linearization.
    fn replay_steps(&mut self, sequence: &[usize], numbers: &BTreeMap<usize, usize>) -> Vec<Step> {
        let model = self.page.model;
        let mut state = model.init();
        let mut steps = Vec::with_capacity(sequence.len());
        let (mut text, mut length) = (String::new(), 0);
        for position in sequence {
            let operation = &self.page.history[*position];
            let next = model
                .step(&state, &operation.input, &operation.output)
                .expect("a partial linearization is legal, and models are pure");
            let change = model.describe_change(&state, &next).filter(|_| !steps.is_empty());
            let (removed, added) =
                change.unwrap_or_else(|| (text.len(), model.describe_state(&next)));
            length -= text.drain(text.len() - removed..).as_str().chars().count();
            length += added.chars().count();
            text.push_str(&added);
            state = next;
            let state_description = self.truncate_with_len(&text, length);
            steps.push(Step { index: numbers[position], state_description });
        }
        steps
    }

    fn build_annotation(&mut self, note: &Annotation) -> AnnotationData {
        let (client_id, tag) = match &note.lane {
            Lane::Client(client) => (*client, String::new()),
            Lane::Tag(tag) => (0, tag.clone()),
        };
        let end = note.end.max(note.start);
        AnnotationData {
            client_id,
            tag,
            start: self.clock.tick_at(note.start),
            original_start: note.start.to_string(),
            end: self.clock.tick_at(end),
            original_end: end.to_string(),
            description: note.description.clone(),
            details: note.details.clone(),
            annotation: true,
            text_color: note.text_color.clone(),
            background_color: note.background_color.clone(),
        }
    }

    fn truncate(&mut self, text: &str) -> String {
        self.truncate_with_len(text, text.chars().count())
    }

    fn truncate_with_len(&mut self, text: &str, length: usize) -> String {
        let shorter = truncated_with_len(text, length);
        self.truncated_texts += usize::from(shorter.is_some());
        shorter.unwrap_or_else(|| text.to_owned())
    }

    fn omission_notes(&self) -> Vec<String> {
        let mut left_out = Vec::new();
        if self.truncated_texts > 0 {
            left_out.push(format!("long texts shortened in the middle: {}", self.truncated_texts));
        }
        if self.omitted_orders > 0 {
            left_out
                .push(format!("shorter partial linearizations left out: {}", self.omitted_orders));
        }
        left_out
    }
}
