//! Defines the run's random number generator, and traits that cover the APIs of rand 0.8 to 0.10.

use std::convert::Infallible;

use real_rand::distr::uniform::{SampleRange, SampleUniform};
use real_rand::distr::{Distribution, Iter, StandardUniform};
use real_rand::{Fill, TryRng};

/// A handle to the run's generator, which uses the seed in a simulation and the operating system in
/// real time. It is not cryptographically secure.
#[derive(Clone, Debug, Default)]
pub struct ThreadRng(labrt::Rng);

impl TryRng for ThreadRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        self.0.try_next_u32()
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        self.0.try_next_u64()
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        self.0.try_fill_bytes(bytes)
    }
}

/// The methods of a generator.
pub trait Rng: TryRng<Error = Infallible> {
    /// Returns 32 random bits.
    fn next_u32(&mut self) -> u32 {
        real_rand::Rng::next_u32(self)
    }

    /// Returns 64 random bits.
    fn next_u64(&mut self) -> u64 {
        real_rand::Rng::next_u64(self)
    }

    /// Fills a slice with random bytes.
    fn fill_bytes(&mut self, dest: &mut [u8]) {
        real_rand::Rng::fill_bytes(self, dest);
    }

    /// Fills a slice with random values.
    fn fill<T: Fill>(&mut self, dest: &mut [T]) {
        real_rand::RngExt::fill(self, dest);
    }

    /// Returns a random value.
    fn random<T>(&mut self) -> T
    where
        StandardUniform: Distribution<T>,
    {
        StandardUniform.sample(self)
    }

    /// Returns an endless iterator of random values.
    fn random_iter<T>(self) -> Iter<StandardUniform, Self, T>
    where
        Self: Sized,
        StandardUniform: Distribution<T>,
    {
        StandardUniform.sample_iter(self)
    }

    /// Returns a value of the range. Panics if the range is empty.
    #[track_caller]
    fn random_range<T: SampleUniform, R: SampleRange<T>>(&mut self, range: R) -> T {
        real_rand::RngExt::random_range(self, range)
    }

    /// Returns true with the probability `p`.
    #[track_caller]
    fn random_bool(&mut self, p: f64) -> bool {
        real_rand::RngExt::random_bool(self, p)
    }

    /// Returns true with the probability `numerator / denominator`.
    #[track_caller]
    fn random_ratio(&mut self, numerator: u32, denominator: u32) -> bool {
        real_rand::RngExt::random_ratio(self, numerator, denominator)
    }

    /// Returns a value of a distribution.
    fn sample<T, D: Distribution<T>>(&mut self, distr: D) -> T {
        distr.sample(self)
    }

    /// Returns an endless iterator of values of a distribution.
    fn sample_iter<T, D: Distribution<T>>(self, distr: D) -> Iter<D, Self, T>
    where
        Self: Sized,
    {
        distr.sample_iter(self)
    }

    /// [`random`](Self::random) in 0.8. `gen` is a keyword of Rust 2024, so write `r#gen`.
    fn r#gen<T>(&mut self) -> T
    where
        StandardUniform: Distribution<T>,
    {
        self.random()
    }

    /// [`random_range`](Self::random_range) in 0.8.
    #[track_caller]
    fn gen_range<T: SampleUniform, R: SampleRange<T>>(&mut self, range: R) -> T {
        self.random_range(range)
    }

    /// [`random_bool`](Self::random_bool) in 0.8.
    #[track_caller]
    fn gen_bool(&mut self, p: f64) -> bool {
        self.random_bool(p)
    }

    /// [`random_ratio`](Self::random_ratio) in 0.8.
    #[track_caller]
    fn gen_ratio(&mut self, numerator: u32, denominator: u32) -> bool {
        self.random_ratio(numerator, denominator)
    }
}

impl<R: TryRng<Error = Infallible> + ?Sized> Rng for R {}

/// The constructors of a generator that has a seed.
pub trait SeedableRng: Sized {
    /// The seed, such as an array of bytes.
    type Seed;

    /// Creates a generator with this seed.
    fn from_seed(seed: Self::Seed) -> Self;

    /// Creates a generator whose seed is computed from a number.
    fn seed_from_u64(state: u64) -> Self;

    /// Creates a generator whose seed comes from another one.
    fn from_rng<R: Rng + ?Sized>(rng: &mut R) -> Self;

    /// Like [`from_rng`](Self::from_rng), for a generator that may fail.
    fn try_from_rng<R: TryRng + ?Sized>(rng: &mut R) -> Result<Self, R::Error>;

    /// Creates a generator whose seed comes from this one.
    fn fork(&mut self) -> Self
    where
        Self: Rng,
    {
        Self::from_rng(self)
    }

    /// Like [`fork`](Self::fork), for a generator that may fail.
    fn try_fork(&mut self) -> Result<Self, Self::Error>
    where
        Self: TryRng,
    {
        Self::try_from_rng(self)
    }

    /// Creates a generator seeded from the run's generator. This is its name in 0.8.
    fn from_entropy() -> Self {
        Self::from_rng(&mut crate::rng())
    }

    /// [`from_entropy`](Self::from_entropy) in 0.9.
    fn from_os_rng() -> Self {
        Self::from_entropy()
    }
}

impl<G: real_rand::SeedableRng> SeedableRng for G {
    type Seed = G::Seed;

    fn from_seed(seed: G::Seed) -> Self {
        real_rand::SeedableRng::from_seed(seed)
    }

    fn seed_from_u64(state: u64) -> Self {
        real_rand::SeedableRng::seed_from_u64(state)
    }

    fn from_rng<R: Rng + ?Sized>(rng: &mut R) -> Self {
        real_rand::SeedableRng::from_rng(rng)
    }

    fn try_from_rng<R: TryRng + ?Sized>(rng: &mut R) -> Result<Self, R::Error> {
        real_rand::SeedableRng::try_from_rng(rng)
    }
}
