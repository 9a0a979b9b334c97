//! Formats a message as truncated JSON, for the trace of a recorded run.

mod adapter;

use std::cell::Cell;
use std::io::{self, Write};

use printing::{short_hash, with_hashed_middle};
use serde::Serialize;
use serde_json::Serializer;
use serde_json::ser::Formatter;

use self::adapter::Adapter;
use crate::values::{MAX_VALUE_BYTES, Values};

/// The maximum length of a description. A snapshot can be megabytes long.
const MAX_BYTES: usize = 8000;

/// The same for a brief description. It fits the 400 characters that a bundle's trace keeps.
const MAX_BRIEF_BYTES: usize = 1600;

/// The number of characters that a long string keeps at each end. Appends change only the end.
const HEAD_TAIL_CHARS: usize = 2000;

/// What the serializer, the formatter and the writer of one description share.
struct Shared<'a> {
    /// Whether the next `null` is a `None`.
    is_none: Cell<bool>,
    /// The size limit of the description.
    max_bytes: Cell<usize>,
    values: Option<&'a Values>,
}

impl<'a> Shared<'a> {
    fn new(max_bytes: usize, values: Option<&'a Values>) -> Self {
        Shared { is_none: Cell::new(false), max_bytes: Cell::new(max_bytes), values }
    }

    /// Returns the JSON of a value, and whether it is complete.
    fn to_json<T: Serialize + ?Sized>(&self, value: &T) -> (String, bool) {
        let mut out = BoundedWriter(Vec::new(), &self.max_bytes);
        let mut json = Serializer::with_formatter(&mut out, ReadableFormatter(self));
        let is_whole = value.serialize(Adapter(&mut json, self)).is_ok();
        (String::from_utf8_lossy_owned(out.0), is_whole)
    }
}

/// Formats a value as JSON. Truncated output ends with a hash of `encoded`, and `...`.
pub(crate) fn describe<T: Serialize + ?Sized>(value: &T, encoded: &[u8], is_brief: bool) -> String {
    let max_bytes = if is_brief { MAX_BRIEF_BYTES } else { MAX_BYTES };
    let (text, is_whole) = Shared::new(max_bytes, Values::current().as_ref()).to_json(value);
    if is_whole { text } else { format!("{text}{}...", short_hash(encoded)) }
}

/// Formats a value as JSON, unless it is too long. A truncated value could not be part of another.
pub(crate) fn whole_json<T: Serialize + ?Sized>(value: &T, values: &Values) -> Option<String> {
    let (text, is_whole) = Shared::new(MAX_VALUE_BYTES, Some(values)).to_json(value);
    is_whole.then_some(text)
}

/// A buffer and its size limit. Writes fail once it is full, which aborts the serialization.
struct BoundedWriter<'a>(Vec<u8>, &'a Cell<usize>);

impl Write for BoundedWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.1.get() - self.0.len() {
            0 => Err(io::ErrorKind::StorageFull.into()),
            room => self.0.write(&bytes[..bytes.len().min(room)]),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct ReadableFormatter<'a>(&'a Shared<'a>);

impl Formatter for ReadableFormatter<'_> {
    /// JSON has only `null` for `None` and `()`. One space after it marks `None`, and two mark
    /// `()`. Reports read the spaces, and JSON parsers ignore them.
    fn write_null<W: ?Sized + Write>(&mut self, out: &mut W) -> io::Result<()> {
        out.write_all(if self.0.is_none.take() { b"null " } else { b"null  " })
    }

    fn write_byte_array<W: ?Sized + Write>(&mut self, out: &mut W, bytes: &[u8]) -> io::Result<()> {
        let Shared { max_bytes, values, .. } = self.0;
        let Some(json) = values.and_then(|values| values.json(bytes)) else {
            let text = with_hashed_middle(&printing::readable(bytes), HEAD_TAIL_CHARS);
            return write!(out, "\"{text}\"");
        };
        // A large shard must keep all its keys, and must not displace the fields after it.
        if json.len() > HEAD_TAIL_CHARS && max_bytes.get() == MAX_BYTES {
            max_bytes.set(MAX_BYTES + json.len());
        }
        // The space marks an encoded value. Otherwise reports would name a call after the enum in
        // its command, as in `Accept(Put)`.
        if json.starts_with("{\"") {
            out.write_all(b" ")?;
        }
        out.write_all(json.as_bytes())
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
        out.write_all(with_hashed_middle(fragment, HEAD_TAIL_CHARS).as_bytes())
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
            describe(&Message { term: 3, command: Bytes::from_static(command) }, &[], false)
        };
        assert_eq!(text(&[0, 0, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0]), r#"{"term":3,"command":"257"}"#);
        assert_eq!(text(&[7, 1, 0, 0, 0, 0, 0, 0]), r#"{"term":3,"command":"263"}"#);
        assert_eq!(text(b"\x01\0\0\0\x01\0\0\0\0\0\0\0x"), r#"{"term":3,"command":"x"}"#);
        let binary = text(b"\0\0Put\x01\0x \"1\"\0");
        assert!(binary.contains("\"<13 bytes #") && binary.ends_with(">·Put·x ·1\"}"), "{binary}");
    }

    #[test]
    fn different_messages_are_recorded_differently() {
        fn text(value: impl Serialize) -> String {
            describe(&value, &crate::codec::encode(&value), false)
        }
        assert_eq!(text(Ok::<_, ()>([None, Some(())])), r#"{"Ok":[null ,null  ]}"#);
        let long = "-".repeat(9000);
        assert_ne!(text(format!("{long}1{long}")), text(format!("{long}2{long}")));
        assert_ne!(text((vec![7; 9000], 1)), text((vec![7; 9000], 2)));
    }

    #[test]
    fn long_content_is_shortened() {
        let ends = describe(&format!("a{}z", "-".repeat(9000)), &[], false);
        assert!(ends.starts_with("\"a-") && ends.ends_with("-z\"") && ends.len() < 4100, "{ends}");
        assert_eq!(describe(&["é"; 9000][..], &[], false).len(), 8000 + "#a3f1c2...".len());
        assert_eq!(describe(&["é"; 9000][..], &[], true).len(), 1600 + "#a3f1c2...".len());
    }
}
