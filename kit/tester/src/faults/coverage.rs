//! Which faults and situations have happened in a run, for `dstest --coverage`.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;

use crate::faults::Kind;
use crate::run::shared::Shared;

/// What a run has looked for, and whether it has happened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Covered {
    /// The kinds of faults that the test may inject.
    pub(crate) faults: BTreeMap<&'static str, bool>,
    /// The situations that the test watches for.
    pub(crate) situations: BTreeMap<&'static str, bool>,
}

impl Covered {
    pub(crate) fn is_empty(&self) -> bool {
        self.faults.is_empty() && self.situations.is_empty()
    }
}

/// Collects what is [`Covered`]. This has no effect on the run. Clones share the record.
#[derive(Clone, Debug, Default)]
pub(crate) struct Coverage(Arc<Shared<Covered>>);

impl Coverage {
    /// Notes that the run may have this kind of fault, or that the fault has taken effect.
    pub(crate) fn fault(&self, kind: Kind, happened: bool) {
        self.0.with(|covered| *covered.faults.entry(kind.name()).or_default() |= happened);
    }

    /// Notes that the run has the course's unreliable network.
    pub(crate) fn lossy(&self) {
        self.fault(Kind::LostRequests, true);
        self.fault(Kind::LostReplies, true);
    }

    /// Notes that the run has looked for a situation, and whether it has found it.
    pub(crate) fn situation(&self, name: &'static str, happened: bool) {
        self.0.with(|covered| *covered.situations.entry(name).or_default() |= happened);
    }

    pub(crate) fn get(&self) -> Covered {
        self.0.get()
    }
}
