//! Simulates each server's disk. Records stay in memory, so they need no encoding. The server's
//! `Persister` stores one byte per record, and thus determines how many survive a crash.

use labrt::storage::Persister;
use real_parking_lot::Mutex;

use crate::decision_log::CrashHint;

pub(crate) struct Disks<T>(Mutex<Vec<Disk<T>>>);

struct Disk<T> {
    /// Only this incarnation of the server may append.
    incarnation: u64,
    records: Vec<T>,
    /// What to report if a crash undoes the latest save.
    loss_hint: Option<CrashHint>,
}

impl<T: Clone> Disks<T> {
    pub(crate) fn new(nodes: usize) -> Self {
        let empty = |_| Disk { incarnation: 0, records: Vec::new(), loss_hint: None };
        Disks(Mutex::new((0..nodes).map(empty).collect()))
    }

    /// Hands the disk to a new incarnation. Returns its records, and a hint if one was lost.
    pub(crate) fn load(&self, setup: &tester::Setup) -> (Vec<T>, Option<CrashHint>) {
        let survivors = setup.persister.log_size();
        let disk = &mut self.0.lock()[setup.me];
        let hint = disk.loss_hint.take().filter(|_| survivors < disk.records.len());
        disk.incarnation = setup.incarnation;
        disk.records.truncate(survivors);
        (disk.records.clone(), hint)
    }

    /// Saves a record, unless the server crashes.
    pub(crate) fn append(
        &self,
        (server, incarnation): (usize, u64),
        storage: &Persister,
        record: T,
        loss_hint: Option<CrashHint>,
    ) {
        let mut disks = self.0.lock();
        let disk = &mut disks[server];
        if disk.incarnation != incarnation {
            return;
        }
        let kept = disk.records.len();
        disk.records.push(record);
        disk.loss_hint = loss_hint;
        // The save may let other threads run.
        drop(disks);
        storage.save_delta(&[], kept, None, |log| log.push(0));
    }
}
