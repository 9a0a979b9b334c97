//! The test harness: servers and clerks on one network.
//!
//! This library does not depend on the labs, so an edit of a lab does not compile it again.
//! `tests/kvraft1/harness.rs` connects the two.

pub mod play;
pub mod torture;

use labrpc::ClientEnd;
use tester::{Cluster, Columns, Context, Factory, Net, Node, versioned};

/// Makes the servers of a test. The `Option<usize>` is a size in bytes: if Raft's log is
/// larger, the servers must trim it. With `None` there is no limit.
pub type MakeServer = Factory<Box<dyn Node>, Option<usize>>;

/// A clerk, perhaps in another process.
pub type Clerk = Box<dyn versioned::Clerk>;

/// The servers and clerks of this lab.
pub type Harness = versioned::Harness<Box<dyn Node>, Clerk>;

/// Makes the servers and clerks under test.
pub struct Solution {
    /// Makes the servers.
    pub servers: MakeServer,
    /// Makes a clerk for the servers at these ends.
    pub clerk: fn(Vec<ClientEnd>) -> Clerk,
}

/// Starts `n` servers.
pub fn harness(
    ctx: &Context,
    Solution { servers, clerk }: Solution,
    n: usize,
    net: Net,
    max_raft_state: Option<usize>,
) -> Harness {
    ctx.set_columns(Columns::Operations);
    let cluster = Cluster::new(ctx, n, net, move |setup| servers.make(setup, max_raft_state));
    Harness::new(cluster, clerk)
}
