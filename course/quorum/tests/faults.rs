//! Clients use the register while servers crash and the network fails.

mod workload;

use quorum::{Client, Server, Stamped};
use tester::faults::Faults;
use tester::rules::Rules;
use tester::{Cluster, Net};

tester::node! {
    /// A server, as the cluster sees it. It has no threads to kill, and never leads.
    struct Node(Server) without kill, is_leader;
}

/// The tester checks this at each step of a server.
fn rules() -> Rules<Stamped> {
    Rules::new(()).rule("a server keeps the newest value", |(), step, _| match step.change() {
        Some((before, after)) if after < before => Err(step.broke("it takes an older one")),
        _ => Ok(()),
    })
}

#[test]
fn survives_faults() {
    tester::test("Test: the register survives random faults", |ctx| {
        Faults::new(ctx);
        let start = |setup: tester::Setup| Node(Server::start(setup.persister));
        let cluster = Cluster::new(ctx, 3, Net::Reliable, start);
        cluster.check_rules(rules(), |node| node.0.view());
        workload::run(ctx, cluster);
    });
}
