//! Clients use the register while servers crash and the network fails.

#[path = "../../quorum/tests/workload/mod.rs"]
mod workload;

use register::{Client, Server};
use tester::faults::Faults;
use tester::{Cluster, Net, Setup};

tester::node! {
    /// A server, as the cluster sees it.
    struct Node(Server);
}

#[test]
fn survives_faults() {
    tester::test("Test: the register on raft-rs survives random faults", |ctx| {
        Faults::new(ctx);
        let start = |setup: Setup| Node(Server::start(setup.ends, setup.me, setup.persister));
        workload::run(ctx, Cluster::new(ctx, 3, Net::Reliable, start));
    });
}
