//! Formats a count with the singular or plural of its noun.

use indicatif::HumanCount;

/// Returns a number of things: `1 run`, `28,000 runs`.
pub fn pluralize(number: u64, thing: &str) -> String {
    format!("{} {thing}{}", HumanCount(number), if number == 1 { "" } else { "s" })
}
