//! Keeps clock reads, and reads by logging and invariant checks, from affecting the schedule.

use std::sync::{Arc, OnceLock};

use super::{MAX_CLOCK_READS_PER_MICRO, Scheduler};
use crate::backtrace::is_framework;
use crate::file_and_line;
use crate::sim::operation::{CallSite, ThreadOperation};
use crate::sim::{LastAccess, Sim};
use crate::unobserved::{self, Mode};

/// After this many clock reads at one instant, a thread counts as spinning. Each further read costs
/// time, so that its loop ends.
const CLOCK_SPIN_LIMIT: u32 = 10_000;

/// The same limit for reads in log statements. It is higher because a spin loop may also log.
const LOG_SPIN_LIMIT: u32 = 20 * CLOCK_SPIN_LIMIT;

/// The number of reads at one instant.
#[derive(Clone, Copy, Default)]
struct ReadCount {
    time: u64,
    reads: u32,
}

impl ReadCount {
    /// Counts a read, and returns the new number.
    #[inline]
    fn add(&mut self, now: u64) -> u32 {
        if self.time != now {
            *self = ReadCount { time: now, reads: 0 };
        }
        self.reads += 1;
        self.reads
    }

    /// Returns the number of reads at this instant.
    #[inline]
    fn get(&self, now: u64) -> u32 {
        if self.time == now { self.reads } else { 0 }
    }
}

#[derive(Default)]
pub(super) struct UnobservedReads {
    clock_reads: ReadCount,
    log_reads: ReadCount,
    /// Counts `Instant::now` calls outside log statements at the global clock's current time.
    now_calls: ReadCount,
    /// The same for each of the scheduler's other clocks.
    now_calls_by_clock: Vec<ReadCount>,
    /// Once a thread has spun in log statements, all later ones run as ordinary code.
    has_spun_in_log: bool,
    /// The locks that the latest log statement holds, each with its previous holder.
    held_locks: Vec<(usize, Option<(u32, CallSite)>)>,
    side_effect_warning: Arc<OnceLock<String>>,
}

impl UnobservedReads {
    /// Lets new clocks continue from the latest reading of the run's clock.
    pub(super) fn set_clock_count(&mut self, clocks: usize) {
        self.now_calls_by_clock.resize(clocks, self.now_calls);
    }

    /// Runs the rest of the log statement at `site` as ordinary code, and records a warning.
    fn end_log_line(&self, site: CallSite, reason: &str) {
        unobserved::leave();
        self.side_effect_warning.get_or_init(|| {
            // For the real `log` crate, the framework only formats and does not know the call site.
            let line = match is_framework(site.file()) {
                true => "a debug line".to_owned(),
                false => format!("the debug line at {}", file_and_line(site)),
            };
            format!("{line} {reason}, so this seed gives a different run without that line")
        });
    }
}

impl Scheduler {
    /// Returns the count of readings of the running thread's clock.
    #[inline]
    fn now_calls(&mut self) -> &mut ReadCount {
        let clock = self.threads.find(self.current).and_then(|thread| thread.clock());
        let own = clock.and_then(|clock| self.reads.now_calls_by_clock.get_mut(clock));
        own.unwrap_or(&mut self.reads.now_calls)
    }

    /// Leaves unobserved mode, because other threads are about to run.
    #[inline]
    pub(in crate::sim) fn before_switch(&self) {
        match unobserved::mode() {
            Mode::Ordinary => {}
            Mode::Line(site) => self.reads.end_log_line(site, "has to wait"),
            Mode::Watcher | Mode::View { .. } => unobserved::leave(),
        }
    }
}

impl Sim {
    /// Returns whether the caller's next access is unobserved. In a log statement, only reads are.
    #[inline]
    pub(crate) fn is_unobserved(&self, is_read: bool) -> bool {
        match unobserved::mode() {
            Mode::Ordinary => false,
            Mode::Line(site) => self.log_stays_unobserved(site, is_read),
            Mode::Watcher | Mode::View { .. } => true,
        }
    }

    #[cold]
    fn log_stays_unobserved(&self, site: CallSite, is_read: bool) -> bool {
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return true };
        let Scheduler { reads, now, .. } = &mut *scheduler;
        if !is_read {
            reads.end_log_line(site, "does more than read");
            return false;
        }
        if reads.log_reads.add(*now) > LOG_SPIN_LIMIT {
            reads.has_spun_in_log = true;
            reads.end_log_line(site, "reads in a loop that never waits");
            return false;
        }
        true
    }

    /// Returns whether a log statement can run unobserved.
    pub(crate) fn begin_log_line(&self) -> bool {
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return false };
        scheduler.reads.held_locks.clear();
        !scheduler.reads.has_spun_in_log
    }

    /// See [`unobserved::first_change`].
    pub(crate) fn side_effect_warning(&self) -> Arc<OnceLock<String>> {
        Arc::clone(&self.scheduler.borrow().reads.side_effect_warning)
    }

    /// Returns the time on the caller's clock. If the caller spins, this is an operation; it lets
    /// other threads run only with `may_switch`.
    #[inline]
    #[track_caller]
    pub(crate) fn read_clock(&self, may_switch: bool) -> u64 {
        if !self.is_unobserved(true) && self.spins_on_clock() {
            if may_switch {
                self.scheduling_point(ThreadOperation::Now);
            } else {
                self.tick();
            }
            // The spin loop itself has advanced the time, so do not let that reset its count.
            let mut scheduler = self.scheduler.borrow_mut();
            scheduler.reads.clock_reads =
                ReadCount { time: scheduler.now, reads: CLOCK_SPIN_LIMIT };
        }
        self.now()
    }

    /// Returns a strictly increasing time, except in a log statement. The scheduler does not see
    /// the added nanoseconds.
    #[inline]
    #[track_caller]
    pub(crate) fn next_unique_nanos(&self) -> u64 {
        let mut now = self.read_clock(true);
        if matches!(unobserved::mode(), Mode::Ordinary) {
            while self.scheduler.borrow_mut().now_calls().get(now) >= MAX_CLOCK_READS_PER_MICRO {
                // The microsecond is full. Move to the next, but keep counting the reads of a spin.
                let reads = self.scheduler.borrow().reads.clock_reads.reads;
                self.scheduling_point(ThreadOperation::Now);
                let mut scheduler = self.scheduler.borrow_mut();
                scheduler.reads.clock_reads = ReadCount { time: scheduler.now, reads };
                now = scheduler.local_time();
            }
            self.scheduler.borrow_mut().now_calls().add(now);
        }
        self.last_unique_nanos()
    }

    /// Returns the time on the caller's clock, with the nanoseconds of the readings so far.
    #[inline]
    pub(crate) fn last_unique_nanos(&self) -> u64 {
        let mut scheduler = self.scheduler.borrow_mut();
        let now = scheduler.local_time();
        now + u64::from(scheduler.now_calls().get(now))
    }

    #[inline]
    fn spins_on_clock(&self) -> bool {
        let Scheduler { reads, now, .. } = &mut *self.scheduler.borrow_mut();
        reads.clock_reads.add(*now) > CLOCK_SPIN_LIMIT
    }

    /// Saves the last user of a lock that a log statement has just taken.
    #[cold]
    pub(crate) fn save_lock_holder(&self, user: &LastAccess) {
        let lock = (std::ptr::from_ref(user).addr(), user.get());
        self.scheduler.borrow_mut().reads.held_locks.push(lock);
    }

    /// If the current log statement took this lock, restores its last user and returns true. The
    /// release must then wake no thread.
    #[cold]
    pub(crate) fn restore_lock_holder(&self, user: &LastAccess) -> bool {
        let Ok(mut scheduler) = self.scheduler.try_borrow_mut() else { return false };
        let held_locks = &mut scheduler.reads.held_locks;
        let address = std::ptr::from_ref(user).addr();
        let Some(index) = held_locks.iter().rposition(|(lock, _)| *lock == address) else {
            drop(scheduler);
            return self.is_unobserved(false);
        };
        match held_locks.remove(index) {
            (_, Some((thread, site))) => user.set(thread, site),
            (_, None) => user.clear(),
        }
        true
    }
}
