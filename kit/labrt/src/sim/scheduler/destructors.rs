//! Schedules destructors that block while their threads unwind at the end of a simulation.

use super::{Phase, Scheduler};
use crate::sim::operation::{CallSite, ThreadOperation};
use crate::sim::thread_table::{ThreadState, WaitTicket, WakeReason};

/// How long destructors may block after the body has returned, in virtual time.
const GRACE_PERIOD_NANOS: u64 = 10_000_000_000;

impl Scheduler {
    /// Marks a destructor's thread as blocked during teardown. Returns false if the ticket is
    /// stale.
    pub(crate) fn suspend_destructor(
        &mut self,
        ticket: WaitTicket,
        operation: ThreadOperation,
        site: CallSite,
        deadline: Option<u64>,
    ) -> bool {
        assert_ne!(self.phase, Phase::Running, "only destructors wait after the end");
        let in_time = deadline.is_some_and(|deadline| self.is_in_grace_period(deadline));
        let Some(thread) = self.threads.by_ticket(ticket) else { return false };
        thread.state = ThreadState::Blocked;
        thread.operation = operation;
        thread.site = site;
        thread.deadline = deadline;
        self.timed_destructor_waits += u64::from(in_time);
        true
    }

    /// Whether a destructor may wait until this deadline.
    fn is_in_grace_period(&self, deadline: u64) -> bool {
        let end = self.ended_at.unwrap_or(self.now);
        deadline <= end.saturating_add(GRACE_PERIOD_NANOS)
    }

    /// Resumes a suspended destructor, and returns how its wait ended. If no
    /// thread has ended the wait, the clock moves to the deadline. A deadline
    /// after the end of the [`GRACE_PERIOD_NANOS`] is ignored.
    pub(crate) fn resume_destructor(
        &mut self,
        ticket: WaitTicket,
        deadline: Option<u64>,
    ) -> WakeReason {
        let open = self.threads.by_ticket(ticket).is_some();
        match deadline {
            _ if !open => self.threads.get(ticket.slot).wake_reason,
            Some(deadline) if self.is_in_grace_period(deadline) => {
                self.now = self.now.max(deadline);
                WakeReason::TimedOut
            }
            _ => WakeReason::Notified,
        }
    }
}
