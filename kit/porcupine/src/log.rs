//! Reads histories from files. [`History`] first parses the syntax: EDN, JSON, or the lines of
//! Jepsen's `history.txt` and `jepsen.log`. It then interprets the events as register or key/value
//! operations. The README of `porcupine-cli` has the rules.
//!
//! [`kv`] also writes histories, and [`Pairing`] helps to read other formats. If a process calls at
//! the very time of its last return, only [`InOrder`](crate::InOrder) keeps the two in order.

mod edn;
mod event;
mod history;
pub mod jepsen;
pub mod kv;
mod registers;
mod timestamps;
mod value;

use std::collections::BTreeMap;
use std::fmt;

pub use history::History;
pub use registers::{RegisterCall, RegistersModel};

use crate::Operation;

/// An invalid line, and what is wrong with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogError {
    /// The number of the line, from 1.
    pub line: usize,
    /// What is wrong with the line.
    pub what: String,
}

impl fmt::Display for LogError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.what)
    }
}

impl std::error::Error for LogError {}

impl LogError {
    /// Truncates the message, which may quote a value of any length.
    fn new(line: usize, what: String) -> LogError {
        LogError { line, what: crate::explain::truncated(&what).unwrap_or(what) }
    }
}

/// What a log says about the end of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome<O> {
    /// The operation has this output.
    Known(O),
    /// The operation may take effect at any time after its call, or never.
    Unknown,
    /// The operation never happened.
    Never,
}

/// Pairs each call in a log with its return. In a log, a client is called a
/// process. A process has at most one operation in progress.
#[derive(Debug)]
pub struct Pairing<I, O> {
    operations: Vec<Operation<I, Outcome<O>>>,
    /// For each process, the position of its operation in progress.
    in_progress: BTreeMap<usize, usize>,
    last_return_times: BTreeMap<usize, i64>,
    last_time: i64,
}

// Implemented by hand, because `derive` would require `I: Default` and `O: Default`.
impl<I, O> Default for Pairing<I, O> {
    fn default() -> Self {
        Pairing {
            operations: Vec::new(),
            in_progress: BTreeMap::new(),
            last_return_times: BTreeMap::new(),
            last_time: 0,
        }
    }
}

impl<I, O> Pairing<I, O> {
    /// Adds the call of an operation.
    ///
    /// # Errors
    ///
    /// If the process has an operation in progress, or one that has returned after `call`.
    pub fn invoke(&mut self, process: usize, input: I, call: i64) -> Result<(), String> {
        if self.in_progress.insert(process, self.operations.len()).is_some() {
            return Err(format!("process {process} invokes again before its operation returns"));
        }
        if let Some(ret) = self.last_return_times.get(&process).filter(|&&ret| call < ret) {
            return Err(format!("process {process} invokes at {call}, before its return at {ret}"));
        }
        self.last_time = self.last_time.max(call);
        let output = Outcome::Unknown;
        self.operations.push(Operation { client: process, input, call, output, ret: call });
        Ok(())
    }

    /// Adds the return of an operation. `outcome` finds out what happened to the
    /// operation with this input.
    ///
    /// # Errors
    ///
    /// If the process has no operation in progress, if the operation returns before its
    /// call, or if `outcome` returns an error.
    pub fn complete(
        &mut self,
        process: usize,
        ret: i64,
        outcome: impl FnOnce(&I) -> Result<Outcome<O>, String>,
    ) -> Result<(), String> {
        let in_progress = self.in_progress.remove(&process);
        let at = in_progress.ok_or_else(|| {
            format!("process {process} returns from an operation that it did not invoke")
        })?;
        let operation = &mut self.operations[at];
        if ret < operation.call {
            return Err(format!(
                "process {process} returns at {ret}, before its call at {}",
                operation.call
            ));
        }
        self.last_time = self.last_time.max(ret);
        operation.ret = ret;
        operation.output = outcome(&operation.input)?;
        if matches!(operation.output, Outcome::Known(_)) {
            self.last_return_times.insert(process, ret);
        }
        Ok(())
    }

    /// Returns all operations that may have happened. Operations with an unknown
    /// outcome get the output `unknown`, and return after all others.
    pub fn finish(self, unknown: O) -> Vec<Operation<I, O>>
    where
        O: Clone,
    {
        let end = self.last_time.saturating_add(1);
        let close = |operation: Operation<I, Outcome<O>>| {
            let Operation { client, input, call, output, ret } = operation;
            let (output, ret) = match output {
                Outcome::Known(output) => (output, ret),
                Outcome::Unknown => (unknown.clone(), end),
                Outcome::Never => return None,
            };
            Some(Operation { client, input, call, output, ret })
        };
        self.operations.into_iter().filter_map(close).collect()
    }
}
