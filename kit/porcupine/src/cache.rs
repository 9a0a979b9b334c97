//! Memoizes the configurations that the linearizability search has visited (Lowe, 2017). A
//! configuration is a set of linearized operations and the resulting state.

use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::FixedState;
use hashbrown::HashTable;

use crate::bitset::Bitset;

/// The configurations that a search has visited.
///
/// All sets share `bitset_words`, and `table` holds only indexes and hashes. This saves memory, and
/// avoids an allocation per configuration.
pub(crate) struct Cache<S> {
    table: HashTable<CacheSlot>,
    configurations: Vec<Configuration<S>>,
    bitset_words: Vec<u64>,
    /// The total size of the states in bytes, as the model estimates it.
    state_bytes: usize,
}

/// A configuration's index and hash. Storing the hash lets the table grow, and reject most misses,
/// without reading any configuration.
struct CacheSlot {
    index: u32,
    hash: u32,
}

/// A set of operations and the state after them.
struct Configuration<S> {
    /// The start of the set's window in `bitset_words`.
    window_start: u32,
    /// The number of full words before the window.
    full_words: u32,
    state: S,
}

impl<S: Eq + Hash> Cache<S> {
    pub(crate) fn new() -> Cache<S> {
        Cache {
            table: HashTable::new(),
            configurations: Vec::new(),
            bitset_words: Vec::new(),
            state_bytes: 0,
        }
    }

    /// Inserts a configuration, and returns whether it is new. If so, calls `keep` for a copy of
    /// the state and its size in bytes.
    ///
    /// # Panics
    ///
    /// If the sets of all configurations reach 32 GB.
    pub(crate) fn insert(
        &mut self,
        set: &Bitset,
        state: &S,
        keep: impl FnOnce(&S) -> (S, usize),
    ) -> bool {
        let (full_words, window) = set.window();
        let hash = hash_of(full_words, window, state);
        let known = self.table.find(widen_hash(hash), |slot| {
            slot.hash == hash && self.matches(slot.index, full_words, window, state)
        });
        if known.is_some() {
            return false;
        }
        let (state, bytes) = keep(state);
        let slot = CacheSlot { index: to_u32(self.configurations.len()), hash };
        self.configurations.push(Configuration {
            window_start: to_u32(self.bitset_words.len()),
            full_words: to_u32(full_words),
            state,
        });
        self.bitset_words.extend_from_slice(window);
        self.state_bytes += bytes;
        self.table.insert_unique(widen_hash(hash), slot, |slot| widen_hash(slot.hash));
        true
    }

    pub(crate) fn len(&self) -> usize {
        self.configurations.len()
    }

    /// The estimate is deterministic, so a memory limit always stops a search at the same step.
    pub(crate) fn memory_bytes(&self) -> usize {
        // Each bucket takes the size of a `CacheSlot` plus one byte. The table has 8/7 to 16/7
        // buckets per configuration, so the estimate uses the mean, 12/7.
        const BUCKET_BYTES: usize = (size_of::<CacheSlot>() + 1) * 12 / 7;
        self.configurations.len() * (size_of::<Configuration<S>>() + BUCKET_BYTES)
            + size_of_val(self.bitset_words.as_slice())
            + self.state_bytes
    }

    /// Returns whether the configuration at `index` has this set and state.
    fn matches(&self, index: u32, full_words: usize, window: &[u64], state: &S) -> bool {
        let known = &self.configurations[index as usize];
        let start = known.window_start as usize;
        let next = self.configurations.get(index as usize + 1);
        let end = next.map_or(self.bitset_words.len(), |next| next.window_start as usize);
        // A window is only one or two words, so a loop is faster than `memcmp`.
        known.full_words as usize == full_words
            && self.bitset_words[start..end].iter().eq(window)
            && known.state == *state
    }
}

fn hash_of<S: Hash>(full_words: usize, window: &[u64], state: &S) -> u32 {
    let mut hasher = FixedState::default().build_hasher();
    hasher.write_usize(full_words);
    for &word in window {
        hasher.write_u64(word);
    }
    state.hash(&mut hasher);
    hasher.finish() as u32
}

/// Spreads a hash over 64 bits, because the table uses both the lowest and the highest bits.
#[inline]
fn widen_hash(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

#[inline]
fn to_u32(number: usize) -> u32 {
    u32::try_from(number)
        .expect("the cache has fewer than 2^32 configurations and words: set a memory limit")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Large enough that about ten pairs have equal 32-bit hashes.
    const CONFIGURATION_COUNT: usize = 300_000;

    fn insert(cache: &mut Cache<usize>, set: &Bitset, state: usize) -> bool {
        cache.insert(set, &state, |&state| (state, 0))
    }

    #[test]
    fn equal_hashes_do_not_make_configurations_equal() {
        let mut by_state = Cache::new();
        let nothing = Bitset::new(64);
        assert!((0..CONFIGURATION_COUNT).all(|state| insert(&mut by_state, &nothing, state)));

        let mut by_window = Cache::new();
        for number in 0..CONFIGURATION_COUNT {
            let mut set = Bitset::new(64);
            (0..32).filter(|bit| number >> bit & 1 == 1).for_each(|bit| set.insert(bit));
            assert!(insert(&mut by_window, &set, 0));
        }

        let mut by_length = Cache::new();
        let mut set = Bitset::new(64 * CONFIGURATION_COUNT);
        for word in 0..CONFIGURATION_COUNT {
            assert!(insert(&mut by_length, &set, 0));
            (0..64).for_each(|bit| set.insert(64 * word + bit));
        }
        for cache in [by_state, by_window, by_length] {
            assert_eq!(cache.len(), CONFIGURATION_COUNT);
        }
    }

    #[test]
    fn configuration_is_new_only_once() {
        let mut cache = Cache::new();
        let mut set = Bitset::new(200);
        [3, 130].into_iter().for_each(|number| set.insert(number));
        assert_eq!([1, 2, 1].map(|state| insert(&mut cache, &set, state)), [true, true, false]);
        set.remove(3);
        assert!(insert(&mut cache, &set, 1));
    }
}
