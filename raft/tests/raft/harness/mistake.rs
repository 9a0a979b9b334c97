//! A mistake of a Raft, which the harness reports when it holds no lock.

use tester::Finding;

/// What the harness has seen, for tools and for people.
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
