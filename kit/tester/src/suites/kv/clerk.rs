//! The client interface of the key/value labs of 2018 to 2024, and the recording of its calls.

use porcupine::Text;
use porcupine::kv::{KvInput, KvOutput};

use super::history::Client;
use crate::clients::value_format::{Elided, comparison, diff_excerpt};
use crate::clients::{RandomCalls, Store};
use crate::ensure;
use crate::unstable::note_access;

/// The trait of a lab's clerk. A test makes one call at a time on a clerk.
pub trait Clerk: Send + Sync + 'static {
    /// Returns the value of a key, which is empty if the key does not exist.
    fn get(&self, key: &str) -> String;

    /// Sets the value of a key.
    fn put(&self, key: &str, value: &str);

    /// Appends to a key's value. Returns the old value in some labs, and `None` in the others.
    fn append(&self, key: &str, value: &str) -> Option<String>;
}

/// Defines a newtype of a lab's clerk, and implements [`kv::Clerk`](crate::kv::Clerk) for
/// it. The lab's clerk has the same methods, but its `append` returns nothing.
///
/// ```
/// # struct LabClerk;
/// # impl LabClerk {
/// #     fn get(&self, _: &str) -> String { String::new() }
/// #     fn put(&self, _: &str, _: &str) {}
/// #     fn append(&self, _: &str, _: &str) {}
/// # }
/// tester::kv_clerk! {
///     /// A clerk of this crate, with the tester's trait.
///     struct KvClerk(LabClerk);
/// }
/// # let _ = KvClerk(LabClerk);
/// ```
#[macro_export]
macro_rules! kv_clerk {
    ($(#[$doc:meta])* $vis:vis struct $name:ident($field:vis $clerk:ty);) => {
        $(#[$doc])*
        $vis struct $name($field $clerk);

        impl $crate::kv::Clerk for $name {
            fn get(&self, key: &str) -> String {
                self.0.get(key)
            }

            fn put(&self, key: &str, value: &str) {
                self.0.put(key, value);
            }

            fn append(&self, key: &str, value: &str) -> Option<String> {
                self.0.append(key, value);
                None
            }
        }
    };
}

impl<C: Clerk> Client<C> {
    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> String {
        let call = self.begin(format_args!("get({key:?})"));
        note_access(self.context(), key, None);
        let value = self.clerk().get(key);
        call.end(|calls| {
            (KvInput::Get { key: calls.intern_key(key) }, calls.intern_value(key, &value))
        });
        self.done(&Elided(&value));
        value
    }

    /// Sets the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        let call = self.begin(format_args!("put({key:?}, {})", Elided(value)));
        note_access(self.context(), key, Some(value));
        self.clerk().put(key, value);
        call.end(|calls| {
            let (key, value) = (calls.intern_key(key), Text::from(value));
            (KvInput::Put { key, value }, KvOutput::Nothing)
        });
        self.done(&"ok");
    }

    /// Appends to a key's value. Returns the old value in some labs, and `None` in the others.
    pub fn append(&self, key: &str, value: &str) -> Option<String> {
        let call = self.begin(format_args!("append({key:?}, {})", Elided(value)));
        note_access(self.context(), key, Some(value));
        let before = self.clerk().append(key, value);
        call.end(|calls| {
            let output =
                before.as_ref().map_or(KvOutput::Nothing, |old| calls.intern_value(key, old));
            (KvInput::Append { key: calls.intern_key(key), value: Text::from(value) }, output)
        });
        match &before {
            None => self.done(&"ok"),
            Some(before) => self.done(&Elided(before)),
        }
        before
    }

    /// Fails the test if the key does not have this value.
    #[track_caller]
    pub fn check(&self, key: &str, value: &str) {
        let found = self.get(key);
        ensure!(
            found == value,
            WrongResult {
                key,
                expected: diff_excerpt(value, &found),
                found: diff_excerpt(&found, value)
            },
            "get({key:?}): {}",
            comparison(value, &found)
        );
    }
}

impl<C: Clerk> Store for Client<C> {
    fn create(&self, key: &str, value: &str) {
        self.put(key, value);
    }

    fn fetch(&self, key: &str) -> Option<String> {
        Some(self.get(key))
    }
}

impl<C: Clerk> RandomCalls for Client<C> {
    fn read(&self, key: &str) {
        self.get(key);
    }

    fn read_or_write(&self, key: &str, text: &str) {
        match labrt::rng().below(10) {
            0 => self.put(key, text),
            1..=4 => _ = self.append(key, text),
            _ => _ = self.get(key),
        }
    }
}
