//! The disks of the servers. A server's machine can fail during any change of its disk.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use diskv::Disk;
use labrt::sync::Mutex;
use tester::faults::{Machine, Save};
use tester::note_detail;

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
/// keeps its contents, and the server's operations change nothing.
pub(crate) struct Mounted {
    machine: Arc<Machine>,
    disk: Arc<dyn Disk>,
    /// Held during each change, so that nothing follows a torn one.
    changing: Mutex<()>,
}

impl Mounted {
    /// Puts the disk of an earlier machine into a machine.
    pub(crate) fn new(machine: Arc<Machine>, disk: Arc<dyn Disk>) -> Arc<Self> {
        Arc::new(Mounted { machine, disk, changing: Mutex::default() })
    }

    /// Waits for a change that is in progress. The next incarnation must not see one.
    pub(crate) fn unmount(&self) {
        drop(self.changing.lock());
    }

    /// Changes the disk, unless the machine has failed. If the machine fails during this
    /// change, `torn` makes a random part of it.
    fn change(
        &self,
        what: std::fmt::Arguments<'_>,
        change: impl FnOnce(&dyn Disk) -> io::Result<()>,
        torn: impl FnOnce(&dyn Disk) -> io::Result<()>,
    ) -> io::Result<()> {
        let _changing = self.changing.lock();
        let result = self.machine.save(|save| match save {
            Save::Whole => {
                note_detail(|| what.to_string());
                change(&*self.disk)
            }
            Save::Interrupted => {
                note_detail(|| format!("crashes while it {what}"));
                torn(&*self.disk)
            }
        });
        result.unwrap_or(Ok(()))
    }
}

/// The first part of these bytes, or all of them.
fn part(bytes: &[u8]) -> &[u8] {
    &bytes[..labrt::rng().below(bytes.len() as u64 + 1) as usize]
}

/// Either makes a change or does nothing.
fn perhaps(change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    if labrt::rng().chance(1, 2) { change() } else { Ok(()) }
}

impl Disk for Mounted {
    fn read(&self, file: &str) -> io::Result<Option<Vec<u8>>> {
        let contents = self.disk.read(file)?;
        note_detail(|| match &contents {
            Some(bytes) => format!("reads {} bytes from {file}", bytes.len()),
            None => format!("does not find {file}"),
        });
        Ok(contents)
    }

    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.change(
            format_args!("writes {} bytes to {file}", bytes.len()),
            |disk| disk.write(file, bytes),
            |disk| disk.write(file, part(bytes)),
        )
    }

    fn append(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.change(
            format_args!("appends {} bytes to {file}", bytes.len()),
            |disk| disk.append(file, bytes),
            |disk| disk.append(file, part(bytes)),
        )
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.change(
            format_args!("renames {from} to {to}"),
            |disk| disk.rename(from, to),
            |disk| perhaps(|| disk.rename(from, to)),
        )
    }

    fn remove(&self, file: &str) -> io::Result<()> {
        self.change(
            format_args!("removes {file}"),
            |disk| disk.remove(file),
            |disk| perhaps(|| disk.remove(file)),
        )
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.disk.list()
    }
}
