//! Reads lines from a pipe, a file, or a file that grows.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use cli::Text;
use printing::escaped_name;

/// The interval at which dslogs checks a followed file for more lines.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Longer lines are split, so that a file that is not a log cannot exhaust memory.
const MAX_LINE_BYTES: u64 = 1 << 20;

/// Adds the file's name to a read error.
pub(crate) fn read_error(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: cannot be read: {error}", escaped_name(path)))
}

/// A file or a pipe. Its errors contain its name.
pub(crate) struct Source {
    name: PathBuf,
    reader: Text<'static>,
}

impl Source {
    pub(crate) fn open(path: &Path) -> io::Result<Source> {
        let file = File::open(path).map_err(|error| read_error(path, &error))?;
        Ok(Source { name: path.to_owned(), reader: Text::new(file) })
    }

    /// Opens a file that grows.
    fn follow(path: &Path) -> io::Result<Source> {
        let file = File::open(path).map_err(|error| read_error(path, &error))?;
        Ok(Source { name: path.to_owned(), reader: Text::new(FollowedFile { file, position: 0 }) })
    }
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer).map_err(|error| read_error(&self.name, &error))
    }
}

/// A log that is read line by line: a pipe, a file, or a file that grows.
pub(crate) struct Input {
    reader: BufReader<Source>,
    /// The file that is read again from its start if it is truncated.
    followed_path: Option<PathBuf>,
}

impl Input {
    /// Opens a file or the standard input. `follow` has no effect on the standard
    /// input, because the standard input ends only when its writer closes it.
    pub(crate) fn open(file: Option<&Path>, follow: bool) -> io::Result<Input> {
        let source = match file {
            None => {
                Source { name: "the standard input".into(), reader: Text::new(io::stdin().lock()) }
            }
            Some(path) if follow => Source::follow(path)?,
            Some(path) => Source::open(path)?,
        };
        let followed_path = file.filter(|_| follow).map(Path::to_owned);
        Ok(Input { reader: BufReader::with_capacity(1 << 16, source), followed_path })
    }

    /// Returns whether the next read may block, because no complete line is buffered.
    pub(crate) fn may_block(&self) -> bool {
        !self.reader.buffer().contains(&b'\n')
    }

    /// Clears `text` and reads a line into it, including the line end. Returns `false`
    /// at the end of the input. If a line is longer than [`MAX_LINE_BYTES`], each call returns
    /// a part of it; only the last part has the line end.
    pub(crate) fn read_line(&mut self, text: &mut Vec<u8>) -> io::Result<bool> {
        text.clear();
        loop {
            let count = (&mut self.reader).take(MAX_LINE_BYTES).read_until(b'\n', text)?;
            let is_at_end = !text.ends_with(b"\n") && (count as u64) < MAX_LINE_BYTES;
            let Some(path) = self.followed_path.as_deref().filter(|_| is_at_end) else {
                return Ok(count > 0);
            };
            *self = Input::open(Some(path), true)?;
            // The file was truncated in the middle of a line, whose rest will never come.
            if count > 0 {
                text.push(b'\n');
                return Ok(true);
            }
        }
    }
}

/// A file that may grow: a read at its end waits for more bytes. It ends when it is truncated.
struct FollowedFile {
    file: File,
    /// The number of bytes read so far.
    position: u64,
}

impl FollowedFile {
    /// Returns whether the file was truncated. A pipe has no length, so it never is.
    fn was_truncated(&self) -> io::Result<bool> {
        let metadata = self.file.metadata()?;
        Ok(metadata.is_file() && metadata.len() < self.position)
    }
}

impl Read for FollowedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = match self.file.read(buffer) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                result => result?,
            };
            if count > 0 || self.was_truncated()? {
                self.position += count as u64;
                return Ok(count);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Seek, Write};

    #[test]
    fn lines_keep_their_line_ends() {
        let mut file = tempfile::NamedTempFile::new().expect("the system can create a file");
        file.write_all(b"one\r\n\ntwo").expect("the write succeeds");
        let mut input = Input::open(Some(file.path()), false).expect("the file opens");
        let mut text = b"old".to_vec();
        for line in [&b"one\r\n"[..], b"\n", b"two"] {
            assert!(input.read_line(&mut text).expect("the read succeeds"));
            assert_eq!(text, line);
        }
        assert!(!input.read_line(&mut text).expect("the read succeeds"));
    }

    #[test]
    fn a_very_long_line_is_read_in_parts() {
        let file = tempfile::NamedTempFile::new().expect("the system can create a file");
        file.as_file().set_len(2 * MAX_LINE_BYTES + 3).expect("the disk has room");
        let mut input = Input::open(Some(file.path()), false).expect("the file opens");
        let mut text = Vec::new();
        for length in [MAX_LINE_BYTES, MAX_LINE_BYTES, 3] {
            assert!(input.read_line(&mut text).expect("the read succeeds"));
            assert_eq!(text.len() as u64, length);
        }
        assert!(!input.read_line(&mut text).expect("the read succeeds"));
    }

    #[test]
    fn a_followed_file_may_grow_and_be_truncated() {
        let file = tempfile::NamedTempFile::new().expect("the system can create a file");
        let mut writer = file.as_file();
        let mut input = Input::open(Some(file.path()), true).expect("the file opens");
        let mut text = Vec::new();
        let mut next = |mut writer: &File, written: &[u8], line: &[u8]| {
            writer.write_all(written).expect("the write succeeds");
            assert!(input.read_line(&mut text).expect("the read succeeds"));
            assert_eq!(text, line);
        };
        next(writer, b"first line of many\n", b"first line of many\n");
        next(writer, b"second line\nthird", b"second line\n");
        writer.set_len(0).expect("the file can be truncated");
        writer.rewind().expect("the file is seekable");
        next(writer, b"new\n", b"third\n");
        next(writer, b"", b"new\n");
    }
}
