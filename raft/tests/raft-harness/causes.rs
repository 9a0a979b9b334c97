//! Formats the possible causes of a failure for its report.
//!
//! The harness sees a Raft only from outside, where different mistakes often look the same.
//! So a report first says what the harness saw. A hint then names one cause only if the harness
//! has the evidence, and otherwise lists the possible causes.

/// Returns the lines that list possible causes.
pub(crate) fn possible<'a>(causes: impl IntoIterator<Item = &'a str>) -> String {
    causes.into_iter().fold("possible causes:".to_owned(), |text, cause| text + "\n- " + cause)
}

/// Returns the possible causes of two leaders in one term.
pub(crate) fn of_two_leaders(has_start: bool) -> String {
    let causes = [
        "a server votes twice: it clears its vote, or loses it in a restart",
        "a candidate counts an old or a repeated vote, or needs no majority",
        "a leader stores a later term, but does not become a follower",
        "`state` returns a wrong role or term",
    ];
    let start = "`start` accepts a command although its server does not lead";
    possible(causes.into_iter().chain(has_start.then_some(start)))
}
