//! Which failures in real time a busy machine can cause in correct code.

use record::{FailureKind, Finding};

/// The files with checks that expect timely servers: that no election begins, that no server is
/// taken for dead, or that two workers overlap. Load can make their results wrong.
const TIMED_CHECKS: [&str; 7] = [
    "tests/mapreduce/course.rs",
    "tests/pbservice/faults.rs",
    "tests/pbservice/harness.rs",
    "tests/raft/agreement.rs",
    "tests/raft/harness.rs",
    "tests/viewservice/",
    "suites/sharded/y2015/moves.rs",
];

/// Returns whether load may explain a failure. It never explains a breach of safety.
pub(super) fn may_explain(finding: &Finding) -> bool {
    use FailureKind::{Disagreement, Forged, Todo, Violation, WrongResult};
    match finding.kind {
        Todo | Forged => false,
        WrongResult | Disagreement | Violation => {
            let check = finding.check.as_deref().unwrap_or_default();
            // What holds for one index or one term holds at any speed.
            let is_invariant = finding.index.is_some() || finding.term.is_some();
            !is_invariant && TIMED_CHECKS.iter().any(|file| check.contains(file))
        }
        kind => kind.may_be_due_to_waits(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_the_timed_checks_exist() {
        let files = handout::git::files(&handout::kit().unwrap()).unwrap();
        for name in TIMED_CHECKS {
            assert!(files.iter().any(|path| path.to_string_lossy().contains(name)), "{name}");
        }
    }
}
