//! Models: the sequential specification of a service.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

use crate::Operation;

/// The sequential specification of a service: its states, and the operations
/// that lead from one state to another.
///
/// The search uses `Eq` and `Hash` of the state to detect configurations that
/// it has already visited. A poor hash makes the search slow, but not wrong.
pub trait Model {
    /// The input of an operation.
    type Input: Debug;
    /// The output of an operation.
    type Output: Debug;
    /// A state of the service. The search keeps a clone for every
    /// configuration, so clones should share storage.
    type State: Clone + Eq + Hash + Debug;

    /// Returns the state before any operation.
    fn init(&self) -> Self::State;

    /// Returns the state after the operation, or `None` if `state` does not
    /// allow this output. This function must be pure, because the search calls
    /// it in many orders.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: &Self::Output,
    ) -> Option<Self::State>;

    /// Returns whether this is a read without a result, for example one that timed out. It must not
    /// change any state. The search then tries only one position for it; otherwise each lost read
    /// can double the number of steps.
    fn is_lost_read(&self, _input: &Self::Input, _output: &Self::Output) -> bool {
        false
    }

    /// Splits a history into partitions that can be checked independently, such
    /// as one partition for each key. A partition is a list of positions in
    /// `history`. By default, the whole history is one partition. See also
    /// [`partition_by_key`].
    fn partition(&self, history: &[Operation<Self::Input, Self::Output>]) -> Vec<Vec<usize>> {
        vec![(0..history.len()).collect()]
    }

    /// Names the partition of an operation for the page, such as `key 6`. By default,
    /// partitions have only numbers.
    fn describe_partition(&self, _input: &Self::Input) -> Option<String> {
        None
    }

    /// Describes an operation for the page.
    fn describe_operation(&self, input: &Self::Input, output: &Self::Output) -> String {
        format!("{input:?} -> {output:?}")
    }

    /// Describes a state for the page.
    fn describe_state(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }

    /// Returns how the description of a state changes from `before` to `after`, if only its end
    /// changes: the number of bytes to remove there, and the text to add. The page of a state
    /// that keeps growing then takes linear time. By default, the page describes each state anew.
    fn describe_change(
        &self,
        _before: &Self::State,
        _after: &Self::State,
    ) -> Option<(usize, String)> {
        None
    }

    /// Estimates the number of bytes that a clone of `state` takes, without
    /// storage that it shares with other states.
    /// [`Limits::bytes`](crate::Limits::bytes) limits the sum of these numbers.
    fn state_bytes(&self, state: &Self::State) -> usize {
        size_of_val(state)
    }
}

/// Splits a history into one partition for each key, in the order of the keys. A model
/// whose keys are independent of each other can use this as its
/// [`partition`](Model::partition).
pub fn partition_by_key<'a, I, O, K: Ord>(
    history: &'a [Operation<I, O>],
    key: impl Fn(&'a I) -> K,
) -> Vec<Vec<usize>> {
    let mut by_key: BTreeMap<K, Vec<usize>> = BTreeMap::new();
    for (at, operation) in history.iter().enumerate() {
        by_key.entry(key(&operation.input)).or_default().push(at);
    }
    by_key.into_values().collect()
}
