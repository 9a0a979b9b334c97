//! Manages the output folder, which holds the logs and bundles of a batch.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::files::write_error;

/// The number of bytes to keep from the beginning of a long log, and also from its end.
/// The limit is needed because a run that hangs in a loop can write for minutes.
pub(super) const HEAD_TAIL_BYTES: usize = 8 << 20;

/// The folder for logs. dstest creates it with the first log.
#[derive(Debug)]
pub struct LogFolder {
    path: PathBuf,
}

impl LogFolder {
    /// Refers to a folder, which may not exist yet.
    pub fn new(path: PathBuf) -> Self {
        LogFolder { path }
    }

    /// Returns the subfolder with this name, or this folder for `None`.
    pub fn subfolder(&self, name: Option<String>) -> Self {
        LogFolder::new(name.map_or_else(|| self.path.clone(), |name| self.path.join(name)))
    }

    /// Returns the path for the log of a test; `finished` counts the finished runs of
    /// all tests.
    pub fn log_path(&self, test: &str, finished: u64) -> PathBuf {
        self.path.join(format!("{test}_{finished}.log"))
    }

    /// Returns the path at which the tester writes the bundle of a run in virtual time.
    pub fn bundle_path(&self, test: &str, seed: u64) -> PathBuf {
        self.path.join(format!("{test}-{seed:#x}"))
    }

    /// Returns the absolute path, for processes in other working directories.
    pub fn absolute(&self) -> PathBuf {
        // This fails only if there is no working directory. In that case no test can run anyway.
        std::path::absolute(&self.path).unwrap_or_else(|_| self.path.clone())
    }

    /// Creates an empty log. dstest calls this before it replays a failed run, and skips the replay
    /// if the log cannot be written. The error names the path.
    pub fn create_log(&self, log: &Path) -> Result<File> {
        let made = std::fs::create_dir_all(&self.path).and_then(|()| File::create(log));
        made.with_context(|| write_error(log))
    }

    /// Copies the output of a process to the path of a log. The error names the path.
    pub fn save_log(&self, output: &Path, log: &Path) -> Result<()> {
        let mut file = self.create_log(log)?;
        let copied = File::open(output).and_then(|mut from| io::copy(&mut from, &mut file));
        copied.map(drop).with_context(|| write_error(log))
    }
}

/// Returns the last bytes of a file.
pub fn read_tail(path: &Path, bytes: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(bytes)))?;
    let mut end = Vec::new();
    file.read_to_end(&mut end)?;
    Ok(end)
}

/// Returns the local time as the name of a folder: `%Y%m%d_%H%M%S`.
pub fn default_folder() -> String {
    let [year, month, day, hour, minute, second] = crate::platform::local_time();
    format!("{year:04}{month:02}{day:02}_{hour:02}{minute:02}{second:02}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_log_creates_the_folder() {
        let temp = tempfile::tempdir().unwrap();
        let output = temp.path().join("output");
        std::fs::write(&output, "lines\n").unwrap();
        let folder = LogFolder::new(temp.path().join("a/b"));
        let log = folder.log_path("figure_8_2C", 17);
        assert!(log.ends_with("a/b/figure_8_2C_17.log") && !temp.path().join("a").exists());
        folder.save_log(&output, &log).unwrap();
        assert_eq!(std::fs::read_to_string(log).unwrap(), "lines\n");
        assert_eq!(read_tail(&output, 4).unwrap(), b"nes\n");
        assert_eq!(read_tail(&output, 400).unwrap().len(), 6);
    }

    #[test]
    fn a_folder_that_cannot_be_created_is_an_error() {
        let temp = tempfile::tempdir().unwrap();
        let output = temp.path().join("output");
        std::fs::write(&output, "lines\n").unwrap();
        let folder = LogFolder::new(output.join("below_a_file"));
        let error =
            format!("{:#}", folder.save_log(&output, &folder.log_path("x", 1)).unwrap_err());
        assert!(error.contains("below_a_file/x_1.log cannot be written: "), "{error}");
    }
}
