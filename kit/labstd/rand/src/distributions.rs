//! Provides [`distr`] with the API of rand 0.8.

use std::fmt;
use std::ops::{Range, RangeInclusive};

use real_rand::distr;
use real_rand::distr::uniform::{SampleBorrow, SampleUniform};

pub use distr::weighted::{Error as WeightedError, WeightedIndex};
pub use distr::{
    Alphanumeric, Bernoulli, BernoulliError, Distribution, Open01, OpenClosed01,
    SampleString as DistString, StandardUniform as Standard, uniform,
};

const INVALID_RANGE: &str = "a uniform distribution needs a range that is finite and not empty";

/// A uniform distribution over a range. Its constructors panic where 0.10's return an error.
pub struct Uniform<X: SampleUniform>(distr::Uniform<X>);

impl<X: SampleUniform> Uniform<X> {
    /// Returns the distribution of `low..high`.
    #[track_caller]
    pub fn new(low: impl SampleBorrow<X>, high: impl SampleBorrow<X>) -> Self {
        Uniform(distr::Uniform::new(low, high).expect(INVALID_RANGE))
    }

    /// Returns the distribution of `low..=high`.
    #[track_caller]
    pub fn new_inclusive(low: impl SampleBorrow<X>, high: impl SampleBorrow<X>) -> Self {
        Uniform(distr::Uniform::new_inclusive(low, high).expect(INVALID_RANGE))
    }
}

impl<X: SampleUniform> Distribution<X> for Uniform<X> {
    fn sample<R: real_rand::Rng + ?Sized>(&self, rng: &mut R) -> X {
        self.0.sample(rng)
    }
}

impl<X: SampleUniform> From<Range<X>> for Uniform<X> {
    #[track_caller]
    fn from(range: Range<X>) -> Self {
        Self::new(range.start, range.end)
    }
}

impl<X: SampleUniform> From<RangeInclusive<X>> for Uniform<X> {
    #[track_caller]
    fn from(range: RangeInclusive<X>) -> Self {
        Self::new_inclusive(range.start(), range.end())
    }
}

// A derived implementation would not ask for these bounds.
impl<X: SampleUniform<Sampler: Clone> + Clone> Clone for Uniform<X> {
    fn clone(&self) -> Self {
        Uniform(self.0.clone())
    }
}

impl<X: SampleUniform<Sampler: Copy> + Copy> Copy for Uniform<X> {}

impl<X: SampleUniform<Sampler: fmt::Debug> + fmt::Debug> fmt::Debug for Uniform<X> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
