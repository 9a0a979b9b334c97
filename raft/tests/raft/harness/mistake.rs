//! The error type of the harness's checks, which it reports after releasing its locks.

use tester::Finding;

/// A failed check: a structured finding for tools, and a message for people.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mistake {
    pub(super) finding: Box<Finding>,
    pub(super) message: String,
}

impl Mistake {
    pub(super) fn new(finding: Finding, message: String) -> Self {
        Mistake { finding: Box::new(finding), message }
    }

    /// Fails the test and ends the calling thread.
    #[track_caller]
    pub(super) fn raise(self) -> ! {
        tester::raise(*self.finding, self.message)
    }
}
