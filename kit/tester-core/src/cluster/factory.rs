//! The factory that makes servers under test.

use std::fmt;
use std::sync::Arc;

use crate::cluster::node::Setup;

/// Constructs servers under test: the lab's own, or ones with a seeded bug.
///
/// The body of a test takes a factory. So the same body can test the lab's own
/// servers and broken servers. `S` is the type of server that the lab's harness
/// expects, such as a boxed [`Node`](crate::Node). `X` is the type of the data
/// that a server needs in addition to its [`Setup`], such as Raft's apply
/// channel.
///
/// A clone of a factory makes the same servers.
pub struct Factory<S, X = ()>(Arc<dyn Fn(Setup, X) -> S + Send + Sync>);

impl<S, X> Factory<S, X> {
    /// Creates a factory that calls `make` for each server.
    pub fn new(make: impl Fn(Setup, X) -> S + Send + Sync + 'static) -> Self {
        Factory(Arc::new(make))
    }

    /// Makes a server.
    pub fn make(&self, setup: Setup, extra: X) -> S {
        (self.0)(setup, extra)
    }
}

// Implemented by hand, because `derive` would require `S: Clone` and `X: Clone`.
impl<S, X> Clone for Factory<S, X> {
    fn clone(&self) -> Self {
        Factory(Arc::clone(&self.0))
    }
}

impl<S, X> fmt::Debug for Factory<S, X> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Factory { .. }")
    }
}
