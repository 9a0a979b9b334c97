//! Interprets a history file as reads, writes and compare-and-sets on one register per key.

use std::collections::BTreeMap;

use super::event::{EventType, Function};
use super::value::Value;
use super::{History, LogError, edn};
use crate::register::{self, RegisterInput, RegisterModel, RegisterOutput};
use crate::{Model, Operation, partition_by_key};

/// An invocation on one register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterCall {
    /// The name of the register. A history of a single register has no names.
    pub(super) key: Option<String>,
    pub(super) input: RegisterInput,
    /// The line of the call.
    pub(super) line: usize,
}

impl RegisterCall {
    /// Returns the call without its key. Its values are numbers: see [`RegistersModel::value`].
    pub fn input(&self) -> RegisterInput {
        self.input
    }
}

/// The model of one file's registers. They only compare values, so values are interned as numbers.
#[derive(Clone, Debug)]
pub struct RegistersModel {
    /// The values by their numbers. The first is the initial value.
    pub(super) values: Vec<String>,
}

const REGISTER: RegisterModel = RegisterModel { initial: Some(0) };

impl History<'_> {
    /// Interprets the history as register operations, and returns their model too. `initial` is the
    /// value before the first write, in EDN.
    ///
    /// # Errors
    ///
    /// If the events do not form operations, or an operation is not one of a register. An error
    /// in `initial` has the line 0.
    pub fn registers(
        &self,
        initial: &str,
    ) -> Result<(RegistersModel, Vec<Operation<RegisterCall, RegisterOutput>>), LogError> {
        let Ok((initial, "")) = edn::first_value(initial) else {
            return Err(LogError::new(0, format!("`{initial}` is not one value of EDN")));
        };
        let mut numbers = BTreeMap::from([(&initial, 0)]);
        let mut values = vec![initial.to_string()];
        let mut number = |value| {
            *numbers.entry(value).or_insert_with(|| {
                values.push(Value::to_string(value));
                values.len() as i64 - 1
            })
        };
        let operations = self.operations(|call, end| {
            let (event, value) = (call.event, call.value);
            let input = match (event.function, value.as_pair()) {
                (Function::Read, _) => RegisterInput::Read,
                (Function::Write, _) => RegisterInput::Write(number(value)),
                (Function::Cas, Some((from, to))) => RegisterInput::Cas(number(from), number(to)),
                (Function::Cas, None) => {
                    return Err(event.error(format!("a :cas needs [old new], found {value}")));
                }
                (Function::Append, _) => {
                    return Err(event.error("a register has no :append".to_owned()));
                }
            };
            let output = end.map_or(RegisterOutput::Unknown, |(end, value)| match input {
                RegisterInput::Read => RegisterOutput::Value(Some(number(value))),
                RegisterInput::Write(_) => RegisterOutput::Written,
                RegisterInput::Cas(..) => RegisterOutput::Swapped(end.kind == EventType::Ok),
            });
            let key = call.key.map(Value::to_string);
            Ok((RegisterCall { key, input, line: event.line }, output))
        })?;
        Ok((RegistersModel { values }, operations))
    }
}

impl RegistersModel {
    /// Returns the value with this number, in EDN.
    pub fn value(&self, number: i64) -> Option<&str> {
        self.values.get(usize::try_from(number).ok()?).map(String::as_str)
    }
}

impl Model for RegistersModel {
    type Input = RegisterCall;
    type Output = RegisterOutput;
    type State = Option<i64>;

    fn init(&self) -> Option<i64> {
        REGISTER.init()
    }

    #[inline]
    fn step(
        &self,
        state: &Option<i64>,
        call: &RegisterCall,
        output: &RegisterOutput,
    ) -> Option<Option<i64>> {
        REGISTER.step(state, &call.input, output)
    }

    fn is_lost_read(&self, call: &RegisterCall, output: &RegisterOutput) -> bool {
        REGISTER.is_lost_read(&call.input, output)
    }

    fn partition(&self, history: &[Operation<RegisterCall, RegisterOutput>]) -> Vec<Vec<usize>> {
        partition_by_key(history, |call| &call.key)
    }

    fn describe_partition(&self, call: &RegisterCall) -> Option<String> {
        call.key.as_ref().map(|key| format!("key {key}"))
    }

    fn describe_operation(&self, call: &RegisterCall, output: &RegisterOutput) -> String {
        let text = register::describe(&call.input, output, |value| self.describe_state(&value));
        match &call.key {
            Some(key) => format!("{key}: {text}"),
            None => text,
        }
    }

    fn describe_state(&self, state: &Option<i64>) -> String {
        let value = state.and_then(|number| self.values.get(number as usize));
        value.map_or("?", String::as_str).to_owned()
    }
}
