//! The disk of one server. This file is complete.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The files of one server. A server keeps everything that it must remember in these files.
///
/// The server can crash in the middle of every method. After a crash in [`write`](Self::write)
/// or [`append`](Self::append), the file may have only the first part of the new bytes. The
/// other methods happen completely or not at all.
///
/// A file name is one or more ASCII letters, digits, `.`, `-` and `_`, and does not begin with
/// a dot.
pub trait Disk: Send + Sync + 'static {
    /// Returns the contents of a file, or `None` if there is no such file.
    ///
    /// # Errors
    ///
    /// If the disk fails. All methods return such errors.
    fn read(&self, file: &str) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the contents of a file. Creates the file if there is none.
    ///
    /// # Errors
    ///
    /// If the disk fails.
    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()>;

    /// Adds bytes to the end of a file. Creates the file if there is none.
    ///
    /// # Errors
    ///
    /// If the disk fails.
    fn append(&self, file: &str, bytes: &[u8]) -> io::Result<()>;

    /// Gives a file another name. Replaces the file that has this name.
    ///
    /// # Errors
    ///
    /// If the disk fails, or there is no such file.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    ///
    /// If the disk fails, or there is no such file.
    fn remove(&self, file: &str) -> io::Result<()>;

    /// Returns the names of all files, in alphabetical order.
    ///
    /// # Errors
    ///
    /// If the disk fails.
    fn list(&self) -> io::Result<Vec<String>>;
}

/// A directory. Its files survive the crash of the server's process, but not always the crash
/// of the machine: no method waits until the operating system has written the bytes to the
/// hardware.
#[derive(Clone, Debug)]
pub struct Directory(PathBuf);

impl Directory {
    /// Uses this directory. Creates it if there is none.
    ///
    /// # Errors
    ///
    /// If the directory cannot be created.
    pub fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        fs::create_dir_all(&path)?;
        Ok(Directory(path.as_ref().to_owned()))
    }
}

/// Adds the path to an error, because the operating system's errors do not name it.
fn name<T>(path: &Path, result: io::Result<T>) -> io::Result<T> {
    result.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

impl Disk for Directory {
    fn read(&self, file: &str) -> io::Result<Option<Vec<u8>>> {
        let path = self.0.join(file);
        match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            result => name(&path, result).map(Some),
        }
    }

    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        let path = self.0.join(file);
        name(&path, fs::write(&path, bytes))
    }

    fn append(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        let path = self.0.join(file);
        let opened = File::options().append(true).create(true).open(&path);
        name(&path, opened.and_then(|mut file| file.write_all(bytes)))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let path = self.0.join(from);
        name(&path, fs::rename(&path, self.0.join(to)))
    }

    fn remove(&self, file: &str) -> io::Result<()> {
        let path = self.0.join(file);
        name(&path, fs::remove_file(&path))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let files = name(&self.0, fs::read_dir(&self.0))?;
        let name = |file: io::Result<fs::DirEntry>| {
            file.map(|file| file.file_name().to_string_lossy().into_owned())
        };
        let mut names = files.map(name).collect::<io::Result<Vec<String>>>()?;
        names.sort();
        Ok(names)
    }
}

/// Returns a file name for a key. Keys may contain characters that file names must not have.
/// In Go: `encodeKey`.
pub fn encode_key(key: &str) -> String {
    key.bytes().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the key of a file name that [`encode_key`] has made. In Go: `decodeKey`.
pub fn decode_key(name: &str) -> Option<String> {
    let byte = |i| u8::from_str_radix(name.get(i..i + 2)?, 16).ok();
    let bytes: Option<Vec<u8>> = (0..name.len()).step_by(2).map(byte).collect();
    String::from_utf8(bytes?).ok()
}
