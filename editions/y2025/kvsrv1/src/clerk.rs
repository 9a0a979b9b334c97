//! The key/value client, which retries each request until the server replies.

use labrpc::ClientEnd;

use crate::rpc::{GetArgs, KvClient, KvError, PutArgs, Version};

/// The calls of a clerk. The clerks of all key/value services of 2025 and 2026 have
/// these calls, so a [`Lock`](crate::lock::Lock) works on every service.
pub trait KvClerk: Send + Sync {
    /// Returns the value and the version of a key.
    ///
    /// # Errors
    ///
    /// [`KvError::NoKey`] if the key does not exist.
    fn get(&self, key: &str) -> Result<(String, Version), KvError>;

    /// Replaces the value of a key, if the key has this version. Version 0 creates the
    /// key.
    ///
    /// # Errors
    ///
    /// [`KvError::NoKey`] or [`KvError::WrongVersion`] if the put has certainly changed
    /// nothing; [`KvError::Maybe`] if the clerk cannot know whether it has.
    fn put(&self, key: &str, value: &str, version: Version) -> Result<(), KvError>;
}

/// A client of the server. Make only one call at a time on a clerk. A clerk sends
/// each request again until the server replies.
#[derive(Debug)]
pub struct Clerk(KvClient);

impl Clerk {
    /// Creates a clerk that calls the server through this end.
    pub fn new(server: ClientEnd) -> Self {
        Clerk(KvClient::new(server))
    }
}

/// A failed call has already waited for its timeout. So these loops need no pause.
impl KvClerk for Clerk {
    fn get(&self, key: &str) -> Result<(String, Version), KvError> {
        let args = GetArgs { key: key.to_owned() };
        loop {
            if let Some(reply) = self.0.get(&args) {
                return reply;
            }
        }
    }

    fn put(&self, key: &str, value: &str, version: Version) -> Result<(), KvError> {
        let args = PutArgs { key: key.to_owned(), value: value.to_owned(), version };
        let mut is_repeated = false;
        loop {
            match self.0.put(&args) {
                // An earlier copy of this request may have changed the version.
                Some(Err(KvError::WrongVersion)) if is_repeated => return Err(KvError::Maybe),
                Some(reply) => return reply,
                None => is_repeated = true,
            }
        }
    }
}
