//! Records the calls of a test's clients for the linearizability check.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use porcupine::{Limits, Operation, Verdict};

use super::history_page::{CheckedPage, Frame};
use crate::Context;
use crate::unstable::{RunOptions, Shared};

/// Defines how the calls to one kind of service are recorded and checked.
///
/// An instance holds the data that a history's operations share, such as interned keys.
pub trait Calls: Default + Send + 'static {
    /// The input of an operation.
    type Input: Send;
    /// The output of an operation.
    type Output: Send;

    /// Whether servers detect duplicate requests, so that both copies get the same reply. If not,
    /// tests deliver a duplicate only after the original.
    const KNOWS_REPEATS: bool;

    /// Encodes the history for the `porcupine` binary, if it has a format for this service.
    fn log(_history: &[Operation<Self::Input, Self::Output>]) -> Option<Vec<u8>> {
        None
    }

    /// Returns the key of an operation, if the service has keys. `lab explain` follows the key
    /// of a wrong result.
    fn key_of(_input: &Self::Input) -> Option<String> {
        None
    }

    /// Checks whether the history is linearizable.
    fn check(history: &[Operation<Self::Input, Self::Output>], limits: Limits) -> Verdict;

    /// Checks the history and returns the HTML page that shows it.
    fn page(
        history: &[Operation<Self::Input, Self::Output>],
        limits: Limits,
        frame: &Frame,
    ) -> CheckedPage;
}

/// The recorded calls of a test, in the order of their returns.
///
/// The second field counts the calls in progress.
pub(crate) struct History<R: Calls>(Shared<HistoryState<R>>, AtomicU64);

struct HistoryState<R: Calls> {
    operations: Vec<Operation<R::Input, R::Output>>,
    calls: R,
    is_check_registered: bool,
}

// Implemented by hand, because `derive` would require `R::Input: Default`.
impl<R: Calls> Default for HistoryState<R> {
    fn default() -> Self {
        HistoryState { operations: Vec::new(), calls: R::default(), is_check_registered: false }
    }
}

/// A client's call that has not returned yet.
pub struct RecordedCall<'a, R: Calls> {
    /// The history and the client's number in it, if the call is recorded.
    recording: Option<(&'a History<R>, usize)>,
    context: &'a Context,
    start_time: i64,
}

impl<'a, R: Calls> RecordedCall<'a, R> {
    pub(super) fn begin(
        context: &'a Context,
        recording: Option<(&'a History<R>, usize)>,
        description: String,
    ) -> Self {
        if let Some((History(_, in_progress), client)) = recording {
            RunOptions::edits().admit(client, in_progress);
            in_progress.fetch_add(1, Relaxed);
        }
        RecordedCall {
            recording,
            context,
            start_time: context.progress().described_call_begins(description),
        }
    }

    /// Records a call that returns now. `describe` returns its input and output.
    pub fn end(self, describe: impl FnOnce(&mut R) -> (R::Input, R::Output)) {
        self.context.progress().call_returns(self.start_time);
        let Some((history, client)) = self.recording else { return };
        let call = self.start_time;
        let ret = self.context.progress().history_time();
        history.1.fetch_sub(1, Relaxed);
        history.0.with(|record| {
            let (input, output) = describe(&mut record.calls);
            record.operations.push(Operation { client, input, call, output, ret });
        });
    }
}

impl<R: Calls> History<R> {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(History(Shared::new(HistoryState::default()), 0.into()))
    }

    /// Returns `true` only on the first call, so that the history's check is registered once.
    pub(super) fn register_check_once(&self) -> bool {
        !self.0.with(|record| std::mem::replace(&mut record.is_check_registered, true))
    }

    /// Calls `read` with the history locked. It may be slow, so use this only after the run or for a
    /// failure.
    pub(super) fn with_operations<T>(
        &self,
        read: impl FnOnce(&[Operation<R::Input, R::Output>]) -> T,
    ) -> T {
        self.0.with(|record| read(&record.operations))
    }
}
