//! The messages between clerks and servers.

use serde::{Deserialize, Serialize};

/// The reply of a server that was killed before it has executed a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Killed;

/// What a request does with its key.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Action {
    Get,
    Put(String),
    Append(String),
    PutHash(String),
}

/// Names a request. A clerk that repeats a request sends the same id again.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct RequestId {
    pub(crate) clerk: u64,
    /// Counts the requests of this clerk, from 1.
    pub(crate) number: u64,
}

/// A clerk's request, which is also the value of an instance.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Op {
    pub(crate) id: RequestId,
    pub(crate) key: String,
    pub(crate) action: Action,
}

// The reply is the value that the request has read. It is empty for a Put or an Append.
labrpc::service! {
    pub(crate) service Kv = "KVPaxos" {
        fn submit(Op) -> Result<String, Killed>;
    }
}
