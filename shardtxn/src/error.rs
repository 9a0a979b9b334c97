//! Errors of transactions that can never be executed.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::transaction::MAX_KEYS;

/// Why a transaction is not executed. The clerk does not try it again. The
/// transaction has no effect, with one exception: see [`NoGroup`](Self::NoGroup).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnError {
    /// The transaction has no keys.
    NoKeys,
    /// A list of keys contains this key twice, or `swap` has got it as both keys.
    RepeatedKey(String),
    /// The transaction has this many keys, which is more than [`MAX_KEYS`].
    TooManyKeys(u64),
    /// No group is present, so no group owns the shards of the transaction. If the
    /// last group has left during the call, it may have executed the transaction
    /// before it deleted its shards.
    NoGroup,
    /// The servers have no function of this name.
    UnknownFunction(String),
    /// The function of this name has panicked with this message.
    Panicked(String, String),
    /// The function of this name has written this key, which is not in the list
    /// of keys that the transaction writes.
    UndeclaredWrite(String, String),
}

impl fmt::Display for TxnError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TxnError::NoKeys => f.write_str("the transaction has no keys: name at least one"),
            TxnError::RepeatedKey(key) => {
                write!(f, "the transaction has the key {key:?} twice: name it once")
            }
            TxnError::TooManyKeys(count) => write!(
                f,
                "the transaction has {count} keys, but at most {MAX_KEYS} are allowed: split it"
            ),
            TxnError::NoGroup => {
                f.write_str("no group owns the shards of the transaction: let a group join first")
            }
            TxnError::UnknownFunction(name) => {
                write!(f, "the servers have no function {name:?}: start them with this function")
            }
            TxnError::Panicked(name, message) => {
                write!(f, "the function {name:?} has panicked: {message}")
            }
            TxnError::UndeclaredWrite(name, key) => write!(
                f,
                "the function {name:?} has written the key {key:?}: add the key to the \
                 transaction's writes"
            ),
        }
    }
}

impl std::error::Error for TxnError {}
