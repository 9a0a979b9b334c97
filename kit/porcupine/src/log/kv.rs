//! Reads and writes key/value histories.
//!
//! ```text
//! {:process 0, :type :invoke, :f :append, :key "4", :value "x 0 1 y"}
//! {:process 0, :type :ok, :f :append, :key "4", :value "x 0 1 y"}
//! {:process 1, :type :invoke, :f :get, :key "4", :value nil}
//! {:process 1, :type :ok, :f :get, :key "4", :value "x 0 1 y"}
//! ```
//!
//! Two optional fields extend the format. `:old` is the value before an append.
//! `:time` is in nanoseconds. Without it, times are line numbers. If an operation ends with
//! `:info`, or does not end, its outcome is unknown. If it ends with `:fail`, it
//! never happened.

use std::collections::BTreeMap;
use std::io::{self, Write};

use super::event::{Event, Function};
use super::value::Value;
use super::{History, LogError};
use crate::kv::{KvInput, KvOutput};
use crate::{Operation, TextPool};

/// Reads the history in a log.
///
/// # Errors
///
/// If a line is invalid.
pub fn read(text: &str) -> Result<Vec<Operation<KvInput, KvOutput>>, LogError> {
    History::parse(text)?.kv()
}

impl History<'_> {
    /// Interprets the history as key/value operations. A get that returns nil read an empty value.
    ///
    /// # Errors
    ///
    /// If the events do not form operations, or an operation is not one of this service.
    pub fn kv(&self) -> Result<Vec<Operation<KvInput, KvOutput>>, LogError> {
        let mut pool = TextPool::new();
        self.operations(|call, end| {
            let key = match call.key {
                Some(Value::Text(key)) => key.as_ref().into(),
                other => other.map_or_default(Value::to_string).into(),
            };
            let value = || expect_string(call.event, call.value).map(Into::into);
            let input = match call.event.function {
                Function::Read => KvInput::Get { key },
                Function::Write => KvInput::Put { key, value: value()? },
                Function::Append => KvInput::Append { key, value: value()? },
                Function::Cas => {
                    return Err(call.event.error("the key/value service has no :cas".to_owned()));
                }
            };
            let found = match (&input, end) {
                (KvInput::Get { .. }, Some((_, Value::Nil))) => "",
                (KvInput::Get { .. }, Some((end, value))) => expect_string(end, value)?,
                (_, Some((end, _))) if end.old_value != Value::Nil => {
                    expect_string(end, &end.old_value)?
                }
                _ => return Ok((input, KvOutput::Nothing)),
            };
            let output = KvOutput::Value(pool.share(input.key(), found));
            Ok((input, output))
        })
    }
}

fn expect_string<'v>(event: &Event, value: &'v Value) -> Result<&'v str, LogError> {
    match value {
        Value::Text(text) => Ok(text),
        _ => Err(event
            .error(format!("the value of a :{} must be a string, found {value}", event.op_name))),
    }
}

fn function_name(input: &KvInput) -> &'static str {
    match input {
        KvInput::Get { .. } => "get",
        KvInput::Put { .. } => "put",
        KvInput::Append { .. } => "append",
    }
}

/// Writes a history with its timestamps. A round trip through [`read`] preserves the verdict.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(out: impl Write, history: &[Operation<KvInput, KvOutput>]) -> io::Result<()> {
    let mut order: Vec<_> = history.iter().collect();
    order.sort_by_key(|operation| (operation.call, operation.ret));
    let mut events = Vec::with_capacity(2 * history.len());
    for (at, (operation, process)) in order.iter().zip(assign_processes(&order)).enumerate() {
        events.push((operation.call, at, false, process));
        events.push((operation.ret, at, true, process));
    }
    // At equal times, a return sorts before the same client's next call.
    events.sort_unstable();
    let mut out = io::BufWriter::new(out);
    for (time, at, is_return, process) in events {
        write!(out, "{{:process {process}, ")?;
        write_event(&mut out, order[at], is_return)?;
        writeln!(out, ", :time {time}}}")?;
    }
    out.flush()
}

/// Assigns each operation its client's process, or a new one if that is still busy, because a
/// process can only have one operation in progress.
fn assign_processes(order: &[&Operation<KvInput, KvOutput>]) -> Vec<usize> {
    let mut new = order.iter().map(|operation| operation.client + 1).max().unwrap_or(0);
    let mut free_at = BTreeMap::new();
    let process = |operation: &&Operation<KvInput, KvOutput>| {
        let free_at = free_at.entry(operation.client).or_insert(operation.call);
        if operation.call < *free_at {
            new += 1;
            return new - 1;
        }
        *free_at = operation.ret;
        operation.client
    };
    order.iter().map(process).collect()
}

/// Writes the fields between `:process` and `:time`.
fn write_event(
    out: &mut impl Write,
    Operation { input, output, .. }: &Operation<KvInput, KvOutput>,
    is_return: bool,
) -> io::Result<()> {
    let kind = match (is_return, input, output) {
        (false, ..) => "invoke",
        (true, KvInput::Get { .. }, KvOutput::Nothing) => "info",
        (true, ..) => "ok",
    };
    let (function, key) = (function_name(input), input.key());
    write!(out, ":type :{kind}, :f :{function}, :key {key:?}, :value ")?;
    match (input, output) {
        (KvInput::Put { value, .. } | KvInput::Append { value, .. }, _) => {
            write!(out, "{value:?}")?;
        }
        (KvInput::Get { .. }, KvOutput::Value(value)) if is_return => write!(out, "{value:?}")?,
        (KvInput::Get { .. }, _) => write!(out, "nil")?,
    }
    if let (true, KvInput::Append { .. }, KvOutput::Value(old_value)) = (is_return, input, output) {
        write!(out, ", :old {old_value:?}")?;
    }
    Ok(())
}
