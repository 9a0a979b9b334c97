//! Shards, and the messages of clerks and servers.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::ClientEnd;
use paxos_shardmaster::N_SHARDS;
use serde::{Deserialize, Serialize};

use crate::store::Store;

/// Returns a connection to the server with this name. Each configuration lists the names
/// of the servers.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// Returns the shard of a key. The tests rely on this mapping.
pub(crate) fn key2shard(key: &str) -> usize {
    key.as_bytes().first().map_or(0, |&byte| usize::from(byte) % N_SHARDS)
}

/// Why a server has not done what a clerk asked for.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum KvError {
    /// This group does not serve the key's shard now. In Go: `ErrWrongGroup`.
    WrongGroup,
    /// The server was killed, or has no working disk with its data.
    Unavailable,
}

/// What a request does with its key.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Action {
    Get,
    Put(String),
    Append(String),
}

/// A clerk's request. A clerk that repeats a request sends the same number again.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) clerk: u64,
    pub(crate) number: u64,
    pub(crate) key: String,
    pub(crate) action: Action,
}

/// The value that a request has read. It is empty for a Put or an Append.
pub(crate) type Reply = Result<String, KvError>;

/// Names the move of a shard to the group that has it in configuration `num`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Transfer {
    pub(crate) num: u64,
    pub(crate) shard: usize,
}

/// Everything that moves with a shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Shard {
    pub(crate) values: BTreeMap<String, String>,
    /// The number of each clerk's newest write, so that no group executes a write again.
    pub(crate) last_writes: BTreeMap<u64, u64>,
}

labrpc::service! {
    pub(crate) service Kv = "DisKV" {
        fn request(Request) -> Reply;
        fn fetch(Transfer) -> Option<Shard>;
        fn copy_store(()) -> Store;
        fn recover(()) -> Result<Store, KvError>;
    }
}
