//! The read set and the write set of a transaction.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use shardkv::key2shard;

/// The keys of a transaction, or those that belong to one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// The keys whose values the transaction reads.
    pub reads: BTreeSet<String>,
    /// The keys that the transaction may write. They can be in `reads` too.
    pub writes: BTreeSet<String>,
}

impl Keys {
    /// Returns each key once.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &String> {
        self.reads.union(&self.writes)
    }

    /// Returns the home shard: the first shard of the transaction. Its owner
    /// coordinates the transaction, and it stores the outcome.
    pub(crate) fn home(&self) -> usize {
        self.iter().map(|key| key2shard(key)).min().expect("a transaction has a key")
    }
}
