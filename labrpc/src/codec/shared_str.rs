//! A zero-copy string that points into the RPC message from which it was decoded.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use bytes::Bytes;
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::slice::slice_of_message;

/// The longest string that fits inline without making [`SharedStr`] larger than a [`Bytes`].
const MAX_INLINE_LEN: usize = 23;

/// A string that shares the memory of its message.
///
/// Decoding a `SharedStr` allocates nothing. Like a field marked as
/// [`slice`](super::slice), the string is a part of its message and keeps the
/// whole message alive. If you keep the string for a long time, convert it into
/// a [`String`], so that the memory of the message can be freed. A clone is
/// cheap. A short string is a copy, because copying it is faster than counting a reference.
#[derive(Clone)]
pub struct SharedStr(Storage);

#[derive(Clone)]
enum Storage {
    Inline { len: u8, bytes: [u8; MAX_INLINE_LEN] },
    Shared(Bytes),
}

impl SharedStr {
    /// Stores a short string inline, and calls `share` for a long one.
    #[inline]
    fn new(text: &str, share: impl FnOnce(&[u8]) -> Bytes) -> Self {
        let mut bytes = [0; MAX_INLINE_LEN];
        let Some(start) = bytes.get_mut(..text.len()) else {
            return SharedStr(Storage::Shared(share(text.as_bytes())));
        };
        start.copy_from_slice(text.as_bytes());
        SharedStr(Storage::Inline { len: text.len() as u8, bytes })
    }
}

impl Deref for SharedStr {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        let bytes = match &self.0 {
            Storage::Inline { len, bytes } => &bytes[..usize::from(*len)],
            Storage::Shared(bytes) => bytes,
        };
        // SAFETY: the bytes are UTF-8, because every constructor takes a string
        // and the bytes never change.
        unsafe { str::from_utf8_unchecked(bytes) }
    }
}

impl Default for SharedStr {
    fn default() -> Self {
        "".into()
    }
}

// Equal strings can have different storage, so these traits are not derived.
impl PartialEq for SharedStr {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for SharedStr {}

impl PartialOrd for SharedStr {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for SharedStr {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(other)
    }
}

impl Hash for SharedStr {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.as_bytes().hash(hasher);
    }
}

impl From<&str> for SharedStr {
    fn from(text: &str) -> Self {
        SharedStr::new(text, Bytes::copy_from_slice)
    }
}

impl From<String> for SharedStr {
    fn from(text: String) -> Self {
        SharedStr(Storage::Shared(text.into()))
    }
}

impl From<Arc<String>> for SharedStr {
    /// Shares the memory of the string.
    fn from(text: Arc<String>) -> Self {
        struct Owner(Arc<String>);

        impl AsRef<[u8]> for Owner {
            fn as_ref(&self) -> &[u8] {
                self.0.as_bytes()
            }
        }

        SharedStr(Storage::Shared(Bytes::from_owner(Owner(text))))
    }
}

impl From<SharedStr> for String {
    /// Reuses the memory of the message if nothing else uses the message.
    /// Otherwise copies the text.
    fn from(text: SharedStr) -> Self {
        match text.0 {
            Storage::Inline { .. } => (*text).to_owned(),
            // SAFETY: the bytes are UTF-8, as in `deref`.
            Storage::Shared(bytes) => unsafe { String::from_utf8_unchecked(bytes.into()) },
        }
    }
}

impl fmt::Display for SharedStr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl fmt::Debug for SharedStr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl Serialize for SharedStr {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}

impl<'de> Deserialize<'de> for SharedStr {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(StrVisitor)
    }
}

struct StrVisitor;

impl<'de> Visitor<'de> for StrVisitor {
    type Value = SharedStr;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<SharedStr, E> {
        Ok(SharedStr::new(text, slice_of_message))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<SharedStr, E> {
        Ok(text.into())
    }

    fn visit_string<E: Error>(self, text: String) -> Result<SharedStr, E> {
        Ok(text.into())
    }
}

#[cfg(test)]
mod tests {
    use super::super::{assert_roundtrip, decode_message, encode};
    use super::*;

    #[test]
    fn long_string_is_a_slice_of_its_message() {
        let message = Bytes::from(encode(&(7u64, "a text that has 24 bytes")));
        let range = message.as_ptr_range();
        let decoded = decode_message::<(u64, SharedStr)>(message);
        let (_, text) = decoded.expect("a string has the same format");
        assert_eq!(&*text, "a text that has 24 bytes");
        assert!(range.contains(&text.as_ptr()));
        assert_roundtrip(&text);
    }

    #[test]
    fn strings_compare_by_their_text_at_every_length() {
        let hash = |text: &SharedStr| {
            let mut hasher = std::hash::DefaultHasher::new();
            text.hash(&mut hasher);
            hasher.finish()
        };
        for length in 0..30 {
            let text = "b".repeat(length) + "é";
            let (copied, shared) = (SharedStr::from(text.as_str()), SharedStr::from(text.clone()));
            assert_eq!((&copied, hash(&copied)), (&shared, hash(&shared)));
            assert!(SharedStr::from("a".repeat(40)) < copied && SharedStr::default() < shared);
            assert_roundtrip(&copied);
            assert_eq!(String::from(copied), text);
        }
    }

    #[test]
    fn bytes_that_are_not_utf8_are_rejected() {
        let message = Bytes::from(encode(&[0xff_u8, 0xff].as_slice()));
        assert!(decode_message::<SharedStr>(message).is_err());
    }
}
