//! Simulated disks, which can crash their server in the middle of any write.

mod access_log;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use diskv::Disk;
use labrt::sync::{Mutex, OnceLock};
use tester::Context;
use tester::faults::{Machine, Save};
use tester::unstable::{Shared, note_detail, note_interrupted_write};

use access_log::{DiskLog, DiskLogs, describe_read, describe_restarts};

/// Adds the servers' restarts to the failure report. Each starting server must call the returned
/// function with its disk.
pub(crate) fn report_restarts(ctx: &Context) -> impl Fn(&Mounted) + use<> {
    let logs = Arc::new(Shared::new(DiskLogs::new()));
    let reported = Arc::clone(&logs);
    ctx.describe(move || describe_restarts(&reported.get()));
    move |disk| {
        let id = labrt::thread::server().expect("a server is starting");
        logs.with(|logs| logs.entry(id).or_default().push(Arc::clone(&disk.log)));
    }
}

/// A disk in memory.
#[derive(Default)]
pub(crate) struct Memory(Mutex<BTreeMap<String, Vec<u8>>>);

/// The error for a file that does not exist.
fn missing(file: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("there is no file {file}"))
}

impl Disk for Memory {
    fn read(&self, file: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.lock().get(file).cloned())
    }

    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.0.lock().insert(file.to_owned(), bytes.to_vec());
        Ok(())
    }

    fn append(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.0.lock().entry(file.to_owned()).or_default().extend(bytes);
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut files = self.0.lock();
        let contents = files.remove(from).ok_or_else(|| missing(from))?;
        files.insert(to.to_owned(), contents);
        Ok(())
    }

    fn remove(&self, file: &str) -> io::Result<()> {
        self.0.lock().remove(file).map(drop).ok_or_else(|| missing(file))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.0.lock().keys().cloned().collect())
    }
}

/// A disk as one incarnation of a server sees it. After the failure of the machine, the disk
/// keeps its contents. The server's threads run until they see `kill`, so they get a private copy:
/// correct code may panic if a file that it has just written is missing.
pub(crate) struct Mounted {
    machine: Arc<Machine>,
    disk: Arc<dyn Disk>,
    copy: OnceLock<Memory>,
    /// Held during each change, so that nothing follows a torn one.
    changing: Mutex<()>,
    log: Arc<Shared<DiskLog>>,
}

impl Mounted {
    /// Mounts a disk on the machine of a new incarnation.
    pub(crate) fn new(machine: Arc<Machine>, disk: Arc<dyn Disk>) -> Arc<Self> {
        let started = labrt::time::peek().as_secs_f64();
        let was_empty = disk.list().is_ok_and(|files| files.is_empty());
        let log = Arc::new(Shared::new(DiskLog { started, was_empty, ..DiskLog::default() }));
        Arc::new(Mounted { machine, disk, copy: OnceLock::new(), changing: Mutex::default(), log })
    }

    /// Waits for a change that is in progress. The next incarnation must not see one.
    pub(crate) fn unmount(&self) {
        let _changing = self.changing.lock();
        self.detach();
    }

    /// Returns the private copy, which the first call makes. The caller holds `changing`.
    fn detach(&self) -> &Memory {
        self.copy.get_or_init(|| {
            let mut files = BTreeMap::new();
            for file in self.disk.list().expect("the disk works") {
                let contents = self.disk.read(&file).expect("the disk works");
                files.insert(file, contents.unwrap_or_default());
            }
            Memory(Mutex::new(files))
        })
    }

    /// Reads the disk, or the copy if there is one when the read ends.
    fn view<T>(&self, read: impl Fn(&dyn Disk) -> T) -> T {
        let result = read(&*self.disk);
        self.copy.get().map_or(result, |copy| read(copy))
    }

    /// Changes the disk, unless the machine has failed. If the machine fails during this
    /// change, `torn` makes a random part of it.
    fn change(
        &self,
        file: &str,
        what: std::fmt::Arguments<'_>,
        change: impl Fn(&dyn Disk) -> io::Result<()>,
        torn: impl FnOnce(&dyn Disk) -> io::Result<()>,
    ) -> io::Result<()> {
        let _changing = self.changing.lock();
        let result = self.machine.save(|save| match save {
            Save::Whole => {
                note_detail(|| what.to_string());
                change(&*self.disk)
            }
            Save::Interrupted => {
                note_interrupted_write(|| what.to_string());
                self.log.with(|log| log.interrupted = Some((file.to_owned(), what.to_string())));
                let result = change(self.detach());
                torn(&*self.disk).and(result)
            }
        });
        self.log.with(|log| log.has_written |= result.is_some());
        result.unwrap_or_else(|| change(self.detach()))
    }
}

/// Returns a random prefix of `bytes`, possibly all of them.
fn part(bytes: &[u8]) -> &[u8] {
    &bytes[..labrt::rng().below(bytes.len() as u64 + 1) as usize]
}

/// Applies the change with probability 1/2.
fn perhaps(change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    if labrt::rng().chance(1, 2) { change() } else { Ok(()) }
}

impl Disk for Mounted {
    fn read(&self, file: &str) -> io::Result<Option<Vec<u8>>> {
        let contents = self.view(|disk| disk.read(file))?;
        let size = contents.as_ref().map(Vec::len);
        note_detail(|| describe_read(file, size));
        self.log.with(|log| _ = log.reads.entry(file.to_owned()).or_insert(size));
        Ok(contents)
    }

    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.change(
            file,
            format_args!("writes {} bytes to {file}", bytes.len()),
            |disk| disk.write(file, bytes),
            |disk| disk.write(file, part(bytes)),
        )
    }

    fn append(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.change(
            file,
            format_args!("appends {} bytes to {file}", bytes.len()),
            |disk| disk.append(file, bytes),
            |disk| disk.append(file, part(bytes)),
        )
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.change(
            to,
            format_args!("renames {from} to {to}"),
            |disk| disk.rename(from, to),
            |disk| perhaps(|| disk.rename(from, to)),
        )
    }

    fn remove(&self, file: &str) -> io::Result<()> {
        self.change(
            file,
            format_args!("removes {file}"),
            |disk| disk.remove(file),
            |disk| perhaps(|| disk.remove(file)),
        )
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.view(|disk| disk.list())
    }
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn a_crashed_server_still_reads_its_own_files() {
    use crate::harness::{Harness, Loss, Storage, reference};

    tester::test("Test: the disk of a crashed server", |ctx| {
        let (sender, disks) = labrt::channel::unbounded();
        let make = tester::Factory::new(move |setup, (member, disk): (_, Arc<dyn Disk>)| {
            sender.send(Arc::clone(&disk)).unwrap();
            reference().make(setup, (member, disk))
        });
        let h = Harness::one_group(ctx, make, 1, Storage::Memory);
        let old = disks.recv().unwrap();
        old.write("file", b"before").unwrap();
        h.group(0).kill(0, Loss::Kept);
        old.append("file", b", after").unwrap();
        h.group(0).restart(0);
        assert_eq!(old.read("file").unwrap().unwrap(), b"before, after");
        assert_eq!(disks.recv().unwrap().read("file").unwrap().unwrap(), b"before");
    });
}
