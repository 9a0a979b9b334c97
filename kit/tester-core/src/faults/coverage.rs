//! Records which faults and notable cluster states occurred in a run, for `dstest --coverage`.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::faults::Kind;
use crate::run::locks::Shared;

/// Whether each tracked fault and situation occurred.
pub type CoverageMap = record::line::Coverage<bool>;

/// Collects a [`CoverageMap`] without affecting the run. Clones share the map.
#[derive(Clone, Debug, Default)]
pub struct Coverage(Arc<Shared<CoverageMap>>);

impl Coverage {
    /// Records that this kind of fault is possible, and whether it took effect.
    pub(crate) fn record_fault(&self, kind: Kind, happened: bool) {
        self.0.with(|covered| set_flag(&mut covered.faults, kind.name(), happened));
    }

    pub(crate) fn record_lossy_network(&self) {
        self.record_fault(Kind::LostRequests, true);
        self.record_fault(Kind::LostReplies, true);
    }

    pub(crate) fn record_situation(&self, name: &'static str, happened: bool) {
        self.0.with(|covered| set_flag(&mut covered.situations, name, happened));
    }

    pub fn get(&self) -> CoverageMap {
        self.0.get()
    }
}

/// Adds what another run has covered.
pub fn merge_coverage(covered: &mut CoverageMap, other: &CoverageMap) {
    for (ours, theirs) in
        [&mut covered.faults, &mut covered.situations].into_iter().zip(other.parts())
    {
        theirs.iter().for_each(|(name, &happened)| set_flag(ours, name, happened));
    }
}

/// Allocates the name only once, because a run records the same names very often.
fn set_flag(all: &mut BTreeMap<String, bool>, name: &str, happened: bool) {
    match all.get_mut(name) {
        Some(known) => *known |= happened,
        None => _ = all.insert(name.to_owned(), happened),
    }
}
