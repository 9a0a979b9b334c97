//! Unpacks gzip, and decodes text to UTF-8. Only a byte order mark selects another encoding.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::mem;
use std::path::Path;

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use flate2::bufread::GzDecoder;

const GZIP_SIGNATURE: &[u8] = b"\x1f\x8b";

const MAX_MARK_BYTES: usize = 3;

/// A stream in UTF-8 without a byte order mark, such as a log that is still being written.
///
/// Its source may be packed with gzip, and may be in UTF-16 with a byte order mark. Invalid UTF-16
/// is an error, and invalid UTF-8 stays as it is. The first read waits for three bytes.
pub struct Text<'a> {
    source: Box<dyn Read + 'a>,
    is_lossy: bool,
    has_begun: bool,
}

impl<'a> Text<'a> {
    /// Wraps a source, and reads nothing yet.
    pub fn new(source: impl Read + 'a) -> Self {
        Text { source: Box::new(source), is_lossy: false, has_begun: false }
    }

    /// Like [`new`](Self::new), but invalid UTF-16 becomes U+FFFD. Different values may then look
    /// the same, so use it only to display text.
    pub fn lossy(source: impl Read + 'a) -> Self {
        Text { is_lossy: true, ..Text::new(source) }
    }
}

impl Read for Text<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !mem::replace(&mut self.has_begun, true) {
            let source = mem::replace(&mut self.source, Box::new(io::empty()));
            self.source = decoded(source, self.is_lossy)?;
        }
        self.source.read(buffer)
    }
}

/// Reads a whole source as a [`Text`] does.
///
/// # Errors
///
/// If the source cannot be read or unpacked, or is invalid UTF-16.
pub fn read_all(source: impl Read) -> io::Result<Vec<u8>> {
    read_with_capacity(source, 0)
}

/// Reads a file as [`read_all`] does, with the same errors.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    read_with_capacity(&file, usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX))
}

/// Reads a file as [`read`] does. Invalid UTF-8 is an error too.
pub fn read_to_string(path: &Path) -> io::Result<String> {
    io::read_to_string(read(path)?.as_slice())
}

fn read_with_capacity(source: impl Read, capacity: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(capacity)?;
    decoded(source, false)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn decoded<'a>(mut source: impl Read + 'a, is_lossy: bool) -> io::Result<Box<dyn Read + 'a>> {
    let start = read_start(&mut source, GZIP_SIGNATURE.len())?;
    let is_packed = start == GZIP_SIGNATURE;
    let mut source: Box<dyn Read> = Box::new(Cursor::new(start).chain(source));
    if is_packed {
        source = Box::new(Gzip(GzDecoder::new(Box::new(BufReader::new(source)))));
    }
    let mut start = read_start(&mut source, MAX_MARK_BYTES)?;
    let (encoding, mark_length) = Encoding::for_bom(&start).unwrap_or((UTF_8, 0));
    let source = Cursor::new(start.split_off(mark_length)).chain(source);
    if encoding == UTF_8 {
        return Ok(Box::new(source));
    }
    Ok(Box::new(Utf16 {
        source: BufReader::new(source),
        decoder: encoding.new_decoder_without_bom_handling(),
        is_lossy,
        text: VecDeque::new(),
        line: 1,
        end: None,
    }))
}

fn read_start(source: impl Read, length: usize) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    source.take(length as u64).read_to_end(&mut start)?;
    Ok(start)
}

/// Unpacks all members of a file. Unlike `MultiGzDecoder`, it accepts the zeros with which `dd` and
/// `tar` fill their last block.
struct Gzip<'a>(GzDecoder<Box<dyn BufRead + 'a>>);

impl Read for Gzip<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let explain =
            |it: io::Error| io::Error::new(it.kind(), format!("cannot unpack gzip: {it}"));
        loop {
            let count = self.0.read(buffer).map_err(explain)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            let rest = self.0.get_mut();
            match rest.fill_buf()?.first() {
                None => return Ok(0),
                Some(0) => rest.consume(1),
                Some(_) => self.0 = GzDecoder::new(mem::replace(rest, Box::new(io::empty()))),
            }
        }
    }
}

/// Makes a decoder a reader. The one in `encoding_rs_io` cannot report invalid input.
struct Utf16<R> {
    source: R,
    decoder: Decoder,
    is_lossy: bool,
    /// What is decoded, but not read yet.
    text: VecDeque<u8>,
    line: usize,
    /// Why nothing follows `text`.
    end: Option<DecoderResult>,
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.text.is_empty() && self.end.is_none() {
            let bytes = self.source.fill_buf()?;
            let is_last = bytes.is_empty();
            let mut text = String::with_capacity(2 * bytes.len() + 16);
            let (result, count) =
                self.decoder.decode_to_string_without_replacement(bytes, &mut text, is_last);
            self.source.consume(count);
            match result {
                DecoderResult::Malformed(..) if self.is_lossy => text.push('\u{fffd}'),
                DecoderResult::Malformed(..) => self.end = Some(result),
                DecoderResult::InputEmpty if is_last => self.end = Some(result),
                _ => {}
            }
            self.line += text.matches('\n').count();
            self.text = text.into_bytes().into();
        }
        if self.text.is_empty() && matches!(self.end, Some(DecoderResult::Malformed(..))) {
            let why = format!("line {} is not UTF-16", self.line);
            return Err(io::Error::new(ErrorKind::InvalidData, why));
        }
        self.text.read(buffer)
    }
}
