//! Manages a cluster's data directory (`--data`).
//!
//! | name | contents |
//! |---|---|
//! | `s0/`, ... | the disk of each node |
//! | `disk-of-s0`, ... | each disk's marker file: see `identity/node_dir.rs` |
//! | `s0.log`, ... | each node's output since the cluster started |
//! | `cluster` | `cluster 1: LAB, N servers, N groups`; the first number is the format's version |
//! | `lock` | locked by the supervisor |
//! | `running` | the address and the token of the supervisor, for other shells |

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use labdisk::Disk;
use labrpc_socket::Address;

use crate::lab::Lab;
use crate::layout::{parse_group, parse_identity};
use crate::options::Options;

/// A disk's marker file is named with this prefix, followed by the node's name.
pub(crate) const MARKER_PREFIX: &str = "disk-of-";

#[derive(Clone, Debug)]
pub(crate) struct DataDir(pub(crate) PathBuf);

/// The size of a cluster, which cannot change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterSize {
    pub(crate) group_size: u8,
    /// The number of groups other than group 0.
    pub(crate) groups: u8,
}

pub(crate) fn io_context(action: &str, path: &Path) -> String {
    format!("cannot {action} {}", path.display())
}

impl DataDir {
    pub(crate) fn new(lab: &Lab, options: &Options) -> Self {
        DataDir(options.data.clone().unwrap_or_else(|| Path::new("cluster-data").join(lab.name)))
    }

    pub(crate) fn log_path(&self, name: &str) -> PathBuf {
        self.0.join(format!("{name}.log"))
    }

    /// Locks the directory. Returns `None` if a supervisor holds the lock.
    pub(crate) fn try_lock(&self) -> Result<Option<File>> {
        labdisk::create_folder(&self.0)?;
        let path = self.0.join("lock");
        let file = File::options().append(true).create(true).open(&path);
        let file = file.with_context(|| io_context("open", &path))?;
        match file.try_lock() {
            Ok(()) => {
                // A killed supervisor may have left a stale address.
                self.remove_address();
                Ok(Some(file))
            }
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error).context(io_context("lock", &path)),
        }
    }

    /// Returns the stored cluster size, if any. Fails if it conflicts with the lab or the options.
    pub(crate) fn checked_size(&self, lab: &Lab, options: &Options) -> Result<Option<ClusterSize>> {
        let Some((found, size)) = self.read_size()? else { return Ok(None) };
        let matches = |wanted: Option<u8>, old| wanted.is_none_or(|wanted| wanted == old);
        let mismatch = if found != lab.name {
            format!("the data of {found}")
        } else if !matches(options.servers, size.group_size) {
            format!("a cluster with --servers {}", size.group_size)
        } else if !matches(options.groups, size.groups) {
            format!("a cluster with --groups {}", size.groups)
        } else {
            return Ok(Some(size));
        };
        Err(anyhow!("{} has {mismatch}: choose another folder with --data", self.0.display()))
    }

    /// Returns the stored lab name and cluster size, or `None` if the directory is new.
    pub(crate) fn read_size(&self) -> Result<Option<(String, ClusterSize)>> {
        let path = self.0.join("cluster");
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return self.infer_size(),
            read => read.with_context(|| io_context("read", &path))?,
        };
        let (lab, size) = parse_size(&text).with_context(|| {
            format!(
                "{} is damaged, or from a newer kit: delete it, or update the kit",
                path.display()
            )
        })?;
        Ok(Some((lab.to_owned(), size)))
    }

    /// Infers the lab and size by a vote among the journals, since one may be foreign.
    fn infer_size(&self) -> Result<Option<(String, ClusterSize)>> {
        let entries = match fs::read_dir(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.with_context(|| io_context("read", &self.0))?,
        };
        let mut votes = BTreeMap::new();
        let mut groups = 0;
        let mut was_used = false;
        for entry in entries {
            let entry = entry.with_context(|| io_context("read", &self.0))?;
            let name = entry.file_name().to_string_lossy().into_owned();
            was_used |= name.starts_with(MARKER_PREFIX);
            groups = groups.max(parse_group(name.trim_start_matches(MARKER_PREFIX)).unwrap_or(0));
            if let Some(owner) = Disk::owner(&entry.path()).as_deref().and_then(parse_identity) {
                *votes.entry(owner).or_insert(0) += 1;
            }
        }
        match votes.into_iter().max_by_key(|&(_, count)| count) {
            Some(((lab, group_size), _)) => Ok(Some((lab, ClusterSize { group_size, groups }))),
            None if was_used => bail!(
                "{} has lost all its journals: put them back, or restore a backup",
                self.0.display()
            ),
            None => Ok(None),
        }
    }

    /// Returns the stored size. For a new directory, takes it from the options and stores it.
    pub(crate) fn load_or_init_size(&self, lab: &Lab, options: &Options) -> Result<ClusterSize> {
        let stored = self.checked_size(lab, options)?;
        let size = stored.unwrap_or(ClusterSize {
            group_size: options.servers.unwrap_or(3),
            groups: lab.sharding.as_ref().map_or(0, |_| options.groups.unwrap_or(3)),
        });
        if !self.0.join("cluster").exists() {
            self.write_size(lab, size)?;
        }
        if stored.is_none() {
            printing::error_line!("created an empty cluster in {}", self.0.display());
        }
        Ok(size)
    }

    /// Locks a directory that no cluster has used, and stores `size` in it.
    pub(crate) fn init_and_lock(&self, lab: &Lab, size: ClusterSize) -> Result<File> {
        match (self.try_lock()?, self.read_size()) {
            (Some(lock), Ok(None)) => self.write_size(lab, size).map(|()| lock),
            _ => bail!(
                "{} already has a cluster: move it aside, or choose another folder with --data",
                self.0.display()
            ),
        }
    }

    fn write_size(&self, lab: &Lab, size: ClusterSize) -> Result<()> {
        let ClusterSize { group_size: servers, groups } = size;
        let text = format!("cluster 1: {}, {servers} servers, {groups} groups\n", lab.name);
        self.write("cluster", &text)
    }

    /// Publishes the supervisor's address and token for other shells.
    pub(crate) fn publish_address(&self, address: &Address, token: &str) -> Result<()> {
        self.write("running", &format!("{address} {token}"))
    }

    pub(crate) fn published_address(&self) -> Option<(Address, String)> {
        let text = fs::read_to_string(self.0.join("running")).ok()?;
        let (address, token) = text.split_once(' ')?;
        Some((address.parse().ok().filter(Address::is_local)?, token.to_owned()))
    }

    pub(crate) fn remove_address(&self) {
        // A stale file is harmless, because no server accepts its token any more.
        let _ = fs::remove_file(self.0.join("running"));
    }

    fn write(&self, name: &str, text: &str) -> Result<()> {
        Ok(labdisk::write_file(&self.0.join(name), text)?)
    }
}

fn parse_size(text: &str) -> Option<(&str, ClusterSize)> {
    let (lab, rest) = text.trim().strip_prefix("cluster 1: ")?.split_once(", ")?;
    let (servers, groups) = rest.strip_suffix(" groups")?.split_once(" servers, ")?;
    let servers = servers.parse().ok().filter(|&servers| servers > 0)?;
    Some((lab, ClusterSize { group_size: servers, groups: groups.parse().ok()? }))
}
