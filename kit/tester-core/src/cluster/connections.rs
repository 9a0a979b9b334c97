//! Connects, disconnects and partitions the servers of a cluster.

use labrt::trace;

use super::Cluster;
use crate::cluster::events;
use crate::cluster::node::Node;
use crate::faults::Kind;
use crate::faults::fault_log::IncidentKind;

impl<N: Node> Cluster<N> {
    /// Connects every living server.
    pub fn connect_living(&self) {
        for i in self.status().living_servers() {
            self.connect(i);
        }
    }

    /// Connects server `i` to every connected server and to itself.
    pub fn connect(&self, i: usize) {
        trace::event(events::Connect { peer: self.server_id(i) });
        self.log_incident(i, IncidentKind::Connect);
        log::info!(target: "TEST", "S{} is connected", self.server_id(i));
        let connected = self.status.with(|status| {
            status.connected[i] = true;
            status.connected_servers()
        });
        for j in connected {
            self.wiring.enable_both_ways(i, j, true);
        }
    }

    /// Disconnects server `i` from every server.
    pub fn disconnect(&self, i: usize) {
        trace::event(events::Disconnect { peer: self.server_id(i) });
        self.log_incident(i, IncidentKind::Disconnect);
        log::info!(target: "TEST", "S{} is cut off", self.server_id(i));
        if self.is_alive(i) {
            self.context().state().coverage().record_fault(Kind::Partition, true);
        }
        self.status.with(|status| status.connected[i] = false);
        for j in 0..self.n() {
            self.wiring.enable_both_ways(i, j, false);
        }
    }

    /// Connects the servers within each group, and disconnects the groups from each other.
    pub fn partition(&self, groups: &[&[usize]]) {
        self.wiring.partition(self.context(), groups);
    }

    /// Partitions the servers randomly into this many groups.
    pub fn partition_at_random(&self, groups: usize) {
        let mut members = vec![Vec::new(); groups];
        (0..self.n()).for_each(|i| members[labrt::rng().below(groups as u64) as usize].push(i));
        self.partition(&members.iter().map(Vec::as_slice).collect::<Vec<_>>());
    }

    /// Ends a partition: connects all servers with each other.
    pub fn heal(&self) {
        self.partition(&[&Vec::from_iter(0..self.n())]);
    }

    /// Returns a majority and a minority, with `leader` last in the minority.
    pub fn make_partition(&self, leader: usize) -> (Vec<usize>, Vec<usize>) {
        let mut majority: Vec<usize> = (0..self.n()).filter(|&server| server != leader).collect();
        let mut minority = majority.split_off(self.n() / 2 + 1);
        minority.push(leader);
        (majority, minority)
    }

    /// Returns whether server `i` is connected. A partition does not change this.
    pub fn is_connected(&self, i: usize) -> bool {
        self.status.with(|status| status.connected[i])
    }

    /// The connected servers, in order. All are alive, because a crash disconnects a server.
    pub fn connected(&self) -> Vec<usize> {
        self.status.with(|status| status.connected_servers())
    }

    /// Makes the network reliable or unreliable from now on.
    pub fn set_reliable(&self, reliable: bool) {
        log::info!(target: "TEST", "the network is {}reliable", if reliable { "" } else { "un" });
        if !reliable {
            self.context().state().coverage().record_lossy_network();
        }
        self.network().set_reliable(reliable);
    }

    /// Makes this cluster's servers reliable or unreliable, without affecting other clusters.
    pub fn set_servers_reliable(&self, reliable: bool) {
        (0..self.n()).for_each(|i| self.set_server_reliable(i, reliable));
    }

    /// Makes server `i` reliable or unreliable. The setting survives restarts.
    pub fn set_server_reliable(&self, i: usize, reliable: bool) {
        let un = if reliable { "" } else { "un" };
        log::info!(target: "TEST", "S{} is {un}reliable", self.server_id(i));
        if !reliable {
            self.context().state().coverage().record_lossy_network();
        }
        self.network().set_server_reliable(self.names()[i].clone(), reliable);
    }

    /// Sets whether server `i` is deaf: no new request reaches it, not even its own.
    pub fn set_deaf(&self, i: usize, deaf: bool) {
        let state = if deaf { "is deaf" } else { "hears again" };
        log::info!(target: "TEST", "S{} {state}", self.server_id(i));
        self.network().set_deaf(self.names()[i].clone(), deaf);
    }

    /// Sets whether the network delays many replies for a long time.
    pub fn set_long_reordering(&self, reordering: bool) {
        log::info!(target: "TEST", "long reordering: {reordering}");
        self.network().set_long_reordering(reordering);
    }
}
