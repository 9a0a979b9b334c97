//! The search for a linearization of one partition. It uses Wing and Gong's
//! algorithm with Lowe's cache of configurations.

use crate::bitset::Bitset;
use crate::cache::Cache;
use crate::entry_list::{Entries, EntryKind};
use crate::longest_linearizations::LongestTracker;
use crate::report::{Counts, Verdict};
use crate::{Model, Operation};

/// A search that can run in slices.
///
/// The search chooses which operation takes effect next. It finds the first
/// operation in the list whose output fits the state, linearizes the operation
/// by taking it out of the list, and starts again at the front. If the search
/// finds a return, the operation of this return should have been linearized
/// earlier. So one of the choices was wrong. The search then undoes the last
/// choice: it puts the chosen operation back, and continues behind its call.
pub(crate) struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input, M::Output>],
    /// The operations that are not linearized yet.
    entries: Entries,
    /// The slot in `entries` where the search continues.
    cursor: u32,
    /// The linearized operations. This set and `state` are the current
    /// configuration.
    linearized: Bitset,
    state: M::State,
    /// The linearized operations in their order.
    calls: Vec<Choice<M::State>>,
    cache: Cache<M::State>,
    /// In a verbose search, the longest partial linearizations, which the page
    /// shows.
    longest: Option<LongestTracker>,
    counts: Counts,
}

/// A linearized operation, which the search can undo.
struct Choice<S> {
    /// The slot of the operation's call in the list.
    call: u32,
    /// The state before the operation.
    before: S,
}

impl<'a, M: Model> Search<'a, M> {
    /// Creates a search over the operations at `positions` of the history.
    pub(crate) fn new(
        model: &'a M,
        history: &'a [Operation<M::Input, M::Output>],
        positions: &[usize],
        verbose: bool,
    ) -> Search<'a, M> {
        let entries = Entries::new(history, positions);
        Search {
            model,
            history,
            cursor: entries.first(),
            entries,
            linearized: Bitset::new(positions.len()),
            state: model.init(),
            calls: Vec::new(),
            cache: Cache::new(),
            longest: verbose.then(|| LongestTracker::new(positions.len())),
            counts: Counts::default(),
        }
    }

    /// Continues for at most `steps` steps of the model. Returns `Unknown` if
    /// the search has not ended.
    pub(crate) fn run(&mut self, steps: u64) -> Verdict {
        let end = self.counts.steps + steps;
        while !self.entries.is_empty() {
            match self.entries.kind(self.cursor) {
                EntryKind::Call(_) if self.counts.steps == end => return Verdict::Unknown,
                EntryKind::Call(number) => self.try_to_linearize(number),
                EntryKind::Return if self.calls.is_empty() => return Verdict::Illegal,
                EntryKind::Return => self.backtrack(),
            }
        }
        Verdict::Ok
    }

    /// Returns the cost of the search so far.
    pub(crate) fn counts(&self) -> Counts {
        self.counts
    }

    /// Estimates the memory of the search.
    pub(crate) fn bytes(&self) -> usize {
        self.cache.bytes()
    }

    /// Returns the longest partial linearizations found so far, including the
    /// current one, as positions in the history. The longest comes first, and
    /// there are no duplicates. Empty unless the search is verbose.
    pub(crate) fn partial_linearizations(mut self) -> Vec<Vec<usize>> {
        let distinct = self.longest.take().map(LongestTracker::distinct).unwrap_or_default();
        let position = |&number: &u32| self.entries.position(number as usize);
        distinct.iter().map(|numbers| numbers.iter().map(position).collect()).collect()
    }

    /// Linearizes the operation called at the cursor, if the model allows this
    /// and the next configuration is new. Otherwise skips the operation.
    fn try_to_linearize(&mut self, number: usize) {
        self.counts.steps += 1;
        let Operation { input, output, .. } = &self.history[self.entries.position(number)];
        let Some(next) = self.model.step(&self.state, input, output) else {
            self.cursor = self.entries.after(self.cursor);
            return;
        };
        self.linearized.insert(number);
        let keep = |state: &M::State| (state.clone(), self.model.state_bytes(state));
        if !self.cache.insert(&self.linearized, &next, keep) {
            self.linearized.remove(number);
            self.cursor = self.alternative_to(self.cursor);
            return;
        }
        let before = std::mem::replace(&mut self.state, next);
        self.calls.push(Choice { call: self.cursor, before });
        self.counts.insertions = self.cache.len() as u64;
        self.counts.depth = self.counts.depth.max(self.calls.len());
        if let Some(longest) = &mut self.longest {
            longest.push(number);
        }
        self.entries.remove(self.cursor);
        self.cursor = self.entries.first();
    }

    /// Undoes the last choice. Call this only if there is a choice to undo.
    fn backtrack(&mut self) {
        let Choice { call, before } = self.calls.pop().expect("backtracking follows a choice");
        self.state = before;
        self.linearized.remove(self.entries.number(call));
        self.entries.restore(call);
        self.cursor = self.alternative_to(call);
        if let Some(longest) = &mut self.longest {
            longest.pop();
        }
    }

    /// Returns where to continue if the operation called at `call` fits, but leads to no
    /// linearization.
    fn alternative_to(&self, call: u32) -> u32 {
        let position = self.entries.position(self.entries.number(call));
        let Operation { input, output, .. } = &self.history[position];
        if self.model.is_lost_read(input, output) {
            // Any order that has the read later would also be legal with the read here. So no
            // other choice can succeed, and a return makes the search backtrack.
            self.entries.return_of(call)
        } else {
            self.entries.after(call)
        }
    }
}
