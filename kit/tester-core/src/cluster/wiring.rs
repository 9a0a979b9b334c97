//! The RPC endpoints ("client ends") that connect a cluster's servers to each other.
//!
//! Every ordered pair of servers has its own end. When a server restarts, it
//! gets new ends under new random names. The old ends no longer work, so no
//! message from the dead incarnation reaches a server.

use labrpc::{ClientEnd, Name, Network};

use crate::cluster::events::Partition;
use crate::faults::fault_log::Incident;
use crate::faults::{Kind, Parties};
use crate::run::context::Context;
use crate::run::locks::Shared;
use crate::run::random::randstring;

/// The length of a random end name, as in the course.
const NAME_LENGTH: usize = 20;

/// The initial mode of a test's network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Net {
    /// Every message arrives.
    Reliable,
    /// Messages are delayed a little. One in ten requests and one in ten replies
    /// is lost.
    Unreliable,
    /// The reliable network of the labs of 2013 to 2015, see
    /// [`Profile::Sockets`](labrpc::Profile::Sockets).
    Sockets,
}

/// Makes a disabled end to a server, under a random name.
pub(crate) fn fresh_end(network: &Network, server: Name) -> (Name, ClientEnd) {
    let name = Name::from(randstring(NAME_LENGTH));
    let end = network.make_end(name.clone());
    network.connect(name.clone(), server);
    (name, end)
}

/// Makes a disabled end to each of these servers, under random names.
pub(crate) fn fresh_ends(network: &Network, servers: &[Name]) -> (Vec<Name>, Vec<ClientEnd>) {
    servers.iter().map(|server| fresh_end(network, server.clone())).unzip()
}

/// The client ends that connect the servers of a cluster to each other.
pub struct Wiring {
    network: Network,
    servers: Vec<Name>,
    /// The id of server 0 in logs, traces and reports. Ids are unique within the test network.
    first_id: usize,
    /// At `[i][j]`: the name of the end from server `i` to server `j`, and whether it is enabled.
    /// Row `i` is empty until server `i` first starts.
    ends: Shared<Vec<Vec<(Name, bool)>>>,
}

impl Wiring {
    pub(crate) fn new(network: Network, servers: Vec<Name>, first_id: usize) -> Self {
        let ends = Shared::new(vec![Vec::new(); servers.len()]);
        Wiring { network, servers, first_id, ends }
    }

    pub(crate) fn server_id(&self, i: usize) -> usize {
        self.first_id + i
    }

    /// The names of the servers in the network.
    pub fn servers(&self) -> &[Name] {
        &self.servers
    }

    /// Replaces the ends of server `i` with new, disabled ends.
    pub(crate) fn replace_ends(&self, i: usize) -> Vec<ClientEnd> {
        let (fresh, ends) = fresh_ends(&self.network, &self.servers);
        let fresh = fresh.into_iter().map(|name| (name, false)).collect();
        for (old, _) in self.ends.with(|names| std::mem::replace(&mut names[i], fresh)) {
            self.network.delete_end(old);
        }
        ends
    }

    /// Enables or disables calls from server `i` to server `j`.
    pub(crate) fn enable(&self, i: usize, j: usize, enabled: bool) {
        let name = self.ends.with(|names| {
            let (name, is_enabled) = names[i].get_mut(j)?;
            *is_enabled = enabled;
            Some(name.clone())
        });
        if let Some(name) = name {
            self.network.enable(name, enabled);
        }
    }

    pub(crate) fn is_enabled(&self, i: usize, j: usize) -> bool {
        self.ends.with(|names| names[i].get(j).is_some_and(|&(_, is_enabled)| is_enabled))
    }

    pub(crate) fn enable_both_ways(&self, i: usize, j: usize, enabled: bool) {
        self.enable(i, j, enabled);
        if i != j {
            self.enable(j, i, enabled);
        }
    }

    /// Connects the servers within each group, and disconnects the groups from
    /// each other. Adds this to the fault log of the test.
    pub fn partition(&self, context: &Context, groups: &[&[usize]]) {
        context.log_incident(Incident::partition(groups));
        context.state().coverage().record_fault(Kind::Partition, groups.len() > 1);
        let name = |&i: &usize| format!("S{}", self.server_id(i));
        let names = |group: &&[usize]| group.iter().map(name).collect::<Vec<_>>().join(" ");
        let parts: Vec<String> = groups.iter().map(names).collect();
        log::info!(target: "TEST", "the partitions are {}", parts.join(" | "));
        let group_of = |server: usize| groups.iter().position(|group| group.contains(&server));
        let n = self.servers.len();
        // A server in no group forms its own side, and empty groups are ignored.
        let mut sides = Vec::from_iter(groups.iter().map(|group| group.to_vec()));
        sides.extend((0..n).filter(|&i| group_of(i).is_none()).map(|i| vec![i]));
        sides.retain(|members| !members.is_empty());
        for (side, members) in sides.iter().enumerate() {
            let servers = members.iter().map(|&i| self.server_id(i)).collect::<Parties>().bits();
            labrt::trace::note(Partition { side, sides: sides.len(), servers }, String::new);
        }
        for i in 0..n {
            for j in i..n {
                let together = group_of(i).is_some() && group_of(i) == group_of(j);
                self.enable_both_ways(i, j, together);
            }
        }
    }
}
