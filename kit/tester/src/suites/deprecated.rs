//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they stay.

use std::ops::Deref;

use super::clients::{Calls, Harness};
use crate::{Cluster, Node};

impl<N: Node, C: Send + Sync + 'static, R: Calls> Harness<N, C, R> {
    #[doc(hidden)]
    #[deprecated = "use `partition_from_leader`"]
    #[track_caller]
    pub fn part_from_leader(&self) -> (Vec<usize>, Vec<usize>) {
        self.partition_from_leader()
    }
}

// `harness.crash(0)` is now `harness.cluster().crash(0)`.
#[doc(hidden)]
impl<N: Node, C: Send + Sync + 'static, R: Calls> Deref for Harness<N, C, R> {
    type Target = Cluster<N>;

    fn deref(&self) -> &Cluster<N> {
        self.cluster()
    }
}
