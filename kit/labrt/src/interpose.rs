//! Interposes on libc, so that third-party crates get simulated clocks and random bytes.
//!
//! With the `hooks` feature, `glibc.rs` replaces the C functions; this file is always compiled. No
//! hook switches threads, because its caller may hold a real lock.
//!
//! Hooks are specific to an operating system, so we use them only on Linux, and only where a facade
//! cannot help: here, and for the file operations of MapReduce.

#[cfg(all(
    feature = "hooks",
    target_os = "linux",
    target_env = "gnu",
    target_pointer_width = "64"
))]
#[cfg(not(target_feature = "crt-static"))]
mod glibc;

use std::cell::Cell;
use std::hash::RandomState;
use std::mem::DropGuard;
use std::time::Duration;

use crate::sim::{self, Sim};
use crate::unobserved;

thread_local! {
    /// False while a different OS thread may use or free this thread's simulation.
    static MAY_ACCESS_SIM: Cell<bool> = const { Cell::new(true) };

    /// The virtual time that a hook has last returned on this OS thread.
    static LAST_CLOCK_READING: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Calls `work` as if the thread belonged to no simulation, so that it has the machine's clocks
/// and random bytes even with the feature `hooks`. Use this for a real deadline or a temporary
/// name. No other simulated thread runs meanwhile, so `work` must not use the run's locks or channels.
pub fn outside<R>(work: impl FnOnce() -> R) -> R {
    let _restore = DropGuard::new(replace_sim(std::ptr::null()), |sim| _ = replace_sim(sim));
    work()
}

/// This is not generic, so that it is optimised with this crate.
#[inline(never)]
fn replace_sim(sim: *const Sim) -> *const Sim {
    sim::CURRENT.replace(sim)
}

/// Sets whether the calling OS thread may access its simulation. This is needed because locks and
/// allocators read the clock even while their thread waits for its turn.
pub(crate) fn set_sim_access(has_turn: bool) {
    MAY_ACCESS_SIM.set(has_turn);
}

/// Makes std generate this OS thread's hash keys now. It does so only once, and would get the
/// host's random bytes inside a view or [`outside`].
pub(crate) fn init_hash_keys() {
    if cfg!(feature = "hooks") {
        let _ = RandomState::new();
    }
}

/// Returns the run's start as a std `Instant`, if the hooks give the caller virtual time.
pub(crate) fn start_of_run() -> Option<std::time::Instant> {
    if !cfg!(feature = "hooks") || (sim::current().is_none() && unobserved::frozen_time().is_none())
    {
        return None;
    }
    LAST_CLOCK_READING.set(None);
    let now = std::time::Instant::now();
    Some(now - LAST_CLOCK_READING.get()?)
}
