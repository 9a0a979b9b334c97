//! Runs the commands on a cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Error, Result, anyhow, bail};
use labrt::sync::{Mutex, MutexGuard};
use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::clerks::{Clerks, NoResult};
use crate::home::Home;
use crate::lab::{Reply, Request};
use crate::layout::{Layout, Named};
use crate::link::Link;
use crate::options::Command;
use crate::processes::Processes;
use crate::protocol::{QUESTION, Status, separates};
use crate::{bench, identity, replace, status};

/// The pause between two questions to a node.
pub(crate) const POLL: Duration = Duration::from_millis(10);

/// A running cluster. Several commands can run on it at the same time.
pub(crate) struct Cluster {
    pub(crate) layout: Layout,
    pub(crate) home: Home,
    pub(crate) clerks: Clerks,
    /// Held by the benchmark that runs. Two would write the same keys.
    pub(crate) bench: Mutex<()>,
    links: Vec<Link>,
    /// `None` if the user has started the nodes.
    processes: Option<Mutex<Processes>>,
}

impl Cluster {
    pub(crate) fn new(layout: Layout, home: Home, processes: Option<Processes>) -> Self {
        let links = layout.nodes().map(|node| Link::to(&layout, node)).collect();
        let (clerks, processes) = (Clerks::new(&layout), processes.map(Mutex::new));
        Cluster { layout, home, clerks, bench: Mutex::new(()), links, processes }
    }

    /// Runs a command, and returns its output. `limit` is the longest wait for the servers.
    pub(crate) fn run(&self, command: Command, limit: Duration) -> Result<String> {
        let lab = self.layout.lab;
        let lacks = |what: &str| Err(anyhow!("{} has no {what}", lab.name));
        let call = |key: &str, request| self.call(key, request, limit);
        let said = |verb: &str, nodes: Vec<usize>| {
            format!("{verb} {}\n", self.layout.names(nodes).join(" "))
        };
        match command {
            Command::Append { .. } if lab.has_versions => lacks("append"),
            Command::Put { version: Some(_), .. } if !lab.has_versions => {
                lacks("versions: write a value with spaces in quotes")
            }
            Command::Join { .. } | Command::Leave { .. } if lab.sharding.is_none() => {
                lacks("groups")
            }
            Command::Get { key } => self.shown(&key, call(&key, Request::Get)?),
            Command::Append { key, value } => self.shown(&key, call(&key, Request::Append(value))?),
            Command::Put { key, value, mut version } => {
                if lab.has_versions && version.is_none() {
                    version = Some(call(&key, Request::Get)?.version());
                }
                self.shown(&key, call(&key, Request::Put(value, version.unwrap_or(0)))?)
            }
            Command::Status => Ok(status::show(self, limit)),
            Command::Kill { nodes } => {
                let nodes = self.choose(&nodes, limit)?;
                self.processes()?.kill(&nodes);
                Ok(said("killed", nodes))
            }
            Command::Restart { nodes } => {
                let nodes =
                    if nodes.is_empty() { self.down()? } else { self.choose(&nodes, limit)? };
                self.restart(&nodes, limit)?;
                Ok(if nodes.is_empty() {
                    "no node is down\n".into()
                } else {
                    said("restarted", nodes)
                })
            }
            Command::Replace { node } => replace::run(self, self.layout.node(&node)?, limit),
            Command::Partition { nodes } => {
                let side = self.choose(&nodes, limit)?;
                if side.len() == self.links.len() {
                    bail!("a partition needs nodes on both sides");
                }
                self.partition(&side).map(|()| said("cut off", side))
            }
            Command::Heal => self.partition(&[]).map(|()| "healed\n".to_owned()),
            Command::Join { names } => self.change(&names, true, limit),
            Command::Leave { names } => self.change(&names, false, limit),
            Command::Bench(load) => bench::run(self, &load, limit),
            Command::Stop => {
                self.processes()?.kill(&Vec::from_iter(self.layout.nodes()));
                Ok("stopped\n".to_owned())
            }
        }
    }

    pub(crate) fn processes(&self) -> Result<MutexGuard<'_, Processes>> {
        let refusal =
            "the nodes of --peers run on their own: stop and start them on their machines";
        Ok(self.processes.as_ref().context(refusal)?.lock())
    }

    /// Asks a node about itself, or says why it cannot answer.
    pub(crate) fn status(&self, node: usize) -> Result<Status> {
        if let Ok(mut processes) = self.processes() {
            if processes.is_killed(node) {
                bail!("killed");
            }
            if let Some(reason) = processes.failure(node) {
                bail!(reason);
            }
        }
        match self.links[node].ask(QUESTION, |node| node.status(&())).map_err(Error::msg)? {
            Ok(status) => Ok(status),
            Err(awaited) if awaited.is_empty() => bail!("starting"),
            Err(awaited) => bail!(identity::waiting(&self.layout, &awaited)),
        }
    }

    /// Starts nodes again, and waits until they serve.
    pub(crate) fn restart(&self, nodes: &[usize], limit: Duration) -> Result<()> {
        self.processes()?.restart(nodes)?;
        self.await_starts(nodes, limit).into_values().next().map_or(Ok(()), Err)
    }

    /// Waits until nodes that were just started serve, and have shown their disks to each other.
    /// Returns the errors of those that fail.
    pub(crate) fn await_starts(&self, nodes: &[usize], limit: Duration) -> BTreeMap<usize, Error> {
        let mut errors = BTreeMap::new();
        for &node in nodes {
            if let Err(error) = self.await_start(node, limit) {
                errors.insert(node, error);
            }
        }
        for &node in nodes {
            if !errors.contains_key(&node)
                && self.links[node].ask(QUESTION, |it| it.check(&())).is_err()
                && let Err(error) = self.await_start(node, limit)
            {
                errors.insert(node, error);
            }
        }
        // The advice for a node depends on which others have failed, and that is known only now.
        for &node in nodes {
            if let Some(failure) = self.failure(node) {
                errors.insert(node, Error::msg(failure));
            }
        }
        errors
    }

    /// Says why a node has ended by itself, if it has.
    pub(crate) fn failure(&self, node: usize) -> Option<String> {
        let reason = self.processes().ok()?.failure(node)?;
        Some(format!("{} has stopped: {reason}", self.layout.name(node)))
    }

    /// Waits until a node that was just started serves.
    fn await_start(&self, node: usize, limit: Duration) -> Result<()> {
        let begin = Instant::now();
        while let Err(reason) = self.status(node) {
            if let Some(failure) = self.failure(node) {
                bail!(failure);
            }
            if let Some(peer) = self.awaited_in_vain(node) {
                let name = self.layout.name(node);
                let waits = identity::waiting(&self.layout, &[peer]);
                bail!(self.failure(peer).unwrap_or(format!("{name} {waits}")));
            }
            // A short limit is meant for operations. A start reads and writes the whole state.
            if begin.elapsed() > limit.max(Duration::from_secs(10)) {
                bail!("{} has not started in time: {reason:#}", self.layout.name(node));
            }
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Returns a node that is down, and without which this one cannot start.
    fn awaited_in_vain(&self, node: usize) -> Option<usize> {
        let down = self.down().ok().filter(|down| !down.is_empty())?;
        let awaited = self.links[node].ask(QUESTION, |node| node.status(&())).ok()?.err()?;
        awaited.into_iter().find(|peer| down.contains(peer))
    }

    /// Waits until a group has a leader, and returns it.
    pub(crate) fn await_leader(&self, group: usize, limit: Duration) -> Result<usize> {
        let begin = Instant::now();
        loop {
            if let Some(leader) = self.leader(group) {
                return Ok(leader);
            } else if begin.elapsed() > limit {
                bail!("{} has no leader", self.layout.group_name(group));
            }
            thread::sleep(POLL);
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

    /// Says why a clerk has no result.
    pub(crate) fn explain(&self, failure: NoResult, limit: Duration) -> Error {
        if let NoResult::Panicked(message) = failure {
            return anyhow!("the clerk has panicked: {message}");
        }
        let is_down =
            |node| Some(format!("{}: {:#}", self.layout.name(node), self.status(node).err()?));
        let down: String =
            self.layout.nodes().filter_map(is_down).map(|it| format!("; {it}")).collect();
        anyhow!("no reply within {limit:?}, but a write may still take effect{down}")
    }

    fn call(&self, key: &str, request: Request, limit: Duration) -> Result<Reply> {
        self.clerks.call(key, request, limit).map_err(|failure| self.explain(failure, limit))
    }

    fn shown(&self, key: &str, reply: Reply) -> Result<String> {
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

    /// Returns the nodes that these words name.
    fn choose(&self, words: &[String], limit: Duration) -> Result<Vec<usize>> {
        let mut nodes = BTreeSet::new();
        for word in words {
            match self.layout.named(word)? {
                Named::Nodes(range) => nodes.extend(range),
                Named::Leader(group) => _ = nodes.insert(self.await_leader(group, limit)?),
            }
        }
        Ok(Vec::from_iter(nodes))
    }

    /// Returns the nodes that have no process.
    pub(crate) fn down(&self) -> Result<Vec<usize>> {
        let mut processes = self.processes()?;
        let is_down =
            |&node: &usize| processes.is_killed(node) || processes.failure(node).is_some();
        Ok(self.layout.nodes().filter(is_down).collect())
    }

    fn partition(&self, side: &[usize]) -> Result<()> {
        if let Ok(mut processes) = self.processes() {
            processes.side = side.to_vec();
        }
        let tell = |node: usize| self.links[node].ask(QUESTION, |it| it.partition(&side.to_vec()));
        let missed: Vec<_> =
            self.layout.nodes().filter_map(|it| Some((it, tell(it).err()?))).collect();
        // A node that is down gets the partition from its supervisor.
        let down = self.down().unwrap_or_default();
        match missed.iter().find(|(node, _)| !down.contains(node)) {
            Some((node, why)) => bail!("{} has missed this: {why}", self.layout.name(*node)),
            None => Ok(()),
        }
    }

    /// Lets groups join or leave, and returns the new configuration.
    fn change(&self, words: &[String], joins: bool, limit: Duration) -> Result<String> {
        let layout = self.layout.clone();
        let groups = words.iter().map(|word| Ok(layout.group(word)? as u64));
        let gids = Vec::from_iter(groups.collect::<Result<BTreeSet<u64>>>()?);
        let changed = self.clerks.control(limit, move |controller| {
            // A student's controller need not refuse these requests.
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
            Ok(status::configuration(&controller.config()))
        });
        changed.map_err(|failure| self.explain(failure, limit))?
    }
}
