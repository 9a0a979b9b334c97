//! The saved records. They stay in memory, so they need no encoding. A server's storage gets one
//! byte for each, and so decides how many survive a crash.

use labrt::storage::Persister;
use real_parking_lot::Mutex;
use tester::Context;

use crate::io::Site;

pub(crate) struct Disks<T> {
    context: Context,
    disks: Mutex<Vec<Disk<T>>>,
}

struct Disk<T> {
    /// Only this incarnation of the server may append.
    incarnation: u64,
    records: Vec<T>,
    /// The send that has come before the latest save in its step, and that save.
    early: Option<(Site, Site)>,
}

impl<T: Clone> Disks<T> {
    pub(crate) fn new(context: &Context, nodes: usize) -> Self {
        let empty = |_| Disk { incarnation: 0, records: Vec::new(), early: None };
        Disks { context: context.clone(), disks: Mutex::new((0..nodes).map(empty).collect()) }
    }

    /// Gives the disk to a new incarnation. Returns the records that have survived.
    pub(crate) fn load(&self, server: usize, incarnation: u64, storage: &Persister) -> Vec<T> {
        let survivors = storage.log_size();
        let disk = &mut self.disks.lock()[server];
        if let Some((send, save)) = disk.early.take()
            && survivors < disk.records.len()
        {
            self.context.explain(format!(
                "a server that did not lead has sent a message at {send}, and then a crash has \
                 undone its save at {save}"
            ));
        }
        disk.incarnation = incarnation;
        disk.records.truncate(survivors);
        disk.records.clone()
    }

    /// Saves a record, unless the server crashes. `early` has a send that may rely on it, and the
    /// line of the save.
    pub(crate) fn append(
        &self,
        (server, incarnation): (usize, u64),
        storage: &Persister,
        record: T,
        early: Option<(Site, Site)>,
    ) {
        let mut disks = self.disks.lock();
        let disk = &mut disks[server];
        if disk.incarnation != incarnation {
            return;
        }
        let kept = disk.records.len();
        disk.records.push(record);
        disk.early = early;
        // The save may let other threads run.
        drop(disks);
        storage.save_delta(&[], kept, None, |log| log.push(0));
    }
}
