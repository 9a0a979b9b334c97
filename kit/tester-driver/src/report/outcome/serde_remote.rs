//! Serde's [remote derives](https://serde.rs/remote-derive.html) for the parts of an outcome whose
//! crates do not use serde. The compiler checks that no field is missing.

use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Serialize, Deserialize)]
#[serde(remote = "labrt::Failure")]
pub(super) struct Failure {
    message: String,
    location: Option<String>,
    thread: String,
    time: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "labrt::Stats")]
pub(super) struct Stats {
    lab_time: Duration,
    cpu: Duration,
    hash: u64,
    events: u64,
    decisions: u64,
    operations: u64,
    work_bytes: u64,
    spawns: u64,
    peak_threads: usize,
    leaked: usize,
}

pub(super) mod backtraces {
    use super::*;
    use labrt::Backtrace;

    pub(crate) fn serialize<S: Serializer>(all: &[Backtrace], to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(all.iter().map(|it| (&it.thread, it.panicked, &it.frames)))
    }

    pub(crate) fn deserialize<'a, D: Deserializer<'a>>(
        from: D,
    ) -> Result<Vec<Backtrace>, D::Error> {
        let all = Vec::deserialize(from)?.into_iter();
        Ok(all.map(|(thread, panicked, frames)| Backtrace { thread, panicked, frames }).collect())
    }
}

/// Leaves out the steps: only a bundle needs them, and the child writes that.
pub(super) mod summary {
    use super::*;
    use std::sync::Arc;
    use story::{Steps, TraceSummary};

    type OptionalSummary = Option<Arc<TraceSummary>>;

    pub(crate) fn serialize<S: Serializer>(
        summary: &OptionalSummary,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        summary.as_ref().map(|summary| &summary.story).serialize(to)
    }

    pub(crate) fn deserialize<'a, D: Deserializer<'a>>(
        from: D,
    ) -> Result<OptionalSummary, D::Error> {
        Ok(Option::deserialize(from)?
            .map(|it| Arc::new(TraceSummary::of_account(it, Steps::default()))))
    }
}
