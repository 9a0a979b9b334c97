//! The search for a linearization of one partition. It uses Wing and Gong's
//! algorithm with Lowe's cache of configurations.

use crate::bitset::Bitset;
use crate::cache::Cache;
use crate::entry_list::{EntryKind, EntryList};
use crate::longest_linearizations::LongestTracker;
use crate::report::{Counts, Verdict};
use crate::{Model, Operation};

/// A search that can run in slices.
///
/// The search removes the first operation whose output fits the state from the list, and restarts
/// at the front. Reaching a return means that its operation should have been linearized earlier, so
/// the search restores the last choice and continues after its call.
pub(crate) struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input, M::Output>],
    /// The operations that are not linearized yet.
    entries: EntryList,
    /// The slot in `entries` where the search continues.
    cursor: u32,
    /// Together with `state`, the current configuration.
    linearized: Bitset,
    state: M::State,
    /// The linearized operations in their order.
    choices: Vec<Choice<M::State>>,
    cache: Cache<M::State>,
    /// Tracks the longest partial linearizations for the HTML page, if verbose.
    longest: Option<LongestTracker>,
    counts: Counts,
}

/// A linearized operation, which the search can undo.
struct Choice<S> {
    /// The slot of the operation's call in the list.
    call: u32,
    prior_state: S,
}

impl<'a, M: Model> Search<'a, M> {
    /// Creates a search over the operations at `positions` of the history.
    pub(crate) fn new(
        model: &'a M,
        history: &'a [Operation<M::Input, M::Output>],
        positions: &[usize],
        verbose: bool,
    ) -> Search<'a, M> {
        let entries = EntryList::new(history, positions);
        Search {
            model,
            history,
            cursor: entries.first_slot(),
            entries,
            linearized: Bitset::new(positions.len()),
            state: model.init(),
            choices: Vec::new(),
            cache: Cache::new(),
            longest: verbose.then(|| LongestTracker::new(positions.len())),
            counts: Counts::default(),
        }
    }

    /// Continues for at most `steps` model steps. Returns `Unknown` if unfinished.
    pub(crate) fn run(&mut self, steps: u64) -> Verdict {
        let end = self.counts.steps + steps;
        while !self.entries.is_empty() {
            match self.entries.kind(self.cursor) {
                EntryKind::Call(_) if self.counts.steps == end => return Verdict::Unknown,
                EntryKind::Call(number) => self.try_to_linearize(number),
                EntryKind::Return if self.choices.is_empty() => return Verdict::Illegal,
                EntryKind::Return => self.backtrack(),
            }
        }
        Verdict::Ok
    }

    /// Returns the cost of the search so far.
    pub(crate) fn counts(&self) -> Counts {
        self.counts
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.cache.memory_bytes()
    }

    /// Returns the longest partial linearizations found so far, including the
    /// current one, as positions in the history. The longest comes first, and
    /// there are no duplicates. Empty unless the search is verbose.
    pub(crate) fn partial_linearizations(mut self) -> Vec<Vec<usize>> {
        let distinct = self.longest.take().map_or_default(LongestTracker::into_linearizations);
        let position = |&number: &u32| self.entries.history_index(number as usize);
        distinct.iter().map(|numbers| numbers.iter().map(position).collect()).collect()
    }

    /// Linearizes the operation called at the cursor, if the model allows this
    /// and the next configuration is new. Otherwise skips the operation.
    fn try_to_linearize(&mut self, number: usize) {
        self.counts.steps += 1;
        let Operation { input, output, .. } = &self.history[self.entries.history_index(number)];
        let Some(next) = self.model.step(&self.state, input, output) else {
            self.cursor = self.entries.next_slot(self.cursor);
            return;
        };
        self.linearized.insert(number);
        let keep = |state: &M::State| (state.clone(), self.model.state_bytes(state));
        if !self.cache.insert(&self.linearized, &next, keep) {
            self.linearized.remove(number);
            self.cursor = self.next_candidate(self.cursor);
            return;
        }
        let prior_state = std::mem::replace(&mut self.state, next);
        self.choices.push(Choice { call: self.cursor, prior_state });
        self.counts.insertions = self.cache.len() as u64;
        self.counts.depth = self.counts.depth.max(self.choices.len());
        if let Some(longest) = &mut self.longest {
            longest.push(number);
        }
        self.entries.remove(self.cursor);
        self.cursor = self.entries.first_slot();
    }

    /// Undoes the last choice. Call this only if there is a choice to undo.
    fn backtrack(&mut self) {
        let Choice { call, prior_state } =
            self.choices.pop().expect("backtracking follows a choice");
        self.state = prior_state;
        self.linearized.remove(self.entries.op_number(call));
        self.entries.restore(call);
        self.cursor = self.next_candidate(call);
        if let Some(longest) = &mut self.longest {
            longest.pop();
        }
    }

    /// Returns where to continue if the operation at `call` fits but leads to a dead end.
    fn next_candidate(&self, call: u32) -> u32 {
        let position = self.entries.history_index(self.entries.op_number(call));
        let Operation { input, output, .. } = &self.history[position];
        if self.model.is_lost_read(input, output) {
            // Any order that has the read later would also be legal with the read here. So no
            // other choice can succeed, and a return makes the search backtrack.
            self.entries.return_slot(call)
        } else {
            self.entries.next_slot(call)
        }
    }
}
