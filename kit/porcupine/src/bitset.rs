//! A compact set of the operations that the linearizability search has ordered so far.

const WORD_BITS: usize = u64::BITS as usize;

/// A set of operation numbers. Each number has one bit in `words`.
///
/// Operations are numbered in call order, so the set is usually a prefix plus a few more. A
/// [window](Bitset::window) omits the leading full words and trailing empty ones. It identifies the
/// set, and stays short and quick to compare even in a long history.
#[derive(Debug)]
pub(crate) struct Bitset {
    words: Vec<u64>,
    full_words: usize,
    /// One past the index of the last nonzero word. Never below `full_words`.
    used_words: usize,
}

impl Bitset {
    /// Creates an empty set that can hold the numbers 0 to `capacity` - 1.
    pub(crate) fn new(capacity: usize) -> Bitset {
        Bitset { words: vec![0; capacity.div_ceil(WORD_BITS)], full_words: 0, used_words: 0 }
    }

    // The generic search is instantiated in the model's crate, so the functions here and in
    // `entry_list.rs` need `#[inline]` to be inlined there.

    /// Adds `number`, which is not in the set.
    #[inline]
    pub(crate) fn insert(&mut self, number: usize) {
        let word = number / WORD_BITS;
        debug_assert_eq!(self.words[word] >> (number % WORD_BITS) & 1, 0, "{number} is in the set");
        self.words[word] |= 1 << (number % WORD_BITS);
        self.used_words = self.used_words.max(word + 1);
        while self.words.get(self.full_words) == Some(&u64::MAX) {
            self.full_words += 1;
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
        self.full_words = self.full_words.min(word);
        while self.used_words > 0 && self.words[self.used_words - 1] == 0 {
            self.used_words -= 1;
        }
    }

    /// Returns the count of leading full words, and the rest up to the last nonzero word.
    #[inline]
    pub(crate) fn window(&self) -> (usize, &[u64]) {
        (self.full_words, &self.words[self.full_words..self.used_words])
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
