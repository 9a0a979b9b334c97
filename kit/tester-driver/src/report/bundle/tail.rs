//! Bounds the size of a log or trace file by keeping the lines that lead up to the failure.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

/// Keeps the last lines up to a time, and later ones if there is room.
///
/// Lines are buffered on disk, because some tests measure memory. A full `file` is rotated.
#[derive(Debug)]
pub(crate) struct Tail {
    path: PathBuf,
    file: BufWriter<File>,
    file_bytes: usize,
    max_bytes: usize,
    /// The time in nanoseconds after which no line replaces an earlier one.
    cutoff_ns: u64,
    has_rotated: bool,
    truncated_at: Option<u64>,
    /// The first error.
    io_result: io::Result<()>,
}

pub(super) struct RetainedLines {
    pub(super) lines: String,
    pub(super) lacks_beginning: bool,
    /// The time of the first line after `cutoff_ns` that did not fit.
    pub(super) truncated_at: Option<u64>,
}

impl Tail {
    /// Keeps at most `max_bytes` bytes, in temporary files at `path`.
    pub(super) fn new(path: PathBuf, max_bytes: usize, cutoff_ns: u64) -> io::Result<Self> {
        let file = BufWriter::new(File::create(&path)?);
        let io_result = Ok(());
        Ok(Tail {
            path,
            file,
            file_bytes: 0,
            max_bytes,
            cutoff_ns,
            has_rotated: false,
            truncated_at: None,
            io_result,
        })
    }

    /// Returns whether all further lines will be dropped.
    pub(crate) fn has_ended(&self) -> bool {
        self.truncated_at.is_some() || self.io_result.is_err()
    }

    /// Adds a line with timestamp `t`. [`finish`](Self::finish) returns the first error.
    pub(crate) fn add(&mut self, t: u64, line: &[u8]) {
        if t > self.cutoff_ns && (self.has_rotated || self.file_bytes + line.len() > self.max_bytes)
        {
            self.truncated_at.get_or_insert(t);
        }
        if !self.has_ended() {
            self.io_result = self.try_add(line);
        }
    }

    fn try_add(&mut self, line: &[u8]) -> io::Result<()> {
        if self.file_bytes >= self.max_bytes {
            self.file.flush()?;
            fs::rename(&self.path, self.rotated_path())?;
            self.file = BufWriter::new(File::create(&self.path)?);
            self.has_rotated = true;
            self.file_bytes = 0;
        }
        self.file_bytes += line.len();
        self.file.write_all(line)
    }

    fn rotated_path(&self) -> PathBuf {
        self.path.with_extension("earlier")
    }

    pub(super) fn finish(&mut self) -> io::Result<RetainedLines> {
        std::mem::replace(&mut self.io_result, Ok(()))?;
        self.file.flush()?;
        let mut bytes = if self.has_rotated { fs::read(self.rotated_path())? } else { Vec::new() };
        bytes.extend(fs::read(&self.path)?);
        let mut start = bytes.len().saturating_sub(self.max_bytes);
        while 0 < start && start < bytes.len() && bytes[start - 1] != b'\n' {
            start += 1;
        }
        let lines = String::from_utf8_lossy(&bytes[start..]).into_owned();
        Ok(RetainedLines { lines, lacks_beginning: start > 0, truncated_at: self.truncated_at })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a line of two bytes at each time from 0, with a limit of eleven bytes.
    fn retained_lines(lines: u8, until: u64) -> (bool, String, Option<u64>) {
        let folder = tempfile::tempdir().unwrap();
        let mut tail = Tail::new(folder.path().join("lines"), 11, until).unwrap();
        (0..lines).for_each(|line| tail.add(line.into(), &[b'a' + line, b'\n']));
        let kept = tail.finish().unwrap();
        (kept.lacks_beginning, kept.lines.replace('\n', ""), kept.truncated_at)
    }

    #[test]
    fn last_lines_are_kept() {
        assert_eq!(retained_lines(0, 99), (false, String::new(), None));
        assert_eq!(retained_lines(5, 99), (false, "abcde".into(), None));
        assert_eq!(retained_lines(6, 99), (true, "bcdef".into(), None));
        assert_eq!(retained_lines(16, 99), (true, "lmnop".into(), None));
    }

    #[test]
    fn lines_after_the_cutoff_evict_nothing() {
        assert_eq!(retained_lines(16, 1), (false, "abcde".into(), Some(5)));
        assert_eq!(retained_lines(16, 8), (true, "efghi".into(), Some(9)));
    }
}
