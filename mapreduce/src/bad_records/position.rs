//! The file `mr-JOB-at-WORKER` contains the position of a worker in its task. The
//! file survives a crash of the worker.
//!
//! The paper's workers send a "last gasp" packet from a signal handler. Here, a
//! worker writes its position into a file before each record. The file remains when
//! the process ends, even if the worker was killed by `kill -9`, called `exit` or
//! ran out of memory.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::files;
use crate::platform::write_at;
use crate::protocol::{Member, TaskId};

/// The position of a worker that is processing no record. If a worker crashes
/// at this position, no record caused the crash.
const NO_RECORD: u64 = u64::MAX;

/// The length of a position file, in bytes. It holds three little-endian numbers of
/// eight bytes: the kind of the task, the number of the task, and the number of the
/// record.
const LENGTH: usize = 24;

/// The position file of a running worker.
#[derive(Debug)]
pub(crate) struct Position {
    file: File,
}

/// Returns the path of a worker's file. One file per worker is enough, because a
/// worker runs one task at a time.
fn path(folder: &Path, member: Member) -> PathBuf {
    folder.join(files::position_name(member.job, member.worker))
}

fn encode(task: TaskId, record: u64) -> [u8; LENGTH] {
    let (kind, number) = match task {
        TaskId::Map(number) => (0, number),
        TaskId::Reduce(number) => (1, number),
    };
    let mut bytes = [0; LENGTH];
    for (place, number) in bytes.as_chunks_mut().0.iter_mut().zip([kind, number, record]) {
        *place = number.to_le_bytes();
    }
    bytes
}

impl Position {
    /// Creates the file of a worker that begins a task.
    pub(crate) fn begin(folder: &Path, member: Member, task: TaskId) -> io::Result<Self> {
        let file = File::create(path(folder, member))?;
        write_at(&file, &encode(task, NO_RECORD), 0)?;
        Ok(Position { file })
    }

    /// Stores the number of the record that the worker begins.
    pub(crate) fn set(&self, record: u64) -> io::Result<()> {
        write_at(&self.file, &record.to_le_bytes(), (LENGTH - 8) as u64)
    }

    /// Stores [`NO_RECORD`], because the worker has processed all records of the
    /// task.
    pub(crate) fn clear(&self) -> io::Result<()> {
        self.set(NO_RECORD)
    }

    /// Returns the record that a worker was processing in this task when it
    /// crashed.
    pub(crate) fn read(folder: &Path, member: Member, task: TaskId) -> Option<u64> {
        let bytes: [u8; LENGTH] = fs::read(path(folder, member)).ok()?.try_into().ok()?;
        let (_, record) = bytes.split_last_chunk().expect("`LENGTH` is more than 8");
        let record = u64::from_le_bytes(*record);
        (record != NO_RECORD && bytes == encode(task, record)).then_some(record)
    }

    /// Removes the file of a worker, if there is one.
    pub(crate) fn remove(folder: &Path, member: Member) {
        // Another worker may have removed the file already.
        let _ = fs::remove_file(path(folder, member));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::JobId;

    #[test]
    fn a_position_is_read_in_its_own_task_only() {
        let folder = tempfile::tempdir().expect("a folder");
        let (here, task) = (folder.path(), TaskId::Reduce(3));
        let of = |job, worker| Member { job: JobId(job), worker };
        let (ours, other) = (of(1, 7), of(1, 8));
        let position = Position::begin(here, ours, task).expect("there is room");
        assert_eq!(Position::read(here, ours, task), None);
        position.set(40).expect("there is room");
        assert_eq!(Position::read(here, ours, task), Some(40));
        assert_eq!(Position::read(here, ours, TaskId::Map(3)), None);
        assert_eq!(Position::read(here, other, task), None);
        assert_eq!(Position::read(here, of(2, 7), task), None);
        position.clear().expect("there is room");
        assert_eq!(Position::read(here, ours, task), None);
        Position::remove(here, ours);
        assert_eq!(fs::read_dir(here).expect("the folder").count(), 0);
    }
}
