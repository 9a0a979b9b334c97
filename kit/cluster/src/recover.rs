//! The `recover` command: creates a new cluster from one intact disk of each group.
//!
//! The labs' Raft has no membership changes, so all nodes of a group get the same state. Rule 6 in
//! `identity/member.rs` keeps the old disks out. Like `etcdutl snapshot restore`, the command
//! writes a new folder, so the operator can retry with a different disk.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use labdisk::Disk;

use crate::data_dir::{ClusterSize, DataDir};
use crate::identity::{self, Conflict, NodeDir, Roster, Stamp};
use crate::lab::Lab;
use crate::layout::{Layout, parse_identity};
use crate::options::Options;

struct OldDisk<'a> {
    folder: &'a Path,
    owner: String,
    servers: u8,
    /// Empty for a legacy journal, which has no stamp.
    roster: Roster,
    state: Bytes,
}

impl OldDisk<'_> {
    /// Returns the number of groups, including the controller. A legacy journal does not record it,
    /// so fall back on the options and the disk's parent directory.
    fn group_count(&self, lab: &Lab, options: &Options) -> usize {
        if self.roster.size() > 0 {
            return self.roster.size() / usize::from(self.servers);
        }
        let stored_groups = match DataDir(self.folder.join("..")).read_size() {
            Ok(Some((found, size))) if found == lab.name && size.group_size == self.servers => {
                size.groups
            }
            _ => 0,
        };
        1 + usize::from(stored_groups.max(options.groups.unwrap_or(0)))
    }
}

/// Writes the folders of all nodes, and returns a report for the operator.
pub(crate) fn run(lab: &'static Lab, options: &Options, folders: &[PathBuf]) -> Result<String> {
    let sources: Vec<_> = folders.iter().map(|it| read_disk(lab, it)).collect::<Result<_>>()?;
    let size = infer_size(lab, options, &sources)?;
    let layout = Layout::without_addresses(lab, size);
    let sources = sources_by_group(&layout, &sources)?;

    let dir = DataDir::new(lab, options);
    let _lock = dir.init_and_lock(lab, size)?;
    let disks: Vec<u64> = layout.nodes().map(|_| identity::random_id()).collect::<Result<_>>()?;
    for node in layout.nodes() {
        let state = &sources[&layout.group_of(node)].state;
        NodeDir::new(&layout, node, &dir)
            .import_state(&Stamp::for_new_cluster(node, &disks), state)?;
    }

    let mut text = format!("{} has a new cluster, which refuses the old disks\n", dir.0.display());
    for (&group, source) in &sources {
        let names = layout.names(layout.members(group)).join(" ");
        text += &format!("the data of {names} is that of {}\n", source.folder.display());
    }
    text += "writes that are not in this data are lost, even if they were acknowledged; \
             those that are in it take effect, even if they had timed out\n";
    if lab.sharding.is_some() {
        text += "if a join or leave has moved shards since the oldest of these disks was in use, \
                 shards may be lost, or never serve again\n";
        if options.groups.is_none() && sources.values().all(|source| source.roster.size() == 0) {
            text += &format!(
                "these disks do not record the number of groups, so {} is a guess: if the old \
                 cluster had more, recover again with a folder of each\n",
                size.groups
            );
        }
    }
    Ok(text + "run `start`, or move each folder and its disk-of file to its machine of --peers\n")
}

fn read_disk<'a>(lab: &Lab, folder: &'a Path) -> Result<OldDisk<'a>> {
    let name = folder.display();
    let no_journal = || format!("{name} has no intact journal: give the path of a node's folder");
    let owner = Disk::owner(folder).with_context(no_journal)?;
    let (found, servers) = parse_identity(&owner).with_context(no_journal)?;
    if found != lab.name {
        bail!("{name} has the data of {found}");
    }
    let (stamp, state) = Disk::export_folder(folder, &owner)?;
    let mut roster = Roster::default();
    if !stamp.is_empty() {
        let stamp = Stamp::parse(&stamp).with_context(|| format!("{name} is from a newer kit"))?;
        if !stamp.has_joined() {
            bail!("{name} has no data, because it has never joined a cluster: choose another disk");
        }
        roster = stamp.roster;
    }
    Ok(OldDisk { folder, owner, servers, roster, state })
}

/// Returns the size of the old cluster, whose disks may date from different times.
fn infer_size(lab: &Lab, options: &Options, sources: &[OldDisk]) -> Result<ClusterSize> {
    let OldDisk { folder: first, servers, ref roster, .. } = sources[0];
    let mut groups = sources.len().max(2);
    for source in sources {
        if source.servers != servers
            || roster.union(&source.roster) == Err(Conflict::ForeignCluster)
        {
            bail!("{} is from another cluster than {}", source.folder.display(), first.display());
        }
        groups = groups.max(source.group_count(lab, options));
    }
    let groups = if lab.sharding.is_some() { u8::try_from(groups - 1)? } else { 0 };
    let nodes = usize::from(servers) * (1 + usize::from(groups));
    if options.servers.is_some_and(|wanted| wanted != servers)
        || options.groups.is_some_and(|wanted| wanted != groups)
        || ![0, nodes].contains(&options.peers.len())
    {
        bail!("the new cluster must have the {nodes} nodes of the old one, in groups of {servers}");
    }
    Ok(ClusterSize { group_size: servers, groups })
}

fn sources_by_group<'a>(
    layout: &Layout,
    sources: &'a [OldDisk],
) -> Result<BTreeMap<usize, &'a OldDisk<'a>>> {
    let mut chosen = BTreeMap::new();
    for source in sources {
        if let Some(node) = layout.nodes().find(|&node| layout.identity(node) == source.owner)
            && let Some(other) = chosen.insert(layout.group_of(node), source)
        {
            bail!(
                "{} and {} are both disks of {}: choose the newer one",
                other.folder.display(),
                source.folder.display(),
                layout.group_name(layout.group_of(node))
            );
        }
    }
    let missing = layout.groups().filter(|group| !chosen.contains_key(group));
    let missing = Vec::from_iter(missing.map(|group| layout.group_name(group)));
    if !missing.is_empty() {
        bail!(
            "all groups begin anew together: add a folder for each of {}, from a backup if none \
             is left",
            missing.join(" ")
        );
    }
    Ok(chosen)
}
