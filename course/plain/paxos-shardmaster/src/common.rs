//! Configurations, and the messages between clerks and servers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The number of shards. In Go: `NShards`.
pub const N_SHARDS: usize = 10;

/// A configuration. `Config::default()` is configuration 0.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Config {
    /// The place of this configuration in the list.
    pub num: u64,
    /// The id of each shard's group (gid), or 0 if the shard has no group.
    pub shards: [u64; N_SHARDS],
    /// The gid of each group, and the names of its servers.
    pub groups: BTreeMap<u64, Vec<String>>,
}

/// The reply of a server that was killed before it has executed a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Killed;

/// Adds a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct JoinArgs {
    pub(crate) gid: u64,
    pub(crate) servers: Vec<String>,
}

/// Removes a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LeaveArgs {
    pub(crate) gid: u64,
}

/// Gives one shard to a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MoveArgs {
    pub(crate) shard: usize,
    pub(crate) gid: u64,
}

/// Asks for the configuration with this number. `None` asks for the newest
/// configuration, and so does a number that does not exist yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct QueryArgs {
    pub(crate) num: Option<u64>,
}

// The macro makes the trait `MasterService` for the servers' handlers, and `MasterClient`
// for the clerks.
labrpc::service! {
    pub(crate) service Master = "ShardMaster" {
        fn join(JoinArgs) -> Result<(), Killed>;
        fn leave(LeaveArgs) -> Result<(), Killed>;
        fn move_shard(MoveArgs) -> Result<(), Killed>;
        fn query(QueryArgs) -> Result<Config, Killed>;
    }
}
