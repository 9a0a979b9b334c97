//! The error type of the harness's checks, which it reports after releasing its locks.

use tester::Finding;

/// A failed check: a structured finding for tools, and a message for people.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mistake {
    pub(crate) finding: Box<Finding>,
    pub(crate) message: String,
}

impl Mistake {
    pub(crate) fn new(finding: Finding, message: String) -> Self {
        Mistake { finding: Box::new(finding), message }
    }

    /// Fails the test and ends the calling thread.
    #[track_caller]
    pub(crate) fn raise(self) -> ! {
        tester::raise(*self.finding, self.message)
    }
}
