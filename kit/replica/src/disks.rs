//! The saved records. They stay in memory, so they need no encoding. A server's storage gets one
//! byte for each, and so decides how many survive a crash.

use labrt::storage::Persister;
use real_parking_lot::Mutex;

use crate::ledger::Clue;

pub(crate) struct Disks<T>(Mutex<Vec<Disk<T>>>);

struct Disk<T> {
    /// Only this incarnation of the server may append.
    incarnation: u64,
    records: Vec<T>,
    /// What it means if a crash undoes the latest save.
    if_undone: Option<Clue>,
}

impl<T: Clone> Disks<T> {
    pub(crate) fn new(nodes: usize) -> Self {
        let empty = |_| Disk { incarnation: 0, records: Vec::new(), if_undone: None };
        Disks(Mutex::new((0..nodes).map(empty).collect()))
    }

    /// Gives the disk to a new incarnation. Returns the records that have survived, and the clue of
    /// one that has not.
    pub(crate) fn load(&self, setup: &tester::Setup) -> (Vec<T>, Option<Clue>) {
        let survivors = setup.persister.log_size();
        let disk = &mut self.0.lock()[setup.me];
        let clue = disk.if_undone.take().filter(|_| survivors < disk.records.len());
        disk.incarnation = setup.incarnation;
        disk.records.truncate(survivors);
        (disk.records.clone(), clue)
    }

    /// Saves a record, unless the server crashes.
    pub(crate) fn append(
        &self,
        (server, incarnation): (usize, u64),
        storage: &Persister,
        record: T,
        if_undone: Option<Clue>,
    ) {
        let mut disks = self.0.lock();
        let disk = &mut disks[server];
        if disk.incarnation != incarnation {
            return;
        }
        let kept = disk.records.len();
        disk.records.push(record);
        disk.if_undone = if_undone;
        // The save may let other threads run.
        drop(disks);
        storage.save_delta(&[], kept, None, |log| log.push(0));
    }
}
