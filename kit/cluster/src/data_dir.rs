//! Manages a cluster's data directory (`--data`).
//!
//! | name | contents |
//! |---|---|
//! | `s0/`, ... | the disk of each node |
//! | `disk-of-s0`, ... | each disk's marker file: see `identity/node_dir.rs` |
//! | `s0.log`, ... | what each node has printed since the cluster has started |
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
pub(crate) struct Shape {
    /// The number of servers in each group.
    pub(crate) servers: u8,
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

    /// Returns the stored shape, if any. Fails if it conflicts with the lab or the options.
    pub(crate) fn shape(&self, lab: &Lab, options: &Options) -> Result<Option<Shape>> {
        let Some((found, shape)) = self.read_shape()? else { return Ok(None) };
        let matches = |wanted: Option<u8>, old| wanted.is_none_or(|wanted| wanted == old);
        let mismatch = if found != lab.name {
            format!("the data of {found}")
        } else if !matches(options.servers, shape.servers) {
            format!("a cluster with --servers {}", shape.servers)
        } else if !matches(options.groups, shape.groups) {
            format!("a cluster with --groups {}", shape.groups)
        } else {
            return Ok(Some(shape));
        };
        Err(anyhow!("{} has {mismatch}: choose another folder with --data", self.0.display()))
    }

    /// Returns the lab and the shape of the folder's cluster, or `None` if the folder is new.
    pub(crate) fn read_shape(&self) -> Result<Option<(String, Shape)>> {
        let path = self.0.join("cluster");
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return self.infer_shape(),
            read => read.with_context(|| io_context("read", &path))?,
        };
        let (lab, shape) = parse_shape(&text).with_context(|| {
            format!(
                "{} is damaged, or from a newer kit: delete it, or update the kit",
                path.display()
            )
        })?;
        Ok(Some((lab.to_owned(), shape)))
    }

    /// Infers the lab and shape by a vote among the journals, since one may be foreign.
    fn infer_shape(&self) -> Result<Option<(String, Shape)>> {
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
            Some(((lab, servers), _)) => Ok(Some((lab, Shape { servers, groups }))),
            None if was_used => bail!(
                "{} has lost all its journals: put them back, or restore a backup",
                self.0.display()
            ),
            None => Ok(None),
        }
    }

    /// Returns the stored shape. For a new directory, takes it from the options and stores it.
    pub(crate) fn load_or_init_shape(&self, lab: &Lab, options: &Options) -> Result<Shape> {
        let shape = self.shape(lab, options)?.unwrap_or(Shape {
            servers: options.servers.unwrap_or(3),
            groups: lab.sharding.as_ref().map_or(0, |_| options.groups.unwrap_or(3)),
        });
        if !self.0.join("cluster").exists() {
            self.write_shape(lab, shape)?;
        }
        Ok(shape)
    }

    /// Locks a directory that no cluster has used, and stores `shape` in it.
    pub(crate) fn lock_new(&self, lab: &Lab, shape: Shape) -> Result<File> {
        match (self.try_lock()?, self.read_shape()) {
            (Some(lock), Ok(None)) => self.write_shape(lab, shape).map(|()| lock),
            _ => bail!(
                "{} already has a cluster: move it aside, or choose another folder with --data",
                self.0.display()
            ),
        }
    }

    fn write_shape(&self, lab: &Lab, Shape { servers, groups }: Shape) -> Result<()> {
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

fn parse_shape(text: &str) -> Option<(&str, Shape)> {
    let (lab, rest) = text.trim().strip_prefix("cluster 1: ")?.split_once(", ")?;
    let (servers, groups) = rest.strip_suffix(" groups")?.split_once(" servers, ")?;
    let servers = servers.parse().ok().filter(|&servers| servers > 0)?;
    Some((lab, Shape { servers, groups: groups.parse().ok()? }))
}
