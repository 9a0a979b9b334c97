//! Represents a range of seeds, and splits it among processes and shards.

/// Consecutive seeds, wrapping around after `u64::MAX`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds {
    pub start: u64,
    pub count: u64,
}

impl Seeds {
    pub fn nth(self, offset: u64) -> u64 {
        self.start.wrapping_add(offset)
    }

    /// Returns up to `count` seeds from the start, and the rest.
    pub fn split(self, count: u64) -> (Seeds, Seeds) {
        let count = count.min(self.count);
        let rest = Seeds { start: self.nth(count), count: self.count - count };
        (Seeds { count, ..self }, rest)
    }

    /// Returns part `index` (from 1) of `parts` parts, whose sizes differ by at most one.
    pub fn shard(self, index: u64, parts: u64) -> Seeds {
        assert!((1..=parts).contains(&index), "part {index} of {parts}");
        let border = |index: u64| {
            // Compute with 128 bits, because the product may exceed 64 bits.
            let border = u128::from(self.count) * u128::from(index) / u128::from(parts);
            u64::try_from(border).expect("a border lies within the seeds")
        };
        let (low, high) = (border(index - 1), border(index));
        Seeds { start: self.nth(low), count: high - low }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_cover_all_seeds_once() {
        let all = Seeds { start: u64::MAX, count: 10 };
        let parts: Vec<Seeds> = (1..=3).map(|index| all.shard(index, 3)).collect();
        assert_eq!(parts.iter().map(|part| part.count).collect::<Vec<_>>(), [3, 3, 4]);
        assert_eq!(parts[1].start, 2);
        assert_eq!(parts[2].nth(3), all.nth(9));
    }
}
