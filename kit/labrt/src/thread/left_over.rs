//! Hides from destructors that other threads were unwound.
//!
//! The end of a run unwinds threads in the middle of their work, and so does
//! [`shut_down`](super::shut_down). A correct destructor may tell a worker to stop, wait for
//! it, and unwrap both results. If these operations failed, the panic in the destructor
//! would abort the process with all its tests. So they succeed if they need no value from
//! the other thread. If they need one, they wait forever.

use std::any::Any;

use super::{panicking, process};
use crate::{real, sim};

/// Whether the run has ended or failed, and the caller is a destructor of a thread that outlived it.
fn is_after_end() -> bool {
    sim::current().map_or_else(real::is_left_over, |sim| !sim.is_running())
}

/// Whether the caller is a destructor whose partners may have been unwound.
pub(crate) fn misses_threads() -> bool {
    is_after_end() || (panicking() && process::is_shut_down())
}

/// Called if no thread is left that could deliver a value. If the caller [`misses_threads`], this
/// never returns, and the thread is leaked.
#[cold]
pub(crate) fn stop_if_threads_are_missing() {
    if misses_threads() {
        process::stop();
    }
}

/// Returns the result of joining a thread that has no result. `unit` is [`unit()`].
#[cold]
pub(super) fn join<T>(
    error: Box<dyn Any + Send>,
    unit: fn() -> Option<T>,
) -> std::thread::Result<T> {
    if !misses_threads() {
        return Err(error);
    }
    Ok(unit().unwrap_or_else(|| process::stop()))
}

/// Returns `()` if that is the type `T`.
pub(super) fn unit<T: 'static>() -> Option<T> {
    (&mut Some(()) as &mut dyn Any).downcast_mut().and_then(Option::take)
}
