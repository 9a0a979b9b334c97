//! Adds preemption points at atomics, unlocks and other operations that threads can observe.
//!
//! `Scheduler::charge_operation` handles the points before locks and sends. A run passes many of
//! the others, so they cost no virtual time, and a countdown selects where to preempt. The seed
//! chooses its length: some races need several switches in a row, and others need one thread to get
//! far ahead.
//!
//! Points in framework code never preempt; `backtrace.rs` lists its crates. By default, tests do
//! not preempt at atomic loads either, which often only serve logging.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::panic::Location;

use super::{OPERATION_NANOS, Phase, Scheduler};
use crate::backtrace::is_framework;
use crate::preemption::Access;
use crate::rng::generator::Generator;
use crate::sim::Sim;
use crate::sim::operation::{CallSite, ThreadOperation};

/// The seed chooses one of these factors for [`Config::preempt`](crate::Config::preempt).
const INTERVAL_FACTORS: [u64; 4] = [1, 4, 16, 256];

/// One in this many operations that may fail or wake up spuriously does so.
const SPURIOUS_ONE_IN: u64 = 16;

/// A thread whose timer fires within this time can preempt the running one. Otherwise threads that
/// sleep equally long would never interleave.
const TIMER_LOOKAHEAD_NANOS: u64 = 10 * OPERATION_NANOS;

/// After this many shared-memory accesses without blocking, a thread is probably spinning.
const SPIN_THRESHOLD: u32 = 2_000;

/// Selects the points at which threads are preempted.
#[derive(Default)]
pub(super) struct PreemptionPoints {
    /// The mean number of points per preemption; 0 disables preemption.
    mean_interval: u64,
    countdown: u64,
    /// The shared-memory accesses since any thread last blocked, at most [`SPIN_THRESHOLD`].
    pub(super) accesses_since_block: u32,
    /// See [`crate::preemption::skip_reads`].
    skips_reads: bool,
    /// Whether a thread of the run has asked whether a lock is free.
    pub(super) has_probed_lock: bool,
    /// Caches whether a file belongs to the framework, keyed by the address of its name.
    framework_files: BTreeMap<usize, bool>,
}

impl PreemptionPoints {
    pub(super) fn new(preempt: u32, stream: &mut Generator) -> Self {
        let factor =
            if preempt == 1 { 1 } else { INTERVAL_FACTORS[stream.pick(INTERVAL_FACTORS.len())] };
        let mean_interval = u64::from(preempt) * factor;
        let mut preemption = PreemptionPoints { mean_interval, ..PreemptionPoints::default() };
        preemption.restart_countdown(stream);
        preemption
    }

    fn restart_countdown(&mut self, stream: &mut Generator) {
        self.countdown = match self.mean_interval {
            0 => u64::MAX,
            mean_interval => stream.between(1, 2 * mean_interval - 1),
        };
    }

    fn is_framework_site(&mut self, site: CallSite) -> bool {
        let address = site.file().as_ptr().addr();
        *self.framework_files.entry(address).or_insert_with(|| is_framework(site.file()))
    }
}

impl Scheduler {
    /// Counts a preemption point, and returns whether the current thread is preempted there.
    #[inline]
    pub(super) fn should_preempt(&mut self, operation: ThreadOperation, site: CallSite) -> bool {
        self.preemption.countdown -= 1;
        self.preemption.countdown == 0 && self.try_preempt(operation, site)
    }

    /// Restarts the countdown. Returns false if user code could not observe a context switch.
    #[cold]
    fn try_preempt(&mut self, operation: ThreadOperation, site: CallSite) -> bool {
        self.preemption.restart_countdown(&mut self.streams.preemption);
        let Some(thread) = self.threads.find(self.current) else { return false };
        if self.phase != Phase::Running || thread.unwinding || thread.call.is_some() {
            return false;
        }
        // A held lock hides a server's state from views and reports. Only `try_lock` and similar
        // calls can distinguish this switch from one before the lock.
        let hides_state = operation == ThreadOperation::LockAcquired
            && !self.preemption.has_probed_lock
            && self.threads.iter().any(|thread| thread.server.is_some());
        if hides_state || self.preemption.is_framework_site(site) {
            return false;
        }
        if self.run_queue.is_empty() {
            match self.timers.peek() {
                Some(&Reverse((due, ..))) if due <= self.now + TIMER_LOOKAHEAD_NANOS => {
                    self.now = self.now.max(due);
                }
                _ => return false,
            }
        }
        true
    }
}

impl Sim {
    /// Marks a preemption point. One follows each operation that other threads can observe, because
    /// the next action may be invisible to the simulator, such as the drop of an `Arc`.
    pub(crate) fn preemption_point(&self, operation: ThreadOperation, site: CallSite) {
        if self.is_unobserved(operation.only_reads()) {
            return;
        }
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return };
        if scheduler.should_preempt(operation, site) {
            scheduler.requeue(operation, site);
            self.switch(scheduler);
        }
    }

    /// Marks the preemption point before a shared-memory access; returns false if it is skipped. If
    /// the thread spins, the access counts as an operation, so time passes and others run.
    #[track_caller]
    pub(crate) fn before_access(&self, operation: ThreadOperation, access: Access) -> bool {
        if self.is_unobserved(access != Access::Write) {
            return false;
        }
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return false };
        let may_preempt = access == Access::Write || !scheduler.preemption.skips_reads;
        let spins = scheduler.preemption.accesses_since_block == SPIN_THRESHOLD;
        scheduler.preemption.accesses_since_block += u32::from(!spins);
        drop(scheduler);
        if spins {
            self.scheduling_point(operation);
        } else if may_preempt {
            self.preemption_point(operation, Location::caller());
        }
        may_preempt
    }

    /// See [`crate::preemption::skip_reads`].
    pub(crate) fn skip_reads(&self) {
        let mut scheduler = self.scheduler.borrow_mut();
        scheduler.preemption.skips_reads = scheduler.preempt_one_in != 1;
    }

    /// See [`crate::preemption::before`].
    #[track_caller]
    pub(crate) fn access_atomic(&self, access: Access) {
        if !self.before_access(ThreadOperation::Atomic, access) {
            return;
        }
        let site = Location::caller();
        self.stall_at_atomic(access, site);
        if access == Access::Write {
            self.with_current(|thread| thread.last_atomic_write = Some(site));
        }
    }

    /// See [`crate::preemption::is_spurious`].
    pub(crate) fn is_spurious(&self) -> bool {
        if self.is_unobserved(false) {
            return false;
        }
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return false };
        scheduler.phase == Phase::Running
            && scheduler.preempt_one_in != 0
            && scheduler.streams.preemption.chance(1, SPURIOUS_ONE_IN)
    }
}
