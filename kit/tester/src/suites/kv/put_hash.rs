//! Checks the PutHash operation of the 2014 key/value labs. It replaces a key's value with a hash
//! of that value and its argument, and returns the old value.

use super::clerk::Clerk;
use super::history::Client;
use crate::{ensure, ensure_eq};

/// The key on which [`PutHash::detect`] tries the hash. No test uses it.
const PROBE_KEY: &str = "probe";

/// The `put_hash` of a lab's clerk, with the checks of its results.
pub struct PutHash<C> {
    call: fn(&C, &str, &str) -> String,
    /// Whether the service has the course's hash, so that the test can compute each value.
    is_fnv1a: bool,
}

impl<C: Clerk> PutHash<C> {
    /// For a lab that prescribes the course's hash: the 32-bit FNV-1a of the old value
    /// followed by the text, as a decimal number.
    pub fn fnv1a(call: fn(&C, &str, &str) -> String) -> Self {
        PutHash { call, is_fnv1a: true }
    }

    /// Detects the hash with one call, for a lab whose skeleton once allowed any. If it is not the
    /// course's, prints a warning; [`write`](Self::write) then checks only that a value changes.
    pub fn detect(client: &Client<C>, call: fn(&C, &str, &str) -> String) -> Self {
        let mut value = "old".to_owned();
        client.put(PROBE_KEY, &value);
        PutHash { call, is_fnv1a: false }.write(client, PROBE_KEY, "text", &mut value);
        ensure!(
            !value.contains("text"),
            WrongResult { key: PROBE_KEY, found: value },
            "put_hash({PROBE_KEY:?}, \"text\") must write a hash, but the value is now {value:?}"
        );
        let is_fnv1a = value == hash("old", "text");
        if !is_fnv1a {
            let warning = "put_hash does not use FNV-1a, so the test cannot compute the values";
            client.context().warn(warning);
        }
        PutHash { call, is_fnv1a }
    }

    /// Calls `put_hash`. `value` is the expected value of the key, before and after the call.
    ///
    /// # Panics
    ///
    /// If the call returns a different old value, or leaves the value unchanged.
    #[track_caller]
    pub fn write(&self, client: &Client<C>, key: &str, text: &str, value: &mut String) {
        let before = (self.call)(client.clerk(), key, text);
        client.context().progress().add_op();
        ensure_eq!(
            before,
            *value,
            WrongResult { key },
            "the old value that put_hash({key:?}, {text:?}) returns"
        );
        *value = match self.is_fnv1a {
            true => hash(&before, text),
            false => client.get(key),
        };
        ensure!(
            self.is_fnv1a || *value != before,
            WrongResult { key, found: value },
            "put_hash({key:?}, {text:?}) has written no hash: the value is still {before:?}"
        );
    }

    /// Calls [`write`](Self::write) with a random text.
    #[track_caller]
    pub fn write_random(&self, client: &Client<C>, key: &str, value: &mut String) {
        self.write(client, key, &labrt::rng().next_u64().to_string(), value);
    }
}

/// Returns the value that the course's PutHash writes.
fn hash(old: &str, text: &str) -> String {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
    old.bytes().chain(text.bytes()).fold(2_166_136_261, step).to_string()
}
