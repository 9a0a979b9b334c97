//! The iterator from which Reduce reads the values of one key.

use std::fmt;

/// An iterator over the values of one key.
///
/// The values are stored as *runs*. A run is a value and its number of repetitions, so
/// a million consecutive equal values take no more memory than one value.
/// [`Iterator::count`] adds up the lengths of the runs and reads no values.
pub struct Values<'a> {
    runs: Box<dyn Iterator<Item = (&'a str, u64)> + 'a>,
    /// The value of the current run.
    value: &'a str,
    /// How many more times the iterator returns `value`.
    left: u64,
}

impl<'a> Values<'a> {
    /// Returns an iterator over the values of these runs.
    ///
    /// ```
    /// let values = mrapps::Values::new([("x", 2), ("y", 1)].into_iter());
    /// assert_eq!(values.collect::<String>(), "xxy");
    /// ```
    pub fn new(runs: impl Iterator<Item = (&'a str, u64)> + 'a) -> Self {
        Values { runs: Box::new(runs), value: "", left: 0 }
    }

    /// Returns the remaining runs. Each run is a value and its number of
    /// repetitions.
    ///
    /// ```
    /// let mut values = mrapps::Values::new([("x", 2), ("y", 1)].into_iter());
    /// values.next();
    /// assert_eq!(values.runs().collect::<Vec<_>>(), [("x", 1), ("y", 1)]);
    /// ```
    pub fn runs(self) -> impl Iterator<Item = (&'a str, u64)> {
        let begun = (self.left > 0).then_some((self.value, self.left));
        begun.into_iter().chain(self.runs)
    }
}

impl<'a> From<&'a Vec<String>> for Values<'a> {
    /// Returns an iterator over these values.
    ///
    /// ```
    /// let values = vec!["x".to_owned(), "y".to_owned()];
    /// assert_eq!(mrapps::Values::from(&values).collect::<String>(), "xy");
    /// ```
    fn from(values: &'a Vec<String>) -> Self {
        Values::new(values.iter().map(|value| (value.as_str(), 1)))
    }
}

impl<'a> Iterator for Values<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        while self.left == 0 {
            (self.value, self.left) = self.runs.next()?;
        }
        self.left -= 1;
        Some(self.value)
    }

    fn count(self) -> usize {
        let rest: u64 = self.runs.map(|(_, times)| times).sum();
        usize::try_from(self.left + rest).expect("a count of values fits in usize")
    }
}

impl fmt::Debug for Values<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Values").field("left", &self.left).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_of_any_length_are_expanded_and_counted() {
        let runs = [("a", 2), ("", 0), ("b", 1), ("a", 3)];
        let collected: Vec<&str> = Values::new(runs.into_iter()).collect();
        assert_eq!(collected, ["a", "a", "b", "a", "a", "a"]);
        let mut values = Values::new(runs.into_iter());
        assert_eq!(values.next(), Some("a"));
        assert_eq!(values.count(), 5);
    }
}
