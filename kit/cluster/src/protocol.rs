//! The calls to a node. The lab's own calls travel inside them.

use std::collections::BTreeSet;

use bytes::Bytes;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};

use crate::identity::{Roster, Stamp, Voucher};

/// The version of these calls. It precedes the identity of a node.
pub(crate) const VERSION: &str = "protocol 3: ";

/// How long a node may take to answer a question about itself.
pub(crate) const QUESTION: Duration = Duration::from_secs(2);

/// The most bytes that the key and the value of a command may have together, as in etcd.
pub(crate) const MAX_DATA: usize = 3 << 19;

/// The longest request that a node takes from a clerk. The lab's own fields need some room.
pub(crate) const MAX_REQUEST: usize = MAX_DATA + (1 << 16);

/// A longer request or reply travels in pieces of this size. So it can be longer than a frame,
/// and heartbeats can pass between its pieces.
pub(crate) const PIECE: usize = 1 << 20;

labrpc::service! {
    pub(crate) service Node {
        /// Returns the identity of the node.
        fn identity(()) -> String;
        /// Lets the node learn from a roster, and returns the stamp of its disk.
        fn meet(Roster) -> Stamp;
        /// Lets the node ask its peers now. It stops if they refuse its disk.
        fn check(()) -> ();
        /// Returns the stamp and the state of the node's disk.
        fn export(()) -> (Stamp, Body);
        /// Takes the next piece of the long request with this number.
        fn push((Sender, u64, Bytes)) -> ();
        /// Runs a handler of the lab.
        fn call(Call) -> Answer;
        /// Returns the piece at an offset of the long reply with this number.
        fn pull((u64, usize)) -> Option<Bytes>;
        /// While the server starts, returns the peers that it waits for.
        fn status(()) -> Result<Status, Vec<usize>>;
        /// Separates these nodes from all others, in place of an earlier partition.
        fn partition(Vec<usize>) -> ();
    }
}

/// Who sends a request.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Sender {
    Node(Voucher),
    /// A clerk that calls a group names the node of the controller that has sent it there. So it
    /// cannot read from a group of another cluster.
    Clerk(Option<Voucher>),
}

impl Sender {
    /// Returns whether a request is too long. Those of nodes have logs and snapshots.
    pub(crate) fn exceeds_limit(self, size: usize) -> bool {
        matches!(self, Sender::Clerk(_)) && size > MAX_REQUEST
    }
}

/// A request of the lab.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) from: Sender,
    pub(crate) method: String,
    pub(crate) argument: Body,
}

/// How a call ends.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Reply(Voucher, Body),
    /// The request or the reply was dropped, for example by a partition.
    Lost,
    /// The request was dropped, because the two nodes have different rosters.
    Stranger,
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
    /// The peers that have replied to the server since its start.
    pub(crate) heard: BTreeSet<usize>,
    /// The digest of the roster, if a majority had replied under it before `is_leader` was read.
    pub(crate) confirmed: Option<u64>,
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
