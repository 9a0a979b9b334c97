//! Keeps destructors from panicking during teardown, when their peer threads are already unwound.
//!
//! The end of a run unwinds threads in the middle of their work, and so does
//! [`shut_down`](super::shut_down). A correct destructor may tell a worker to stop, wait for
//! it, and unwrap both results. If these operations failed, the panic in the destructor
//! would abort the process with all its tests. So they succeed if they need no value from
//! the other thread. If they need one, they wait forever.

use std::any::Any;

use super::{panicking, process};
use crate::{real, sim};

/// Whether the caller is a destructor that runs after its run has ended or failed.
fn is_run_over() -> bool {
    sim::current().map_or_else(real::is_unwinding_after_run, |sim| !sim.is_running())
}

/// Whether the caller is a destructor whose peer threads may have been unwound.
pub(crate) fn is_tearing_down() -> bool {
    is_run_over() || (panicking() && process::is_shut_down())
}

/// Blocks forever during teardown, leaking the thread. Call this if no thread can deliver a value.
#[cold]
pub(crate) fn block_if_tearing_down() {
    if is_tearing_down() {
        process::block_forever();
    }
}

/// Handles a join of a thread that left no result. `fallback` supplies one during teardown.
#[cold]
pub(super) fn recover_join<T>(
    error: Box<dyn Any + Send>,
    fallback: fn() -> Option<T>,
) -> std::thread::Result<T> {
    if !is_tearing_down() {
        return Err(error);
    }
    Ok(fallback().unwrap_or_else(|| process::block_forever()))
}

/// Returns `Some(())` if `T` is `()`, and `None` otherwise.
pub(super) fn value_if_unit_type<T: 'static>() -> Option<T> {
    (&mut Some(()) as &mut dyn Any).downcast_mut().and_then(Option::take)
}
