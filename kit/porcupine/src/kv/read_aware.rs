//! A model of the key/value service that knows in advance which values the
//! history reads.

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use super::{KvInput, KvModel, KvOutput, apply, describe};
use crate::{Limits, Model, Operation, Text, Verdict, check_operations};

/// A faster [`KvModel`] for one history. It knows in advance which values the
/// history reads.
///
/// Overlapping appends can take effect in any order, and every order leads to a
/// different value. Ten appends lead to 3,628,800 values. But at most one of
/// these values is a prefix of the value that is read next. Suppose that the
/// key has a value that is not a prefix of any output in the history. Appends
/// only make the value longer, so it never becomes such a prefix. So no read
/// can succeed before the next put. This is true for all such values, so this
/// model treats them as one state: *unread*. If appends overlap, the search
/// then visits one configuration for each subset of the appends, instead of one
/// for each order.
///
/// The verdicts are the same as with [`KvModel`]. The search never takes more
/// steps, and usually takes fewer. But the page shows less, because it does not
/// show values that were never read.
#[derive(Clone, Debug)]
pub struct ReadAwareKvModel {
    /// The hashes of all prefixes of all outputs. Two different texts may have
    /// the same hash. If a value has the hash of a prefix by chance, the search
    /// only takes a few more steps. If an output has the hash of another
    /// output's prefix by chance, the verdict can be wrong. This is very
    /// unlikely, because hashes have 64 bits.
    prefixes: HashSet<u64, FixedState>,
}

impl ReadAwareKvModel {
    /// Checks a history with its model. This function is not generic, so the search is compiled
    /// with this crate's optimisation, also for a caller that has none.
    pub fn check(history: &[Operation<KvInput, KvOutput>], limits: Limits) -> Verdict {
        check_operations(&Self::of(history), history, limits).verdict
    }

    /// Creates a model that is valid only for this history. Time and memory grow with the length of
    /// the values that it reads.
    pub fn of(history: &[Operation<KvInput, KvOutput>]) -> ReadAwareKvModel {
        let mut outputs: Vec<&Text> = history
            .iter()
            .filter_map(|operation| match &operation.output {
                KvOutput::Value(read) => Some(read),
                KvOutput::Nothing => None,
            })
            .collect();
        // Start with the longest output, because most others are prefixes of
        // it.
        outputs.sort_by_key(|output| std::cmp::Reverse(output.len()));
        let mut prefixes = HashSet::with_hasher(FixedState::default());
        for output in outputs {
            if !prefixes.contains(&output.hash_value()) {
                prefixes.extend(output.prefix_hashes());
            }
        }
        ReadAwareKvModel { prefixes }
    }

    /// Returns the state that represents this value: the value itself, or `None` if
    /// it is unread.
    fn state(&self, value: Text) -> Option<Text> {
        self.prefixes.contains(&value.hash_value()).then_some(value)
    }
}

impl Model for ReadAwareKvModel {
    type Input = KvInput;
    type Output = KvOutput;
    /// The value of the partition's key, or `None` if the value is unread.
    type State = Option<Text>;

    fn init(&self) -> Option<Text> {
        self.state(Text::EMPTY)
    }

    fn step(
        &self,
        state: &Option<Text>,
        input: &KvInput,
        output: &KvOutput,
    ) -> Option<Option<Text>> {
        match (state, input) {
            (None, KvInput::Get { .. } | KvInput::Append { .. }) => {
                (*output == KvOutput::Nothing).then_some(None)
            }
            (None, KvInput::Put { value, .. }) => Some(self.state(value.clone())),
            (Some(value), _) => apply(value, input, output).map(|value| self.state(value)),
        }
    }

    fn is_lost_read(&self, input: &KvInput, output: &KvOutput) -> bool {
        KvModel.is_lost_read(input, output)
    }

    fn partition(&self, history: &[Operation<KvInput, KvOutput>]) -> Vec<Vec<usize>> {
        KvModel.partition(history)
    }

    fn describe_partition(&self, input: &KvInput) -> Option<String> {
        KvModel.describe_partition(input)
    }

    fn describe_operation(&self, input: &KvInput, output: &KvOutput) -> String {
        describe(input, output)
    }

    fn describe_state(&self, state: &Option<Text>) -> String {
        state.as_ref().map_or("unread".to_owned(), |value| KvModel.describe_state(value))
    }

    fn describe_change(
        &self,
        before: &Option<Text>,
        after: &Option<Text>,
    ) -> Option<(usize, String)> {
        KvModel.describe_change(before.as_ref()?, after.as_ref()?)
    }

    fn state_bytes(&self, state: &Option<Text>) -> usize {
        size_of_val(state) + state.as_ref().map_or(0, |_| Text::OWN_BYTES)
    }
}
