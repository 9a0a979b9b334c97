//! The calls to a node. The lab's own calls travel inside them.

use bytes::Bytes;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};

/// A longer request or reply travels in pieces of this size. So it can be longer than a frame,
/// and heartbeats can pass between its pieces.
pub(crate) const PIECE: usize = 1 << 20;

labrpc::service! {
    pub(crate) service Node {
        /// Returns the identity of the node.
        fn identity(()) -> String;
        /// Takes the next piece of the long request with this number.
        fn push((u64, Bytes)) -> ();
        /// Runs a handler of the lab.
        fn call(Call) -> Answer;
        /// Returns the piece at an offset of the long reply with this number.
        fn pull((u64, usize)) -> Option<Bytes>;
        /// Returns `None` while the server starts.
        fn status(()) -> Option<Status>;
        /// Separates these nodes from all others, in place of an earlier partition.
        fn partition(Vec<usize>) -> ();
    }
}

/// A request of the lab.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    /// The node that calls; `None` for a clerk.
    pub(crate) from: Option<usize>,
    pub(crate) method: String,
    pub(crate) argument: Body,
}

/// How a call ends.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Reply(Body),
    /// The request or the reply was dropped, for example by a partition.
    Lost,
    /// The caller's program is wrong, as this text says.
    Mistake(String),
}

/// An encoded argument or reply.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Body {
    Whole(Bytes),
    /// The caller has pushed the pieces, or must pull them.
    Pieces {
        number: u64,
        size: usize,
    },
}

/// What a node says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) process: u32,
    pub(crate) is_leader: bool,
    pub(crate) description: String,
    /// The sizes of what the persister holds, in bytes.
    pub(crate) raft_state: usize,
    pub(crate) snapshot: usize,
    pub(crate) syncs: u64,
    /// The nodes on one side of the partition.
    pub(crate) side: Vec<usize>,
}

/// Returns the options of a connection to a node.
pub(crate) fn socket_options(token: Option<String>) -> labrpc_socket::Options {
    labrpc_socket::Options { token, greeting_limit: Duration::from_secs(2), ..Default::default() }
}

/// Returns whether a partition with this side separates two nodes.
pub(crate) fn separates(side: &[usize], one: usize, other: usize) -> bool {
    side.contains(&one) != side.contains(&other)
}
