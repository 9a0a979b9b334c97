//! Records the panic or the stack overflow of a simulated thread, and whether it is unwinding.

use std::fmt::Write as _;
use std::time::Duration;

use super::{CallSite, Sim};
use crate::backtrace::Backtrace;
use crate::cause::Cause;
use crate::failure::Failure;
use crate::overflow::report::{LineBuffer, Overflow};

impl Sim {
    /// Marks the current thread as unwinding, although the run has not failed.
    pub(crate) fn begin_unwinding(&self) {
        self.with_current(|thread| thread.unwinding = true);
    }

    /// Marks the current thread as no longer unwinding, because it has caught the panic.
    pub(crate) fn end_unwinding(&self) {
        self.with_current(|thread| thread.unwinding = false);
    }

    /// Whether the current thread is unwinding, so that a second panic would abort the process.
    pub(crate) fn is_unwinding(&self) -> bool {
        self.with_current(|thread| thread.unwinding).unwrap_or(false)
    }

    /// Records a panic. The panic hook calls this method before the thread
    /// unwinds. If the hook called it later, other simulated threads could run
    /// while a destructor of this thread waits. If the simulation has already
    /// failed, another panic changes nothing. A panic of the simulator itself
    /// cannot be recorded here, because the simulator's state is borrowed;
    /// `thread_body` records such a panic after the thread has unwound.
    pub(crate) fn record_panic(
        &self,
        message: String,
        cause: Cause,
        location: Option<String>,
        callers: Vec<String>,
        frames: Option<String>,
    ) {
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return };
        let slot = scheduler.current();
        let Some(thread) = scheduler.threads.find(slot) else { return };
        thread.unwinding = true;
        let thread = thread.label();
        let time = Duration::from_nanos(scheduler.now());
        if let Some(frames) = frames
            && scheduler.backtraces.is_empty()
        {
            scheduler.backtraces.push(Backtrace { thread: thread.clone(), panicked: true, frames });
        }
        scheduler.fail_by_panic(Failure { message, location, thread, time }, cause, callers);
    }

    /// Returns the overflow of the running thread if the address is in the
    /// guard page of its stack. Does not allocate, because a signal handler
    /// calls this.
    pub(crate) fn detect_overflow(&self, address: usize) -> Option<Overflow> {
        let serial = self.engine.detect_overflow(address)?;
        let mut thread = LineBuffer::EMPTY;
        // If the scheduler is borrowed, the name is unavailable, so write only the number.
        if self.write_current_label(&mut thread).is_none() {
            let _ = write!(thread, "#{serial}");
        }
        let time = Duration::from_nanos(self.try_now().unwrap_or(0));
        Some(Overflow { thread, time })
    }

    /// Returns whether the caller runs on the stack of the current thread. During a switch, the next
    /// thread is already current, but a backtrace would have the calls of a different one.
    #[cfg(unix)]
    pub(crate) fn is_on_current_stack(&self) -> bool {
        let super::ThreadEngine::Coro(engine) = &self.engine else { return true };
        let local = 0_u8;
        let owner = engine.stack_owner((&raw const local).addr());
        owner.is_some() && owner == self.with_current(|thread| thread.serial)
    }

    /// Writes the label of the current thread without allocating, and returns where the
    /// thread was spawned.
    pub(crate) fn write_current_label(&self, label: &mut LineBuffer) -> Option<CallSite> {
        self.with_current(|current| {
            let _ = current.write_label(label);
            current.spawned_at
        })
    }

    /// See [`Heartbeat::report_overflow`](super::Heartbeat::report_overflow).
    pub(crate) fn report_overflow(&self, overflow: Overflow) -> bool {
        self.heartbeat.report_overflow(overflow)
    }
}
