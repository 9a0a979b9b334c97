//! Detects a stream's compression and encoding from its first bytes, and decodes it to UTF-8.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::mem;
use std::path::Path;

use crate::gzip::{GZIP_MAGIC, Gzip};
use crate::unsupported_formats;
use crate::utf16::{self, Utf16};

pub(crate) const UTF8_BOM: &[u8] = "\u{feff}".as_bytes();

/// The number of bytes to wait for. Files and most pipes deliver longer magic numbers at once.
const MIN_HEADER_BYTES: usize = 4;

type Source<'a> = Box<dyn Read + 'a>;

/// A stream in UTF-8 without a byte order mark. Its source may be packed with gzip, and may be in
/// UTF-16. Bytes that are not text stay invalid in UTF-8.
///
/// A read returns as soon as the source has some text, so the source may be a pipe or a terminal.
/// If the source has another known format, such as zip, the first read returns an error that
/// names the format.
pub struct Text<'a> {
    source: Source<'a>,
    is_format_detected: bool,
}

impl<'a> Text<'a> {
    /// Wraps a source, and reads nothing yet.
    pub fn new(source: impl Read + 'a) -> Self {
        Text { source: Box::new(source), is_format_detected: false }
    }
}

impl Read for Text<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !mem::replace(&mut self.is_format_detected, true) {
            let source = mem::replace(&mut self.source, Box::new(io::empty()));
            self.source = decode(source)?;
        }
        self.source.read(buffer)
    }
}

/// Reads a whole file as a [`Text`]. Single bytes that are not UTF-8 are not an error.
///
/// # Errors
///
/// If the file cannot be read, or has an unsupported format.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let mut text = Vec::new();
    text.try_reserve_exact(usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX))?;
    Text::new(file).read_to_end(&mut text)?;
    Ok(text)
}

/// Reads a whole file as a [`Text`].
///
/// # Errors
///
/// If the file cannot be read, or is not text.
pub fn read_to_string(path: &Path) -> io::Result<String> {
    io::read_to_string(Text::new(File::open(path)?))
}

fn decode(mut source: Source<'_>) -> io::Result<Source<'_>> {
    let mut start = first_bytes(&mut source)?;
    if start.starts_with(GZIP_MAGIC) {
        source = Box::new(Gzip::new(prepend(start, source)));
        start = first_bytes(&mut source)?;
    }
    if let Some(format) = unsupported_formats::detect(&start) {
        let advice = if format.starts_with("UTF") { "convert it to UTF-8" } else { "unpack it" };
        let message = format!("its format is {format}: {advice}");
        return Err(io::Error::new(ErrorKind::InvalidData, message));
    }
    if let Some(order) = utf16::byte_order(&start) {
        source = Box::new(Utf16::new(prepend(start, source), order));
        start = first_bytes(&mut source)?;
    }
    Ok(prepend(start.strip_prefix(UTF8_BOM).unwrap_or(&start).to_vec(), source))
}

/// Reads enough to detect the format, but does not wait for more than a line.
fn first_bytes(source: &mut Source<'_>) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    let mut buffer = [0; 1024];
    while start.len() < MIN_HEADER_BYTES && !start.contains(&b'\n') {
        match source.read(&mut buffer) {
            Ok(0) => {
                // A terminal reports its end only once.
                *source = Box::new(io::empty());
                break;
            }
            Ok(count) => start.extend_from_slice(&buffer[..count]),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(start)
}

fn prepend(start: Vec<u8>, rest: Source<'_>) -> Source<'_> {
    Box::new(Cursor::new(start).chain(rest))
}
