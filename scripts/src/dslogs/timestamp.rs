//! Parses and formats the timestamps of debug lines.

use std::fmt;

/// A point in time, in tenths of milliseconds since the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Timestamp(pub(crate) u64);

impl Timestamp {
    pub(crate) const START: Timestamp = Timestamp(0);
    /// Later than any line.
    pub(crate) const END: Timestamp = Timestamp(u64::MAX);

    /// Converts microseconds, rounding down.
    pub(crate) fn from_micros(micros: u64) -> Timestamp {
        Timestamp(micros / 100)
    }

    /// Returns the microseconds since the start of the run.
    pub(crate) fn as_micros(self) -> u64 {
        self.0.saturating_mul(100)
    }

    /// Parses seconds (`1.5`, `1.5s`), or the six or more digits at the start of a line
    /// (`015000`).
    pub(crate) fn parse(text: &str) -> Result<Timestamp, String> {
        const FORMAT_ERROR: &str =
            "expected seconds such as 1.5, or the six digits at the start of a line";
        if text.len() >= 6 && text.bytes().all(|byte| byte.is_ascii_digit()) {
            return text.parse().map(Timestamp).map_err(|_| FORMAT_ERROR.to_owned());
        }
        let seconds = text.trim_suffix('s');
        let is_number = seconds.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        match seconds.parse::<f64>() {
            Ok(seconds) if is_number => Ok(Timestamp((seconds * 10_000.0).round() as u64)),
            _ => Err(FORMAT_ERROR.to_owned()),
        }
    }
}

/// Prints the seconds with their unit, such as `1.2345s`. `--from` accepts this form.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>3}.{:04}s", self.0 / 10_000, self.0 % 10_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_seconds_or_digits() {
        for (text, tenths) in [
            ("0", 0),
            ("1.5", 15_000),
            ("1.5s", 15_000),
            (".25", 2_500),
            ("12345", 123_450_000),
            ("012345", 12_345),
            ("1234567", 1_234_567),
            ("0.12345", 1_235),
        ] {
            assert_eq!(Timestamp::parse(text), Ok(Timestamp(tenths)), "{text}");
        }
        for text in ["", "s", "-1", "inf", "nan", "1e3", "1.5ms", "99999999999999999999999"] {
            Timestamp::parse(text).expect_err(text);
        }
    }

    #[test]
    fn a_printed_timestamp_can_be_parsed() {
        assert_eq!(Timestamp(12_345).to_string(), "  1.2345s");
        assert_eq!(Timestamp(1_234_567).to_string(), "123.4567s");
        assert_eq!(Timestamp::parse(Timestamp(12_345).to_string().trim()), Ok(Timestamp(12_345)));
    }
}
