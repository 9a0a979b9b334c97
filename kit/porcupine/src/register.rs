//! Models a register with read, write and compare-and-set, as in Jepsen's etcd tests.

use crate::Model;

/// The input of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterInput {
    /// Read the value.
    Read,
    /// Replace the value.
    Write(i64),
    /// Compare-and-set: the expected value, then the new one.
    Cas(i64, i64),
}

/// The output of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterOutput {
    /// The value that a read returned, or `None` before the first write.
    Value(Option<i64>),
    /// The output of a write.
    Written,
    /// Whether a compare-and-set replaced the value.
    Swapped(bool),
    /// The operation timed out. It may take effect at any time after its call, or never.
    Unknown,
}

/// The model of the register.
#[derive(Clone, Copy, Debug, Default)]
pub struct RegisterModel {
    /// The initial value, or `None` if the register starts empty.
    pub initial: Option<i64>,
}

impl Model for RegisterModel {
    type Input = RegisterInput;
    type Output = RegisterOutput;
    type State = Option<i64>;

    fn init(&self) -> Option<i64> {
        self.initial
    }

    fn step(
        &self,
        state: &Option<i64>,
        input: &RegisterInput,
        output: &RegisterOutput,
    ) -> Option<Option<i64>> {
        let (fits, next) = match (*input, *output) {
            (RegisterInput::Read, RegisterOutput::Value(found)) => (found == *state, *state),
            (RegisterInput::Read, _) => (true, *state),
            (RegisterInput::Write(value), _) => (true, Some(value)),
            (RegisterInput::Cas(from, to), output) => {
                let swaps = *state == Some(from);
                let fits = !matches!(output, RegisterOutput::Swapped(swapped) if swapped != swaps);
                (fits, if swaps { Some(to) } else { *state })
            }
        };
        fits.then_some(next)
    }

    fn is_lost_read(&self, input: &RegisterInput, output: &RegisterOutput) -> bool {
        matches!((input, output), (RegisterInput::Read, RegisterOutput::Unknown))
    }

    fn describe_operation(&self, input: &RegisterInput, output: &RegisterOutput) -> String {
        describe(input, output, |value| self.describe_state(&value))
    }

    fn describe_state(&self, state: &Option<i64>) -> String {
        state.map_or_else(|| "nil".to_owned(), |value| value.to_string())
    }
}

/// Describes an operation. `show` describes a value.
pub(crate) fn describe(
    input: &RegisterInput,
    output: &RegisterOutput,
    show: impl Fn(Option<i64>) -> String,
) -> String {
    let call = match *input {
        RegisterInput::Read => "read()".to_owned(),
        RegisterInput::Write(value) => format!("write({})", show(Some(value))),
        RegisterInput::Cas(from, to) => format!("cas({}, {})", show(Some(from)), show(Some(to))),
    };
    match *output {
        RegisterOutput::Value(value) => format!("{call} -> {}", show(value)),
        RegisterOutput::Written => call,
        RegisterOutput::Swapped(true) => format!("{call} -> ok"),
        RegisterOutput::Swapped(false) => format!("{call} -> fail"),
        RegisterOutput::Unknown => format!("{call} -> ?"),
    }
}
