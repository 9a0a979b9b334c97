//! Fields that share the memory of their message:
//! `#[serde(with = "labrpc::codec::slice")]` on a field of type [`Bytes`].
//!
//! The attribute does not change the format. In a message that
//! [`decode_message`](super::decode_message) reads, and in every argument and
//! reply of a call, the field becomes a slice of the message and keeps the
//! whole message alive. Elsewhere the field is a copy.

use std::cell::Cell;
use std::fmt;
use std::ptr::NonNull;

use bytes::Bytes;
use serde::de::{Error, Visitor};
use serde::{Deserializer, Serializer};

thread_local! {
    /// The message that this thread is decoding; [`with_message`] keeps it alive. All
    /// simulated threads can share this value, because the simulator never
    /// switches to another thread while a thread decodes.
    static CURRENT_MESSAGE: Cell<Option<NonNull<Bytes>>> = const { Cell::new(None) };
}

/// Calls `decode` with a message. During this call, [`slice_of_message`] can
/// return slices that share the message's memory.
pub(super) fn with_message<R>(message: Bytes, decode: impl FnOnce(&[u8]) -> R) -> R {
    let _outer = MessageGuard(CURRENT_MESSAGE.replace(Some(NonNull::from(&message))));
    decode(&message)
}

/// Restores the previous [`CURRENT_MESSAGE`] on drop, because encoded messages can nest.
struct MessageGuard(Option<NonNull<Bytes>>);

impl Drop for MessageGuard {
    fn drop(&mut self) {
        CURRENT_MESSAGE.set(self.0);
    }
}

/// Returns `bytes` as a slice of the message that this thread is decoding. If
/// `bytes` is not a part of such a message, returns a copy.
pub(super) fn slice_of_message(bytes: &[u8]) -> Bytes {
    let Some(message) = CURRENT_MESSAGE.get() else { return Bytes::copy_from_slice(bytes) };
    // SAFETY: the message still exists, because `with_message` owns it, and resets
    // `CURRENT_MESSAGE` before it drops the message.
    let message = unsafe { message.as_ref() };
    let start = (bytes.as_ptr() as usize).wrapping_sub(message.as_ptr() as usize);
    match start.checked_add(bytes.len()) {
        Some(end) if end <= message.len() => message.slice(start..end),
        _ => Bytes::copy_from_slice(bytes),
    }
}

/// Serializes the bytes in the same format as without the attribute.
///
/// # Errors
/// If the serializer returns an error.
pub fn serialize<S: Serializer>(bytes: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

/// If this thread is decoding a message, returns a slice of the message.
/// Otherwise returns a copy.
///
/// # Errors
/// If the deserializer returns an error.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
    deserializer.deserialize_bytes(SliceVisitor)
}

struct SliceVisitor;

impl<'de> Visitor<'de> for SliceVisitor {
    type Value = Bytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }

    fn visit_borrowed_bytes<E: Error>(self, bytes: &'de [u8]) -> Result<Bytes, E> {
        Ok(slice_of_message(bytes))
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
        Ok(Bytes::copy_from_slice(bytes))
    }

    fn visit_byte_buf<E: Error>(self, bytes: Vec<u8>) -> Result<Bytes, E> {
        Ok(bytes.into())
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::super::{decode, decode_message, encode};
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct TestMessage {
        number: u64,
        #[serde(with = "super")]
        text: Bytes,
    }

    #[test]
    fn field_is_a_slice_of_its_message() {
        let value = TestMessage { number: 7, text: Bytes::from_static(b"text") };
        let bytes = encode(&value);
        assert_eq!(bytes, encode(&(7u64, Bytes::from_static(b"text"))), "the format differs");
        let message = Bytes::from(bytes);
        let (range, copy) = (message.as_ptr_range(), decode::<TestMessage>(&message));
        let slice = decode_message::<TestMessage>(message.clone());
        assert_eq!((copy.as_ref(), slice.as_ref()), (Ok(&value), Ok(&value)));
        let is_inside = |value: &TestMessage| range.contains(&value.text.as_ptr());
        assert!(!is_inside(&copy.expect("the message is valid")));
        assert!(is_inside(&slice.expect("the message is valid")));
    }

    /// A field that holds an encoded message and decodes it while the outer message
    /// is being decoded.
    struct NestedMessage(TestMessage);

    impl<'de> Deserialize<'de> for NestedMessage {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            let inner = deserialize(deserializer)?;
            decode_message(inner).map(NestedMessage).map_err(D::Error::custom)
        }
    }

    #[test]
    fn inner_message_does_not_replace_the_outer_one() {
        let value = || TestMessage { number: 7, text: Bytes::from_static(b"text") };
        let message = Bytes::from(encode(&(Bytes::from(encode(&value())), value())));
        let range = message.as_ptr_range();
        let decoded = decode_message::<(NestedMessage, TestMessage)>(message);
        let Ok((NestedMessage(inner), outer)) = decoded else {
            panic!("the message is valid: both fields are letters")
        };
        assert_eq!((&inner, &outer), (&value(), &value()));
        assert!(range.contains(&inner.text.as_ptr()) && range.contains(&outer.text.as_ptr()));
    }

    #[test]
    fn truncated_message_is_rejected() {
        let value = TestMessage { number: 7, text: Bytes::from_static(b"text") };
        let bytes = Bytes::from(encode(&value));
        assert!(decode_message::<TestMessage>(bytes.slice(..bytes.len() - 1)).is_err());
        assert_eq!(decode_message::<TestMessage>(bytes), Ok(value));
    }
}
