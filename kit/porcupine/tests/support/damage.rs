//! Corrupts files at random, for the property tests of parsers.

/// Tokens that are significant to at least one parser.
const TOKENS: &str = "{ } [ ] ( ) \" \\ \\u # #_ #{ ; : , \n \t \r - . é \u{1b} 0 nil null S \
                      1e999 4294967296 9223372036854775807 18446744073709551615";

/// A random generator: SplitMix64.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: u64) -> Random {
        Random(seed)
    }

    pub(crate) fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) % limit
    }

    pub(crate) fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len() as u64) as usize]
    }

    /// Applies `count` mutations. Each deletes a short range, replaces it with a random byte, a
    /// token or a different range, or replaces a number with a token.
    pub(crate) fn damage(&mut self, file: &[u8], count: u64) -> Vec<u8> {
        let (tokens, mut file) = (Vec::from_iter(TOKENS.split(' ')), file.to_vec());
        for _ in 0..count {
            let [mut part, other] = [4, 60].map(|longest| {
                let start = self.below(file.len() as u64 + 1) as usize;
                start..file.len().min(start + self.below(longest) as usize)
            });
            let new = match self.below(6) {
                0 => Vec::new(),
                1 => vec![self.below(256) as u8],
                2 => self.pick(&tokens).as_bytes().to_vec(),
                3 => file[other].to_vec(),
                _ => {
                    let is_digit = |at: &usize| file[*at].is_ascii_digit();
                    part.start = (part.start..file.len()).find(is_digit).unwrap_or(part.start);
                    part.end = part.start + (part.start..file.len()).take_while(is_digit).count();
                    self.pick(&tokens[tokens.len() - 9..]).as_bytes().to_vec()
                }
            };
            file.splice(part, new);
        }
        file
    }
}
