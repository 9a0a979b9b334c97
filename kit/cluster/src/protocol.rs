//! The RPC protocol of a node, which also tunnels the lab's own RPCs.

use std::collections::BTreeSet;

use bytes::Bytes;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};

use crate::identity::{Credentials, Roster, Stamp};

/// The protocol version, sent as a prefix of a node's identity.
pub(crate) const VERSION: &str = "protocol 3: ";

/// The timeout of control RPCs, such as `status`.
pub(crate) const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum combined size of a command's key and value, as in etcd.
pub(crate) const MAX_KV_BYTES: usize = 3 << 19;

/// The maximum size of a clerk's request, with room for the lab's own fields.
pub(crate) const MAX_REQUEST_BYTES: usize = MAX_KV_BYTES + (1 << 16);

/// Larger messages are split into chunks, so they can exceed a frame and do not block heartbeats.
pub(crate) const CHUNK_SIZE: usize = 1 << 20;

labrpc::service! {
    pub(crate) service Node {
        /// Returns the identity of the node.
        fn identity(()) -> String;
        /// Merges a roster into the node's own, and returns the stamp of its disk.
        fn meet(Roster) -> Stamp;
        /// Makes the node poll its peers now. It exits if they reject its disk.
        fn check(()) -> ();
        /// Returns the stamp and the state of the node's disk.
        fn export(()) -> (Stamp, Body);
        /// Uploads the next chunk of the request with this ID.
        fn push((Sender, u64, Bytes)) -> ();
        /// Invokes one of the lab's RPC handlers.
        fn call(Call) -> Answer;
        /// Downloads a chunk of a reply, given the reply's ID and an offset.
        fn pull((u64, usize)) -> Option<Bytes>;
        /// Returns the node's status or, during startup, the peers that it is waiting for.
        fn status(()) -> Result<Status, Vec<usize>>;
        /// Separates these nodes from all others, replacing any earlier partition.
        fn partition(Vec<usize>) -> ();
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Sender {
    Node(Credentials),
    /// When calling a group, a clerk passes the credentials of the controller node that referred
    /// it. So it cannot read from a group of a different cluster.
    Clerk(Option<Credentials>),
}

impl Sender {
    /// Returns whether a request is too large. Nodes are exempt: they send logs and snapshots.
    pub(crate) fn exceeds_limit(self, size: usize) -> bool {
        matches!(self, Sender::Clerk(_)) && size > MAX_REQUEST_BYTES
    }
}

/// A tunnelled request from lab code.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) from: Sender,
    pub(crate) method: String,
    pub(crate) argument: Body,
}

/// The outcome of a tunnelled call.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Reply(Credentials, Body),
    /// The request or the reply was dropped, for example by a partition.
    Lost,
    /// The request was dropped, because the two nodes have different rosters.
    RosterMismatch,
    /// A programming error in the caller, with its message.
    CallerError(String),
}

/// An encoded argument or reply.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Body {
    Whole(Bytes),
    /// A chunked message, which the caller has pushed or must pull.
    Chunked {
        number: u64,
        size: usize,
    },
}

/// A node's reply to the `status` RPC.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) process: u32,
    pub(crate) is_leader: bool,
    pub(crate) description: String,
    /// The sizes of what the persister holds, in bytes.
    pub(crate) raft_state: usize,
    pub(crate) snapshot: usize,
    pub(crate) syncs: u64,
    /// The peers that have replied since the server booted.
    pub(crate) heard: BTreeSet<usize>,
    /// The digest of the roster, if a majority had replied under it before `is_leader` was read.
    pub(crate) confirmed: Option<u64>,
    /// The nodes on one side of the partition.
    pub(crate) side: Vec<usize>,
}

pub(crate) fn socket_options(token: Option<String>) -> labrpc_socket::Options {
    labrpc_socket::Options {
        token,
        handshake_timeout: Duration::from_secs(2),
        ..Default::default()
    }
}

/// Returns whether a partition with this side separates two nodes.
pub(crate) fn separates(side: &[usize], one: usize, other: usize) -> bool {
    side.contains(&one) != side.contains(&other)
}
