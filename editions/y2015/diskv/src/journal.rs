//! The journal of a server: the file with everything that the server must remember.
//!
//! The file begins with a checkpoint, a copy of the group's state. The Paxos votes follow, in the
//! order in which they were cast. A restarted server loads the checkpoint, and replays the
//! instances that were decided later.
//!
//! From time to time, the server compacts the journal into a new file with a new checkpoint and
//! fewer votes. It writes this file under a temporary name and then renames it, so a crash leaves
//! either the old file or the new one.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use paxos::{Acceptor, Limits, Saved, Storage};
use paxos_shardkv::Group;

use crate::disk::Disk;
use crate::error::DiskError;
use crate::record::{Checkpoint, Record, ServerId};

/// The name of the journal.
const JOURNAL: &str = "journal";

/// The name of a new journal, until it is complete.
const NEW_JOURNAL: &str = "journal.new";

/// A journal grows by at least this many bytes before its votes are worth a new checkpoint.
const MIN_GROWTH: usize = 4096;

/// The journal of one server. Paxos writes its votes to it.
pub(crate) struct Journal {
    disk: Arc<dyn Disk>,
    owner: ServerId,
    contents: Mutex<Contents>,
}

/// What a journal contains, without the state in the checkpoint.
struct Contents {
    saved: Saved,
    /// The first instance whose operations the checkpoint does not include.
    next: u64,
    /// The size of the file when it was new.
    new_size: usize,
    /// The size of the file.
    size: usize,
}

impl Journal {
    /// Opens the journal of a server, and returns what the server has saved. `is_restart` is
    /// false if the server starts for the first time. Otherwise it has lost its disk if there
    /// is no journal.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        owner: ServerId,
        is_restart: bool,
    ) -> Result<(Arc<Self>, Checkpoint, Saved), DiskError> {
        let (checkpoint, saved) = match disk.read(JOURNAL)? {
            Some(bytes) => replay(&bytes, owner)?,
            None => {
                if let Some(file) = disk.list()?.into_iter().find(|file| file != NEW_JOURNAL) {
                    return Err(DiskError::UnknownFile(file));
                }
                let saved = if is_restart { Saved::lost() } else { Saved::new() };
                (Checkpoint { next: 0, group: Group::new(owner.gid) }, saved)
            }
        };
        let contents =
            Contents { saved: saved.clone(), next: checkpoint.next, new_size: 0, size: 0 };
        let journal = Arc::new(Journal { disk, owner, contents: Mutex::new(contents) });
        // This also removes a last record that is not complete.
        journal.write_checkpoint(checkpoint.clone())?;
        Ok((journal, checkpoint, saved))
    }

    /// The size of the file in bytes.
    pub(crate) fn size(&self) -> usize {
        self.contents.lock().size
    }

    /// How many bytes the file has grown since its checkpoint.
    pub(crate) fn growth(&self) -> usize {
        let contents = self.contents.lock();
        contents.size - contents.new_size
    }

    /// Whether most of the file could be replaced by a new checkpoint.
    pub(crate) fn is_long(&self) -> bool {
        let contents = self.contents.lock();
        contents.size - contents.new_size > contents.new_size.max(MIN_GROWTH)
    }

    /// Replaces the file by a new one with this checkpoint.
    pub(crate) fn write_checkpoint(&self, checkpoint: Checkpoint) -> io::Result<()> {
        let mut contents = self.contents.lock();
        contents.next = checkpoint.next;
        contents.forget();
        let mut bytes = Vec::new();
        Record::Checkpoint(self.owner, checkpoint).write(&mut bytes);
        Record::Limits(contents.saved.limits).write(&mut bytes);
        for (&seq, acceptor) in &contents.saved.instances {
            Record::Votes(seq, acceptor.clone()).write(&mut bytes);
        }
        self.disk.write(NEW_JOURNAL, &bytes)?;
        self.disk.rename(NEW_JOURNAL, JOURNAL)?;
        (contents.new_size, contents.size) = (bytes.len(), bytes.len());
        Ok(())
    }

    /// Adds a record to the file.
    fn append(&self, contents: &mut Contents, record: &Record) -> io::Result<()> {
        let mut bytes = Vec::new();
        record.write(&mut bytes);
        self.disk.append(JOURNAL, &bytes)?;
        contents.size += bytes.len();
        Ok(())
    }
}

impl Contents {
    /// Forgets the instances that no server needs. This server itself needs all instances after
    /// its checkpoint.
    fn forget(&mut self) {
        let first = self.saved.limits.min.min(self.next);
        self.saved.instances = self.saved.instances.split_off(&first);
    }
}

impl Storage for Journal {
    fn save(&self, seq: u64, acceptor: &Acceptor) -> io::Result<()> {
        let mut contents = self.contents.lock();
        let before = contents.saved.instances.insert(seq, acceptor.clone());
        let has_value = before.is_some_and(|before| before.accepted == acceptor.accepted);
        let record = match acceptor.decided && has_value {
            true => Record::Decided(seq),
            false => Record::Votes(seq, acceptor.clone()),
        };
        self.append(&mut contents, &record)
    }

    fn save_limits(&self, limits: Limits) -> io::Result<()> {
        let mut contents = self.contents.lock();
        contents.saved.limits = limits;
        contents.forget();
        self.append(&mut contents, &Record::Limits(limits))
    }
}

/// Reads a journal, and returns its checkpoint and the votes.
fn replay(bytes: &[u8], owner: ServerId) -> Result<(Checkpoint, Saved), DiskError> {
    let damaged = |at| DiskError::Damaged { file: JOURNAL.to_owned(), at };
    let mut records = Record::read_all(bytes).map_err(damaged)?.into_iter();
    let Some(Record::Checkpoint(found, checkpoint)) = records.next() else {
        return Err(damaged(0));
    };
    if found != owner {
        let (found, expected) = (found.to_string(), owner.to_string());
        return Err(DiskError::OtherServer { found, expected });
    }
    let mut saved = Saved::lost();
    for record in records {
        match record {
            Record::Checkpoint(..) => return Err(damaged(0)),
            Record::Limits(limits) => saved.limits = limits,
            Record::Votes(seq, acceptor) => _ = saved.instances.insert(seq, acceptor),
            Record::Decided(seq) => match saved.instances.get_mut(&seq) {
                Some(acceptor) => acceptor.decided = true,
                None => return Err(damaged(0)),
            },
        }
    }
    // The server must execute the instances after its checkpoint again, so it still needs them.
    saved.limits.min = saved.limits.min.min(checkpoint.next);
    saved.instances = saved.instances.split_off(&saved.limits.min);
    Ok((checkpoint, saved))
}

#[cfg(test)]
mod tests {
    use paxos::{Ballot, Proposal};
    use tempfile::TempDir;

    use super::*;
    use crate::disk::Directory;

    const OWNER: ServerId = ServerId { gid: 100, index: 1 };

    /// A disk in a new directory.
    fn disk() -> (TempDir, Arc<dyn Disk>) {
        let directory = TempDir::new().expect("the system can create a directory");
        let disk = Directory::open(directory.path()).expect("the directory exists");
        (directory, Arc::new(disk))
    }

    fn accepted(round: u64, text: &'static str) -> Acceptor {
        let ballot = Ballot { round, proposer: 0 };
        let accepted = Some(Proposal { ballot, value: text.into() });
        Acceptor { promised: ballot, accepted, decided: false }
    }

    /// Opens the journal of a server that has run before.
    fn reopen(disk: &Arc<dyn Disk>) -> Result<(Checkpoint, Saved), DiskError> {
        let (_, checkpoint, saved) = Journal::open(Arc::clone(disk), OWNER, true)?;
        Ok((checkpoint, saved))
    }

    /// Creates a journal with votes in two instances, and returns its bytes. Instance 0 is
    /// decided.
    fn written(disk: &Arc<dyn Disk>) -> Vec<u8> {
        let opened = Journal::open(Arc::clone(disk), OWNER, false);
        let (journal, ..) = opened.expect("the disk is empty");
        let first = accepted(1, "first");
        let decided = Acceptor { decided: true, ..first.clone() };
        for (seq, acceptor) in [(0, first), (0, decided), (1, accepted(2, "second"))] {
            journal.save(seq, &acceptor).expect("the disk works");
        }
        disk.read(JOURNAL).expect("the disk works").expect("the journal exists")
    }

    #[test]
    fn a_server_finds_what_it_has_saved() {
        let (_directory, disk) = disk();
        written(&disk);
        let (checkpoint, saved) = reopen(&disk).expect("the journal is valid");
        assert_eq!(checkpoint, Checkpoint { next: 0, group: Group::new(OWNER.gid) });
        let first = Acceptor { decided: true, ..accepted(1, "first") };
        assert_eq!(saved.limits, Saved::new().limits);
        assert_eq!(saved.instances, [(0, first), (1, accepted(2, "second"))].into());
    }

    /// A promise without a proposal is a vote too.
    #[test]
    fn a_server_remembers_its_promises() {
        let (_directory, disk) = disk();
        let opened = Journal::open(Arc::clone(&disk), OWNER, false);
        let promise = Acceptor { accepted: None, ..accepted(7, "") };
        let (journal, ..) = opened.expect("the disk is empty");
        journal.save(0, &promise).expect("the disk works");
        let (_, saved) = reopen(&disk).expect("the journal is valid");
        assert_eq!(saved.instances, [(0, promise)].into());
    }

    #[test]
    fn a_checkpoint_replaces_the_instances_that_no_server_needs() {
        let (_directory, disk) = disk();
        written(&disk);
        let (journal, mut checkpoint, saved) =
            Journal::open(Arc::clone(&disk), OWNER, true).expect("the journal is valid");
        journal.save_limits(Limits { min: 1, ..saved.limits }).expect("the disk works");
        assert_eq!(reopen(&disk).expect("valid").1.instances.len(), 2, "the server needs both");
        checkpoint.next = 1;
        journal.write_checkpoint(checkpoint.clone()).expect("the disk works");
        let (found, saved) = reopen(&disk).expect("the journal is valid");
        assert_eq!(found, checkpoint);
        assert_eq!((saved.limits.min, saved.instances), (1, [(1, accepted(2, "second"))].into()));
    }

    /// A crash can truncate the last record. The server then recovers all earlier ones.
    #[test]
    fn a_journal_may_end_in_the_middle_of_a_record() {
        let (_directory, disk) = disk();
        let bytes = written(&disk);
        let mut last = Vec::new();
        Record::Votes(1, accepted(2, "second")).write(&mut last);
        for length in bytes.len() - last.len()..bytes.len() {
            disk.write(JOURNAL, &bytes[..length]).expect("the disk works");
            let (_, saved) = reopen(&disk).expect("the journal is valid");
            assert_eq!(saved.instances.keys().collect::<Vec<_>>(), [&0], "{length} bytes");
        }
    }

    #[test]
    fn every_wrong_byte_is_found_and_no_file_is_changed() {
        let (_directory, disk) = disk();
        let mut bytes = written(&disk);
        for at in 0..bytes.len() {
            bytes[at] ^= 1 << (at % 8);
            disk.write(JOURNAL, &bytes).expect("the disk works");
            let error = reopen(&disk).expect_err("a byte is wrong");
            assert!(matches!(error, DiskError::Damaged { at: found, .. } if found <= at));
            assert_eq!(disk.read(JOURNAL).expect("the disk works"), Some(bytes.clone()));
            bytes[at] ^= 1 << (at % 8);
        }
    }

    #[test]
    fn a_server_refuses_a_disk_that_is_not_its_own() {
        let (_directory, disk) = disk();
        let bytes = written(&disk);
        let other = ServerId { index: 2, ..OWNER };
        let error = Journal::open(Arc::clone(&disk), other, true).err().expect("the owner differs");
        assert_eq!(
            error.to_string(),
            "the disk belongs to server 1 of group 100, not to server 2 of group 100: give each \
             server a disk of its own"
        );
        assert_eq!(disk.read(JOURNAL).expect("the disk works"), Some(bytes));

        disk.rename(JOURNAL, "notes.txt").expect("the disk works");
        let error = reopen(&disk).expect_err("no server has written this file");
        assert_eq!(
            error.to_string(),
            "the disk has a file \"notes.txt\", but no files of a server: choose an empty disk"
        );
        assert_eq!(disk.list().expect("the disk works"), ["notes.txt"]);
    }

    #[test]
    fn a_server_with_an_empty_disk_has_lost_its_votes_unless_it_is_new() {
        for (is_restart, expected) in [(false, Saved::new()), (true, Saved::lost())] {
            let (_directory, disk) = disk();
            let opened = Journal::open(disk, OWNER, is_restart);
            assert_eq!(opened.expect("the disk is empty").2, expected);
        }
    }
}
