//! The client interface of the versioned key/value labs, and the recording of its calls.

use std::fmt;

use porcupine::Text;
use porcupine::versioned::{VersionedInput, VersionedOutput};
use serde::{Deserialize, Serialize};

use super::history::Client;
use crate::clients::value_format::{Elided, first_difference};
use crate::clients::{RandomCalls, Store};
use crate::unstable::{note_access, note_rejection};
use crate::{ensure, fail};

/// For a longer value, a failure message shows only the difference.
const MAX_SHOWN_LEN: usize = 24;

/// The reason why a call has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KvError {
    /// There is no such key.
    NoKey,
    /// The key has a different version. The put changed nothing.
    WrongVersion,
    /// The key has a different version, but the clerk retried the put, so it may have succeeded.
    Maybe,
}

/// Prints the names that the course gives to these errors.
impl fmt::Display for KvError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KvError::NoKey => "ErrNoKey",
            KvError::WrongVersion => "ErrVersion",
            KvError::Maybe => "ErrMaybe",
        })
    }
}

/// The trait of a lab's clerk. A test makes one call at a time on a clerk.
pub trait Clerk: Send + Sync + 'static {
    /// Returns the value and the version of a key, or [`KvError::NoKey`].
    fn get(&self, key: &str) -> Result<(String, u64), KvError>;

    /// Replaces the value of a key if the key has this version. Version 0 creates the key.
    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), KvError>;
}

/// Defines a newtype of a lab's clerk, and implements
/// [`versioned::Clerk`](crate::versioned::Clerk) for it. The lab's clerk has the same
/// methods. Its error type, which follows after `with`, has the variants of
/// [`KvError`], and perhaps others that only servers return.
///
/// ```text
/// tester::versioned_clerk! {
///     /// A clerk of this crate, with the tester's trait.
///     struct Clerk(kvsrv1::Clerk) with kvsrv1::KvError;
/// }
/// ```
#[macro_export]
macro_rules! versioned_clerk {
    ($(#[$doc:meta])* $vis:vis struct $name:ident($clerk:ty) with $error:ty;) => {
        $(#[$doc])*
        $vis struct $name($clerk);

        impl $name {
            /// Converts an error of the lab to the tester's error.
            fn known(error: $error) -> $crate::versioned::KvError {
                match error {
                    <$error>::NoKey => $crate::versioned::KvError::NoKey,
                    <$error>::WrongVersion => $crate::versioned::KvError::WrongVersion,
                    <$error>::Maybe => $crate::versioned::KvError::Maybe,
                    other => $crate::fail!(WrongResult { found: other }, "the clerk returns {other:?}, which only a server may return"),
                }
            }
        }

        impl $crate::versioned::Clerk for $name {
            fn get(&self, key: &str) -> Result<(String, u64), $crate::versioned::KvError> {
                self.0.get(key).map_err(Self::known)
            }

            fn put(
                &self,
                key: &str,
                value: &str,
                version: u64,
            ) -> Result<(), $crate::versioned::KvError> {
                self.0.put(key, value, version).map_err(Self::known)
            }
        }
    };
}

impl<C: Clerk> Client<C> {
    /// Returns the value and the version of a key.
    pub fn get(&self, key: &str) -> Result<(String, u64), KvError> {
        let call = self.begin(format_args!("get({key:?})"));
        note_access(self.context(), key, None);
        let found = self.clerk().get(key);
        call.end(|_| {
            let output = match &found {
                Ok((value, version)) => VersionedOutput::Value(value.as_str().into(), *version),
                Err(error) => error_to_output(*error),
            };
            (VersionedInput::Get { key: key.into() }, output)
        });
        match &found {
            Ok((value, version)) => self.done(&format_args!("{}, {version}", Elided(value))),
            Err(error) => self.done(&format_args!("{error:?}")),
        }
        found
    }

    /// Replaces the value of a key if the key has this version.
    pub fn put(&self, key: &str, value: &str, version: u64) -> Result<(), KvError> {
        let call = self.begin(format_args!("put({key:?}, {}, {version})", Elided(value)));
        note_access(self.context(), key, Some(value));
        let done = self.clerk().put(key, value, version);
        call.end(|_| {
            let (key, value) = (key.into(), Text::from(value));
            let output = done.map_or_else(error_to_output, |()| VersionedOutput::Written);
            (VersionedInput::Put { key, value, version }, output)
        });
        match &done {
            Ok(()) => self.done(&"ok"),
            Err(error) => {
                note_rejection();
                self.done(&format_args!("{error:?}"));
            }
        }
        done
    }

    /// Replaces the value of a key that no other client writes. Returns the new version.
    ///
    /// The client need not know the version: it starts with `version`, and tries the
    /// next one until a put succeeds (the course's `PutAtLeastOnce`). If a reply was
    /// lost, the put may succeed twice.
    ///
    /// # Panics
    ///
    /// If the key does not exist, unless `version` is 0.
    #[track_caller]
    pub fn put_at_least_once(&self, key: &str, value: &str, mut version: u64) -> u64 {
        loop {
            match self.put(key, value, version) {
                Ok(()) => return version + 1,
                Err(KvError::WrongVersion | KvError::Maybe) => version += 1,
                Err(found @ KvError::NoKey) => fail!(
                    WrongResult { key, found },
                    "put({key:?}, .., {version}): expected Ok, WrongVersion or Maybe, received \
                     NoKey"
                ),
            }
        }
    }

    /// Fails the test if the key does not have this value and this version.
    #[track_caller]
    pub fn check(&self, key: &str, value: &str, version: u64) {
        let found = self.get(key);
        let expected = (value, version);
        ensure!(
            found.as_ref().map(|(value, version)| (value.as_str(), *version)) == Ok(expected),
            WrongResult { key, expected, found },
            "get({key:?}): {}",
            match &found {
                Ok((other, _))
                    if other != value && value.len().max(other.len()) > MAX_SHOWN_LEN =>
                {
                    first_difference(value, other)
                }
                Ok((other, its)) if value.len() > MAX_SHOWN_LEN => format!(
                    "expected version {version}, received version {its} with {}",
                    Elided(other)
                ),
                _ => format!("expected {} at version {version}, received {found:?}", Elided(value)),
            }
        );
    }
}

fn error_to_output(error: KvError) -> VersionedOutput {
    match error {
        KvError::NoKey => VersionedOutput::NoKey,
        KvError::WrongVersion => VersionedOutput::WrongVersion,
        KvError::Maybe => VersionedOutput::Maybe,
    }
}

impl<C: Clerk> Store for Client<C> {
    fn create(&self, key: &str, value: &str) {
        // `Maybe` is as good as success, because no other client writes the key.
        let result = self.put(key, value, 0);
        ensure!(
            matches!(result, Ok(()) | Err(KvError::Maybe)),
            WrongResult { key, found: result },
            "put({key:?}, .., 0) of a new key: expected Ok or Maybe, received {result:?}"
        );
    }

    fn fetch(&self, key: &str) -> Option<String> {
        self.get(key).ok().map(|(value, _)| value)
    }
}

impl<C: Clerk> RandomCalls for Client<C> {
    fn read(&self, key: &str) {
        // Ignore the result here: the history contains it.
        let _ = self.get(key);
    }

    /// Never uses a future version: a late duplicate of such a put could change the key after the
    /// clerk has returned an error.
    fn read_or_write(&self, key: &str, text: &str) {
        let version = self.get(key).map_or(0, |(_, version)| version);
        let _ = match labrt::rng().below(10) {
            0..=4 => Ok(()),
            5 => self.put(key, text, 0),
            _ => self.put(key, text, version),
        };
    }
}
