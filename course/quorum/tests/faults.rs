//! Clients use the register while servers crash and the network fails.

use labrt::time::Duration;
use quorum::{Client, Server, Stamped};
use tester::clients::Harness;
use tester::faults::{Crashes, Faults, Walk};
use tester::register::{self, Register};
use tester::rules::Rules;
use tester::{Cluster, Net};

tester::node! {
    /// A server, as the cluster sees it. It has no threads to kill, and never leads.
    struct Node(Server) without kill, is_leader;
}

/// A client, as the workload sees it.
struct Clerk(Client);

impl Register for Clerk {
    fn read(&self) -> Option<i64> {
        self.0.read()
    }

    fn write(&self, value: i64) {
        self.0.write(value);
    }
}

/// The tester checks this at each step of a server.
fn rules() -> Rules<Stamped> {
    Rules::<Stamped>::new(())
        .rule("a server keeps the newest value", |(), step, _| match step.change() {
            Some((before, after)) if after < before => Err(step.broke("it takes an older one")),
            _ => Ok(()),
        })
        .rule("a new version follows one that some server has", |(), step, servers| {
            let Some((before, after)) = step.change() else { return Ok(()) };
            let has_it = |server| {
                let view = if server == step.server { Some(before) } else { servers.view(server) };
                view.is_some_and(|view| view.version + 1 >= after.version)
            };
            // This also counts the servers whose last steps the rules have not seen.
            if servers.may_hold(1, has_it).is_empty() {
                return Err(step.broke("no server has the version before"));
            }
            Ok(())
        })
}

#[test]
fn survives_faults() {
    tester::test("Test: the register survives random faults", |ctx| {
        ctx.outside_course();
        Faults::new(ctx);
        let start = |setup: tester::Setup| Node(Server::start(setup.persister));
        let cluster = Cluster::new(ctx, 3, Net::Reliable, start);
        cluster.check_rules(rules(), |node| node.0.view());
        let harness = Harness::new(cluster, |ends| Clerk(Client::new(ends)));
        register::with_clients(&harness, || {
            let walk = Walk::new(ctx).over(harness.cluster(), Crashes::Restart);
            for _ in walk.rounds(4) {
                walk.round(Duration::from_secs(3));
            }
        });
    });
}
