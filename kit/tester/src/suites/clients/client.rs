//! Wraps a lab's clerk (client stub) and its connections, to count and record its calls.

use std::fmt;
use std::sync::Arc;

use labrt::thread;
use porcupine::Operation;

use super::history::{Calls, History, RecordedCall};
use super::linearizability;
use crate::unstable::{note_client, note_operation};
use crate::{ClerkEnds, Context, note_result};

/// A clerk and its connections.
///
/// Its calls count as operations of the test. After [`record_as`](Self::record_as), they are also
/// recorded in the test's history.
pub struct Client<C, R: Calls> {
    clerk: C,
    ends: ClerkEnds,
    context: Context,
    history: Arc<History<R>>,
    /// The client's number in the history, if its calls are recorded.
    number: Option<usize>,
}

impl<C, R: Calls> Client<C, R> {
    pub(super) fn new(
        clerk: C,
        ends: ClerkEnds,
        context: Context,
        history: Arc<History<R>>,
    ) -> Self {
        Client { clerk, ends, context, history, number: None }
    }

    /// Starts recording this client's calls in the test's history, as client `number`.
    pub fn record_as(&mut self, number: usize) {
        self.number = Some(number);
        linearizability::check_at_end(&self.context, &self.history);
    }

    /// Logs the start of a call, and begins to record the call.
    pub fn begin(&self, what: fmt::Arguments<'_>) -> RecordedCall<'_, R> {
        log::debug!(target: "CLNT", "{} calls {what}", thread::label());
        let target = self.number.map(|number| (&*self.history, number));
        let call = RecordedCall::begin(&self.context, target, fmt::format(what));
        if let Some(number) = self.number {
            note_client(number);
        }
        note_operation(|| what.to_string());
        call
    }

    /// Logs and counts a call that has returned with `reply`.
    pub fn done(&self, reply: &dyn fmt::Display) {
        log::debug!(target: "CLNT", "{} receives {reply}", thread::label());
        note_result(|| reply.to_string());
        self.context.progress().add_op();
    }

    /// Calls `read` with the operations that all clients have recorded so far.
    pub(crate) fn with_history<T>(
        &self,
        read: impl FnOnce(&[Operation<R::Input, R::Output>]) -> T,
    ) -> T {
        self.history.with_operations(read)
    }

    /// The test of this client.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// The clerk itself, for calls that are neither counted nor recorded.
    pub fn clerk(&self) -> &C {
        &self.clerk
    }

    /// Enables calls to these servers.
    pub fn connect(&self, servers: impl IntoIterator<Item = usize>) {
        self.ends.connect(servers);
    }

    /// Disables calls to these servers.
    pub fn disconnect(&self, servers: impl IntoIterator<Item = usize>) {
        self.ends.disconnect(servers);
    }

    /// Removes the clerk from the network.
    pub fn delete(self) {
        self.ends.delete();
    }
}
