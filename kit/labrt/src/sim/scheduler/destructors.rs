//! Schedules destructors that block while their threads unwind at the end of a simulation.

use super::{Phase, Scheduler};
use crate::sim::operation::{CallSite, ThreadOperation};
use crate::sim::thread_table::{ThreadState, Ticket, Wake};

/// How long destructors may wait after the end of the body, in virtual
/// nanoseconds.
const GRACE_PERIOD: u64 = 10_000_000_000;

impl Scheduler {
    /// Suspends a destructor that waits after the end of the simulation: marks
    /// the current thread as blocked. Returns false if the wait is already
    /// over.
    pub(crate) fn suspend_destructor(
        &mut self,
        ticket: Ticket,
        operation: ThreadOperation,
        site: CallSite,
        deadline: Option<u64>,
    ) -> bool {
        assert_ne!(self.phase, Phase::Running, "only destructors wait after the end");
        let in_time = deadline.is_some_and(|deadline| self.is_in_grace_period(deadline));
        let Some(thread) = self.threads.waiting(ticket) else { return false };
        thread.state = ThreadState::Blocked;
        thread.operation = operation;
        thread.site = site;
        thread.deadline = deadline;
        self.timed_suspensions += u64::from(in_time);
        true
    }

    /// Whether a destructor may wait until this deadline.
    fn is_in_grace_period(&self, deadline: u64) -> bool {
        let end = self.ended_at.unwrap_or(self.now);
        deadline <= end.saturating_add(GRACE_PERIOD)
    }

    /// Resumes a suspended destructor, and returns how its wait ended. If no
    /// thread has ended the wait, the clock moves to the deadline. A deadline
    /// after the end of the [`GRACE_PERIOD`] is ignored.
    pub(crate) fn resume_destructor(&mut self, ticket: Ticket, deadline: Option<u64>) -> Wake {
        let open = self.threads.waiting(ticket).is_some();
        match deadline {
            _ if !open => self.threads.get(ticket.slot).wake,
            Some(deadline) if self.is_in_grace_period(deadline) => {
                self.now = self.now.max(deadline);
                Wake::TimedOut
            }
            _ => Wake::Notified,
        }
    }
}
