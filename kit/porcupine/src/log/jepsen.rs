//! Reads Jepsen histories of a single integer register, such as its etcd logs.
//!
//! ```text
//! INFO  jepsen.util - 0  :invoke  :write  4
//! INFO  jepsen.util - 0  :ok  :write  4
//! INFO  jepsen.util - 1  :invoke  :cas  [4 2]
//! INFO  jepsen.util - 1  :info  :cas  :timed-out
//! ```
//!
//! [`History::registers`] also takes other values, and several registers.

use super::{History, LogError, RegisterCall};
use crate::Operation;
use crate::register::{RegisterInput, RegisterOutput};

/// Reads the history in a log. Times are line numbers. Also returns the number
/// of lines that are not operations.
///
/// # Errors
///
/// If a line is invalid.
pub fn read(
    text: &str,
) -> Result<(Vec<Operation<RegisterInput, RegisterOutput>>, usize), LogError> {
    let history = History::parse(text)?.without_keys();
    let (model, operations) = history.registers("nil")?;
    let with_numbers = |Operation { client, input, call, output, ret }| {
        let RegisterCall { key, input, line } = input;
        if let Some(key) = key {
            return Err(LogError::new(line, format!("expected one register, found the key {key}")));
        }
        let number = |at: i64| {
            let value = &model.values[at as usize];
            value.parse().map_err(|_| LogError::new(line, format!("`{value}` is not a number")))
        };
        let input = match input {
            RegisterInput::Read => RegisterInput::Read,
            RegisterInput::Write(value) => RegisterInput::Write(number(value)?),
            RegisterInput::Cas(from, to) => RegisterInput::Cas(number(from)?, number(to)?),
        };
        let output = match output {
            RegisterOutput::Value(Some(0)) => RegisterOutput::Value(None),
            RegisterOutput::Value(Some(value)) => RegisterOutput::Value(Some(number(value)?)),
            other => other,
        };
        Ok(Operation { client, input, call, output, ret })
    };
    let operations = operations.into_iter().map(with_numbers).collect::<Result<_, _>>()?;
    Ok((operations, history.skipped()))
}
