//! A versioned key/value model that prunes the search by knowing which versions a history reads.

use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::{VersionedInput, VersionedModel, VersionedOutput, describe, is_legal};
use crate::{Limits, Model, Operation, Text, Verdict, check_operations};

/// A faster [`VersionedModel`] for one history. It knows in advance which operations see
/// which version.
///
/// Versions only increase, so a put that is linearized too early dooms every operation that must
/// still see the old version. The plain model notices this only after trying many orders; this one
/// rejects the put. It also rejects an uncertain put if a different put definitely replaced that
/// version, or if a get reads a different value at the next one. The search thus rarely backtracks,
/// and takes a few steps per operation.
///
/// The verdicts are the same as with [`VersionedModel`]. But the page shows less, because
/// the states have no values.
#[derive(Clone, Debug)]
pub struct ReadAwareVersionedModel {
    /// For each key, the versions that occur in the history.
    versions: Map<Arc<str>, Map<u64, VersionFacts>>,
}

type Map<K, V> = HashMap<K, V, FixedState>;

/// What the whole history says about one version of a key.
#[derive(Clone, Debug, Default)]
struct VersionFacts {
    /// The number of operations whose output shows that the key had this version. Puts
    /// that replaced this version do not count.
    read_count: u64,
    /// The value that the first get has read. Empty if there is none.
    value: Text,
    /// Whether a put certainly replaced this version.
    is_replaced: bool,
}

/// The state of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VersionState {
    version: u64,
    /// How many operations have seen this version so far.
    read_count: u64,
}

/// Returns the version that an operation observed without changing it, if its output shows one.
fn seen_version(output: &VersionedOutput) -> Option<u64> {
    match output {
        VersionedOutput::Value(_, version) => Some(*version),
        VersionedOutput::NoKey => Some(0),
        _ => None,
    }
}

impl ReadAwareVersionedModel {
    /// Checks a history with its model. This function is not generic, so the search uses this
    /// crate's optimisation level even if the caller is unoptimised.
    pub fn check(
        history: &[Operation<VersionedInput, VersionedOutput>],
        limits: Limits,
    ) -> Verdict {
        check_operations(&Self::of(history), history, limits).verdict
    }

    /// Creates a model that is valid only for this history.
    pub fn of(history: &[Operation<VersionedInput, VersionedOutput>]) -> Self {
        let mut versions: Map<Arc<str>, Map<u64, VersionFacts>> = Map::default();
        for Operation { input, output, .. } in history {
            let by_version = versions.entry_ref(input.key()).or_default();
            if let Some(version) = seen_version(output) {
                let facts = by_version.entry(version).or_default();
                if let (0, VersionedOutput::Value(value, _)) = (facts.read_count, output) {
                    facts.value = value.clone();
                }
                facts.read_count += 1;
            } else if let (VersionedInput::Put { version, .. }, VersionedOutput::Written) =
                (input, output)
            {
                by_version.entry(*version).or_default().is_replaced = true;
            }
        }
        ReadAwareVersionedModel { versions }
    }
}

impl Model for ReadAwareVersionedModel {
    type Input = VersionedInput;
    type Output = VersionedOutput;
    type State = VersionState;

    fn init(&self) -> VersionState {
        VersionState { version: 0, read_count: 0 }
    }

    fn step(
        &self,
        state: &VersionState,
        input: &VersionedInput,
        output: &VersionedOutput,
    ) -> Option<VersionState> {
        let VersionState { version: current, read_count } = *state;
        let by_version = self.versions.get(input.key())?;
        let unseen = VersionFacts::default();
        let facts = by_version.get(&current).unwrap_or(&unseen);
        if !is_legal(&facts.value, current, input, output) {
            return None;
        }
        match input {
            VersionedInput::Put { value, version, .. } if *version == current => {
                let next = by_version.get(&(current + 1)).unwrap_or(&unseen);
                let is_in_order = read_count == facts.read_count
                    && (next.read_count == 0 || next.value == *value)
                    && (*output == VersionedOutput::Written || !facts.is_replaced);
                is_in_order.then_some(VersionState { version: current + 1, read_count: 0 })
            }
            _ => {
                let read_count = read_count + u64::from(seen_version(output).is_some());
                Some(VersionState { version: current, read_count })
            }
        }
    }

    fn partition(&self, history: &[Operation<VersionedInput, VersionedOutput>]) -> Vec<Vec<usize>> {
        VersionedModel.partition(history)
    }

    fn describe_partition(&self, input: &VersionedInput) -> Option<String> {
        VersionedModel.describe_partition(input)
    }

    fn describe_operation(&self, input: &VersionedInput, output: &VersionedOutput) -> String {
        describe(input, output)
    }

    fn describe_state(&self, state: &VersionState) -> String {
        match state.version {
            0 => "no key".to_owned(),
            version => format!("version {version}"),
        }
    }
}
