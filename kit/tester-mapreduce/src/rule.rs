//! Identifies the sentences of the handbook's MapReduce rules that a failure report can quote.

#![expect(missing_docs, reason = "the handbook has the sentence of each constant")]

use std::fmt;

/// The number of a rule, and the index of one of its sentences.
#[derive(Clone, Copy, PartialEq)]
pub struct Rule(u32, pub(crate) usize);

pub(crate) const PARTITION: Rule = Rule(1, 0);
pub(crate) const MAPS_FIRST: Rule = Rule(2, 0);
pub const NO_EARLY_EXIT: Rule = Rule(3, 1);
pub(crate) const REASSIGN: Rule = Rule(4, 0);
pub(crate) const TEN_SECONDS: Rule = Rule(4, 1);
pub(crate) const ONE_ATTEMPT: Rule = Rule(5, 1);
pub(crate) const KEEP_FILES: Rule = Rule(5, 2);
pub(crate) const ATOMIC_FILES: Rule = Rule(6, 0);
pub const ALL_OUTPUTS: Rule = Rule(7, 0);
pub const NO_STRAY_FILE: Rule = Rule(8, 0);
pub(crate) const EXIT_STATUS: Rule = Rule(8, 1);
pub(crate) const EARLIER_JOB: Rule = Rule(9, 1);
pub(crate) const ANY_STRINGS: Rule = Rule(10, 1);
pub const COMPLETE_AT_DONE: Rule = Rule(11, 0);
pub(crate) const FINAL_OUTPUTS: Rule = Rule(11, 1);
pub const JOB_ENDS: Rule = Rule(12, 0);
pub(crate) const WORKER_ENDS: Rule = Rule(12, 2);

impl Rule {
    /// Returns a hint that this rule may be broken.
    pub fn hint(self) -> String {
        tester::unstable::programs::suspected_sentence(&self.name(), self.1)
    }

    pub(crate) fn name(self) -> String {
        format!("mapreduce:{}", self.0)
    }
}

/// Writes that the rule is broken, and quotes the sentence.
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&tester::unstable::programs::broken_sentence(&self.name(), self.1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_rule_quotes_only_its_sentence() {
        for (rule, words) in [
            (PARTITION, "belongs to reduce task"),
            (MAPS_FIRST, "after the last map"),
            (NO_EARLY_EXIT, "exits only when"),
            (REASSIGN, "another worker gets"),
            (TEN_SECONDS, "No other worker"),
            (ONE_ATTEMPT, "files of one attempt"),
            (KEEP_FILES, "removes no file"),
            (ATOMIC_FILES, "only when it is complete"),
            (ALL_OUTPUTS, "no keys"),
            (NO_STRAY_FILE, "begin with"),
            (EXIT_STATUS, "status 0"),
            (EARLIER_JOB, "do not count"),
            (ANY_STRINGS, "any strings"),
            (COMPLETE_AT_DONE, "all outputs are complete"),
            (FINAL_OUTPUTS, "does not change"),
            (JOB_ENDS, "ends within"),
            (WORKER_ENDS, "is gone"),
        ] {
            let text = rule.to_string();
            assert!(text.contains(words) && !text.contains(". "), "{text}");
        }
    }
}
