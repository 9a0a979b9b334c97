//! Tells a worker that its job has ended, even while the worker is running a task.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use parking_lot::Mutex;

use crate::error::{TaskError, WorkerError};

/// How the job ended, if this worker knows it. One thread of the worker stores the
/// end here. The thread that runs the task checks, between two records or two keys,
/// whether the job has ended.
#[derive(Debug, Default)]
pub(crate) struct JobEnd {
    /// Whether `end` is set. [`check`](Self::check) reads only this flag, so it
    /// needs no lock and is cheap.
    known: AtomicBool,
    end: Mutex<Option<Result<(), WorkerError>>>,
}

impl JobEnd {
    /// Stores how the job ended.
    pub(crate) fn set(&self, end: Result<(), WorkerError>) {
        *self.end.lock() = Some(end);
        self.known.store(true, Relaxed);
    }

    /// Returns how the job ended, if it has.
    pub(crate) fn end(&self) -> Option<Result<(), WorkerError>> {
        self.end.lock().clone()
    }

    /// Returns an error if the job has ended.
    pub(crate) fn check(&self) -> Result<(), TaskError> {
        if self.known.load(Relaxed) { Err(TaskError::JobEnded) } else { Ok(()) }
    }
}
