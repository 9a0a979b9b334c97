//! Starts the replica groups of a sharded key/value service, and tests their shard handovers.
//!
//! A sharded lab's harness starts its controller and its clerks, and leaves the network and the
//! groups to [`Groups`]. The labs of 2013 to 2015 use a different network, and also share their
//! test bodies: see [`y2015`].

mod admin;
mod deposed_leader;
mod outages;
mod random_faults;
mod snapshot_restore;
pub mod y2015;

use std::any::Any;

use labrpc::{ClientEnd, Name, Network, Service};

pub use self::outages::{check_handover_outage, check_retry_at_stale_server};
pub use self::random_faults::Change;
use crate::faults::LateRequests;
use crate::unstable::Links;
use crate::{Cluster, Context, Factory, Net, Node, TestNetwork, Watch};

/// The id of a group.
pub type Gid = u64;

/// The gid of the first group. Gids are consecutive.
const FIRST_GID: Gid = 100;

/// Returns the gid of group `g`.
pub fn gid(g: usize) -> Gid {
    FIRST_GID + g as Gid
}

/// Returns the names of the servers of group `g`, which has `servers` of them.
pub fn names(g: usize, servers: usize) -> Vec<String> {
    (0..servers).map(|i| format!("{}{i}", name_prefix(g))).collect()
}

fn name_prefix(g: usize) -> String {
    format!("server-{}-", gid(g))
}

/// What a server of a group needs in addition to its [`Setup`](crate::Setup).
#[derive(Debug)]
pub struct Member {
    /// The id of the server's group.
    pub gid: Gid,
    /// The size in bytes above which the server trims its log.
    pub max_raft_state: Option<usize>,
    /// The server's ends to the controller.
    pub ctrlers: Vec<ClientEnd>,
    /// Makes the server's ends to the controller and to other groups.
    pub links: Links,
}

/// Makes the servers of the groups.
pub type MakeServer = Factory<ShardNode, Member>;

/// A server of a group.
pub struct ShardNode {
    /// The server itself.
    pub server: Box<dyn Node>,
    /// The server's ends to the controller and to other groups.
    pub links: Links,
    /// Data that the factory stores here for its tests.
    pub extra: Box<dyn Any + Send + Sync>,
}

impl Node for ShardNode {
    fn services(&self) -> Vec<Service> {
        self.server.services()
    }

    fn kill(&self) {
        self.server.kill();
    }

    fn is_leader(&self) -> bool {
        self.server.is_leader()
    }

    fn describe(&self) -> Option<String> {
        self.server.describe()
    }

    fn replica_rule(&self) -> Option<&'static str> {
        self.server.replica_rule()
    }

    fn show_replica(&self, show: crate::rules::Show<'_>) {
        self.server.show_replica(show);
    }

    fn watch(&self) -> Vec<Watch> {
        self.server.watch()
    }
}

/// The network of a test, and the groups on it.
pub struct Groups {
    test_network: TestNetwork,
    late_requests: LateRequests,
    groups: Vec<Cluster<ShardNode>>,
}

impl Groups {
    /// Creates a reliable network without servers.
    pub fn new(context: &Context) -> Self {
        let test_network = TestNetwork::new(context, Net::Reliable);
        Groups { test_network, late_requests: LateRequests::default(), groups: Vec::new() }
    }

    /// Starts one more group. `ctrlers` names the servers of the controller.
    pub fn add_group(
        &mut self,
        make: &MakeServer,
        servers: usize,
        max_raft_state: Option<usize>,
        ctrlers: &[Name],
    ) {
        // Capturing the test network itself would prevent it from being closed.
        let (network, late) = (self.network().clone(), self.late_requests.clone());
        let faults = self.test_network.context().faults();
        let (g, make, ctrlers) = (self.groups.len(), make.clone(), ctrlers.to_vec());
        self.groups.push(Cluster::on(&self.test_network, &name_prefix(g), servers, move |setup| {
            let links = Links::of_server(&network, &late, faults.as_ref());
            let ctrlers = links.to_all(&ctrlers);
            make.make(setup, Member { gid: gid(g), max_raft_state, ctrlers, links })
        }));
    }

    /// The network, for the clusters of controllers.
    pub fn test_network(&self) -> &TestNetwork {
        &self.test_network
    }

    /// The network, for its settings.
    pub fn network(&self) -> &Network {
        self.test_network.network()
    }

    /// The setting that decides how many requests of clerks and groups arrive twice.
    pub fn late(&self) -> &LateRequests {
        &self.late_requests
    }

    /// Creates the connections of a clerk.
    pub fn links(&self) -> Links {
        Links::with_late_requests(self.network(), &self.late_requests)
    }

    /// The servers of group `g`.
    pub fn group(&self, g: usize) -> &Cluster<ShardNode> {
        &self.groups[g]
    }

    /// All groups.
    pub fn groups(&self) -> &[Cluster<ShardNode>] {
        &self.groups
    }

    /// Opens or cuts the connections from server `i` of group `g` to other groups and to the
    /// controller. Clients still reach the server. Does nothing if the server is down.
    pub fn open_links(&self, g: usize, i: usize, open: bool) {
        if let Some(node) = self.groups[g].node(i) {
            node.links.open_all(open);
        }
    }

    /// Crashes all servers of group `g`.
    pub fn shutdown_group(&self, g: usize) {
        (0..self.groups[g].n()).for_each(|i| self.groups[g].crash(i));
    }
}
