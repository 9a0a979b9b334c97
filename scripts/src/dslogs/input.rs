//! Reads lines from a pipe, a file, or a file that grows.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek};
use std::path::{Path, PathBuf};
use std::time::Duration;

use printing::escaped_name;

/// The interval at which dslogs checks a followed file for more lines.
const POLL: Duration = Duration::from_millis(50);

/// The length of the longest line that is read as a whole, in bytes. The lines of a log
/// are shorter. Without this limit, a file that is not a log could fill the memory.
const MAX_LINE: u64 = 1 << 20;

/// Returns the error of a read with the name of the file.
pub(crate) fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: cannot be read: {error}", escaped_name(path)))
}

/// A file or a pipe. Its errors contain its name.
pub(crate) struct Source {
    name: PathBuf,
    reader: Box<dyn Read>,
}

impl Source {
    /// Opens a file.
    pub(crate) fn open(path: &Path) -> io::Result<Source> {
        let file = File::open(path).map_err(|error| named(path, &error))?;
        Ok(Source { name: path.to_owned(), reader: Box::new(file) })
    }

    /// Opens a file that grows.
    fn follow(path: &Path) -> io::Result<Source> {
        let file = File::open(path).map_err(|error| named(path, &error))?;
        Ok(Source { name: path.to_owned(), reader: Box::new(Follow::new(file)) })
    }
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer).map_err(|error| named(&self.name, &error))
    }
}

/// A log that is read line by line: a pipe, a file, or a file that grows.
pub(crate) struct Input {
    reader: BufReader<Source>,
}

impl Input {
    /// Opens a file or the standard input. `follow` has no effect on the standard
    /// input, because the standard input ends only when its writer closes it.
    pub(crate) fn open(file: Option<&Path>, follow: bool) -> io::Result<Input> {
        let source = match file {
            None => {
                Source { name: "the standard input".into(), reader: Box::new(io::stdin().lock()) }
            }
            Some(path) if follow => Source::follow(path)?,
            Some(path) => Source::open(path)?,
        };
        Ok(Input { reader: BufReader::with_capacity(1 << 16, source) })
    }

    /// Returns whether the next read may wait for input, because no whole line is
    /// buffered.
    pub(crate) fn is_about_to_wait(&self) -> bool {
        !self.reader.buffer().contains(&b'\n')
    }

    /// Clears `text` and reads a line into it, including the line end. Returns `false`
    /// at the end of the input. If a line is longer than [`MAX_LINE`], each call returns
    /// a part of it; only the last part has the line end.
    pub(crate) fn read_line(&mut self, text: &mut Vec<u8>) -> io::Result<bool> {
        text.clear();
        Ok((&mut self.reader).take(MAX_LINE).read_until(b'\n', text)? > 0)
    }
}

/// A file that may grow: a read at its end waits for more bytes.
struct Follow {
    file: File,
    /// The number of bytes read so far.
    position: u64,
    /// Whether the bytes read so far end in the middle of a line.
    mid_line: bool,
}

impl Follow {
    fn new(file: File) -> Follow {
        Follow { file, position: 0, mid_line: false }
    }

    /// Returns whether the file was truncated. Reading must then start again at the
    /// beginning of the file. Returns `false` for a pipe, because a pipe has no length.
    fn was_truncated(&self) -> io::Result<bool> {
        let metadata = self.file.metadata()?;
        Ok(metadata.is_file() && metadata.len() < self.position)
    }
}

impl Read for Follow {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = match self.file.read(buffer) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                result => result?,
            };
            if count > 0 {
                self.position += count as u64;
                self.mid_line = buffer[count - 1] != b'\n';
                return Ok(count);
            }
            if self.was_truncated()? {
                self.file.rewind()?;
                self.position = 0;
                // The file was truncated in the middle of a line. The rest of the line
                // will never come, so end the line here.
                if std::mem::take(&mut self.mid_line) && !buffer.is_empty() {
                    buffer[0] = b'\n';
                    return Ok(1);
                }
            } else {
                std::thread::sleep(POLL);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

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
        file.as_file().set_len(2 * MAX_LINE + 3).expect("the disk has room");
        let mut input = Input::open(Some(file.path()), false).expect("the file opens");
        let mut text = Vec::new();
        for length in [MAX_LINE, MAX_LINE, 3] {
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
