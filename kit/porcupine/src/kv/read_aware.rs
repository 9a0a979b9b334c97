//! A key/value model that prunes the search by knowing which values a history reads.

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use super::{KvInput, KvModel, KvOutput, apply, describe};
use crate::{Limits, Model, Operation, Text, Verdict, check_operations};

/// A faster [`KvModel`] for one history, which knows in advance which values are read.
///
/// Ten overlapping appends can produce 3,628,800 values, but at most one is a prefix of the next
/// read. If a value is not a prefix of any output, further appends cannot make it one, so no read
/// can succeed before the next put. This model merges all such values into one *unread* state. The
/// search then visits each subset of the appends instead of each permutation.
///
/// The verdicts are the same as with [`KvModel`]. The search never takes more
/// steps, and usually takes fewer. But the page shows less, because it does not
/// show values that were never read.
#[derive(Clone, Debug)]
pub struct ReadAwareKvModel {
    /// The hashes of all prefixes of all outputs. A value that collides with a prefix only costs a
    /// few steps. An output that collides with a different output's prefix can make the verdict
    /// wrong, which is very unlikely with 64 bits.
    read_prefix_hashes: HashSet<u64, FixedState>,
}

impl ReadAwareKvModel {
    /// Checks a history with its model. This function is not generic, so the search uses this
    /// crate's optimisation level even if the caller is unoptimised.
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
        // Start with the longest output, because most others are its prefixes.
        outputs.sort_by_key(|output| std::cmp::Reverse(output.len()));
        let mut read_prefix_hashes = HashSet::with_hasher(FixedState::default());
        for output in outputs {
            if !read_prefix_hashes.contains(&output.hash_value()) {
                read_prefix_hashes.extend(output.prefix_hashes());
            }
        }
        ReadAwareKvModel { read_prefix_hashes }
    }

    /// Returns the value itself, or `None` if it is unread.
    fn state_for(&self, value: Text) -> Option<Text> {
        self.read_prefix_hashes.contains(&value.hash_value()).then_some(value)
    }
}

impl Model for ReadAwareKvModel {
    type Input = KvInput;
    type Output = KvOutput;
    /// The value of the partition's key, or `None` if the value is unread.
    type State = Option<Text>;

    fn init(&self) -> Option<Text> {
        self.state_for(Text::EMPTY)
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
            (None, KvInput::Put { value, .. }) => Some(self.state_for(value.clone())),
            (Some(value), _) => apply(value, input, output).map(|value| self.state_for(value)),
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
