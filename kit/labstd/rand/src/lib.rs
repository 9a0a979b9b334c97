//! A drop-in replacement for `rand` 0.10 whose [`rng()`] is seeded by the run. It also provides the
//! names from versions 0.8 and 0.9.
//!
//! These versions use the same names for different traits, so [`Rng`], [`RngExt`] and [`RngCore`]
//! are merged into one trait, as are the slice traits in [`seq`]. Where signatures conflict, as for
//! `SeedableRng::from_rng`, 0.10 wins.
//!
//! The generator of the operating system is missing, so code that uses it does not compile.
//! Neither do these idioms. The merged trait has generic methods, so it cannot follow `dyn`.
//!
//! | instead of | write |
//! |---|---|
//! | `random::<usize>()`, `gen::<usize>()` | `gen_range(0..=usize::MAX)` |
//! | a range of `isize` | a range of `i64` |
//! | `dyn Rng`, `dyn RngCore` | `dyn rand::rand_core::Rng` |
//! | `gen_range(low, high)` | `gen_range(low..high)` |

pub mod distributions;
mod generator;
pub mod seq;

use distr::uniform::{SampleRange, SampleUniform};
use distr::{Distribution, StandardUniform};
use rngs::ThreadRng;

pub use generator::{Rng, Rng as RngCore, Rng as RngExt, SeedableRng};
pub use real_rand::{CryptoRng, Fill, RngReader, TryCryptoRng, TryRng, distr, rand_core};

/// The generators.
pub mod rngs {
    pub use crate::generator::ThreadRng;
    pub use real_rand::rngs::{SmallRng, StdRng, Xoshiro128PlusPlus, Xoshiro256PlusPlus};
}

/// The most common items.
pub mod prelude {
    pub use crate::distr::Distribution;
    pub use crate::rngs::{SmallRng, StdRng, ThreadRng};
    pub use crate::seq::{IndexedMutRandom, IndexedRandom, IteratorRandom, SliceRandom};
    pub use crate::{CryptoRng, Rng, RngCore, RngExt, SeedableRng, random, thread_rng};
}

/// Returns a handle to the run's random number generator.
pub fn rng() -> ThreadRng {
    ThreadRng::default()
}

/// The name of [`rng()`] in rand 0.8.
// An editor would not offer a renamed import under its new name.
pub fn thread_rng() -> ThreadRng {
    rng()
}

/// Returns a new generator seeded from the run's generator.
pub fn make_rng<R: SeedableRng>() -> R {
    R::from_entropy()
}

/// Returns a random value. In a simulation, it comes from the seed.
///
/// ```
/// # use labstd_rand as rand;
/// let client_id: u64 = rand::random();
/// ```
pub fn random<T>() -> T
where
    StandardUniform: Distribution<T>,
{
    rng().random()
}

/// Returns an endless iterator of random values.
pub fn random_iter<T>() -> distr::Iter<StandardUniform, ThreadRng, T>
where
    StandardUniform: Distribution<T>,
{
    rng().random_iter()
}

/// Returns a value of the range. Panics if the range is empty.
#[track_caller]
pub fn random_range<T: SampleUniform, R: SampleRange<T>>(range: R) -> T {
    rng().random_range(range)
}

/// Returns true with the probability `p`.
#[track_caller]
pub fn random_bool(p: f64) -> bool {
    rng().random_bool(p)
}

/// Returns true with the probability `numerator / denominator`.
#[track_caller]
pub fn random_ratio(numerator: u32, denominator: u32) -> bool {
    rng().random_ratio(numerator, denominator)
}

/// Fills a slice with random values.
pub fn fill<T: Fill>(dest: &mut [T]) {
    rng().fill(dest);
}
