//! The RPC endpoints that connect a clerk (a service's client) to the servers.

use labrpc::{ClientEnd, Name, Network};

use crate::cluster::wiring::fresh_ends;

/// A clerk's randomly named client ends, one for each server of a cluster.
///
/// The ends are disabled until [`connect`](Self::connect). The connections
/// between the servers do not affect these ends. So a clerk can reach a server
/// even if that server is disconnected from its peers.
#[derive(Debug)]
pub struct ClerkEnds {
    network: Network,
    names: Vec<Name>,
    ends: Vec<ClientEnd>,
}

impl ClerkEnds {
    /// Makes disabled ends to these servers.
    pub fn new(network: &Network, servers: &[Name]) -> Self {
        let (names, ends) = fresh_ends(network, servers);
        ClerkEnds { network: network.clone(), names, ends }
    }

    /// Returns a copy of the ends, in the order of the servers.
    pub fn ends(&self) -> Vec<ClientEnd> {
        self.ends.clone()
    }

    /// Enables calls to these servers.
    pub fn connect(&self, servers: impl IntoIterator<Item = usize>) {
        self.enable(servers, true);
    }

    /// Disables calls to these servers.
    pub fn disconnect(&self, servers: impl IntoIterator<Item = usize>) {
        self.enable(servers, false);
    }

    fn enable(&self, servers: impl IntoIterator<Item = usize>, enabled: bool) {
        for server in servers {
            self.network.enable(self.names[server].clone(), enabled);
        }
    }

    /// Removes the ends from the network.
    pub fn delete(self) {
        for name in self.names {
            self.network.delete_end(name);
        }
    }
}
