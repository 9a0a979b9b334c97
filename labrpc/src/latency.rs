//! The time that a call spends on the wire.

use labrt::time::Duration;
use labrt::{Clock, Generator};

use crate::profile::Profile;

/// The time that a call spends on the wire, in addition to the delays of the
/// course's network.
///
/// In Go's network, a call takes no extra time unless the network delays it.
/// Under the virtual clock, such a call would take no time at all, and the
/// clock would stand still for a client that makes one call after another. So
/// under the virtual clock, the default is the round trip of a data centre: a
/// random time from 0.5 to 1.5 ms, all equally likely. With
/// [`Profile::Sockets`], it is a random time from 0.1 to 0.3 ms. The default
/// under the real clock is zero, because real computing takes time anyway.
///
/// Half of the time passes before the handler runs, and half after it. If the
/// request is lost, the call takes none of this time. If the reply is lost, the
/// call takes only the first half.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latency {
    min: Duration,
    max: Duration,
}

impl Latency {
    /// No extra time, as in Go.
    pub const NONE: Self = Self { min: Duration::ZERO, max: Duration::ZERO };

    /// Returns a latency whose round trips are uniformly distributed from `min` to `max`.
    ///
    /// # Panics
    ///
    /// If `min` is above `max`.
    pub fn round_trip(min: Duration, max: Duration) -> Self {
        assert!(min <= max, "latency: the minimum {min:?} is above the maximum {max:?}");
        Self { min, max }
    }

    /// Returns a profile's default latency under the calling thread's clock.
    pub(crate) fn for_profile(profile: Profile) -> Self {
        let (min, max) = match (labrt::clock(), profile) {
            (Clock::Real, _) => return Self::NONE,
            (Clock::Virtual, Profile::Channels) => (500, 1500),
            (Clock::Virtual, Profile::Sockets) => (100, 300),
        };
        Self::round_trip(Duration::from_micros(min), Duration::from_micros(max))
    }

    /// Returns the shortest and the longest round trip in nanoseconds.
    pub(crate) fn range_nanos(self) -> [u64; 2] {
        let nanos =
            |d: Duration| u64::try_from(d.as_nanos()).expect("latencies are below 584 years");
        [self.min, self.max].map(nanos)
    }

    /// Samples a round trip. Does not use the generator if the minimum equals the maximum.
    pub(crate) fn sample(self, rng: &mut Generator) -> Duration {
        if self.min == self.max {
            return self.min;
        }
        let [min, max] = self.range_nanos();
        Duration::from_nanos(rng.between(min, max))
    }
}

impl Default for Latency {
    /// Returns the default for the clock that the calling thread runs under.
    fn default() -> Self {
        Self::for_profile(Profile::default())
    }
}
