//! Converts UTF-16, which the `>` of Windows PowerShell writes, to UTF-8.

use std::collections::VecDeque;
use std::io::{self, Read};

/// Decodes a UTF-16 code unit from its two bytes.
type ByteOrder = fn([u8; 2]) -> u16;

/// Stands for a broken character. It is invalid in UTF-8 too, so the damage stays visible.
const INVALID_BYTE: u8 = 0xff;

/// Returns the byte order of a text with this start, if it is in UTF-16.
pub(crate) fn byte_order(start: &[u8]) -> Option<ByteOrder> {
    let zeros = |side| start.iter().skip(side).step_by(2).filter(|&&byte| byte == 0).count();
    // Without a mark, each digit, space and Latin letter has a zero on the same side.
    let has_zeros = |side: usize| zeros(side) > (start.len() / 32).max(1).max(3 * zeros(1 - side));
    match start {
        [0xff, 0xfe, ..] => Some(u16::from_le_bytes),
        [0xfe, 0xff, ..] => Some(u16::from_be_bytes),
        _ if has_zeros(1) => Some(u16::from_le_bytes),
        _ if has_zeros(0) => Some(u16::from_be_bytes),
        _ => None,
    }
}

/// Reads UTF-8 from a source in UTF-16.
pub(crate) struct Utf16<R> {
    source: R,
    order: ByteOrder,
    /// The first bytes of a character whose other bytes have not arrived.
    incomplete: Vec<u8>,
    converted: VecDeque<u8>,
}

impl<R> Utf16<R> {
    pub(crate) fn new(source: R, order: ByteOrder) -> Self {
        Utf16 { source, order, incomplete: Vec::new(), converted: VecDeque::new() }
    }

    fn convert(&mut self, bytes: &[u8]) {
        self.incomplete.extend_from_slice(bytes);
        let mut units =
            Vec::from_iter(self.incomplete.as_chunks().0.iter().copied().map(self.order));
        // The first half of a surrogate pair waits for the second.
        units.pop_if(|unit| (0xd800..0xdc00).contains(unit));
        self.incomplete.drain(..2 * units.len());
        for character in char::decode_utf16(units) {
            match character {
                Ok(character) => self.converted.extend(character.encode_utf8(&mut [0; 4]).bytes()),
                Err(_) => self.converted.push_back(INVALID_BYTE),
            }
        }
    }
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut bytes = [0; 8192];
        while self.converted.is_empty() {
            match self.source.read(&mut bytes)? {
                0 if self.incomplete.is_empty() => break,
                0 => {
                    self.incomplete.clear();
                    self.converted.push_back(INVALID_BYTE);
                }
                count => self.convert(&bytes[..count]),
            }
        }
        self.converted.read(buffer)
    }
}
