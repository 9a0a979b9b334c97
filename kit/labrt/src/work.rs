//! Charges virtual time for the bytes that servers persist and send, and limits their rate.
//!
//! Suppose that a server saves its whole log for each request. On a real machine it gets
//! slower as its log grows, so its clients make fewer calls. If saves were free, the clients
//! would never slow down, and a test would need hours of CPU time. So work has two costs.
//! Both depend only on the number of bytes, so a seed still decides the whole run.
//!
//! * **The clock advances** by a microsecond for every 4 KiB, about as long as a fast machine
//!   needs to copy them. So the time limit of a run also limits its work.
//! * **A run that works too much is throttled.** It may do 10 MB of work per second, and be
//!   30 MB ahead. Beyond that, the simulated network delays new requests: see [`delay`]. The
//!   tester switches this on for every test.
//!
//! A thread never waits for its own work. A slow save would hold the server's lock, so
//! heartbeats would be late, and code would fail that passes in real time. But all labs must
//! tolerate slow requests anyway. In real mode these functions have no effect.

use std::time::Duration;

use crate::sim;

/// Counts the bytes that the caller saves or sends.
/// [`Persister`](crate::storage::Persister) and the network do this for you.
#[inline]
pub fn charge(bytes: usize) {
    if let Some(sim) = sim::current() {
        sim.charge_work(bytes as u64);
    }
}

/// Returns how long throttling delays a new request. The result is at most 26 ms, the longest delay
/// of the course's unreliable network.
#[inline]
pub fn delay() -> Duration {
    Duration::from_nanos(sim::current().map_or(0, sim::Sim::work_delay))
}

/// Switches throttling on or off, and returns whether it was on. A run begins with it off,
/// and [`delay`] then returns zero. A test switches it off if slow requests could fail the
/// test, for example to measure speed.
pub fn set_throttling(on: bool) -> bool {
    sim::current().is_some_and(|sim| sim.set_throttling(on))
}
