//! Ends a thread by unwinding it, without a panic message or a failure.

use std::panic;

/// The payload of an unwind that [`unwind`] starts.
#[derive(Debug)]
pub(crate) struct Exit(());

impl Exit {
    pub(crate) fn new() -> Self {
        Exit(())
    }
}

/// Unwinds the calling OS thread or coroutine, without a panic message.
pub(crate) fn unwind() -> ! {
    panic::resume_unwind(Box::new(Exit::new()))
}
