//! The messages between clerks, primary and backup.

use std::sync::Arc;

use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};

use crate::database::Database;

/// Makes an end to a server from the server's name. Views contain names, so servers and
/// clerks need such a function to call the servers of a view.
pub type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// Why a server has not executed a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PbError {
    /// The key has no value.
    NoKey,
    /// The server is not the primary, or its backup has not confirmed the request. The
    /// clerk must try again, perhaps with another server. The request may take effect
    /// even if the clerk does not try again.
    WrongServer,
}

/// The request of a get.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetArgs {
    /// The key.
    pub key: String,
}

/// The request of a write.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WriteArgs {
    /// The key.
    pub key: String,
    /// The argument of the write.
    pub value: String,
    /// What to do with the value.
    pub kind: WriteKind,
    /// The id of the clerk.
    pub clerk: u64,
    /// The number of the write: a clerk numbers its writes 1, 2, ...
    pub sequence: u64,
}

/// The kinds of writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteKind {
    /// Sets the value of the key.
    Put,
    /// Appends to the value of the key.
    Append,
    /// Sets the value of the key to a hash of the old value and the argument. Only the
    /// edition of 2014 has this kind.
    PutHash,
}

/// A message from the primary to the backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UpdateArgs {
    /// The number of the view in which the sender is the primary.
    pub viewnum: u64,
    /// What the backup must do.
    pub update: Update,
}

/// What changes on the backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Update {
    /// The backup replaces all its data.
    Everything {
        /// The backup's [incarnation](PbServerService::incarnation). After a restart, a late
        /// copy of this message would bring data that lacks the later writes.
        incarnation: u64,
        /// The data.
        data: Database,
    },
    /// The backup executes the next write, if there is one. A get sends an update without
    /// a write. The backup then only confirms that it is still the sender's backup.
    Next {
        /// The number of writes that the sender had executed before this one.
        version: u64,
        /// The write.
        write: Option<WriteArgs>,
    },
}

labrpc::service! {
    /// The requests of clerks to the primary, and of the primary to its backup.
    pub service PbServer = "PBServer" {
        /// Returns the value of a key.
        fn get(GetArgs) -> Result<String, PbError>;
        /// Executes a write, unless it has been executed before. Returns the old value if
        /// the write is a [`PutHash`](WriteKind::PutHash), otherwise an empty string.
        fn write(WriteArgs) -> Result<String, PbError>;
        /// Returns the random number that the receiver has chosen at its start.
        fn incarnation(()) -> u64;
        /// Updates the backup. Returns whether the receiver is the sender's backup, and
        /// has all data of the sender now.
        fn update(UpdateArgs) -> bool;
    }
}
