//! The messages between workers and their coordinator.
//!
//! All calls go from a worker to the coordinator, so workers need no address. A
//! call or its reply may be lost, so a worker may send any call again.
//!
//! A worker gets the job's id when it registers, and every later call carries the
//! id. If the coordinator serves another job, it refuses the call, and the worker
//! exits.

use std::fmt;

use mrapps::Counts;
use serde::{Deserialize, Serialize};

use crate::error::{Refusal, TaskError};

/// The version of the protocol. The format of [`RegisterArgs`] is the same in all
/// versions, so that a worker of another version gets a clear error.
pub const VERSION: &str = concat!("mapreduce ", env!("CARGO_PKG_VERSION"), ", protocol 4");

labrpc::service! {
    /// The coordinator, as workers see it.
    pub service Coordinator {
        /// Registers a worker. This is the worker's first call. The reply is the
        /// job's id, or says why the coordinator refuses the worker.
        fn register(RegisterArgs) -> Result<JobId, Refusal>;

        /// Requests a task. The coordinator replies when there is a task for the
        /// worker.
        fn request_task(RequestArgs) -> Result<Assignment, Refusal>;

        /// Reports where another worker crashed. The reply lists the records that
        /// the worker must skip in this task, as in [`SkipList`].
        fn report_crash(CrashReport) -> Result<Vec<u64>, Refusal>;

        /// Reports how the worker's task ended.
        fn report(ReportArgs) -> Result<ReportReply, Refusal>;

        /// Checks that the coordinator is alive. The coordinator replies after a
        /// short delay. If the job has ended, it replies immediately, with the end
        /// of the job.
        fn ping(Member) -> Result<Option<End>, Refusal>;
    }
}

/// The id of a job, generated at random when the job starts. It is part of every call after the
/// registration, and of the names of the job's temporary files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JobId(pub u64);

impl JobId {
    /// Generates a random id for a new job.
    pub(crate) fn draw() -> Self {
        JobId(rand::random())
    }
}

/// Writes the id as sixteen hexadecimal digits, as in the names of files.
impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The maximum number of reduce tasks of a job. It is limited because each map task
/// writes one file per reduce task.
pub const MAX_REDUCES: usize = 10_000;

/// Checks that a job has inputs and a valid number of reduce tasks.
///
/// # Panics
///
/// If the job has no inputs, no reduce tasks, or too many reduce tasks.
pub(crate) fn assert_job(inputs: &[String], n_reduce: usize) {
    assert!(!inputs.is_empty() && n_reduce > 0, "a job needs inputs and reduce tasks");
    assert!(
        n_reduce <= MAX_REDUCES,
        "a job has at most {MAX_REDUCES} reduce tasks, not {n_reduce}"
    );
}

/// The id of a worker, generated at random when the worker starts. A restarted worker therefore
/// counts as a new worker.
pub type WorkerId = u64;

/// A worker of a job. Every call after the registration carries a `Member`, which
/// identifies the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The job's id, which the worker got from the coordinator.
    pub job: JobId,
    /// The worker.
    pub worker: WorkerId,
}

/// How a job ended. The error is a message of one line for the user.
pub type End = Result<(), String>;

/// The arguments of `register`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterArgs {
    /// The worker's [`VERSION`].
    pub version: String,
    /// The name of the worker's application. All workers of a job must run the same
    /// application.
    pub app: String,
    /// The worker's id.
    pub worker: WorkerId,
    /// The absolute path of the worker's folder. It consists of bytes, because a path
    /// need not be UTF-8. All workers of a job and the coordinator share the folder.
    pub folder: Vec<u8>,
}

/// The arguments of `request_task`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestArgs {
    /// The worker.
    pub member: Member,
    /// The number of this request among the worker's requests. A request cancels all
    /// earlier requests, because the worker does not wait for their replies any more.
    pub sequence: u64,
    /// Whether the worker accepts a backup, which is a slow task of another worker.
    pub backups: bool,
}

/// What a worker does next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Assignment {
    /// Run Map.
    Map {
        /// The number of the task, from 0.
        task: u64,
        /// The number of this attempt among the attempts at all map tasks.
        attempt: u64,
        /// The input file.
        file: String,
        /// The number of reduce tasks.
        n_reduce: u64,
        /// How to skip bad records. `None` if the job does not skip them.
        skip_list: Option<SkipList>,
    },
    /// Run Reduce.
    Reduce {
        /// The number of the task, from 0.
        task: u64,
        /// The number of this attempt among the attempts at all reduce tasks.
        attempt: u64,
        /// For each map task, the number of the accepted attempt. The reduce task
        /// reads only the files of accepted attempts.
        maps: Vec<u64>,
        /// How to skip bad records. `None` if the job does not skip them.
        skip_list: Option<SkipList>,
    },
    /// Request again: this request was cancelled, for example by a later request.
    Retry,
    /// Exit: the job has ended.
    Leave(End),
}

impl Assignment {
    /// Checks that a job can have this task. The error is a message. Only a faulty
    /// coordinator sends an impossible task. Without this check, such a task could use
    /// up the worker's memory.
    pub(crate) fn check(&self) -> Result<(), String> {
        let (what, number, limits) = match *self {
            Assignment::Map { n_reduce, .. } => {
                ("a map task with n_reduce =", n_reduce, 1..=MAX_REDUCES as u64)
            }
            Assignment::Reduce { task, .. } => ("reduce task", task, 0..=MAX_REDUCES as u64 - 1),
            Assignment::Retry | Assignment::Leave(_) => return Ok(()),
        };
        if limits.contains(&number) {
            return Ok(());
        }
        let (start, end) = limits.into_inner();
        Err(format!("the coordinator assigns {what} {number}: it must be {start} to {end}"))
    }

    /// Returns the task, if there is one.
    pub(crate) fn task(&self) -> Option<AssignedTask<'_>> {
        let (id, attempt, skip_list) = match self {
            Assignment::Map { task, attempt, skip_list, .. } => {
                (TaskId::Map(*task), attempt, skip_list)
            }
            Assignment::Reduce { task, attempt, skip_list, .. } => {
                (TaskId::Reduce(*task), attempt, skip_list)
            }
            Assignment::Retry | Assignment::Leave(_) => return None,
        };
        Some(AssignedTask { id, attempt: *attempt, skip_list: skip_list.as_ref() })
    }
}

/// The fields that map and reduce tasks have in common.
pub(crate) struct AssignedTask<'a> {
    /// The task.
    pub(crate) id: TaskId,
    /// The number of the attempt.
    pub(crate) attempt: u64,
    /// How to skip bad records. `None` if the job does not skip them.
    pub(crate) skip_list: Option<&'a SkipList>,
}

/// The data with which a worker skips the bad records of a task. A number
/// identifies each record. In a map task, it is the offset of the record's first
/// byte. In a reduce task, it is the position of the key, from 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SkipList {
    /// The records to skip.
    pub bad: Vec<u64>,
    /// The workers that crashed in the task, except those whose position was
    /// already reported.
    pub crashed: Vec<WorkerId>,
}

/// The arguments of `report_crash`, which say where another worker crashed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashReport {
    /// The reporting worker.
    pub member: Member,
    /// The task, which the reporting worker has now.
    pub task: TaskId,
    /// The attempt of the reporting worker.
    pub attempt: u64,
    /// The worker that crashed.
    pub crashed: WorkerId,
    /// The record that the crashed worker was processing. `None` if it was
    /// processing no record, or left no file with its position.
    pub record: Option<u64>,
}

/// The id of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TaskId {
    /// A map task.
    Map(u64),
    /// A reduce task.
    Reduce(u64),
}

impl TaskId {
    /// Returns the number of the task among the tasks of its kind.
    pub(crate) fn number(self) -> u64 {
        let (TaskId::Map(number) | TaskId::Reduce(number)) = self;
        number
    }
}

/// The result of a task that is done, which means that its files are complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done {
    /// The task's counters.
    pub counts: Counts,
    /// The names of the records that were skipped.
    pub skipped: Vec<String>,
}

/// The arguments of `report`, which say how a worker's task ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportArgs {
    /// The reporting worker.
    pub member: Member,
    /// The task of the reporting worker.
    pub task: TaskId,
    /// The attempt of the reporting worker.
    pub attempt: u64,
    /// How the attempt ended.
    pub outcome: Result<Done, TaskError>,
}

/// The reply to a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportReply {
    /// Whether the report counts. If the report does not count, nobody reads the
    /// files of the attempt.
    pub accepted: bool,
    /// How the job ended, if it has.
    pub end: Option<End>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrpc::codec::assert_roundtrip;

    #[test]
    fn messages_round_trip() {
        let member = Member { job: JobId(7), worker: 1 };
        let folder = b"/tmp/\xff".to_vec();
        let (version, app) = (VERSION.into(), "wc".into());
        assert_roundtrip(&RegisterArgs { version, app, worker: 1, folder });
        assert_roundtrip(&RequestArgs { member, sequence: 2, backups: true });
        assert_roundtrip(&Assignment::Map {
            task: 1,
            attempt: 4,
            file: "a".into(),
            n_reduce: 10,
            skip_list: Some(SkipList { bad: vec![2], crashed: vec![3] }),
        });
        assert_roundtrip(&Assignment::Reduce {
            task: 1,
            attempt: 5,
            maps: vec![4, 9],
            skip_list: None,
        });
        assert_roundtrip(&Assignment::Retry);
        assert_roundtrip(&Assignment::Leave(Err("why".into())));
        let done = Done { counts: [("a".into(), 1)].into(), skipped: vec!["b".into()] };
        let (task, attempt) = (TaskId::Map(3), 2);
        assert_roundtrip(&ReportArgs { member, task, attempt, outcome: Ok(done) });
        assert_roundtrip(&CrashReport { member, task, attempt, crashed: 1, record: Some(7) });
        let error = TaskError::Input { file: "a".into(), reason: "gone".into() };
        assert_roundtrip(&ReportArgs { member, task, attempt, outcome: Err(error) });
        assert_roundtrip(&ReportReply { accepted: true, end: Some(Err("why".into())) });
        assert_roundtrip(&Refusal::OtherJob);
        assert_roundtrip(&Refusal::Unsuitable("why".into()));
    }

    #[test]
    fn a_job_id_is_printed_as_sixteen_digits() {
        assert_eq!(JobId(0xab).to_string(), "00000000000000ab");
    }
}
