//! Charges virtual time for saved and sent bytes, and limits their rate; see [`crate::work`].

use super::{OPERATION_NANOS, Phase, Scheduler};
use crate::sim::Sim;

/// This many bytes advance the clock as much as one operation.
const BYTES_PER_OPERATION: u64 = 4096;

/// The rate limit: 10 MB per virtual second.
const NANOS_PER_BYTE: u64 = 100;

/// The backlog that is allowed before requests are delayed.
const BURST_NANOS: u64 = 3_000_000_000;

const MAX_DELAY_NANOS: u64 = 26_000_000;

/// A leaky-bucket rate limiter for the bytes that a simulation saves and sends.
#[derive(Default)]
pub(super) struct Throttle {
    /// The time at which all work so far would be complete at the rate limit.
    drained_at: u64,
    is_enabled: bool,
    total_bytes: u64,
}

impl Scheduler {
    pub(crate) fn work_bytes(&self) -> u64 {
        self.throttle.total_bytes
    }
}

impl Sim {
    /// See [`crate::work::charge`].
    pub(crate) fn charge_work(&self, bytes: u64) {
        let Scheduler { now, throttle, phase, .. } = &mut *self.scheduler.borrow_mut();
        if *phase == Phase::Running {
            throttle.total_bytes += bytes;
            *now += bytes / BYTES_PER_OPERATION * OPERATION_NANOS;
            // Cap the backlog at the maximum delay, so that delays end when the work ends.
            let drained_at = throttle.drained_at.max(*now) + bytes * NANOS_PER_BYTE;
            throttle.drained_at = drained_at.min(*now + BURST_NANOS + MAX_DELAY_NANOS);
        }
    }

    /// See [`crate::work::delay`].
    #[inline]
    pub(crate) fn work_delay(&self) -> u64 {
        let Scheduler { now, throttle, .. } = &*self.scheduler.borrow();
        if throttle.is_enabled { throttle.drained_at.saturating_sub(now + BURST_NANOS) } else { 0 }
    }

    /// See [`crate::work::set_throttling`].
    pub(crate) fn set_throttling(&self, on: bool) -> bool {
        std::mem::replace(&mut self.scheduler.borrow_mut().throttle.is_enabled, on)
    }
}

impl Sim {
    /// Whether the scheduler's own code is running.
    #[allow(dead_code, reason = "only the hooks use this")]
    pub(crate) fn is_scheduler_borrowed(&self) -> bool {
        self.scheduler.try_borrow_mut().is_err()
    }

    /// Advances the clock as much as one operation does, without a switch.
    pub(crate) fn tick(&self) {
        self.scheduler.borrow_mut().now += OPERATION_NANOS;
    }
}
