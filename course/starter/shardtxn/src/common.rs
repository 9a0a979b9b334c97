//! Transactions, and the messages between clerks and servers.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};
use shardctrler::N_SHARDS;

/// Returns a connection to the server with this name. Each configuration lists the names
/// of the servers.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// Returns the shard of a key. The tests rely on this mapping.
pub fn key2shard(key: &str) -> usize {
    key.as_bytes().first().map_or(0, |&byte| usize::from(byte) % N_SHARDS)
}

/// Values by key. A key that does not exist is not in the map. Do not change this type.
pub type Values = BTreeMap<String, String>;

/// New values by key. `None` deletes a key. Do not change this type.
pub type Writes = BTreeMap<String, Option<String>>;

/// Computes the new values from an argument and the values that a transaction has read.
/// Do not change this type.
///
/// A function of the tests can panic. `labrt::catch_panic(|| function(...))` returns the
/// message of the panic as an `Err`, so that the server continues.
pub type Function = fn(argument: &str, values: &Values) -> Writes;

/// The functions that transactions can call, by name. Do not change this type.
pub type Functions = BTreeMap<&'static str, Function>;

/// The largest number of different keys in a transaction. Do not change this number.
pub const MAX_KEYS: usize = 100;

/// Why a transaction can never be executed. Such a transaction has no effect, and leaves
/// no lock. Do not change this type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnError {
    /// The transaction has no keys.
    NoKeys,
    /// A list of keys contains this key twice, or `swap` has got it as both keys.
    RepeatedKey(String),
    /// The transaction has this many keys, which is more than [`MAX_KEYS`].
    TooManyKeys(u64),
    /// No group is present.
    NoGroup,
    /// The servers have no function of this name.
    UnknownFunction(String),
    /// The function of this name has panicked with this message.
    Panicked(String, String),
    /// The function of this name has written this key, which is not in the list of keys
    /// that the transaction writes.
    UndeclaredWrite(String, String),
}

impl fmt::Display for TxnError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

/// Reads and writes several keys at one instant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Transaction {
    /// Reads these keys.
    Get(Vec<String>),
    /// Replaces the values of these keys.
    Put(Vec<(String, String)>),
    /// Exchanges the values of two keys. If one of them does not exist, the other one does
    /// not exist afterwards.
    Swap(String, String),
    /// Calls a function with the values of the keys in `reads`. It may write the keys in
    /// `writes`.
    Call { function: String, argument: String, reads: Vec<String>, writes: Vec<String> },
}

/// Why a server has not done what a clerk asked for.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum KvError {
    /// The key does not exist.
    NoKey,
    /// This group does not serve the key's shard now.
    WrongGroup,
    /// Another server of the group is the leader.
    WrongLeader,
    /// A key is locked. The clerk must try again.
    Locked,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum PutOrAppend {
    Put,
    Append,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PutAppendArgs {
    pub key: String,
    pub value: String,
    pub op: PutOrAppend,
    // Your data here.
}

#[derive(Debug, Serialize, Deserialize)]
pub struct GetArgs {
    pub key: String,
    // Your data here.
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ExecuteArgs {
    pub transaction: Transaction,
    // Your data here.
}

// To add a call between groups, add a line here, its two messages above, and its handler
// in `server.rs`. Two-phase commit needs at least one call for each phase. The macro makes
// the trait `KvService` for the handlers, and `KvClient` for the callers.
labrpc::service! {
    pub service Kv = "ShardTxn" {
        fn get(GetArgs) -> Result<String, KvError>;
        fn put_append(PutAppendArgs) -> Result<(), KvError>;
        /// Returns the values that the transaction has read.
        fn execute(ExecuteArgs) -> Result<Result<Values, TxnError>, KvError>;
    }
}
