//! Shows the content of a message as text, for the trace of a recorded run.

use std::io::{self, Write};

use serde::Serialize;
use serde_json::Serializer;
use serde_json::ser::Formatter;

/// The length of the longest text, in bytes. A snapshot can have megabytes.
const LONGEST: usize = 400;

/// Describes a value in the syntax of JSON. A long text ends with `...`.
pub(crate) fn describe<T: Serialize + ?Sized>(value: &T) -> String {
    let mut out = Start(Vec::new());
    let whole = value.serialize(&mut Serializer::with_formatter(&mut out, Readable)).is_ok();
    let text = String::from_utf8_lossy(&out.0);
    format!("{text}{}", if whole { "" } else { "..." })
}

/// Keeps the first bytes of a text. The first write that does not fit fails, and
/// so ends the serialization.
struct Start(Vec<u8>);

impl Write for Start {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match LONGEST - self.0.len() {
            0 => Err(io::ErrorKind::StorageFull.into()),
            room => self.0.write(&bytes[..bytes.len().min(room)]),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes byte strings so that people can read them.
struct Readable;

impl Formatter for Readable {
    fn write_byte_array<W: ?Sized + Write>(&mut self, out: &mut W, bytes: &[u8]) -> io::Result<()> {
        write!(out, "\"{}\"", readable(&bytes[..bytes.len().min(LONGEST)]))
    }
}

/// Returns the number in 8 bytes, which may follow the tag of an enum's first
/// variant, as in the commands of Raft's tests. Otherwise returns the printable
/// parts, with a dot for all bytes between two parts.
fn readable(bytes: &[u8]) -> String {
    let untagged = bytes.strip_prefix(&[0; 4]).filter(|rest| rest.len() == 8);
    if let Ok(number) = untagged.unwrap_or(bytes).try_into() {
        return u64::from_le_bytes(number).to_string();
    }
    let is_text = |byte: &u8| byte.is_ascii_graphic() && !br#""\"#.contains(byte) || *byte == b' ';
    let parts = bytes.split(|byte| !is_text(byte)).filter(|part| !part.is_empty());
    let parts: Vec<_> = parts.map(String::from_utf8_lossy).collect();
    parts.join("·")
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
        assert_eq!(readable(&[0, 0, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0]), "257");
        let text = |command: &'static [u8]| {
            describe(&Message { term: 3, command: Bytes::from_static(command) })
        };
        assert_eq!(text(&[7, 1, 0, 0, 0, 0, 0, 0]), r#"{"term":3,"command":"263"}"#);
        assert_eq!(text(b"\0\0Put\x01\0x \"1\"\0"), r#"{"term":3,"command":"Put·x ·1"}"#);
    }

    #[test]
    fn long_content_is_shortened() {
        assert_eq!(describe(&"é".repeat(1000)).chars().count(), 1 + 199 + 1 + 3);
    }
}
