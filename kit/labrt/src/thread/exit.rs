//! Ends a thread by unwinding it, without a panic message or a failure.

use std::panic::{self, UnwindSafe};

/// The payload of an unwind that [`unwind`] starts.
#[derive(Debug)]
pub(crate) struct Exit(());

impl Exit {
    pub(crate) fn new() -> Self {
        Exit(())
    }
}

/// Unwinds the calling OS thread, or the coroutine on it, without a panic
/// message.
pub(crate) fn unwind() -> ! {
    panic::resume_unwind(Box::new(Exit::new()))
}

/// Like [`std::panic::catch_unwind`], but catches only panics. The end of a run and
/// [`exit()`](super::exit()) unwind a thread too, and that thread must end.
///
/// # Errors
///
/// If `body` panics. In a run, the panic has then already failed the run.
pub fn catch_unwind<F: FnOnce() -> R + UnwindSafe, R>(body: F) -> std::thread::Result<R> {
    match panic::catch_unwind(body) {
        Err(payload) if payload.is::<Exit>() => panic::resume_unwind(payload),
        result => result,
    }
}
