//! The errors of tasks and of workers.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The maximum length, in bytes, of a text from an application or its data. Longer
/// texts are truncated, so that a panic that quotes a record of 20 MB still reaches
/// the user.
pub const MOST_TEXT: usize = 4096;

/// Truncates a text to [`MOST_TEXT`] bytes. A truncated text ends with the length
/// of the whole text.
pub(crate) fn shorten(text: String) -> String {
    printing::truncated(text, MOST_TEXT)
}

/// Why a task failed, in one line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskError {
    /// An input file cannot be read.
    Input {
        /// The name of the file, as the user gave it.
        file: String,
        /// The system's error.
        reason: String,
    },
    /// The folder cannot be used.
    Folder {
        /// What is wrong, and the name of the folder.
        reason: String,
    },
    /// A file of the job cannot be written, for example because the disk is full.
    Output {
        /// The name of the file.
        file: String,
        /// The system's error.
        reason: String,
    },
    /// An intermediate file of a map task cannot be read.
    Intermediate {
        /// The name of the file.
        file: String,
        /// The system's error, or where the file is damaged.
        reason: String,
    },
    /// The application broke a rule about partitions or combiners.
    Misused {
        /// The application.
        app: String,
        /// The task, with the input file.
        task: String,
        /// What the application did.
        reason: String,
    },
    /// The job ended while the worker was running the task. Workers do not report
    /// this error, because the coordinator does not need it.
    JobEnded,
    /// The application panicked.
    Panicked {
        /// The application.
        app: String,
        /// The task, with the input file or the current key.
        task: String,
        /// The message of the panic.
        message: String,
        /// The number of the record, as in [`SkipList`](crate::protocol::SkipList),
        /// if the record can be skipped.
        record: Option<u64>,
    },
    /// An input file has a NUL byte, or a byte that is not UTF-8.
    NotText {
        /// The name of the file, as the user gave it.
        file: String,
        /// Where the byte is, and what to do.
        reason: String,
        /// The number of the record, if the record can be skipped.
        record: Option<u64>,
    },
}

impl TaskError {
    /// Returns the number of the record that caused the error, if the record can be
    /// skipped.
    pub(crate) fn record(&self) -> Option<u64> {
        match self {
            TaskError::Panicked { record, .. } | TaskError::NotText { record, .. } => *record,
            _ => None,
        }
    }

    /// Sets the number of the record that caused the error, if the application
    /// panicked.
    pub(crate) fn at(mut self, at: Option<u64>) -> Self {
        if let TaskError::Panicked { record, .. } = &mut self {
            *record = at;
        }
        self
    }

    /// Returns whether a retry may succeed. After a panic it may, because the panic may
    /// be random. The other errors repeat until the user fixes their cause.
    pub fn may_succeed_on_retry(&self) -> bool {
        match self {
            TaskError::Panicked { .. } => true,
            TaskError::Input { .. }
            | TaskError::NotText { .. }
            | TaskError::Folder { .. }
            | TaskError::Output { .. }
            | TaskError::Intermediate { .. }
            | TaskError::Misused { .. }
            | TaskError::JobEnded => false,
        }
    }
}

impl fmt::Display for TaskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TaskError::Input { file, reason } | TaskError::NotText { file, reason, .. } => {
                write!(f, "cannot read input {file}: {reason}")
            }
            TaskError::Folder { reason } => f.write_str(reason),
            TaskError::Output { file, reason } => write!(f, "cannot write {file}: {reason}"),
            TaskError::Intermediate { file, reason } => write!(f, "cannot read {file}: {reason}"),
            TaskError::Misused { app, task, reason } => write!(f, "{app} in {task}: {reason}"),
            TaskError::JobEnded => f.write_str("the job has ended"),
            TaskError::Panicked { app, task, message, .. } => {
                write!(f, "{app} panicked in {task}: {}", message.replace('\n', " "))
            }
        }
    }
}

impl std::error::Error for TaskError {}

/// Why a coordinator rejects a worker's call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The caller is a worker of another job, or has not registered.
    OtherJob,
    /// The call names a task that the worker does not have.
    NotHeld,
    /// The worker cannot work for this job, for example because it runs another
    /// application. The text is a message of one line for the user.
    Unsuitable(String),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::OtherJob => {
                f.write_str("the coordinator runs another job: this worker's job has ended")
            }
            Refusal::NotHeld => f.write_str("this worker does not have the task"),
            Refusal::Unsuitable(reason) => f.write_str(reason),
        }
    }
}

/// Why a worker exited before the job was done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerError {
    /// The coordinator no longer answers.
    CoordinatorGone,
    /// The coordinator rejects this worker, or the worker rejects this coordinator.
    Refused(String),
    /// The job has failed.
    JobFailed(String),
}

impl From<Refusal> for WorkerError {
    fn from(refusal: Refusal) -> Self {
        WorkerError::Refused(refusal.to_string())
    }
}

impl fmt::Display for WorkerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WorkerError::CoordinatorGone => f.write_str("the coordinator is gone"),
            WorkerError::Refused(reason) => f.write_str(reason),
            WorkerError::JobFailed(reason) => write!(f, "the job has failed: {reason}"),
        }
    }
}

impl std::error::Error for WorkerError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_is_cut_between_characters() {
        assert_eq!(shorten("x".repeat(MOST_TEXT)), "x".repeat(MOST_TEXT));
        let text = "ä".repeat(MOST_TEXT);
        let kept = "ä".repeat(MOST_TEXT / 2);
        assert_eq!(shorten(format!("x{text}")), format!("x{}... (8193 bytes)", &kept[2..]));
    }
}
