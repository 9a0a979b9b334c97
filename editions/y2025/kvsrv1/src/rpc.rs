//! The requests and replies between clerks and servers.
//!
//! All key/value services of 2025 and 2026 use these messages: this server, the
//! replicated service (`kvraft1`) and the sharded service (`shardkv1`). So some
//! errors occur only in later labs.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The version of a key: the number of puts since the key was created. A key that
/// does not exist has version 0.
pub type Version = u64;

/// The arguments of a get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetArgs {
    /// The key.
    pub key: String,
}

/// The arguments of a put.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutArgs {
    /// The key.
    pub key: String,
    /// The new value.
    pub value: String,
    /// The version that the key must have.
    pub version: Version,
}

/// The reason why a call has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KvError {
    /// There is no such key.
    NoKey,
    /// The key has a different version. The put has changed nothing.
    WrongVersion,
    /// The key has a different version, but the clerk has sent the put more than once. So
    /// the put may have changed the key. Only clerks return this error.
    Maybe,
    /// This server is not the leader (`kvraft1`, `shardkv1`).
    WrongLeader,
    /// This group does not have the key's shard (`shardkv1`).
    WrongGroup,
}

impl fmt::Display for KvError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KvError::NoKey => "there is no such key",
            KvError::WrongVersion => "the key has another version",
            KvError::Maybe => "the put may have changed the key",
            KvError::WrongLeader => "this server is not the leader",
            KvError::WrongGroup => "this group does not have the shard",
        })
    }
}

impl std::error::Error for KvError {}

labrpc::service! {
    /// The key/value service.
    pub service Kv = "KVServer" {
        /// Returns the value and the version of a key.
        fn get(GetArgs) -> Result<(String, Version), KvError>;
        /// Replaces the value of a key, if the key has the expected version.
        fn put(PutArgs) -> Result<(), KvError>;
    }
}

#[cfg(test)]
mod tests {
    use labrpc::codec::assert_roundtrip;

    use super::*;

    #[test]
    fn messages_survive_their_encoding() {
        let key = || "k".to_owned();
        assert_roundtrip(&GetArgs { key: key() });
        assert_roundtrip(&PutArgs { key: key(), value: "v".to_owned(), version: 7 });
        assert_roundtrip::<Result<(String, Version), KvError>>(&Ok(("v".to_owned(), 7)));
        assert_roundtrip::<Result<(), KvError>>(&Err(KvError::WrongGroup));
    }
}
