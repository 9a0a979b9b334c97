//! Counts the small cases that a test has played whole, and notices if these are too few.

use std::collections::BTreeMap;

use tester_core::run::output::Warning;

/// CI sets this variable for correct solutions, as in `raft:96 shardkv1:88`: each package with the
/// percentage of cases that its tests must play whole.
const MIN_SHARES_VAR: &str = "MIN_WHOLE_CASES";

/// The cases that have passed with one seed.
#[derive(Default)]
pub(super) struct CaseCounts {
    all: usize,
    /// How many were cut short, for each reason.
    cut_short: BTreeMap<&'static str, usize>,
}

impl CaseCounts {
    pub(super) fn add(&mut self, cut_short_by: Option<&'static str>) {
        self.all += 1;
        if let Some(reason) = cut_short_by {
            *self.cut_short.entry(reason).or_default() += 1;
        }
    }

    fn whole(&self) -> usize {
        self.all - self.cut_short.values().sum::<usize>()
    }

    pub(super) fn summary(&self) -> String {
        format!("all {} cases pass; {} of them were played whole", self.all, self.whole())
    }

    fn reasons(&self) -> String {
        let line = |(reason, count)| format!("\n{count} because {reason}");
        self.cut_short.iter().map(line).collect()
    }

    /// Returns a warning if most cases were cut short. Its subject is the test's path.
    pub(super) fn warning(&self, subject: &str) -> Option<Warning> {
        let text = format!(
            "the test has cut {} of its {} cases short. Your code may be correct, but this test \
             checks less of it:{}",
            self.all - self.whole(),
            self.all,
            self.reasons()
        );
        (2 * self.whole() < self.all).then(|| Warning::new(subject.to_owned(), text))
    }

    /// Panics if fewer cases are whole than [`MIN_SHARES_VAR`] demands of this package.
    pub(super) fn check_share(&self, package: &str) {
        for entry in std::env::var(MIN_SHARES_VAR).unwrap_or_default().split_whitespace() {
            let (name, percent) = entry.split_once(':').unwrap_or((entry, ""));
            let Ok(percent) = percent.parse::<usize>() else {
                panic!("{MIN_SHARES_VAR} has `{entry}`, but the form is PACKAGE:PERCENT");
            };
            assert!(
                name != package || 100 * self.whole() >= percent * self.all,
                "{}, but {MIN_SHARES_VAR} demands {percent} %; the others were cut short:{}",
                self.summary(),
                self.reasons()
            );
        }
    }
}
