//! Hash maps and sets whose order depends on the seed alone.
//!
//! std's maps hash with random keys from the operating system, so two runs of
//! the same seed would iterate over a map in different orders. The types of
//! this module are std's maps, but they take these random keys from a random
//! stream of the run. The order still differs from seed to seed, so that tests
//! find code that depends on the order.
//!
//! std lays out a map differently on x86_64 and on ARM, and may change this in a new version. So if
//! a server depends on the order of a map with a dozen keys or more, a seed can produce different
//! runs on different machines. A `BTreeMap` has no such limitation.

use std::hash::{BuildHasher, DefaultHasher, Hash};

use crate::rng::hash_keys;

/// A `std::collections::HashMap` with seeded order.
pub type HashMap<K, V> = std::collections::HashMap<K, V, SeededState>;

/// A `std::collections::HashSet` with seeded order.
pub type HashSet<T> = std::collections::HashSet<T, SeededState>;

/// Builds hashers with keys from the run's hash-key stream. Each new map gets new keys.
#[derive(Clone, Debug)]
pub struct SeededState {
    keys: [u64; 2],
}

impl SeededState {
    /// Generates new keys.
    pub fn new() -> Self {
        Self::default()
    }
}

impl Default for SeededState {
    fn default() -> Self {
        SeededState { keys: hash_keys() }
    }
}

impl BuildHasher for SeededState {
    type Hasher = DefaultHasher;

    fn build_hasher(&self) -> DefaultHasher {
        // `DefaultHasher::new()` always uses the same keys. So hash our random
        // keys before anything else: then every hash depends on them.
        let mut hasher = DefaultHasher::new();
        self.keys.hash(&mut hasher);
        hasher
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_differs_between_maps_but_not_within_one() {
        let fill = || (0..100).collect::<HashSet<u32>>();
        let one = fill();
        assert_eq!(one.iter().collect::<Vec<_>>(), one.iter().collect::<Vec<_>>());
        assert_ne!(one.iter().collect::<Vec<_>>(), fill().iter().collect::<Vec<_>>());
    }
}
