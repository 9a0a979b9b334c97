//! The set of operations that a search has linearized so far.

const WORD_BITS: usize = u64::BITS as usize;

/// A set of operation numbers. Each number has one bit in `words`.
///
/// Operations are numbered in the order of their calls. So in most histories
/// the set contains all operations up to some number, and a few more. A
/// [window](Bitset::window) leaves out the full words at the start and the
/// empty words at the end. Two sets are equal if their windows are equal. Even
/// in a long history, a window is short. So two windows can be compared
/// quickly.
#[derive(Debug)]
pub(crate) struct Bitset {
    words: Vec<u64>,
    /// The index of the first word that has a zero bit.
    first: usize,
    /// One past the index of the last nonzero word. Never below `first`.
    end: usize,
}

impl Bitset {
    /// Creates an empty set that can hold the numbers 0 to `capacity` - 1.
    pub(crate) fn new(capacity: usize) -> Bitset {
        Bitset { words: vec![0; capacity.div_ceil(WORD_BITS)], first: 0, end: 0 }
    }

    // The search is generic, so the compiler compiles it in the crate that defines the model.
    // Without `#[inline]`, the compiler could not inline the functions of this file and of
    // `entry_list.rs` in that crate.

    /// Adds `number`, which is not in the set.
    #[inline]
    pub(crate) fn insert(&mut self, number: usize) {
        let word = number / WORD_BITS;
        debug_assert_eq!(self.words[word] >> (number % WORD_BITS) & 1, 0, "{number} is in the set");
        self.words[word] |= 1 << (number % WORD_BITS);
        self.end = self.end.max(word + 1);
        while self.words.get(self.first) == Some(&u64::MAX) {
            self.first += 1;
        }
    }

    /// Removes `number`, which is in the set.
    #[inline]
    pub(crate) fn remove(&mut self, number: usize) {
        let word = number / WORD_BITS;
        debug_assert_eq!(
            self.words[word] >> (number % WORD_BITS) & 1,
            1,
            "{number} is not in the set"
        );
        self.words[word] &= !(1 << (number % WORD_BITS));
        self.first = self.first.min(word);
        while self.end > 0 && self.words[self.end - 1] == 0 {
            self.end -= 1;
        }
    }

    /// Returns the position of the first word that is not full, and the words
    /// from there to the last word that is not empty. Different sets have
    /// different results.
    #[inline]
    pub(crate) fn window(&self) -> (usize, &[u64]) {
        (self.first, &self.words[self.first..self.end])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_leaves_out_full_and_empty_words() {
        let mut set = Bitset::new(200);
        assert_eq!(set.window(), (0, &[][..]));
        (0..64).for_each(|number| set.insert(number));
        assert_eq!(set.window(), (1, &[][..]));
        set.insert(130);
        assert_eq!(set.window(), (1, &[0, 4][..]));
        set.remove(3);
        assert_eq!(set.window(), (0, &[!8, 0, 4][..]));
        set.remove(130);
        set.insert(3);
        assert_eq!(set.window(), (1, &[][..]));
    }
}
