//! Splits an input file into records. Map is called once for each record.

use std::fmt;

use mrapps::Records;

/// The maximum length of a line, in bytes. A file with a longer line is probably
/// not text.
pub(crate) const LIMIT: usize = 16 << 20;

/// A record and its position in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record<'a> {
    /// The text of the record, or the offset in the file of its first byte that is not UTF-8.
    pub(crate) contents: Result<&'a str, usize>,
    /// The position of the record.
    pub(crate) place: Place,
}

/// Where a record is in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    /// The record is the whole file.
    File,
    /// The record is a line.
    Line {
        /// The number of the line, from 1.
        number: u64,
        /// The offset of the line's first byte.
        byte: u64,
    },
}

impl Place {
    /// Returns the offset of a line, which identifies the record in a skip list.
    /// Returns `None` for a whole file, because it cannot be skipped.
    pub(crate) fn byte(self) -> Option<u64> {
        match self {
            Place::File => None,
            Place::Line { byte, .. } => Some(byte),
        }
    }
}

/// Formats the position as a suffix for the file name.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::File => Ok(()),
            Place::Line { number, byte } => write!(f, ", line {number} at byte {byte}"),
        }
    }
}

/// Returns the records of a file. The error is the position of a record that is too long.
pub(crate) fn records(
    kind: Records,
    bytes: &[u8],
) -> impl Iterator<Item = Result<Record<'_>, Place>> {
    let (whole, lines) = match kind {
        Records::Files => (Some(Record { contents: text(bytes, 0), place: Place::File }), &[][..]),
        Records::Lines => (None, bytes),
    };
    whole.into_iter().map(Ok).chain(Lines { rest: lines, number: 0, byte: 0 })
}

/// Decodes a record that begins at this offset of its file.
fn text(bytes: &[u8], offset: usize) -> Result<&str, usize> {
    str::from_utf8(bytes).map_err(|error| offset + error.valid_up_to())
}

/// The lines of a file.
#[derive(Clone, Debug)]
struct Lines<'a> {
    rest: &'a [u8],
    /// The number of lines so far.
    number: u64,
    /// The number of bytes so far.
    byte: u64,
}

impl<'a> Iterator for Lines<'a> {
    type Item = Result<Record<'a>, Place>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let end = memchr::memchr(b'\n', self.rest);
        let (line, rest) = self.rest.split_at(end.map_or(self.rest.len(), |end| end + 1));
        self.rest = rest;
        self.number += 1;
        let byte = self.byte;
        let place = Place::Line { number: self.number, byte };
        self.byte += line.len() as u64;
        // As in `str::lines`, a carriage return before a line feed is part of
        // the line end.
        let ended = line.strip_suffix(b"\n");
        let line = ended.map_or(line, |line| line.strip_suffix(b"\r").unwrap_or(line));
        Some(if line.len() > LIMIT {
            Err(place)
        } else {
            Ok(Record { contents: text(line, byte as usize), place })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_match_str_lines_and_places_are_right() {
        for contents in ["", "\n", "a", "a\n", "a\n\nb\r\nc\r", "\r\n\n", "ä\nö"] {
            let records: Vec<Record<'_>> = records(Records::Lines, contents.as_bytes())
                .collect::<Result<_, _>>()
                .expect("the lines are short");
            let lines = records.iter().map(|record| record.contents.expect("the line is text"));
            assert!(lines.eq(contents.lines()), "{contents:?}");
            for (index, record) in records.iter().enumerate() {
                let Place::Line { number, byte } = record.place else { panic!("{record:?}") };
                assert_eq!(number, index as u64 + 1);
                assert!(contents[byte as usize..].starts_with(record.contents.expect("text")));
            }
        }
    }

    #[test]
    fn a_record_that_is_not_utf8_has_the_offset_in_the_file() {
        let contents = |kind| {
            let records = records(kind, b"a\nb\xe2\x82\nc");
            Vec::from_iter(records.map(|record| record.expect("it is short").contents))
        };
        assert_eq!(contents(Records::Files), [Err(3)]);
        assert_eq!(contents(Records::Lines), [Ok("a"), Err(3), Ok("c")]);
    }

    #[test]
    fn a_line_may_be_as_long_as_the_limit() {
        let mut bytes = vec![b'x'; LIMIT];
        bytes.splice(0..0, *b"ab\r\n");
        assert!(records(Records::Lines, &bytes).all(|record| record.is_ok()));
        bytes.push(b'x');
        let place = records(Records::Lines, &bytes).find_map(Result::err);
        assert_eq!(place, Some(Place::Line { number: 2, byte: 4 }));
    }
}
