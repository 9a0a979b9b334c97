//! Decompresses gzip streams.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::GzDecoder;

pub(crate) const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// Unpacks all members of a file. Unlike flate2's `MultiGzDecoder`, it accepts the zeros with which
/// `dd` and `tar` fill their last block.
pub(crate) struct Gzip<R> {
    /// `None` after the last member.
    member: Option<GzDecoder<BufReader<R>>>,
}

impl<R: Read> Gzip<R> {
    pub(crate) fn new(source: R) -> Self {
        Gzip { member: Some(GzDecoder::new(BufReader::new(source))) }
    }
}

impl<R: Read> Read for Gzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.member {
            let count = member.read(buffer).map_err(|error| with_gzip_context(&error))?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            if skip_zeros(member.get_mut())? {
                self.member = self.member.take().map(|ended| GzDecoder::new(ended.into_inner()));
            } else {
                self.member = None;
            }
        }
        Ok(0)
    }
}

/// Mentions gzip in an error, because the file name may not reveal the format.
fn with_gzip_context(error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("gzip cannot unpack it: {error}"))
}

/// Returns whether other bytes follow the zeros.
fn skip_zeros(source: &mut impl BufRead) -> io::Result<bool> {
    loop {
        match source.fill_buf()?.first() {
            Some(0) => source.consume(1),
            next => return Ok(next.is_some()),
        }
    }
}
