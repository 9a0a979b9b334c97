//! The machine-readable cause of a failed run.

use std::any::Any;
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

thread_local! {
    /// The cause of the panic that this OS thread is raising. No other simulated thread runs before
    /// the panic hook takes it.
    static RAISED_CAUSE: Cell<Option<Cause>> = const { Cell::new(None) };
}

/// The machine-readable cause of a failed run. [`Failure`](crate::Failure) has the message.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Cause {
    /// An ordinary panic.
    #[default]
    Panic,
    /// These threads wait for each other.
    Deadlock(Vec<Waiter>),
    /// The virtual time limit has passed. These threads work for the test and its clients.
    TimeLimit(Vec<Waiter>),
    /// More threads are alive than a simulation allows.
    TooManyThreads,
    /// A custom cause that the program defines; see [`Cause::raise`].
    Own(Arc<dyn Any + Send + Sync>),
}

/// A thread that was blocked when its run failed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Waiter {
    /// The server that the thread works for.
    pub server: Option<usize>,
    /// The number of the thread, as in the trace.
    pub thread: u32,
    /// The thread, what it waits for, and where.
    pub text: String,
    /// Where the thread waits, as `file:line`.
    pub place: String,
    /// The operation that it waits in, such as `sleep` or `RPC`.
    pub operation: &'static str,
    /// When its latest wait began.
    pub since: Duration,
    /// The source file that spawned the thread, if known.
    pub started_in: Option<&'static str>,
}

impl Cause {
    /// Panics with this message. If the panic fails a run,
    /// [`run_with_cause`](crate::run_with_cause) returns this cause.
    #[track_caller]
    pub fn raise(self, message: String) -> ! {
        RAISED_CAUSE.set(Some(self));
        panic!("{message}")
    }

    /// Takes the cause of the panic that is being raised.
    pub(crate) fn take_raised() -> Self {
        RAISED_CAUSE.try_with(Cell::take).ok().flatten().unwrap_or_default()
    }
}
