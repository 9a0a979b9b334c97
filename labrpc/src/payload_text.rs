//! Formats a message as truncated JSON, for the trace of a recorded run.

use std::io::{self, Write};

use printing::without_middle;
use serde::Serialize;
use serde_json::Serializer;
use serde_json::ser::Formatter;

/// The maximum length of a description. A snapshot can be megabytes long.
const MAX_BYTES: usize = 8000;

/// The same for a brief description. It fits the 400 characters that a bundle's trace keeps.
const MAX_BRIEF_BYTES: usize = 1600;

/// The number of characters that a long string keeps at each end. Appends change only the end.
const HEAD_TAIL_CHARS: usize = 2000;

/// Formats a value as JSON. Truncated output ends with `...`.
pub(crate) fn describe<T: Serialize + ?Sized>(value: &T, is_brief: bool) -> String {
    let mut out = BoundedWriter(Vec::new(), if is_brief { MAX_BRIEF_BYTES } else { MAX_BYTES });
    let whole =
        value.serialize(&mut Serializer::with_formatter(&mut out, ReadableFormatter)).is_ok();
    let text = String::from_utf8_lossy(&out.0);
    format!("{text}{}", if whole { "" } else { "..." })
}

/// A buffer and its size limit. Writes fail once it is full, which aborts the serialization.
struct BoundedWriter(Vec<u8>, usize);

impl Write for BoundedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.1 - self.0.len() {
            0 => Err(io::ErrorKind::StorageFull.into()),
            room => self.0.write(&bytes[..bytes.len().min(room)]),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct ReadableFormatter;

impl Formatter for ReadableFormatter {
    fn write_byte_array<W: ?Sized + Write>(&mut self, out: &mut W, bytes: &[u8]) -> io::Result<()> {
        write!(out, "\"{}\"", without_middle(&printing::readable(bytes), HEAD_TAIL_CHARS))
    }

    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        out: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        // Most fragments are the names of fields.
        if fragment.len() <= HEAD_TAIL_CHARS {
            return out.write_all(fragment.as_bytes());
        }
        out.write_all(without_middle(fragment, HEAD_TAIL_CHARS).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    #[derive(Serialize)]
    struct Message {
        term: u64,
        #[serde(with = "crate::codec::slice")]
        command: Bytes,
    }

    #[test]
    fn bytes_are_readable() {
        let text = |command: &'static [u8]| {
            describe(&Message { term: 3, command: Bytes::from_static(command) }, false)
        };
        assert_eq!(text(&[0, 0, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0]), r#"{"term":3,"command":"257"}"#);
        assert_eq!(text(&[7, 1, 0, 0, 0, 0, 0, 0]), r#"{"term":3,"command":"263"}"#);
        assert_eq!(text(b"\0\0Put\x01\0x \"1\"\0"), r#"{"term":3,"command":"Put·x ·1"}"#);
    }

    #[test]
    fn long_content_is_shortened() {
        let ends = describe(&format!("a{}z", "-".repeat(9000)), false);
        assert!(ends.starts_with("\"a-") && ends.ends_with("-z\"") && ends.len() < 4100, "{ends}");
        assert_eq!(describe(&["é"; 9000][..], false).len(), 8000 + "...".len());
        assert_eq!(describe(&["é"; 9000][..], true).len(), 1600 + "...".len());
    }
}
