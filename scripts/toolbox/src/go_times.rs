//! Looks up the measured duration and RPC count of each test in MIT's Go version of the labs.

use catalog::course::{InGo, Lab};

/// Returns the seconds of a test in Go, if it was measured.
pub fn go_seconds(package: &str, name: &str) -> Option<f64> {
    go_measurement(package, name).map(|in_go| in_go.seconds)
}

/// Returns the number of requests that a test sends in Go, if it was measured.
pub fn go_rpcs(package: &str, name: &str) -> Option<f64> {
    go_measurement(package, name).map(|in_go| in_go.rpcs.into())
}

fn go_measurement(package: &str, name: &str) -> Option<InGo> {
    let mut rows = Lab::of(package)?.in_go.iter();
    rows.find(|(test, _)| is_same_test(test, name)).map(|&(_, in_go)| in_go)
}

/// Returns whether two names differ at most in the number of the lab, which depends on the
/// year: `backup_2B` and `backup_3B`.
fn is_same_test(one: &str, other: &str) -> bool {
    let without_lab = |name: &str| {
        let (words, part) = name.rsplit_once('_')?;
        let part = part.strip_prefix(|first: char| first.is_ascii_digit())?;
        Some((words.to_owned(), part.to_owned()))
    };
    one == other || without_lab(one) == without_lab(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_lab_takes_seven_minutes_in_go() {
        let rows = Lab::of("raft").unwrap().in_go.iter();
        let sum: f64 = rows.map(|(_, in_go)| in_go.seconds).sum();
        assert!((sum - 410.4).abs() < 0.01, "{sum}");
        assert_eq!(go_seconds("raft", "backup_2B"), Some(19.6));
        assert_eq!(go_rpcs("raft", "backup_3B"), Some(1800.0), "the name of 2024");
        assert_eq!(go_seconds("raft", "backup_2025"), None, "this test has other steps");
        assert_eq!(go_seconds("kvraft", "backup_2B"), None);
    }
}
