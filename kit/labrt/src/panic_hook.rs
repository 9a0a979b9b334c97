//! The panic hook: a panic in any thread of a run fails the run.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::{Arc, Once};
use std::time::Duration;

use crate::cause::Cause;
use crate::failure::{payload_text, todo_text};
use crate::thread::process;
use crate::{backtrace, real, sim};

thread_local! {
    /// Whether this OS thread is in [`catch_panic`].
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Calls `compute`. If `compute` panics, returns the message of the panic. The
/// panic prints nothing, and does not fail the run.
///
/// Use this for functions that a service executes for its users, because a
/// mistake of a user must not stop the service. `compute` must not use labrt:
/// another simulated thread could then run, and its panics would be ignored.
///
/// # Errors
///
/// If `compute` panics.
pub fn catch_panic<R>(compute: impl FnOnce() -> R) -> Result<R, String> {
    let before = set_catching(true);
    let result = catch_unwind(AssertUnwindSafe(compute));
    set_catching(before);
    result.map_err(|payload| payload_text(&*payload))
}

/// Returns the previous value. This is not generic, so that it is optimised with this crate.
#[inline(never)]
fn set_catching(is_catching: bool) -> bool {
    IS_CATCHING.replace(is_catching)
}

type Hook = Box<dyn Fn(&PanicHookInfo<'_>) + Send + Sync>;

/// Replaces the hook for panics outside simulations, and returns the previous one. `None` stands
/// for std's default hook. In a simulation this does nothing, because a run must not change its
/// process.
pub fn replace_panic_hook(hook: Option<Hook>) -> Hook {
    if process::is_simulated() {
        return Box::new(|_| {});
    }
    let previous = Arc::new(std::panic::take_hook());
    let hook = hook.unwrap_or_else(std::panic::take_hook);
    let kept = Arc::clone(&previous);
    std::panic::set_hook(Box::new(
        move |info| {
            if process::is_simulated() { kept(info) } else { hook(info) }
        },
    ));
    Box::new(move |info| previous(info))
}

/// Installs our panic hook, once per process. It chains to the previous hook.
pub(crate) fn install() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let print = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let cause = Cause::take_raised();
            if !IS_CATCHING.get() && record_panic(info, cause) {
                print(info);
            }
        }));
    });
}

/// Records a panic as the run's failure, before the thread unwinds. If this
/// happened later, other simulated threads could run while a destructor of this
/// thread waits. Also prints the name of the simulated thread, because std only
/// knows the OS thread.
///
/// Returns whether to print the panic itself. A panic is not printed if an
/// observer reports the run's failure, unless `RUST_BACKTRACE` asks for std's
/// report and the panic is not a failed check. A `todo!` in a run is never printed.
fn record_panic(info: &PanicHookInfo<'_>, cause: Cause) -> bool {
    if let Some(program) = process::program() {
        program.panics();
    }
    if process::is_shut_down() {
        match sim::current() {
            Some(sim) if sim.is_unwinding() => {}
            Some(sim) => {
                sim.begin_unwinding();
                return false;
            }
            // A real thread cannot tell whether it panics in a destructor, which aborts.
            None => return true,
        }
    }
    let message = payload_text(info.payload());
    let is_todo = todo_text(&message).is_some();
    let location: Option<String> =
        info.location().map(|location| printing::with_slashes(&location.to_string()).into());
    let callers = location.as_deref().filter(|_| !is_todo).map_or_default(backtrace::callers);
    let wants_backtrace = std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0");
    // The backtrace of a check has only the frames of the test and the runtime.
    let is_check = matches!(cause, Cause::Own(_));
    match sim::current() {
        Some(sim) => {
            let is_reported = sim.has_observer() && (is_check || !wants_backtrace);
            let is_quiet = is_todo || sim.is_replay() || is_reported;
            let thread = sim.describe_current().unwrap_or_else(|| "the simulator itself".into());
            let seconds = Duration::from_nanos(sim.try_now().unwrap_or(0)).as_secs_f64();
            let headline =
                format!("\n{thread}, virtual time {seconds:.6} s, seed {:#x}:\n", sim.seed());
            if sim.is_unwinding() {
                // libtest must not capture this output: the process may abort
                // now, and captured output would be lost.
                let location = location.as_deref().unwrap_or("an unknown location");
                let text =
                    format!("{headline}panicked in a destructor at {location}:\n{message}\n");
                printing::to_stderr(text);
            } else if !is_quiet {
                printing::to_captured_stderr(headline);
            }
            let frames = sim.wants_backtraces().then(backtrace::capture);
            sim.record_panic(message, cause, location, callers, frames);
            !is_quiet
        }
        None => {
            let is_in_run = real::record_panic(message, cause, location, callers);
            let is_quiet = is_todo || is_check && wants_backtrace;
            !(is_in_run && is_quiet)
        }
    }
}
