//! Samples and shuffles the items of slices and iterators.

use real_rand::distr::uniform::{SampleBorrow, SampleUniform};
use real_rand::distr::weighted::Weight;
use real_rand::seq as real;

use crate::Rng;

pub use real::{IndexedSamples, IteratorRandom, WeightError, index};
pub use {SliceRandom as IndexedMutRandom, SliceRandom as IndexedRandom};

/// The methods of a slice.
pub trait SliceRandom {
    /// The type of the items.
    type Item;

    #[doc(hidden)]
    fn as_random_slice(&self) -> &[Self::Item];

    #[doc(hidden)]
    fn as_random_slice_mut(&mut self) -> &mut [Self::Item];

    /// Returns a random item, or `None` if there is none.
    fn choose<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<&Self::Item> {
        real::IndexedRandom::choose(self.as_random_slice(), rng)
    }

    /// Returns a random item, or `None` if there is none.
    fn choose_mut<R: Rng + ?Sized>(&mut self, rng: &mut R) -> Option<&mut Self::Item> {
        real::IndexedMutRandom::choose_mut(self.as_random_slice_mut(), rng)
    }

    /// Returns an endless iterator of random items, or `None` if there is none.
    fn choose_iter<R: Rng + ?Sized>(
        &self,
        rng: &mut R,
    ) -> Option<impl Iterator<Item = &Self::Item>> {
        real::IndexedRandom::choose_iter(self.as_random_slice(), rng)
    }

    /// Returns a random item, whose chance is proportional to its weight.
    fn choose_weighted<R, F, B, X>(
        &self,
        rng: &mut R,
        weight: F,
    ) -> Result<&Self::Item, WeightError>
    where
        R: Rng + ?Sized,
        F: Fn(&Self::Item) -> B,
        B: SampleBorrow<X>,
        X: SampleUniform + Weight + PartialOrd<X>,
    {
        real::IndexedRandom::choose_weighted(self.as_random_slice(), rng, weight)
    }

    /// Like [`choose_weighted`](Self::choose_weighted), for changing the item.
    fn choose_weighted_mut<R, F, B, X>(
        &mut self,
        rng: &mut R,
        weight: F,
    ) -> Result<&mut Self::Item, WeightError>
    where
        R: Rng + ?Sized,
        F: Fn(&Self::Item) -> B,
        B: SampleBorrow<X>,
        X: SampleUniform + Weight + PartialOrd<X>,
    {
        real::IndexedMutRandom::choose_weighted_mut(self.as_random_slice_mut(), rng, weight)
    }

    /// Returns an endless iterator of the results of [`choose_weighted`](Self::choose_weighted).
    fn choose_weighted_iter<R, F, B, X>(
        &self,
        rng: &mut R,
        weight: F,
    ) -> Result<impl Iterator<Item = &Self::Item>, WeightError>
    where
        R: Rng + ?Sized,
        F: Fn(&Self::Item) -> B,
        B: SampleBorrow<X>,
        X: SampleUniform + Weight + PartialOrd<X>,
    {
        real::IndexedRandom::choose_weighted_iter(self.as_random_slice(), rng, weight)
    }

    /// Returns up to `amount` different items, in random order.
    fn sample<R: Rng + ?Sized>(&self, rng: &mut R, amount: usize) -> Samples<'_, Self::Item> {
        real::IndexedRandom::sample(self.as_random_slice(), rng, amount)
    }

    /// Returns `N` different items in random order, or `None` if there are fewer.
    fn sample_array<R: Rng + ?Sized, const N: usize>(&self, rng: &mut R) -> Option<[Self::Item; N]>
    where
        Self::Item: Clone,
    {
        real::IndexedRandom::sample_array(self.as_random_slice(), rng)
    }

    /// Like [`sample`](Self::sample), but the chance of an item is proportional to its weight.
    fn sample_weighted<R: Rng + ?Sized, F: Fn(&Self::Item) -> X, X: Into<f64>>(
        &self,
        rng: &mut R,
        amount: usize,
        weight: F,
    ) -> Result<Samples<'_, Self::Item>, WeightError> {
        real::IndexedRandom::sample_weighted(self.as_random_slice(), rng, amount, weight)
    }

    /// [`sample`](Self::sample) in 0.8 and 0.9.
    fn choose_multiple<R: Rng + ?Sized>(
        &self,
        rng: &mut R,
        amount: usize,
    ) -> Samples<'_, Self::Item> {
        self.sample(rng, amount)
    }

    /// Puts the items into a random order.
    fn shuffle<R: Rng + ?Sized>(&mut self, rng: &mut R) {
        real::SliceRandom::shuffle(self.as_random_slice_mut(), rng);
    }

    /// Returns `amount` random items in random order, and the other items.
    fn partial_shuffle<R: Rng + ?Sized>(
        &mut self,
        rng: &mut R,
        amount: usize,
    ) -> (&mut [Self::Item], &mut [Self::Item]) {
        real::SliceRandom::partial_shuffle(self.as_random_slice_mut(), rng, amount)
    }
}

type Samples<'a, T> = IndexedSamples<'a, [T], T>;

impl<T> SliceRandom for [T] {
    type Item = T;

    fn as_random_slice(&self) -> &[T] {
        self
    }

    fn as_random_slice_mut(&mut self) -> &mut [T] {
        self
    }
}
