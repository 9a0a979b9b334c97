//! Detects and reports stack overflows of simulated threads.
//!
//! std's fault handler only knows the stacks of std's threads, so an overflow in a coroutine would
//! kill the process without a message. Our handler prints the thread's name and leaves the rest of
//! the report to the watchdog, because little is safe in a signal handler. Above all, infinite
//! recursion often overflows inside the allocator, with its lock held. So the handler allocates only
//! for a backtrace, and only if the fault is outside libc.

pub(crate) mod report;

use std::fmt::Write as _;
use std::time::Duration;

use crate::{platform, sim};
use report::LineBuffer;

/// How long the watchdog may take to report an overflow. Without a limit, the process would hang if
/// the overflowed thread holds a lock that the watchdog needs.
const REPORT_TIMEOUT: Duration = Duration::from_mins(1);

/// Installs the handler, once per process.
pub(crate) fn install() {
    platform::on_fault(handle_fault);
}

/// If the fault is at the end of the thread's stack, reports the overflow and
/// blocks the thread until the process ends.
fn handle_fault(address: usize, may_allocate: bool) {
    if let Some(sim) = sim::current()
        && let Some(overflow) = sim.detect_overflow(address)
    {
        if !sim.is_replay() {
            let mut message = LineBuffer::EMPTY;
            let _ = writeln!(message, "\n{overflow}; seed {:#x}", sim.seed());
            printing::raw_to_stderr(message.text());
        }
        if sim.report_overflow(overflow) {
            platform::end_process_after(REPORT_TIMEOUT);
            // The watchdog resolves the calls, because that needs more stack than the handler has.
            let calls = may_allocate.then(std::backtrace::Backtrace::force_capture);
            _ = sim.heartbeat().overflow_calls.set(calls);
            std::thread::sleep(REPORT_TIMEOUT);
        }
        std::process::abort();
    }
}
