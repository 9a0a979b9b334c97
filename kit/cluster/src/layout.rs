//! The nodes of a cluster: their names, their groups and their addresses.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::ops::Range;

use anyhow::{Context, Error, Result, bail};
use labrpc_socket::Address;

use crate::data_dir::ClusterSize;
use crate::host::Host;
use crate::lab::Lab;
use crate::options::{Options, TOKEN_VAR};

/// The nodes of a cluster, indexed from 0, group by group. In a sharded lab, group 0 is the
/// controller; other labs have only group 0.
#[derive(Clone)]
pub(crate) struct Layout {
    pub(crate) lab: &'static Lab,
    pub(crate) group_size: usize,
    pub(crate) addresses: Vec<Host>,
    pub(crate) token: Option<String>,
}

/// The nodes that a command's argument selects.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NodeSelector {
    Nodes(Range<usize>),
    /// The leader of this group.
    Leader(usize),
}

impl Layout {
    /// Returns the layout that `--peers` describes.
    pub(crate) fn from_peers(lab: &'static Lab, options: &Options) -> Result<Self> {
        let (addresses, count) = (options.peers.clone(), options.peers.len());
        let default = if lab.sharding.is_some() { 3 } else { count };
        let servers = options.servers.map_or(default, usize::from);
        if count == 0 {
            bail!("a node needs --peers, with the addresses of all nodes");
        } else if lab.sharding.is_none() && servers != count {
            bail!("--peers has {count} addresses, but --servers is {servers}");
        } else if lab.sharding.is_some() && (count % servers != 0 || count == servers) {
            bail!(
                "--peers has {count} addresses: give {servers} for the controller, and then \
                 {servers} for each group"
            );
        }
        let token = std::env::var(TOKEN_VAR).ok().filter(|token| !token.is_empty());
        let mut seen = BTreeSet::new();
        for host in &addresses {
            // A host name that does not resolve is not an error: the node is just down.
            let mut text = host.to_string();
            if let Ok(address) = host.resolve() {
                require_token(&address, token.as_deref()).map_err(Error::msg)?;
                text = address.to_string();
            }
            if let Some(text) = seen.replace(text) {
                bail!("--peers has {text} twice");
            }
        }
        Ok(Layout { lab, group_size: servers, addresses, token })
    }

    /// Returns a layout for naming nodes only. Its addresses are placeholders with port 0.
    pub(crate) fn without_addresses(lab: &'static Lab, size: ClusterSize) -> Self {
        let servers = usize::from(size.group_size);
        let placeholder = Host::Fixed(Address::Tcp((Ipv4Addr::LOCALHOST, 0).into()));
        let addresses = vec![placeholder; servers * (1 + usize::from(size.groups))];
        Layout { lab, group_size: servers, addresses, token: None }
    }

    pub(crate) fn nodes(&self) -> Range<usize> {
        0..self.addresses.len()
    }

    pub(crate) fn groups(&self) -> Range<usize> {
        0..self.addresses.len() / self.group_size
    }

    pub(crate) fn group_of(&self, node: usize) -> usize {
        node / self.group_size
    }

    pub(crate) fn members(&self, group: usize) -> Range<usize> {
        group * self.group_size..(group + 1) * self.group_size
    }

    /// Returns whether these nodes include a majority of a group.
    pub(crate) fn is_majority(&self, group: usize, nodes: &[usize]) -> bool {
        2 * self.members(group).filter(|member| nodes.contains(member)).count() > self.group_size
    }

    pub(crate) fn group_name(&self, group: usize) -> String {
        match (&self.lab.sharding, group) {
            (None, _) => "the cluster".to_owned(),
            (Some(_), 0) => "ctrl".to_owned(),
            (Some(_), _) => format!("g{group}"),
        }
    }

    /// Returns a node's name, which also names its folder. The controller stores these names, so
    /// addresses may change across restarts.
    pub(crate) fn name(&self, node: usize) -> String {
        match self.lab.sharding {
            None => format!("s{node}"),
            Some(_) => {
                format!("{}-{}", self.group_name(self.group_of(node)), node % self.group_size)
            }
        }
    }

    pub(crate) fn names(&self, nodes: impl IntoIterator<Item = usize>) -> Vec<String> {
        nodes.into_iter().map(|node| self.name(node)).collect()
    }

    pub(crate) fn identity(&self, node: usize) -> String {
        identity(self.lab.name, &self.name(node), self.group_size)
    }

    /// Returns the node with this name or, in a lab without shards, with this number.
    pub(crate) fn find_node(&self, word: &str) -> Result<usize> {
        let matches = |name: String| name == word.to_lowercase() || name == format!("s{word}");
        self.nodes().find(|&node| matches(self.name(node))).with_context(|| {
            format!("there is no node {word}: the nodes are {}", self.names(self.nodes()).join(" "))
        })
    }

    /// Looks up a replica group by name or number. Does not match the controller.
    pub(crate) fn find_group(&self, word: &str) -> Result<usize> {
        let number = word.trim_prefix('g').parse().ok();
        number.filter(|group| (1..self.groups().end).contains(group)).with_context(|| {
            format!("there is no group {word}: the groups are g1 to g{}", self.groups().end - 1)
        })
    }

    pub(crate) fn parse_selector(&self, word: &str) -> Result<NodeSelector> {
        let group = |name: &str| self.groups().find(|&group| self.group_name(group) == name);
        match word {
            "all" => Ok(NodeSelector::Nodes(self.nodes())),
            "leader" if self.lab.sharding.is_none() => Ok(NodeSelector::Leader(0)),
            "leader" => bail!("each group has a leader: say which, as in g1-leader"),
            _ => match (group(word), word.strip_suffix("-leader").and_then(group)) {
                (Some(group), _) => Ok(NodeSelector::Nodes(self.members(group))),
                (_, Some(group)) => Ok(NodeSelector::Leader(group)),
                _ => self.find_node(word).map(|node| NodeSelector::Nodes(node..node + 1)),
            },
        }
    }
}

/// Formats the string that identifies a node. Journals store it, so it must not change.
pub(crate) fn identity(lab: &str, node: &str, servers: usize) -> String {
    format!("{lab} server {node} of {servers}")
}

/// Returns the lab and the number of servers in an [`identity`].
pub(crate) fn parse_identity(text: &str) -> Option<(String, u8)> {
    let (lab, rest) = text.split_once(" server ")?;
    let (_, servers) = rest.split_once(" of ")?;
    Some((lab.to_owned(), servers.parse().ok()?))
}

/// Extracts the group number from a node name such as `g1-0`.
pub(crate) fn parse_group(name: &str) -> Option<u8> {
    let (group, server) = name.strip_prefix('g')?.split_once('-')?;
    server.parse::<u8>().and(group.parse()).ok()
}

/// Fails if other machines can reach an address, and there is no token.
pub(crate) fn require_token(address: &Address, token: Option<&str>) -> Result<(), String> {
    if address.is_local() || token.is_some() {
        return Ok(());
    }
    Err(format!("{address} is not loopback: set {TOKEN_VAR} to a shared secret"))
}
