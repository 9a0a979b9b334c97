//! Unpacks gzip, and decodes text to UTF-8. Only a byte order mark selects another encoding.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::mem;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::read::MultiGzDecoder;

const GZIP_SIGNATURE: &[u8] = b"\x1f\x8b";

/// A stream in UTF-8 without a byte order mark, such as a log that is still being written.
///
/// Its source may be packed with gzip, and may be in UTF-16 with a byte order mark. Invalid UTF-16
/// becomes U+FFFD, and invalid UTF-8 stays as it is. The first read waits for three bytes.
pub struct Text<'a> {
    source: Box<dyn Read + 'a>,
    has_begun: bool,
}

impl<'a> Text<'a> {
    /// Wraps a source, and reads nothing yet.
    pub fn new(source: impl Read + 'a) -> Self {
        Text { source: Box::new(source), has_begun: false }
    }
}

impl Read for Text<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !mem::replace(&mut self.has_begun, true) {
            let source = unpacked(mem::replace(&mut self.source, Box::new(io::empty())))?;
            let mut decoder = DecodeReaderBytesBuilder::new();
            self.source = Box::new(decoder.utf8_passthru(true).strip_bom(true).build(source));
        }
        self.source.read(buffer)
    }
}

/// Reads a whole source in any form that a [`Text`] accepts. Invalid UTF-8 stays as it is.
///
/// # Errors
///
/// If the source cannot be read or unpacked, or has more than `limit` bytes after unpacking. Also if
/// it is invalid UTF-16, because the caller could not tell a replaced character from a real U+FFFD.
pub fn read_all(source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    read_with_capacity(source, 0, limit)
}

/// Reads a file as [`read_all`] does, without a limit.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let size = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
    read_with_capacity(&file, size, u64::MAX)
}

/// Reads a file as [`read`] does. Invalid UTF-8 is an error too.
pub fn read_to_string(path: &Path) -> io::Result<String> {
    io::read_to_string(read(path)?.as_slice())
}

fn read_with_capacity(source: impl Read, capacity: usize, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(capacity)?;
    if unpacked(source)?.take(limit.saturating_add(1)).read_to_end(&mut bytes)? as u64 > limit {
        return Err(ErrorKind::FileTooLarge.into());
    }
    let (encoding, mark_length) = Encoding::for_bom(&bytes).unwrap_or((UTF_8, 0));
    bytes.drain(..mark_length);
    if encoding == UTF_8 {
        return Ok(bytes);
    }
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes);
    let invalid = || io::Error::new(ErrorKind::InvalidData, "the text is not valid UTF-16");
    Ok(text.ok_or_else(invalid)?.into_owned().into_bytes())
}

fn unpacked<'a>(mut source: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut start = Vec::new();
    source.by_ref().take(GZIP_SIGNATURE.len() as u64).read_to_end(&mut start)?;
    let is_packed = start == GZIP_SIGNATURE;
    let source = Cursor::new(start).chain(source);
    Ok(if is_packed { Box::new(MultiGzDecoder::new(source)) } else { Box::new(source) })
}
