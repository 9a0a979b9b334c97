//! Trace events for server starts, crashes and partitions. `peer` is a server's test-wide id.

labrt::trace_events! {
    /// The test creates the first cluster of a network, so server ids begin at 0 again.
    NewService = "new_service" {}

    /// The test starts a server; `incarnation` counts its starts from 1.
    Boot = "boot" { peer: usize, incarnation: u64 }

    /// The server restarts, and `text` has what it had saved.
    Saved = "saved" { peer: usize }

    /// A server is about to crash, so its state is read once more.
    Stopping = "stopping" { peer: usize }

    /// The test crashes a server.
    Crash = "crash" { peer: usize }

    /// The constructor of a server has returned.
    Started = "started" { peer: usize }

    /// The server has the name in `text`.
    Named = "name" { peer: usize }

    /// A server's machine fails, and sends no more messages.
    MachineFails = "machine_fails" { peer: usize }

    /// The test calls a server's `kill`.
    Kill = "kill" { peer: usize }

    /// The test connects a server to the other connected servers.
    Connect = "connect" { peer: usize }

    /// The test disconnects a server.
    Disconnect = "disconnect" { peer: usize }

    /// The test divides a cluster into `sides` groups, and this is number `side`. `servers` has
    /// one bit for each server.
    Partition = "partition" { side: usize, sides: usize, servers: u64 }
}

/// Records that the test calls a server's `kill` itself, and not through its cluster.
pub fn note_kill(server: usize) {
    labrt::trace::note(Kill { peer: server }, String::new);
}
