//! Models the course's versioned key/value service (2025 and 2026): get and conditional put.

mod read_aware;

use std::sync::Arc;

pub use self::read_aware::ReadAwareVersionedModel;
use crate::{Model, Operation, Text, partition_by_key};

/// The input of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VersionedInput {
    /// Read the value and the version of a key.
    Get {
        /// The key.
        key: Arc<str>,
    },
    /// Replace the value of a key, if the key has this version.
    Put {
        /// The key.
        key: Arc<str>,
        /// The new value.
        value: Text,
        /// The expected version, or 0 to create the key.
        version: u64,
    },
}

impl VersionedInput {
    /// Returns the key.
    pub fn key(&self) -> &Arc<str> {
        match self {
            VersionedInput::Get { key } | VersionedInput::Put { key, .. } => key,
        }
    }
}

/// The output of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VersionedOutput {
    /// The value and the version that a get read.
    Value(Text, u64),
    /// The put replaced the value.
    Written,
    /// The key does not exist.
    NoKey,
    /// The key has a different version. The put changed nothing.
    WrongVersion,
    /// The outcome is unknown: either the put succeeded, or the key had a different version.
    Maybe,
}

/// The model of the service. Keys are independent of each other.
///
/// The course's own model accepts a get with a wrong version, and refuses a put
/// that finds no key. This model compares values, versions and errors.
#[derive(Clone, Copy, Debug, Default)]
pub struct VersionedModel;

/// The value and the version of a key. The version is 0 if the key does not
/// exist, and the number of puts otherwise.
pub type VersionedState = (Text, u64);

/// Returns whether an operation can have this output, given the key's value and version.
fn is_legal(value: &Text, current: u64, input: &VersionedInput, output: &VersionedOutput) -> bool {
    match (input, output) {
        (VersionedInput::Get { .. }, VersionedOutput::Value(read, version)) => {
            current > 0 && current == *version && value == read
        }
        (VersionedInput::Get { .. }, output) => current == 0 && *output == VersionedOutput::NoKey,
        (VersionedInput::Put { version, .. }, output) => match output {
            VersionedOutput::Written => *version == current,
            VersionedOutput::NoKey => current == 0 && *version > 0,
            VersionedOutput::WrongVersion => current > 0 && *version != current,
            VersionedOutput::Maybe => true,
            VersionedOutput::Value(..) => false,
        },
    }
}

fn describe(input: &VersionedInput, output: &VersionedOutput) -> String {
    let call = match input {
        VersionedInput::Get { key } => format!("get('{key}')"),
        VersionedInput::Put { key, value, version } => {
            format!("put('{key}', '{value}', {version})")
        }
    };
    match output {
        VersionedOutput::Value(value, version) => format!("{call} -> '{value}', {version}"),
        VersionedOutput::Written => format!("{call} -> ok"),
        VersionedOutput::NoKey => format!("{call} -> no key"),
        VersionedOutput::WrongVersion => format!("{call} -> wrong version"),
        VersionedOutput::Maybe => format!("{call} -> maybe"),
    }
}

impl Model for VersionedModel {
    type Input = VersionedInput;
    type Output = VersionedOutput;
    /// The state of the key. A partition has only one key.
    type State = VersionedState;

    fn init(&self) -> VersionedState {
        (Text::EMPTY, 0)
    }

    fn step(
        &self,
        state: &VersionedState,
        input: &VersionedInput,
        output: &VersionedOutput,
    ) -> Option<VersionedState> {
        let (value, current) = state;
        is_legal(value, *current, input, output).then(|| match input {
            VersionedInput::Put { value, version, .. } if version == current => {
                (value.clone(), current + 1)
            }
            _ => state.clone(),
        })
    }

    fn partition(&self, history: &[Operation<VersionedInput, VersionedOutput>]) -> Vec<Vec<usize>> {
        partition_by_key(history, VersionedInput::key)
    }

    fn describe_partition(&self, input: &VersionedInput) -> Option<String> {
        Some(format!("key {}", input.key()))
    }

    fn describe_operation(&self, input: &VersionedInput, output: &VersionedOutput) -> String {
        describe(input, output)
    }

    fn describe_state(&self, (value, version): &VersionedState) -> String {
        match version {
            0 => "no key".to_owned(),
            _ => format!("'{value}', {version}"),
        }
    }

    fn state_bytes(&self, _: &VersionedState) -> usize {
        size_of::<VersionedState>() + Text::OWN_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::VersionedOutput::{Maybe, NoKey, Written, WrongVersion};
    use super::*;

    fn put(value: &str, version: u64) -> VersionedInput {
        VersionedInput::Put { key: "k".into(), value: value.into(), version }
    }

    /// Returns the version after the operation, or `None` if the output is wrong.
    fn version_after(current: u64, input: VersionedInput, output: VersionedOutput) -> Option<u64> {
        let state = (if current == 0 { Text::EMPTY } else { "a".into() }, current);
        VersionedModel.step(&state, &input, &output).map(|(_, version)| version)
    }

    #[test]
    fn put_needs_the_current_version() {
        for (current, version, after) in [
            (0, 0, [Some(1), None, None, Some(1)]),
            (0, 1, [None, Some(0), None, Some(0)]),
            (2, 2, [Some(3), None, None, Some(3)]),
            (2, 0, [None, None, Some(2), Some(2)]),
            (2, 3, [None, None, Some(2), Some(2)]),
        ] {
            let found = [Written, NoKey, WrongVersion, Maybe]
                .map(|output| version_after(current, put("b", version), output));
            assert_eq!(found, after, "a put at version {version} finds version {current}");
        }
    }

    #[test]
    fn get_returns_value_and_version() {
        let get = |current, output| {
            version_after(current, VersionedInput::Get { key: "k".into() }, output).is_some()
        };
        let read = |value: &str, version| VersionedOutput::Value(value.into(), version);
        assert!(get(0, NoKey) && get(2, read("a", 2)));
        assert!(!get(0, read("", 0)) && !get(2, read("a", 1)) && !get(2, read("b", 2)));
        assert!(!get(2, NoKey));
    }
}
