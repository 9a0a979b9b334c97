//! Wraps `catch_unwind` and `resume_unwind`, so that the simulator knows which threads unwind.

use std::any::Any;
use std::panic::{self, UnwindSafe};

use super::exit::{Exit, unwind};
use crate::sim;

/// Like [`std::panic::catch_unwind`], but catches only panics. The end of a run and
/// [`exit()`](super::exit()) unwind a thread too, and that thread must end.
///
/// # Errors
///
/// If `body` panics. In a run, the panic has then already failed the run.
pub fn catch_unwind<F: FnOnce() -> R + UnwindSafe, R>(body: F) -> std::thread::Result<R> {
    let was_unwinding = sim::current().is_some_and(sim::Sim::is_unwinding);
    let payload = match panic::catch_unwind(body) {
        Ok(value) => return Ok(value),
        Err(payload) if payload.is::<Exit>() => panic::resume_unwind(payload),
        Err(payload) => payload,
    };
    if let Some(sim) = sim::current().filter(|_| !was_unwinding) {
        if sim.is_running() {
            sim.end_unwinding();
        } else if sim.is_tearing_down() {
            // The run has ended while a destructor of this thread waited.
            unwind();
        }
    }
    Err(payload)
}

/// Like [`std::panic::resume_unwind`], but marks the thread as unwinding. std's function skips the
/// panic hook, so teardown would unwind the thread a second time.
pub fn resume_unwind(payload: Box<dyn Any + Send>) -> ! {
    if let Some(sim) = sim::current() {
        sim.begin_unwinding();
    }
    panic::resume_unwind(payload)
}
