//! Reseeds a simulation at a given time (a *fork*), so that it diverges from the original run.
//!
//! A fork reseeds all of the simulator's random generators. Values sampled before it stay, such as
//! the length of a sleep in progress. `lab explain` uses forks to find shorter runs, and the moment
//! at which a failure became inevitable.
//!
//! ```
//! use labrt::time::Duration;
//!
//! let samples = |forks: Vec<(Duration, u64)>| {
//!     let run = labrt::run(&labrt::Config::default(), move || {
//!         labrt::fork::set(&forks);
//!         let before = labrt::rng().next_u64();
//!         labrt::thread::sleep(Duration::from_secs(2));
//!         (before, labrt::rng().next_u64())
//!     });
//!     run.result.unwrap()
//! };
//! let (plain, forked) = (samples(vec![]), samples(vec![(Duration::from_secs(1), 7)]));
//! assert!(plain.0 == forked.0 && plain.1 != forked.1);
//! ```

use std::time::Duration;

pub use crate::backtrace::skip_callers;
use crate::sim;

/// Sets this run's forks, as pairs of time and seed. A fork takes effect at the first context
/// switch after its time. In real mode this has no effect.
pub fn set(forks: &[(Duration, u64)]) {
    if let Some(sim) = sim::current() {
        sim.set_reseed_points(forks.iter().map(|&(at, seed)| (sim::nanos(at), seed)).collect());
    }
}
