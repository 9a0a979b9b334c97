//! A Raft cluster with fault injection, which the torture tests share.

use std::sync::Arc;

use labrt::thread;
use labrt::time::Duration;
use tester::faults::{Crashes, Faults, Kind, Walk};
use tester::{Context, Net, Node};

use crate::{Edition, Harness, MakeRaft, Proposal, Snapshots, ms, random};

/// A cluster and its faults.
pub(super) struct Stage {
    pub(super) walk: Walk<'static>,
    pub(super) faults: Faults,
    pub(super) h: Harness,
}

impl Stage {
    /// Starts `servers` Rafts, which agree on a first command.
    pub(super) fn new(ctx: &Context, make: MakeRaft, servers: usize, snapshots: Snapshots) -> Self {
        let faults = Faults::new(ctx);
        let h = Harness::with(ctx, make, servers, Net::Reliable, snapshots, Edition::Y2024);
        // The calls of a killed server must end within a limited time, or the test
        // fails. `Faults` already delays messages. With the network's long delays as
        // well, a call could take too long.
        h.cluster().network().set_long_delays(false);
        h.one(random(), servers, true);
        Stage { walk: Walk::new(ctx).over(Arc::clone(h.cluster()), Crashes::Restart), faults, h }
    }

    /// Makes these kinds of faults frequent in random rounds.
    pub(super) fn favouring(self, kinds: &[Kind]) -> Self {
        Stage { walk: self.walk.favouring(kinds), ..self }
    }

    /// Lets the cluster run for a while. Servers that crash meanwhile start again at once.
    pub(super) fn run(&self, time: Duration) {
        self.walk.run(time);
    }

    /// Returns whether server `i` believes that it leads.
    pub(super) fn leads(&self, i: usize) -> bool {
        self.h.cluster().leads(i)
    }

    /// Offers a command to server `i`, if it runs. The client has a thread, which can stall
    /// inside the Raft.
    pub(super) fn offer(&self, i: usize, command: fn() -> Proposal) {
        let Some(node) = self.h.cluster().node(i) else { return };
        thread::on_behalf_of(Some(node.life().server), || {
            thread::go("client", move || {
                node.is_leader();
                node.start(command().to_bytes());
            });
        });
    }

    /// Cuts off one leader after another until server `i` leads. Returns false
    /// if that takes too long.
    pub(super) fn elect(&self, i: usize) -> bool {
        for _ in 0..6 {
            match self.h.cluster().leader() {
                Some(leader) if leader == i => return true,
                Some(leader) => {
                    self.h.cluster().disconnect(leader);
                    self.run(ms(700));
                    self.h.cluster().connect(leader);
                }
                None => self.run(ms(300)),
            }
        }
        false
    }

    /// Starts and connects all servers, and ends all faults. Then all servers
    /// must agree.
    pub(super) fn heal(&self) {
        self.walk.heal();
        let cluster = self.h.cluster();
        (0..cluster.n()).filter(|&i| !cluster.is_alive(i)).for_each(|i| cluster.start(i));
        cluster.connect_living();
        self.h.one(random(), cluster.n(), true);
    }
}
