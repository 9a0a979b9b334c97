//! Executes user commands, such as `put`, `kill` and `partition`, on a running cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Error, Result, anyhow, bail};
use labrt::sync::{Mutex, MutexGuard};
use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::clerks::{ClerkError, ClerkPool};
use crate::client::NodeLink;
use crate::data_dir::DataDir;
use crate::lab::{Reply, Request};
use crate::layout::{Layout, NodeSelector};
use crate::options::Command;
use crate::processes::Processes;
use crate::protocol::{QUERY_TIMEOUT, Status, separates};
use crate::{bench, identity, replace, status};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A running cluster. Several commands can run on it at the same time.
pub(crate) struct Cluster {
    pub(crate) layout: Layout,
    pub(crate) data_dir: DataDir,
    pub(crate) clerks: ClerkPool,
    /// Held while a benchmark runs, because two benchmarks would write the same keys.
    pub(crate) bench_lock: Mutex<()>,
    links: Vec<NodeLink>,
    /// `None` with `--peers`, where the user manages the processes.
    processes: Option<Mutex<Processes>>,
}

impl Cluster {
    pub(crate) fn new(layout: Layout, data_dir: DataDir, processes: Option<Processes>) -> Self {
        let links = layout.nodes().map(|node| NodeLink::to_node(&layout, node)).collect();
        let (clerks, processes) = (ClerkPool::new(&layout), processes.map(Mutex::new));
        Cluster { layout, data_dir, clerks, bench_lock: Mutex::new(()), links, processes }
    }

    /// Runs a command, and returns its output. `timeout` bounds each wait for the servers.
    pub(crate) fn run(&self, command: Command, timeout: Duration) -> Result<String> {
        let lab = self.layout.lab;
        let unsupported = |what: &str| Err(anyhow!("{} has no {what}", lab.name));
        let call = |key: &str, request| self.call(key, request, timeout);
        let report = |verb: &str, nodes: Vec<usize>| {
            format!("{verb} {}\n", self.layout.names(nodes).join(" "))
        };
        match command {
            Command::Append { .. } if lab.has_versions => unsupported("append"),
            Command::Put { version: Some(_), .. } if !lab.has_versions => {
                unsupported("versions: write a value with spaces in quotes")
            }
            Command::Join { .. } | Command::Leave { .. } if lab.sharding.is_none() => {
                unsupported("groups")
            }
            Command::Get { key } => self.format_reply(&key, call(&key, Request::Get)?),
            Command::Append { key, value } => {
                self.format_reply(&key, call(&key, Request::Append(value))?)
            }
            Command::Put { key, value, mut version } => {
                if lab.has_versions && version.is_none() {
                    version = Some(call(&key, Request::Get)?.version());
                }
                self.format_reply(&key, call(&key, Request::Put(value, version.unwrap_or(0)))?)
            }
            Command::Status => Ok(status::report(self, timeout)),
            Command::Kill { nodes } => {
                let nodes = self.select_nodes(&nodes, timeout)?;
                self.processes()?.kill(&nodes);
                Ok(report("killed", nodes))
            }
            Command::Restart { nodes } => {
                let nodes = if nodes.is_empty() {
                    self.down_nodes()?
                } else {
                    self.select_nodes(&nodes, timeout)?
                };
                self.restart(&nodes, timeout)?;
                Ok(if nodes.is_empty() {
                    "no node is down\n".into()
                } else {
                    report("restarted", nodes)
                })
            }
            Command::Replace { node } => replace::run(self, self.layout.find_node(&node)?, timeout),
            Command::Partition { nodes } => {
                let side = self.select_nodes(&nodes, timeout)?;
                if side.len() == self.links.len() {
                    bail!("a partition needs nodes on both sides");
                }
                self.partition(&side).map(|()| report("cut off", side))
            }
            Command::Heal => self.partition(&[]).map(|()| "healed\n".to_owned()),
            Command::Join { names } => self.reconfigure(&names, true, timeout),
            Command::Leave { names } => self.reconfigure(&names, false, timeout),
            Command::Bench(load) => bench::run(self, &load, timeout),
            Command::Stop => {
                self.processes()?.kill(&Vec::from_iter(self.layout.nodes()));
                Ok("stopped\n".to_owned())
            }
        }
    }

    pub(crate) fn processes(&self) -> Result<MutexGuard<'_, Processes>> {
        let message =
            "the nodes of --peers run on their own: stop and start them on their machines";
        Ok(self.processes.as_ref().context(message)?.lock())
    }

    /// Queries a node's status. The error explains why the node is unavailable.
    pub(crate) fn status(&self, node: usize) -> Result<Status> {
        if let Ok(mut processes) = self.processes() {
            if processes.is_killed(node) {
                bail!("killed");
            }
            if let Some(reason) = processes.crash_reason(node) {
                bail!(reason);
            }
        }
        match self.links[node].rpc(QUERY_TIMEOUT, |node| node.status(&())).map_err(Error::msg)? {
            Ok(status) => Ok(status),
            Err(awaited) if awaited.is_empty() => bail!("starting"),
            Err(awaited) => bail!(identity::waiting_message(&self.layout, &awaited)),
        }
    }

    /// Restarts nodes, and waits until they are ready.
    pub(crate) fn restart(&self, nodes: &[usize], timeout: Duration) -> Result<()> {
        self.processes()?.restart(nodes)?;
        self.await_all_ready(nodes, timeout).into_values().next().map_or(Ok(()), Err)
    }

    /// Waits until newly started nodes are serving and have verified each other's disks. Returns
    /// the error of each node that fails.
    pub(crate) fn await_all_ready(
        &self,
        nodes: &[usize],
        timeout: Duration,
    ) -> BTreeMap<usize, Error> {
        let mut errors = BTreeMap::new();
        for &node in nodes {
            if let Err(error) = self.await_ready(node, timeout) {
                errors.insert(node, error);
            }
        }
        for &node in nodes {
            if !errors.contains_key(&node)
                && self.links[node].rpc(QUERY_TIMEOUT, |it| it.check(&())).is_err()
                && let Err(error) = self.await_ready(node, timeout)
            {
                errors.insert(node, error);
            }
        }
        // A node's repair hint depends on which other nodes failed, which is known only now.
        for &node in nodes {
            if let Some(failure) = self.crash_reason(node) {
                errors.insert(node, Error::msg(failure));
            }
        }
        errors
    }

    /// Returns an error message if the node's process exited without a `kill` command.
    pub(crate) fn crash_reason(&self, node: usize) -> Option<String> {
        let reason = self.processes().ok()?.crash_reason(node)?;
        Some(format!("{} has stopped: {reason}", self.layout.name(node)))
    }

    fn await_ready(&self, node: usize, timeout: Duration) -> Result<()> {
        let started = Instant::now();
        while let Err(reason) = self.status(node) {
            if let Some(failure) = self.crash_reason(node) {
                bail!(failure);
            }
            if let Some(peer) = self.blocking_peer(node) {
                let name = self.layout.name(node);
                let waits = identity::waiting_message(&self.layout, &[peer]);
                bail!(self.crash_reason(peer).unwrap_or(format!("{name} {waits}")));
            }
            // A short timeout is meant for operations. Startup reads and writes the whole state.
            if started.elapsed() > timeout.max(Duration::from_secs(10)) {
                bail!("{} has not started in time: {reason:#}", self.layout.name(node));
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Returns a peer that is down and that `node` needs in order to start.
    fn blocking_peer(&self, node: usize) -> Option<usize> {
        let down = self.down_nodes().ok().filter(|down| !down.is_empty())?;
        let awaited = self.links[node].rpc(QUERY_TIMEOUT, |node| node.status(&())).ok()?.err()?;
        awaited.into_iter().find(|peer| down.contains(peer))
    }

    pub(crate) fn await_leader(&self, group: usize, timeout: Duration) -> Result<usize> {
        let started = Instant::now();
        loop {
            if let Some(leader) = self.leader(group) {
                return Ok(leader);
            } else if started.elapsed() > timeout {
                bail!("{} has no leader", self.layout.group_name(group));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the leader of a group. A leader in a minority may not know that it is deposed.
    pub(crate) fn leader(&self, group: usize) -> Option<usize> {
        let members = || self.layout.members(group);
        let leads = |&node: &usize| {
            let Ok(Status { is_leader: true, side, .. }) = self.status(node) else { return false };
            2 * members().filter(|&peer| !separates(&side, node, peer)).count() > members().len()
        };
        let leaders: Vec<usize> = members().filter(leads).collect();
        leaders.first().copied().filter(|_| leaders.len() == 1)
    }

    /// Builds the error for a failed clerk. After a timeout, it lists the unavailable nodes.
    pub(crate) fn clerk_error(&self, failure: ClerkError, timeout: Duration) -> Error {
        if let ClerkError::Panicked(message) = failure {
            return anyhow!("the clerk has panicked: {message}");
        }
        let is_down =
            |node| Some(format!("{}: {:#}", self.layout.name(node), self.status(node).err()?));
        let down: String =
            self.layout.nodes().filter_map(is_down).map(|it| format!("; {it}")).collect();
        anyhow!("no reply within {timeout:?}, but a write may still take effect{down}")
    }

    fn call(&self, key: &str, request: Request, timeout: Duration) -> Result<Reply> {
        self.clerks.call(key, request, timeout).map_err(|error| self.clerk_error(error, timeout))
    }

    fn format_reply(&self, key: &str, reply: Reply) -> Result<String> {
        match reply {
            Reply::Value(value, version) if self.layout.lab.has_versions => {
                Ok(format!("{value} (version {version})\n"))
            }
            Reply::Value(value, _) => Ok(value + "\n"),
            Reply::Done => Ok("ok\n".to_owned()),
            Reply::NoKey => bail!("there is no key {key:?}"),
            Reply::WrongVersion => bail!("the key {key:?} has another version"),
            Reply::Maybe => bail!("the put may have taken effect: get {key:?} to find out"),
        }
    }

    /// Resolves selectors such as `s0`, `all` and `leader` to node indices.
    fn select_nodes(&self, words: &[String], timeout: Duration) -> Result<Vec<usize>> {
        let mut nodes = BTreeSet::new();
        for word in words {
            match self.layout.parse_selector(word)? {
                NodeSelector::Nodes(range) => nodes.extend(range),
                NodeSelector::Leader(group) => _ = nodes.insert(self.await_leader(group, timeout)?),
            }
        }
        Ok(Vec::from_iter(nodes))
    }

    /// Returns the nodes that have no process.
    pub(crate) fn down_nodes(&self) -> Result<Vec<usize>> {
        let mut processes = self.processes()?;
        let is_down =
            |&node: &usize| processes.is_killed(node) || processes.crash_reason(node).is_some();
        Ok(self.layout.nodes().filter(is_down).collect())
    }

    fn partition(&self, side: &[usize]) -> Result<()> {
        if let Ok(mut processes) = self.processes() {
            processes.partition_side = side.to_vec();
        }
        let send =
            |node: usize| self.links[node].rpc(QUERY_TIMEOUT, |it| it.partition(&side.to_vec()));
        let missed: Vec<_> =
            self.layout.nodes().filter_map(|it| Some((it, send(it).err()?))).collect();
        // A node that is down gets the partition from its supervisor.
        let down = self.down_nodes().unwrap_or_default();
        match missed.iter().find(|(node, _)| !down.contains(node)) {
            Some((node, why)) => bail!("{} has missed this: {why}", self.layout.name(*node)),
            None => Ok(()),
        }
    }

    /// Adds groups to the shard configuration or removes them, and formats the result.
    fn reconfigure(&self, words: &[String], joins: bool, timeout: Duration) -> Result<String> {
        let layout = self.layout.clone();
        let groups = words.iter().map(|word| Ok(layout.find_group(word)? as u64));
        let gids = Vec::from_iter(groups.collect::<Result<BTreeSet<u64>>>()?);
        let changed = self.clerks.with_controller(timeout, move |controller| {
            // A student's controller is not required to reject invalid requests.
            let joined = controller.config().groups;
            if let Some(gid) = gids.iter().find(|gid| joined.contains(gid) == joins) {
                bail!("g{gid} has {} joined", if joins { "already" } else { "not" });
            } else if joins {
                let names = |&gid: &u64| (gid, layout.names(layout.members(gid as usize)));
                controller.join(&gids.iter().map(names).collect());
            } else if gids.len() == joined.len() {
                bail!("one group must stay, to hold the shards");
            } else {
                controller.leave(&gids);
            }
            Ok(status::format_config(&controller.config()))
        });
        changed.map_err(|error| self.clerk_error(error, timeout))?
    }
}
