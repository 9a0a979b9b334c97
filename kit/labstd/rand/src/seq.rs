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

    /// Returns a random item, or `None` if there is none.
    fn choose<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<&Self::Item>;

    /// Returns a random item, or `None` if there is none.
    fn choose_mut<R: Rng + ?Sized>(&mut self, rng: &mut R) -> Option<&mut Self::Item>;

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
        X: SampleUniform + Weight + PartialOrd<X>;

    /// Returns up to `amount` different items, in random order.
    fn sample<R: Rng + ?Sized>(
        &self,
        rng: &mut R,
        amount: usize,
    ) -> IndexedSamples<'_, Self, Self::Item>;

    /// [`sample`](Self::sample) in 0.8 and 0.9.
    fn choose_multiple<R: Rng + ?Sized>(
        &self,
        rng: &mut R,
        amount: usize,
    ) -> IndexedSamples<'_, Self, Self::Item> {
        self.sample(rng, amount)
    }

    /// Puts the items into a random order.
    fn shuffle<R: Rng + ?Sized>(&mut self, rng: &mut R);

    /// Returns `amount` random items in random order, and the other items.
    fn partial_shuffle<R: Rng + ?Sized>(
        &mut self,
        rng: &mut R,
        amount: usize,
    ) -> (&mut [Self::Item], &mut [Self::Item]);
}

impl<T> SliceRandom for [T] {
    type Item = T;

    fn choose<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<&T> {
        real::IndexedRandom::choose(self, rng)
    }

    fn choose_mut<R: Rng + ?Sized>(&mut self, rng: &mut R) -> Option<&mut T> {
        real::IndexedMutRandom::choose_mut(self, rng)
    }

    fn choose_weighted<R, F, B, X>(&self, rng: &mut R, weight: F) -> Result<&T, WeightError>
    where
        R: Rng + ?Sized,
        F: Fn(&T) -> B,
        B: SampleBorrow<X>,
        X: SampleUniform + Weight + PartialOrd<X>,
    {
        real::IndexedRandom::choose_weighted(self, rng, weight)
    }

    fn sample<R: Rng + ?Sized>(&self, rng: &mut R, amount: usize) -> IndexedSamples<'_, Self, T> {
        real::IndexedRandom::sample(self, rng, amount)
    }

    fn shuffle<R: Rng + ?Sized>(&mut self, rng: &mut R) {
        real::SliceRandom::shuffle(self, rng);
    }

    fn partial_shuffle<R: Rng + ?Sized>(
        &mut self,
        rng: &mut R,
        amount: usize,
    ) -> (&mut [T], &mut [T]) {
        real::SliceRandom::partial_shuffle(self, rng, amount)
    }
}
