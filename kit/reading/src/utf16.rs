//! Converts UTF-16, which the `>` of Windows PowerShell writes, to UTF-8.

use std::collections::VecDeque;
use std::io::{self, Read};

/// Decodes a UTF-16 code unit from its two bytes.
type ByteOrder = fn([u8; 2]) -> u16;

/// Stands for a broken character. It is invalid in UTF-8 too, so the damage stays visible.
const INVALID_BYTE: u8 = 0xff;

/// Detects UTF-16 from the first bytes of a stream, and returns its byte order.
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
    partial_char: Vec<u8>,
    utf8: VecDeque<u8>,
}

impl<R> Utf16<R> {
    pub(crate) fn new(source: R, order: ByteOrder) -> Self {
        Utf16 { source, order, partial_char: Vec::new(), utf8: VecDeque::new() }
    }

    fn convert(&mut self, bytes: &[u8]) {
        self.partial_char.extend_from_slice(bytes);
        let mut units =
            Vec::from_iter(self.partial_char.as_chunks().0.iter().copied().map(self.order));
        // The first half of a surrogate pair waits for the second.
        units.pop_if(|unit| (0xd800..0xdc00).contains(unit));
        self.partial_char.drain(..2 * units.len());
        for character in char::decode_utf16(units) {
            match character {
                Ok(character) => self.utf8.extend(character.encode_utf8(&mut [0; 4]).bytes()),
                Err(_) => self.utf8.push_back(INVALID_BYTE),
            }
        }
    }
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut bytes = [0; 8192];
        while self.utf8.is_empty() {
            match self.source.read(&mut bytes)? {
                0 if self.partial_char.is_empty() => break,
                0 => {
                    self.partial_char.clear();
                    self.utf8.push_back(INVALID_BYTE);
                }
                count => self.convert(&bytes[..count]),
            }
        }
        self.utf8.read(buffer)
    }
}
