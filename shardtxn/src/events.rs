//! Trace events that show locks and two-phase commit steps on a failure bundle's timeline.

use std::collections::BTreeSet;

use labrt::trace;

use crate::keys::Keys;
use crate::locks::AttemptId;

labrt::trace_events! {
    /// A server locks keys for an attempt to execute a transaction. `text` has
    /// the attempt and the keys.
    Lock = "lock" { coordinator: u64, number: u64 }

    /// A server releases the locks of an attempt.
    Unlock = "unlock" { coordinator: u64, number: u64 }

    /// A server executes a step of two-phase commit. `text` has the attempt and
    /// the step.
    PhaseStep = "phase" { coordinator: u64, number: u64 }
}

/// Shows that an attempt locks keys.
pub(crate) fn show_lock(attempt: AttemptId, keys: &Keys) {
    let AttemptId { coordinator, number } = attempt;
    trace::note(Lock { coordinator, number }, || {
        let list = |keys: &BTreeSet<String>| Vec::from_iter(keys.clone()).join(",");
        format!("{attempt} reads [{}] writes [{}]", list(&keys.reads), list(&keys.writes))
    });
}

/// Shows that an attempt releases its locks.
pub(crate) fn show_unlock(attempt: AttemptId) {
    let AttemptId { coordinator, number } = attempt;
    trace::note(Unlock { coordinator, number }, || attempt.to_string());
}

/// Shows a step of two-phase commit, such as `votes yes`.
pub(crate) fn show_phase(attempt: AttemptId, step: &str) {
    let AttemptId { coordinator, number } = attempt;
    trace::note(PhaseStep { coordinator, number }, || format!("{attempt}: {step}"));
}
