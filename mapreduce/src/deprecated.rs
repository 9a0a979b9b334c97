//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they stay.

use crate::TaskError;

#[doc(hidden)]
#[deprecated = "use `SkipList`"]
pub type Care = crate::SkipList;

#[doc(hidden)]
#[deprecated = "use `CrashReport`"]
pub type Testimony = crate::CrashReport;

impl TaskError {
    #[doc(hidden)]
    #[deprecated = "use `JobEnded`"]
    #[expect(non_upper_case_globals, reason = "it was a variant")]
    pub const Over: Self = Self::JobEnded;

    #[doc(hidden)]
    #[deprecated = "use `may_succeed_on_retry`"]
    pub fn is_worth_another_try(&self) -> bool {
        self.may_succeed_on_retry()
    }
}

#[doc(hidden)]
#[deprecated = "use the package `mapreduce-library`"]
pub mod classic {
    pub use mapreduce_library::{
        JobPhase as Phase, JobSpec as Job, KeyValue, MapFunction, Master, Parallelism,
        ReduceFunction, WorkerSpec as Worker, split,
    };
}

pub(crate) mod status {
    #[doc(hidden)]
    #[deprecated = "use `TaskSummary`"]
    pub type Tasks = crate::status::TaskSummary;

    #[doc(hidden)]
    #[deprecated = "use `WorkerStatus`"]
    pub type Worker = crate::status::WorkerStatus;
}

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use crate::status::{Status, Tasks, Worker};
    use crate::{Care, TaskError, Testimony, classic};

    #[test]
    fn the_old_names_work() {
        assert!(matches!(TaskError::JobEnded, TaskError::Over));
        let (app, task, message) = ("wc".into(), "map 0".into(), "no".into());
        assert!(TaskError::Panicked { app, task, message, record: None }.is_worth_another_try());
        let _: fn(classic::Job, _, _) -> _ = classic::Master::sequential;
        let _: fn(Status) -> (Tasks, Vec<Worker>) = |status| (status.maps, status.workers);
        let _: fn(Care, Testimony) -> bool =
            |care, testimony| care.bad.first().copied() == testimony.record;
    }
}
