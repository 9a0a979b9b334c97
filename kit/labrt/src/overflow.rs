//! Detects and reports stack overflows of simulated threads.
//!
//! std's handler of faults only knows the stacks of std's own threads. Without a
//! handler of our own, a stack overflow in a coroutine would end the process
//! without any message. Our handler prints the name of the thread and leaves the
//! rest of the report to the watchdog, because such a handler may do very little.
//! Above all, our handler must not allocate: an endless recursion often overflows
//! inside the allocator, whose lock then stays locked.

pub(crate) mod report;

use std::fmt::Write as _;
use std::time::Duration;

use crate::{platform, sim};
use report::LineBuffer;

/// How long the watchdog may take to report an overflow. The thread that
/// overflowed may hold a lock that the watchdog needs. Without this limit
/// the process would then hang.
const REPORT_TIMEOUT: Duration = Duration::from_secs(60);

/// Installs the handler, once per process.
pub(crate) fn install() {
    platform::on_fault(handle_fault);
}

/// If the fault is at the end of the thread's stack, reports the overflow and
/// blocks the thread until the process ends.
fn handle_fault(address: usize) {
    if let Some(sim) = sim::current()
        && let Some(overflow) = sim.detect_overflow(address)
    {
        if !sim.is_replay() {
            let mut message = LineBuffer::default();
            let _ = writeln!(message, "\n{overflow}; seed {:#x}", sim.seed());
            printing::raw_to_stderr(message.text());
        }
        if sim.report_overflow(overflow) {
            std::thread::sleep(REPORT_TIMEOUT);
        }
        std::process::abort();
    }
}
