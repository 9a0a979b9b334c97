//! Computes statistics of runs: mean, standard deviation, and a failure rate's confidence interval.

use serde::{Deserialize, Serialize};

/// Mean and deviation of a stream of numbers, by Welford's method. This method reads the
/// numbers only once, and it stays precise even if the numbers are large and close
/// together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredMoments", into = "StoredMoments")]
pub struct Moments {
    count: u64,
    mean: f64,
    /// The sum of the squared distances from the mean.
    sum_of_squares: f64,
}

/// The serialized form of [`Moments`]. It has the standard deviation, which is more familiar than
/// the sum of squares.
#[derive(Serialize, Deserialize)]
struct StoredMoments {
    count: u64,
    mean: f64,
    std: f64,
}

impl From<StoredMoments> for Moments {
    fn from(StoredMoments { count, mean, std }: StoredMoments) -> Self {
        match count {
            // Without samples, the mean and the deviation are meaningless.
            0 => Moments::default(),
            _ => Moments { count, mean, sum_of_squares: std * std * count as f64 },
        }
    }
}

impl From<Moments> for StoredMoments {
    fn from(moments: Moments) -> Self {
        StoredMoments { count: moments.count, mean: moments.mean, std: moments.deviation() }
    }
}

impl Moments {
    pub(crate) fn add(&mut self, value: f64) {
        self.count += 1;
        let distance = value - self.mean;
        self.mean += distance / self.count as f64;
        self.sum_of_squares += distance * (value - self.mean);
    }

    /// Adds all numbers of another stream.
    pub(crate) fn merge(&mut self, other: &Moments) {
        if other.count == 0 {
            return;
        }
        let (ours, theirs) = (self.count as f64, other.count as f64);
        let distance = other.mean - self.mean;
        self.count += other.count;
        self.mean += distance * theirs / (ours + theirs);
        self.sum_of_squares +=
            other.sum_of_squares + distance * distance * ours * theirs / (ours + theirs);
    }

    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean of the numbers, or 0 if there are no numbers.
    pub fn mean(&self) -> f64 {
        self.mean
    }

    pub fn sum(&self) -> f64 {
        self.mean * self.count as f64
    }

    /// Returns the standard deviation of the population: the formula divides by the
    /// count, not by the count minus 1.
    pub fn deviation(&self) -> f64 {
        if self.count == 0 { 0.0 } else { (self.sum_of_squares / self.count as f64).sqrt() }
    }
}

/// Returns the 95 % interval for the true failure rate, by Wilson's formula. This
/// interval is useful even if no run failed: after 0 failures in 1000 runs, the true rate
/// can still be 0.4 %. The simple formula, mean ± 2 deviations, would give exactly 0
/// here.
pub(crate) fn wilson_interval(failures: u64, runs: u64) -> (f64, f64) {
    /// 97.5 % of the standard normal distribution is below this value.
    const Z: f64 = 1.959_963_984_540_054;
    assert!(failures <= runs, "{failures} failures in {runs} runs");
    if runs == 0 {
        return (0.0, 1.0);
    }
    let n = runs as f64;
    let rate = failures as f64 / n;
    let shrink = 1.0 + Z * Z / n;
    let centre = (rate + Z * Z / (2.0 * n)) / shrink;
    let spread = Z * (rate * (1.0 - rate) / n + Z * Z / (4.0 * n * n)).sqrt() / shrink;
    // If no run or every run failed, set the end of the interval directly. The formula
    // would give 1e-19 instead of 0, because of rounding.
    let low = if failures == 0 { 0.0 } else { centre - spread };
    let high = if failures == runs { 1.0 } else { centre + spread };
    (low, high)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moments(values: &[f64]) -> Moments {
        let mut moments = Moments::default();
        values.iter().for_each(|&value| moments.add(value));
        moments
    }

    fn is_close(one: f64, other: f64) -> bool {
        (one - other).abs() < 1e-9
    }

    #[test]
    fn the_deviation_is_that_of_the_population() {
        let all = moments(&[2.0, 4.0, 4.0, 4.0, 5.0, 5.0, 7.0, 9.0]);
        assert!(
            is_close(all.mean(), 5.0)
                && is_close(all.deviation(), 2.0)
                && is_close(all.sum(), 40.0)
        );
        assert_eq!(moments(&[]).deviation(), 0.0);
    }

    #[test]
    fn merged_parts_equal_the_whole() {
        let mut merged = moments(&[2.0, 4.0, 4.0]);
        merged.merge(&moments(&[]));
        merged.merge(&moments(&[4.0, 5.0, 5.0, 7.0, 9.0]));
        assert_eq!(merged.count(), 8);
        assert!(is_close(merged.mean(), 5.0) && is_close(merged.deviation(), 2.0));
    }

    #[test]
    fn a_file_keeps_mean_and_deviation() {
        let text = serde_json::to_string(&moments(&[1.0, 3.0])).unwrap();
        assert_eq!(text, r#"{"count":2,"mean":2.0,"std":1.0}"#);
        assert_eq!(serde_json::from_str::<Moments>(&text).unwrap(), moments(&[1.0, 3.0]));
    }

    #[test]
    fn wilson_interval_matches_known_values() {
        let (low, high) = wilson_interval(0, 1000);
        assert!(low == 0.0 && (high - 0.003_827).abs() < 1e-5, "{low} {high}");
        let (low, high) = wilson_interval(5, 10);
        assert!((low - 0.2366).abs() < 1e-4 && (high - 0.7634).abs() < 1e-4, "{low} {high}");
        assert_eq!(wilson_interval(3, 3).1, 1.0);
        assert_eq!(wilson_interval(0, 0), (0.0, 1.0));
    }
}
