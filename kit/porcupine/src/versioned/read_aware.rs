//! A versioned key/value model that prunes the search by knowing which versions a history reads.

use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::{VersionedInput, VersionedModel, VersionedOutput, describe, is_legal};
use crate::{Limits, Model, Operation, Text, Verdict, check_operations};

/// A faster [`VersionedModel`] for one history. It knows in advance which operations see
/// which version.
///
/// The version of a key only increases. So if a put takes effect too early, the
/// operations that must still see the old version can never succeed. With the plain
/// model, the search notices this late. Before that, it tries many orders of the
/// operations that follow. This model does not allow such a put. Neither does it allow
/// a put that may have taken effect, if another put certainly replaced the same version,
/// or if a get reads another value at the next version. So the search seldom makes a
/// wrong choice, and takes a few steps for each operation.
///
/// The verdicts are the same as with [`VersionedModel`]. But the page shows less, because
/// the states have no values.
#[derive(Clone, Debug)]
pub struct ReadAwareVersionedModel {
    /// For each key, the versions that occur in the history.
    versions: Map<Arc<str>, Map<u64, Facts>>,
}

type Map<K, V> = HashMap<K, V, FixedState>;

/// What the whole history says about one version of a key.
#[derive(Clone, Debug, Default)]
struct Facts {
    /// The number of operations whose output shows that the key had this version. Puts
    /// that replaced this version do not count.
    seen: u64,
    /// The value that the first get has read. Empty if there is none.
    value: Text,
    /// Whether a put certainly replaced this version.
    is_replaced: bool,
}

/// The state of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VersionState {
    /// The version of the key.
    version: u64,
    /// How many operations have seen this version so far.
    seen: u64,
}

/// Returns the version that the key had at the operation, if the output shows it and the
/// operation did not change it.
fn seen_version(output: &VersionedOutput) -> Option<u64> {
    match output {
        VersionedOutput::Value(_, version) => Some(*version),
        VersionedOutput::NoKey => Some(0),
        _ => None,
    }
}

impl ReadAwareVersionedModel {
    /// Checks a history with its model. This function is not generic, so the search is compiled
    /// with this crate's optimisation, also for a caller that has none.
    pub fn check(
        history: &[Operation<VersionedInput, VersionedOutput>],
        limits: Limits,
    ) -> Verdict {
        check_operations(&Self::of(history), history, limits).verdict
    }

    /// Creates a model that is valid only for this history.
    pub fn of(history: &[Operation<VersionedInput, VersionedOutput>]) -> Self {
        let mut versions: Map<Arc<str>, Map<u64, Facts>> = Map::default();
        for Operation { input, output, .. } in history {
            let by_version = versions.entry_ref(input.key()).or_default();
            if let Some(version) = seen_version(output) {
                let facts = by_version.entry(version).or_default();
                if let (0, VersionedOutput::Value(value, _)) = (facts.seen, output) {
                    facts.value = value.clone();
                }
                facts.seen += 1;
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
        VersionState { version: 0, seen: 0 }
    }

    fn step(
        &self,
        state: &VersionState,
        input: &VersionedInput,
        output: &VersionedOutput,
    ) -> Option<VersionState> {
        let VersionState { version: current, seen } = *state;
        let by_version = self.versions.get(input.key())?;
        let unseen = Facts::default();
        let facts = by_version.get(&current).unwrap_or(&unseen);
        if !is_legal(&facts.value, current, input, output) {
            return None;
        }
        match input {
            VersionedInput::Put { value, version, .. } if *version == current => {
                let next = by_version.get(&(current + 1)).unwrap_or(&unseen);
                let is_in_order = seen == facts.seen
                    && (next.seen == 0 || next.value == *value)
                    && (*output == VersionedOutput::Written || !facts.is_replaced);
                is_in_order.then_some(VersionState { version: current + 1, seen: 0 })
            }
            _ => {
                let seen = seen + u64::from(seen_version(output).is_some());
                Some(VersionState { version: current, seen })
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
