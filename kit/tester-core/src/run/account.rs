//! Lets a test tell its failure itself, because its harness knows more than the trace shows.

use record::Breach;

use crate::run::context::Context;

/// What a test says about its failure, in place of a story.
#[derive(Debug, Default)]
pub struct Account {
    /// The rule that broke first, as in `paxos:3`.
    pub rule: Option<String>,
    /// The index of its sentence that is broken.
    pub sentence: usize,
    /// Whether the seed reproduces the run only on Linux.
    pub needs_linux: bool,
    /// The line of the code under test that broke it.
    pub place: Option<String>,
    /// The value of `LAB_GREP` that the report suggests.
    pub search: Option<String>,
    /// The lines that begin the report: the first thing that went wrong.
    pub fact: Vec<String>,
    /// The lines that follow the message of the failure.
    pub lines: Vec<String>,
}

/// Makes the account after the run.
pub(crate) type Teller = Box<dyn FnOnce() -> Account + Send>;

impl Context {
    /// Sets the function that tells a failure. It runs as those of [`describe`](Self::describe) do.
    #[doc(hidden)]
    pub fn tell_by(&self, teller: impl FnOnce() -> Account + Send + 'static) {
        // The earlier function may own objects of the simulation, so drop it without the lock.
        drop(self.teller().with(|slot| slot.replace(Box::new(teller))));
    }
}

impl Account {
    /// Returns the broken rule as a finding has it. The run has failed at the time `nanos`.
    pub(crate) fn breach(&self, nanos: u64) -> Option<Breach> {
        let mut breach = Breach::default();
        breach.rule = self.rule.clone()?;
        breach.place.clone_from(&self.place);
        breach.nanos = nanos;
        breach.noticed = nanos;
        Some(breach)
    }
}
